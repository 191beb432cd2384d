// Reads and checks the arguments of Service.fetch.
import { isUtf8 } from 'node:buffer';
import { isIP } from 'node:net';

import { wrongArgument } from './arguments.js';
import { SetupError } from './errors.js';
import { toBytes } from './lines.js';

// The URLs of a service whose name is no host name. No silo sees this name.
const PLACEHOLDER_HOST = 'service.invalid';

/**
 * Returns the service's name as a URL spells it, or undefined if it cannot be the host of a URL.
 *
 * @param {string} name
 */
export function hostOf(name) {
  const host = name.toLowerCase();
  const isHostName = /^[\w.-]+$/.test(host) && !isIP(host) && URL.parse(`http://${host}`)?.host === host;
  return isHostName ? host : undefined;
}

/**
 * @param {string | URL | Request} input
 * @param {string | undefined} host
 */
function resolveInput(input, host) {
  const text = input instanceof Request ? input.url : String(input);
  if (text.startsWith('/')) return `http://${host ?? PLACEHOLDER_HOST}${text}`;

  const url = URL.parse(text);
  const isHttp = url?.protocol === 'http:' || url?.protocol === 'https:';
  if (isHttp && url.host === host) return input instanceof Request ? input : url;

  // The error shows only the origin, because a URL may hold secrets.
  const orUrl = host ? `, or a URL that begins with http://${host}/ or https://${host}/` : '';
  const found = isHttp ? `, not a URL of ${url.origin}` : '';
  throw new SetupError(`fetch needs a path that begins with /${orUrl}${found}`);
}

/**
 * An actor's id must be UTF-8, as in all other clients. Node gives a server the headers of a request as bytes, so an id
 * that the program passes on is UTF-8 already.
 *
 * @param {string} actor
 */
function encodeActor(actor) {
  const isEncoded = !/[\u0100-\uffff]/.test(actor) && isUtf8(Buffer.from(actor, 'latin1'));
  return isEncoded ? actor : toBytes(actor);
}

/** @param {NonNullable<RequestInit['headers']>} given */
function readHeaders(given) {
  const entries = Symbol.iterator in Object(given) ? /** @type {Iterable<string[]>} */ (given) : Object.entries(given);
  const headers = new Headers();

  for (const [name, value] of entries) {
    const key = String(name).toLowerCase();

    // A program passes these headers on even if it has got none. fetch would send the text "undefined".
    const isMissing = value === undefined || value === null;
    if (isMissing && (key === 'qvt-actor' || key === 'idempotency-key')) continue;

    headers.append(name, key === 'qvt-actor' ? encodeActor(String(value)) : value);
  }
  return headers;
}

/**
 * Returns the arguments for the global fetch, and what a call must know about them.
 *
 * @param {string | undefined} host
 * @param {string | URL | Request} input
 * @param {RequestInit} init
 */
export function readRequest(host, input, init) {
  if (init.dispatcher) throw new SetupError('fetch cannot take the option dispatcher, because qvt picks the silo');
  if (init.signal && !init.signal.throwIfAborted) throw wrongArgument('signal', 'an AbortSignal', init.signal);

  const resolved = resolveInput(input, host);

  // Programs also pass a Request as the options. Its members cannot be copied as those of a plain object can.
  if (init instanceof Request) return readRequest(host, new Request(resolved, init), {});

  const request = resolved instanceof Request ? resolved : undefined;
  const headers = readHeaders(init.headers ?? request?.headers ?? {});
  const mustRefuseRedirect = (init.redirect ?? request?.redirect) === 'error';

  return {
    input: resolved,

    // If fetch followed a redirect, the failure of the second request would hide that the first has run.
    /** @type {RequestInit} */
    init: { ...init, headers, redirect: mustRefuseRedirect ? 'error' : 'manual' },

    actor: headers.get('qvt-actor') ?? '',
    hasIdempotencyKey: Boolean(headers.get('idempotency-key')),
    hasStreamedBody: Symbol.asyncIterator in Object(init.body ?? request?.body),
    signal: init.signal === undefined ? request?.signal : init.signal,
    hasOwnTimeout: Boolean(init.signal),
  };
}
