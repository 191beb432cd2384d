// One call of a service. The global fetch builds the request and the response, and this class is its dispatcher.
//
// fetch dispatches once. The call then asks qvtctl before each attempt, and tells it how each unanswered attempt has
// ended. fetch sees only the attempt that is answered. If it saw a 421, it would repeat the request by itself.
import { addAbortListener } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

import { Attempt } from './attempt.js';
import { NotRun, SetupError } from './errors.js';
import { toText } from './lines.js';
import { agentFor } from './pools.js';
import { afterReading } from './timer.js';

/** @import { Dispatcher } from 'undici' */
/** @import { readRequest } from './request.js' */

/**
 * @typedef {object} Target The service that is called.
 * @property {string} name
 * @property {string | undefined} host The name as a host, if it can be one.
 * @property {(question: Record<'actor' | 'method' | 'traits' | 'outcome' | 'state', string>) => Promise<string[]>} next
 */

const DEFAULT_TIMEOUT_MS = 30_000;

/**
 * Returns a function that reads the body from its start, however much of it an earlier attempt has read.
 *
 * @param {AsyncIterator<Uint8Array>} body
 */
function replayable(body) {
  /** @type {Promise<IteratorResult<Uint8Array>>[]} */
  const chunks = [];

  return async function* () {
    for (let index = 0; ; index++) {
      const { done, value } = await (chunks[index] ??= body.next());
      if (done) return;
      yield value;
    }
  };
}

export class Call {
  #target;
  #request;

  /** @type {AbortController | undefined} fetch gets its signal in place of the caller's. */
  #aborter;
  #isAborted = false;

  /** @type {Attempt | undefined} The latest attempt. */
  #attempt;
  #hasSent = false;

  /** @type {Error | undefined} The error of the latest attempt that may have run. */
  #lossError;

  /** @type {Error | undefined} The error of the latest attempt that got no connection. */
  #connectError;

  /** @type {NotRun | SetupError | undefined} */
  #ownError;

  /**
   * @param {Target} target
   * @param {ReturnType<typeof readRequest>} request
   */
  constructor(target, request) {
    this.#target = target;
    this.#request = request;
  }

  async fetch() {
    const { input, init, signal } = this.#request;
    if (signal) {
      signal.throwIfAborted();
      this.#aborter = new AbortController();
    }

    try {
      const dispatcher = /** @type {never} */ (this); // fetch needs only the method dispatch.
      return await fetch(input, { ...init, dispatcher, signal: this.#aborter?.signal ?? null });
    } catch (error) {
      throw this.#ownError ?? error; // fetch wraps every error of a dispatcher in "fetch failed".
    }
  }

  /**
   * @param {Dispatcher.DispatchOptions} options
   * @param {Required<Dispatcher.DispatchHandler>} handler
   */
  dispatch(options, handler) {
    const { signal } = this.#request;
    const listener = signal && addAbortListener(signal, () => this.#onSignal(signal));

    // fetch aborts after a signal, if the request's body fails, and if the program cancels the response's body.
    const controller = /** @type {Dispatcher.DispatchController} */ ({
      abort: (reason) => {
        if (this.#isAborted) return;

        this.#isAborted = true;
        this.#attempt?.abort(reason, this.#hasTimedOut);
        if (!this.#attempt?.isAnswered) handler.onResponseError(controller, reason);
      },
    });
    handler.onRequestStart(controller, undefined);

    this.#run(options, handler)
      .catch((error) => handler.onResponseError(controller, error))
      .then(() => listener?.[Symbol.dispose]());
    return true;
  }

  /** @param {AbortSignal} signal */
  #onSignal(signal) {
    const abort = () => this.#attempt?.isComplete || this.#aborter?.abort(signal.reason);

    // After a block of the event loop, timers fire before Node reads the responses that have arrived in time.
    if (this.#hasTimedOut) {
      afterReading(abort);
    } else {
      abort();
    }
  }

  get #hasTimedOut() {
    return this.#request.signal?.reason?.name === 'TimeoutError';
  }

  get #isCancelled() {
    return this.#isAborted || Boolean(this.#request.signal?.aborted);
  }

  /** Whether fetch has its result, so that no further attempt may follow. */
  get #isOver() {
    return this.#isCancelled || Boolean(this.#attempt?.isAnswered);
  }

  get #traits() {
    const { hasIdempotencyKey, hasStreamedBody } = this.#request;

    // An attempt without a connection leaves a streamed body unread.
    const cannotSendAgain = this.#isOver || (hasStreamedBody && this.#hasSent);
    return `${hasIdempotencyKey ? 'k' : ''}${cannotSendAgain ? 's' : ''}`;
  }

