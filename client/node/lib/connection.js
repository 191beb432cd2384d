// One connection to qvtctl. It sends `hello`, and holds all other lines back until qvtctl has shown its proof.
//
// It writes straight to the socket's descriptor. So a line is out before the program can crash, and a qvtctl that
// reads nothing cannot keep the program alive, as a pending write of a stream would.
import { readSync, writeSync } from 'node:fs';
import { connect } from 'node:net';

import { SetupError } from './errors.js';
import { LINE_MAX_BYTES, formatLine } from './lines.js';

const PROTOCOL_VERSION = '1';
const BACKLOG_MAX_BYTES = 4 << 20;
const WRITE_MAX_BYTES = 64 << 10;
const WRITE_RETRY_MS = 5;

/** @param {unknown} error */
function wouldBlock(error) {
  return /** @type {NodeJS.ErrnoException} */ (error).code === 'EAGAIN';
}

export class Connection {
  #socket;
  #descriptor;
  #proof;
  #isProven = false;
  #input = Buffer.alloc(LINE_MAX_BYTES);
  #unread = '';
  #backlog = '';

  /** @type {NodeJS.Timeout | undefined} */
  #writeRetry;

  /** @type {PromiseWithResolvers<string[] | undefined>[]} The open questions, oldest first. */
  #questions = [];

  /** @type {SetupError | undefined} */
  #versionError;

  /**
   * @param {string} address `NAME:SECRET:PROOF`, as in QVT_SOCKET.
   * @param {() => void} [onClose]
   */
  constructor(address, onClose) {
    const [name, secret, proof] = address.split(':');
    this.#proof = proof;

    // onread costs less CPU time than the event 'data'.
    const callback = (/** @type {number} */ size) => {
      this.#read(size);
      return true;
    };
    this.#socket = connect({ path: `\0${name}`, onread: { buffer: this.#input, callback } }).unref();
    this.#socket.on('error', () => this.#close());
    this.#socket.on('end', () => this.#close());
    this.#socket.on('close', () => {
      onClose?.();
      this.#dropQuestions();
    });

    // A Unix socket connects at once. If that has failed, so does the write.
    // @ts-expect-error Node has no public name for the descriptor.
    this.#descriptor = this.#socket._handle?.fd;
    this.#write(formatLine('hello', [PROTOCOL_VERSION, secret]));
  }

  get isOpen() {
    return !this.#socket.destroyed;
  }

  /** Whether qvtctl has left so much unread that no new question or request may be added. */
  get isFull() {
    return this.#backlog.length > BACKLOG_MAX_BYTES;
  }

  /**
   * Sends a line that gets no answer.
   *
   * @param {string} line
   */
  tell(line) {
    this.keep(line);
    this.flush();
  }

  /**
   * Keeps a line, and sends it together with the next one.
   *
   * @param {string} line
   */
  keep(line) {
    if (this.isOpen) this.#backlog += line;
  }

  /** Sends the lines that wait, as far as qvtctl takes them. */
  flush() {
    while (this.#backlog && this.#isProven && !this.#writeRetry && this.isOpen) {
      const written = this.#write(this.#backlog.slice(0, WRITE_MAX_BYTES));
      this.#backlog = this.#backlog.slice(written);
      if (written === 0) this.#writeRetry = setTimeout(() => this.#retryWrite(), WRITE_RETRY_MS).unref();
    }
  }

  /**
   * Resolves with the fields of the answer, or with undefined if the connection closes first.
   *
   * @param {string} line
   * @returns {Promise<string[] | undefined>}
   */
  ask(line) {
    if (this.#socket.closed) return Promise.resolve(undefined);

    const question = /** @type {PromiseWithResolvers<string[] | undefined>} */ (Promise.withResolvers());
    this.#questions.push(question);
    this.tell(line);
    return question.promise;
  }

  /**
   * Blocks the thread until qvtctl has answered `hello`, but no longer than `timeoutMs`.
   *
   * @param {number} timeoutMs
   */
  waitForProof(timeoutMs) {
    const deadline = performance.now() + timeoutMs;
    const neverChanged = new Int32Array(new SharedArrayBuffer(4));

    while (this.isOpen && !this.#isProven && performance.now() < deadline) {
      try {
        const size = readSync(this.#descriptor, this.#input);
        if (size === 0) return this.#close();
        this.#read(size);
      } catch (error) {
        if (!wouldBlock(error)) return this.#close();
        Atomics.wait(neverChanged, 0, 0, 1);
      }
    }
  }

  #retryWrite() {
    this.#writeRetry = undefined;
    this.flush();
  }

  /**
   * @param {string} bytes
   * @returns {number} How many bytes the socket has taken.
   */
  #write(bytes) {
    try {
      return writeSync(this.#descriptor, bytes, null, 'latin1');
    } catch (error) {
      if (!wouldBlock(error)) this.#close();
      return 0;
    }
  }

  /** @param {number} size How many bytes have arrived in #input. */
  #read(size) {
    const lines = (this.#unread + this.#input.toString('latin1', 0, size)).split('\n');
    this.#unread = lines.pop() ?? '';

    for (const line of lines) {
      if (!this.isOpen) return;

      if (this.#isProven) {
        this.#questions.shift()?.resolve(line.split('\t'));
      } else {
        this.#readHello(line.split('\t'));
      }
    }

    if (this.#unread.length > LINE_MAX_BYTES) this.#close();
  }

  /** @param {string[]} fields */
  #readHello([verb, version, proof]) {
    if (verb !== 'hello' || proof !== this.#proof) return this.#close();

    if (version !== PROTOCOL_VERSION) {
      this.#versionError = new SetupError(
        `qvtctl speaks version ${version} of the socket's protocol, but this package speaks version ` +
          `${PROTOCOL_VERSION}. Install both from the same release of qvt`,
      );
      return this.#close();
    }

    this.#isProven = true;
    this.flush();
  }

  #close() {
    this.#backlog = '';
    this.#socket.destroy();
  }

  #dropQuestions() {
    for (const question of this.#questions.splice(0)) {
      if (this.#versionError) {
        question.reject(this.#versionError);
      } else {
        question.resolve(undefined);
      }
    }
  }
}
