// Tells the wrapper when a request begins and how it ends. If the wrapper is dead or stopped, requests go uncounted.
// These lines have a connection of their own, so that no call waits behind them.
import { formatLine } from './lines.js';
import { connectToWrapper } from './qvtctl.js';

/** @import { IncomingHttpHeaders } from 'node:http' */
/** @import { Connection } from './connection.js' */

const FIELD_MAX_BYTES = 1024;
const PROOF_TIMEOUT_MS = 250;
const RECONNECT_PAUSE_MS = 1000;

// Writes are most of the cost of counting. So if requests come faster than this, `end` waits for the next `begin`, but
// no longer than this. `begin` never waits, because the request may kill the program.
const BATCH_MS = 10;

/** @type {Connection | undefined} */
let connection;
let nextConnectAt = 0;
let lastId = 0;
let lastBeganAt = -Infinity;

/** @type {NodeJS.Timeout | undefined} */
let batchTimer;

function sendBatch() {
  batchTimer = undefined;
  connection?.flush();
}

/** A dead wrapper must not cost each request a new socket. */
function openConnection() {
  if (connection?.isOpen) return connection;
  if (performance.now() < nextConnectAt) return undefined;
  nextConnectAt = performance.now() + RECONNECT_PAUSE_MS;

  try {
    connection = connectToWrapper();
    return connection;
  } catch {
    return undefined; // A wrong QVT_SOCKET turns counting off, but must not fail the request.
  }
}

/** Call it once, before the first request. */
export function prepareCounting() {
  process.on('exit', sendBatch);

  // No line may be sent before the wrapper's proof. Without this wait, a crash in the first request could be missed.
  openConnection()?.waitForProof(PROOF_TIMEOUT_MS);
}

/** @param {string | string[] | undefined} value */
function cut(value = '') {
  return String(value).slice(0, FIELD_MAX_BYTES);
}

export class CountedRequest {
  #connection;
  #id = String(++lastId);
  #beganAt = performance.now();
  #isBusy = this.#beganAt - lastBeganAt < BATCH_MS;
  #isOpen = false;
  #hasEnded = false;

  /** @type {number | undefined} */
  #microsecondsToResponse;

  /** @param {Connection} connection */
  constructor(connection) {
    this.#connection = connection;
    lastBeganAt = this.#beganAt;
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
    const { 'qvt-actor': actor, 'user-agent': agent, 'qvt-slot': slot } = headers;
    open.tell(formatLine('begin', [request.#id, cut(actor), cut(method), cut(path), cut(agent), cut(slot)]));
    return request;
  }

  get hasResponded() {
    return this.#microsecondsToResponse !== undefined;
  }

  /** Notes that the response begins, unless it has begun. */
  respond() {
    this.#microsecondsToResponse ??= Math.round((performance.now() - this.#beganAt) * 1000);
  }

  /** Notes that the response begins, and may take long. If it ends in this turn of the event loop, a line is saved. */
  respondInParts() {
    if (this.#isOpen) return;

    this.#isOpen = true;
    this.respond();
    setImmediate(() => this.#tell('open'));
  }

  /** @param {unknown} status The program can set any value, and qvtctl closes the connection after a wrong one. */
  endWithStatus(status) {
    const text = String(status);
    this.end(/^[1-9]\d\d$/.test(text) ? text : 'failed');
  }

  /**
   * Only the first result counts.
   *
   * @param {string} result
   */
  end(result) {
    this.#tell(result);
    this.#hasEnded = true;
  }

  /** @param {string} result */
  #tell(result) {
    if (this.#hasEnded) return;

    const line = `end\t${this.#id}\t${result}\t${this.#microsecondsToResponse ?? ''}\n`;
    if (!this.#isBusy) return this.#connection.tell(line);

    this.#connection.keep(line);
    batchTimer ??= setTimeout(sendBatch, BATCH_MS).unref();
  }
}
