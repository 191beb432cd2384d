// One attempt of a call, as a handler for undici. It passes a response on to fetch, and notes how the attempt ends.

/** @import { Dispatcher } from 'undici' */

/**
 * @typedef {object} Result
 * @property {'unreached' | 'refused' | 'lost' | 'timeout'} [outcome] It is missing if qvtctl need not know anything.
 * @property {Error} [error]
 */

const MISDIRECTED_REQUEST = 421;

const TIMEOUT_CODES = ['UND_ERR_HEADERS_TIMEOUT', 'UND_ERR_BODY_TIMEOUT'];

// With these errors, undici itself refuses a request or a response. Another silo would not help.
const REFUSAL_CODES = [
  'UND_ERR_INVALID_ARG',
  'UND_ERR_NOT_SUPPORTED',
  'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH',
  'UND_ERR_HEADERS_OVERFLOW',
];

/** @implements {Dispatcher.DispatchHandler} */
export class Attempt {
  /** Whether a silo may have got the request. */
  isSent = false;

  /** Whether fetch has got the start of a response. */
  isAnswered = false;

  /** Whether fetch has got the whole response. */
  isComplete = false;

  #handler;
  #isCancelled;
  #result = /** @type {PromiseWithResolvers<Result>} */ (Promise.withResolvers());

  /** @type {Dispatcher.DispatchController | undefined} */
  #controller;

  /** @type {Result['outcome']} Why this package has aborted the attempt, if that was the silo's doing. */
  #abortOutcome;

  /**
   * @param {Required<Dispatcher.DispatchHandler>} handler The handler of fetch.
   * @param {() => boolean} isCancelled
   */
  constructor(handler, isCancelled) {
    this.#handler = handler;
    this.#isCancelled = isCancelled;
  }

  get result() {
    return this.#result.promise;
  }

  /**
   * An attempt that is still connecting goes on without sending, so that qvtctl learns of a silo that is unreachable.
   *
   * @param {Error} reason
   * @param {boolean} isTimeout
   */
  abort(reason, isTimeout) {
    // A paused response waits for the program to read it, and not for the silo.
    if (isTimeout && !this.#controller?.paused) this.#abortOutcome = 'timeout';
    this.#controller?.abort(reason);
  }

  /** @param {Dispatcher.DispatchController} controller */
  onRequestStart(controller) {
    if (this.#isCancelled()) return controller.abort(new Error('the call was cancelled'));

    this.isSent = true;
    this.#controller = controller;
  }

  onResponseStarted() {
    this.#handler.onResponseStarted();
  }

  /** @type {Required<Dispatcher.DispatchHandler>['onResponseStart']} */
  onResponseStart(controller, status, headers, statusText) {
    if (status < 200) return;

    if (status === MISDIRECTED_REQUEST) {
      this.#abortOutcome = 'refused';
      controller.abort(new Error('the silo has refused the call'));
      return;
    }

    this.isAnswered = true;
    this.#handler.onResponseStart(controller, status, headers, statusText);
  }

  /** @type {Required<Dispatcher.DispatchHandler>['onResponseData']} */
  onResponseData(controller, chunk) {
    this.#handler.onResponseData(controller, chunk);
  }

  /** @type {Required<Dispatcher.DispatchHandler>['onResponseEnd']} */
  onResponseEnd(controller, trailers) {
    this.isComplete = true;
    this.#handler.onResponseEnd(controller, trailers);
    this.#result.resolve({});
  }

  /** @type {Required<Dispatcher.DispatchHandler>['onResponseError']} */
  onResponseError(controller, error) {
    const outcome = this.#outcomeOf(error, Boolean(controller?.aborted));
    this.#result.resolve({ outcome, error });

    // fetch hears of the error only if no other attempt can follow. A cancelled call gets the reason instead.
    if (this.isAnswered || (!outcome && !this.#isCancelled())) this.#handler.onResponseError(controller, error);
  }

  /**
   * @param {NodeJS.ErrnoException} error
   * @param {boolean} isAborted
   * @returns {Result['outcome']}
   */
  #outcomeOf(error, isAborted) {
    if (isAborted) return this.isSent ? this.#abortOutcome : undefined;

    const code = error.code ?? '';
    if (REFUSAL_CODES.includes(code)) return undefined;
    if (!this.isSent) return 'unreached';
    return TIMEOUT_CODES.includes(code) ? 'timeout' : 'lost';
  }
}
