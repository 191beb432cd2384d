// Tells the wrapper when a request begins and how it ends. If the wrapper is dead or stopped, requests go uncounted.
import { formatLine } from './lines.js';
import { connectToWrapper } from './qvtctl.js';

/** @import { IncomingHttpHeaders } from 'node:http' */
/** @import { Connection } from './connection.js' */

const FIELD_MAX_BYTES = 1024;
const PROOF_TIMEOUT_MS = 250;
const RECONNECT_PAUSE_MS = 1000;

/** @type {Connection | undefined} */
let connection;
let nextConnectAt = 0;
let lastId = 0;

/** A dead wrapper must not cost each request a new socket. */
function openConnection() {
  if (connection?.isOpen) return connection;
  if (performance.now() < nextConnectAt) return undefined;
  nextConnectAt = performance.now() + RECONNECT_PAUSE_MS;

  try {
    connection = connectToWrapper();
    return connection;
  } catch {
    return undefined; // QVT_SOCKET is wrong. The server must run all the same.
  }
}

/** No line may be sent before the wrapper's proof. Without this wait, a crash in the first request could be missed. */
export function prepareCounting() {
  openConnection()?.waitForProof(PROOF_TIMEOUT_MS);
}

/** @param {string | string[] | undefined} value */
function cut(value = '') {
  return String(value).slice(0, FIELD_MAX_BYTES);
}

export class CountedRequest {
  #connection;
  #id = ++lastId;
  #beganAt = performance.now();
  #hasEnded = false;

  /** @type {number | undefined} */
  #microsecondsToResponse;

  /** @param {Connection} connection */
  constructor(connection) {
    this.#connection = connection;
  }

  /**
   * Returns undefined if the request cannot be counted.
   *
   * @param {string} method
   * @param {string} path
   * @param {IncomingHttpHeaders} headers
   */
  static begin(method, path, headers) {
    const open = openConnection();
    if (!open || open.isFull) return undefined;

    const request = new CountedRequest(open);
    const fields = [headers['qvt-actor'], method, path, headers['user-agent'], headers['qvt-slot']];
    open.tell(formatLine('begin', String(request.#id), ...fields.map(cut)));
    return request;
  }

  get hasResponded() {
    return this.#microsecondsToResponse !== undefined;
  }

  /** Notes that the response begins. Most responses end in the same turn of the event loop, and need no `open`. */
  respond() {
    if (this.hasResponded) return;

    this.#microsecondsToResponse = Math.round((performance.now() - this.#beganAt) * 1000);
    setImmediate(() => this.#tell('open'));
  }

  /**
   * Only the first result counts.
   *
   * @param {number | 'failed' | 'left'} result
   */
  end(result) {
    this.#tell(result);
    this.#hasEnded = true;
  }

  /** @param {number | string} result */
  #tell(result) {
    if (!this.#hasEnded) this.#connection.tell(`end\t${this.#id}\t${result}\t${this.#microsecondsToResponse ?? ''}\n`);
  }
}
