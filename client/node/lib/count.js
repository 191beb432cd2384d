// Chooses the requests that a server counts for the guard.
import { subscribe } from 'node:diagnostics_channel';
import { Server as HttpServer } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import { Server as NetServer } from 'node:net';

import { checkOptions, wrongArgument } from './arguments.js';
import { CountedRequest, prepareCounting } from './counted_request.js';
import { SetupError } from './errors.js';
import { hasWrapper } from './qvtctl.js';
import { watchResponse, watchStream } from './responses.js';

/** @import { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http' */
/** @import { CountOptions } from '../index.js' */

/** @type {WeakMap<object, Set<string>>} The servers that count, each with the paths that it ignores. */
const ignoredPaths = new WeakMap();

let isPrepared = false;

/**
 * node:http2 does not export the classes of its servers.
 *
 * @param {unknown} server
 */
function isHttp2Server(server) {
  return server instanceof NetServer && 'updateSettings' in server;
}

/**
 * @param {unknown} server
 * @returns {asserts server is NetServer}
 */
function checkServer(server) {
  if (server instanceof HttpServer || server instanceof HttpsServer || isHttp2Server(server)) return;

  throw new SetupError(
    'count needs a server of node:http, node:https or node:http2. ' +
      'With Express, write count(app.listen(8080)). With Fastify, write count(app.server)',
  );
}

/** @param {unknown} ignore */
function checkIgnore(ignore) {
  if (!Array.isArray(ignore)) throw wrongArgument('ignore', "an array such as ['/metrics']", ignore);

  for (const path of ignore) {
    if (typeof path !== 'string' || !path.startsWith('/') || path.includes('?')) {
      throw wrongArgument('each entry of ignore', 'a path that begins with / and has no query', path);
    }
  }
}

/**
 * @param {object} server
 * @param {string} method
 * @param {string} url
 * @param {IncomingHttpHeaders} headers
 */
function beginRequest(server, method, url, headers) {
  const queryStart = url.indexOf('?');
  const path = queryStart < 0 ? url : url.slice(0, queryStart);

  // The program takes the connection over, so Node would not show the response.
  const isTunnel = method === 'CONNECT' || headers.upgrade?.toLowerCase() === 'websocket';

  if (isTunnel || ignoredPaths.get(server)?.has(path)) return undefined;
  return CountedRequest.begin(method, path, headers);
}

/**
 * Node publishes each request of HTTP/1 before any listener of the server runs, whichever event then delivers it.
 *
 * @param {unknown} message
 */
function onHttp1Request(message) {
  const { server, request, response } =
    /** @type {{ server: object, request: IncomingMessage, response: ServerResponse }} */ (message);
  if (!ignoredPaths.has(server)) return;

  const counted = beginRequest(server, request.method ?? '', request.url ?? '', request.headers);
  if (counted) watchResponse(counted, response, request.socket);
}

/** @param {NetServer} server */
function startCounting(server) {
  if (!isPrepared) {
    isPrepared = true;
    prepareCounting();
    subscribe('http.server.request.start', onHttp1Request);
  }

  if (!isHttp2Server(server)) return;
  server.prependListener('stream', (stream, headers) => {
    const counted = beginRequest(server, headers[':method'], headers[':path'] ?? '', headers);
    if (counted) watchStream(counted, stream);
  });
}

/**
 * @template {{ readonly listening: boolean }} Server
 * @param {Server} server
 * @param {CountOptions} [options]
 * @returns {Server}
 */
export function count(server, options = {}) {
  checkServer(server);
  checkOptions('count', options, ['ignore']);
  const { ignore = [] } = options;
  checkIgnore(ignore);

  if (!hasWrapper()) return server;

  if (!ignoredPaths.has(server)) startCounting(server);
  ignoredPaths.set(server, new Set([...(ignoredPaths.get(server) ?? []), ...ignore]));
  return server;
}