  /**
   * @param {Dispatcher.DispatchOptions} options
   * @param {Required<Dispatcher.DispatchHandler>} handler
   */
  async #run(options, handler) {
    const body = /** @type {AsyncGenerator<Uint8Array> | null} */ (options.body);
    const readBody = body && !this.#request.hasStreamedBody ? replayable(body) : () => body;

    /** @type {string | undefined} */
    let outcome = 'first';
    let state = '';

    while (outcome) {
      const [verb, text, detail] = await this.#ask(options.method, outcome, state);
      if (this.#isOver) return; // The question has only reported the outcome.
      if (verb !== 'call' && verb !== 'wait') throw this.#explain(verb, toText(text));

      state = text;
      if (verb === 'wait') {
        outcome = await sleep(Number(detail), 'waited');
      } else {
        outcome = await this.#try(detail, { ...options, body: /** @type {never} */ (readBody()) }, handler);
      }
    }
  }

  /**
   * @param {string} method
   * @param {string} outcome
   * @param {string} state
   */
  async #ask(method, outcome, state) {
    try {
      return await this.#target.next({ actor: this.#request.actor, method, traits: this.#traits, outcome, state });
    } catch (error) {
      if (this.#isOver) return [];
      throw this.#lossError ?? (this.#ownError = /** @type {SetupError} */ (error));
    }
  }

  /**
   * Makes an attempt, and resolves with the outcome that qvtctl must know, if there is one.
   *
   * @param {string} address
   * @param {Dispatcher.DispatchOptions} options
   * @param {Required<Dispatcher.DispatchHandler>} handler
   */
  async #try(address, options, handler) {
    const { host } = this.#target;
    const scheme = String(options.origin).startsWith('https:') ? 'https' : 'http';
    const timeoutMs = this.#request.hasOwnTimeout ? null : DEFAULT_TIMEOUT_MS;

    const attempt = new Attempt(handler, () => this.#isCancelled);
    this.#attempt = attempt;

    // undici checks the certificate for the name in the header Host.
    const headers = { ...options.headers, host };
    const timeouts = { headersTimeout: timeoutMs, bodyTimeout: timeoutMs };
    agentFor(host).dispatch({ ...options, ...timeouts, origin: `${scheme}://${address}`, headers }, attempt);

    const { outcome, error } = await attempt.result;
    this.#hasSent ||= attempt.isSent;
    if (outcome === 'unreached') this.#connectError = error;
    if (outcome === 'lost' || outcome === 'timeout') this.#lossError = error;
    return outcome;
  }

  /**
   * Returns the error of a call that qvtctl has ended.
   *
   * @param {string} verb
   * @param {string} why
   */
  #explain(verb, why) {
    if (this.#lossError) return this.#lossError;

    const message = `${this.#target.name}: ${why}`;
    const cause = this.#connectError;
    if (verb !== 'stop') {
      this.#ownError = new SetupError(message);
    } else if (cause) {
      this.#ownError = new NotRun(`${message} (${cause.message || Object(cause).code})`, { cause });
    } else {
      this.#ownError = new NotRun(message);
    }
    return this.#ownError;
  }
}
