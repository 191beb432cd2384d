// Finds out when a response begins and how it ends.
//
// A response counts with its status if the program has sent all of it, or if the caller has left after it began.
// It has failed if the program has closed the connection first. Node reports both kinds of close with the same events,
// so most of this file tells them apart.
import { errorMonitor } from 'node:events';

/** @import { ServerResponse } from 'node:http' */
/** @import { ServerHttp2Stream } from 'node:http2' */
/** @import { Socket } from 'node:net' */
/** @import { CountedRequest } from './counted_request.js' */

/**
 * @typedef {object} Caller The other end of a connection.
 * @property {boolean} hasLeft Whether it has closed or broken the connection before the program did.
 * @property {number} sentBytes What the connection had sent at the end of its last counted response.
 * @property {(() => void)[]} onClose What its open requests do when the connection closes, oldest first.
 */

// The codes of errors that a caller causes: it resets the connection, is too slow, or breaks the protocol.
const CALLER_ERROR = /^(ECONNRESET|EPIPE|ETIMEDOUT|ERR_HTTP_REQUEST_TIMEOUT|HPE_|ERR_SSL_|ERR_HTTP2_(SESSION_)?ERROR)/;

/** @type {WeakMap<Socket, Caller>} */
const callers = new WeakMap();

/** @param {Socket} socket */
function watchCaller(socket) {
  /** @type {Caller} */
  const caller = { hasLeft: false, sentBytes: 0, onClose: [] };

  // These listeners run before those of the server, which close the program's side too.
  /** @this {Socket} */
  function onEnd() {
    caller.hasLeft ||= !this.writableEnded;
  }

  /**
   * @this {Socket}
   * @param {NodeJS.ErrnoException} error
   */
  function onError(error) {
    caller.hasLeft ||= !this.writableEnded && CALLER_ERROR.test(String(error?.code));
  }

  socket.prependListener('end', onEnd);
  socket.prependListener(errorMonitor, onError);
  socket.prependListener('close', () => caller.onClose.forEach((listener) => listener()));
  return caller;
}

/**
 * Returns a replacement for a method, which calls the listener first. Node has no event for these calls.
 *
 * @param {any} object
 * @param {string} method
 * @param {(firstArgument: any) => void} listener
 */
function preceded(object, method, listener) {
  const ownMethod = Object.hasOwn(object, method) ? object[method] : undefined;

  return (/** @type {unknown[]} */ ...args) => {
    listener(args[0]);

    // Express replaces the prototype of each response later, so look the method up only now.
    return (ownMethod ?? Object.getPrototypeOf(object)[method]).apply(object, args);
  };
}

/**
 * Whether a response has ended before its Content-Length. Node has no public names for these facts.
 *
 * @param {any} response
 * @param {number} sentBytes All bytes of the response, with its headers.
 */
function isShort(response, sentBytes) {
  const hasLength = response._hasBody && !response.chunkedEncoding;
  return hasLength && sentBytes - response._header.length < response._contentLength;
}

/**
 * Watches a response of HTTP/1.
 *
 * @param {CountedRequest} counted
 * @param {ServerResponse} response
 * @param {Socket} socket
 */
export function watchResponse(counted, response, socket) {
  const caller = callers.getOrInsertComputed(socket, watchCaller);

  // writeHead sends nothing, so it does not begin the response.
  const onPart = () => socket.writable && counted.respondInParts();
  response.flushHeaders = preceded(response, 'flushHeaders', onPart);
  response.write = preceded(response, 'write', onPart);

  // The program may pass the ECONNRESET of another connection, which would look like the caller's.
  response.destroy = preceded(response, 'destroy', () => socket.writable && counted.end('failed'));

  function onSent() {
    counted.endWithStatus(response.statusCode);
    caller.onClose.shift(); // A connection sends its responses in order.
  }

  function onClose() {
    if (!caller.hasLeft) return counted.end('failed');
    if (!counted.hasResponded) return counted.end('left');
    counted.endWithStatus(response.statusCode);
  }

  // end() emits this event. The kernel has a small response by then, and the program may exit before 'finish'.
  response.on('prefinish', () => {
    if (!socket.writable) return;

    const sentBefore = caller.sentBytes;
    caller.sentBytes = socket.bytesWritten;
    if (isShort(response, caller.sentBytes - sentBefore)) counted.end('failed');

    counted.respond();
    if (socket.writableLength === 0) return onSent();

    counted.respondInParts();
    response.on('finish', () => socket.destroyed || onSent());
  });

  // A pipelined response that waits for its turn gets no 'close' of its own.
  caller.onClose.push(onClose);
}

/**
 * Watches a stream of HTTP/2.
 *
 * @param {CountedRequest} counted
 * @param {ServerHttp2Stream} stream
 */
export function watchStream(counted, stream) {
  const { session } = stream;
  if (!session || session.destroyed) return counted.end('left');
  const caller = callers.getOrInsertComputed(session.socket, watchCaller);

  const onSend = () => stream.closed || counted.respondInParts();
  stream.respond = preceded(stream, 'respond', onSend);
  stream.respondWithFD = preceded(stream, 'respondWithFD', onSend);
  stream.respondWithFile = preceded(stream, 'respondWithFile', onSend);

  // If the caller resets a stream, Node marks it as closed before it calls either of these methods.
  const onCutOff = () => stream.closed || caller.hasLeft || counted.end('failed');
  stream.close = preceded(stream, 'close', (code) => {
    const waitsForResponse = !code && stream.writableEnded;
    if (!waitsForResponse && !stream.writableFinished) onCutOff();
  });
  stream.destroy = preceded(stream, 'destroy', (error) => {
    const hasCallerBrokenSession = session.destroyed && CALLER_ERROR.test(String(error?.code));
    if (!hasCallerBrokenSession && !stream.writableFinished) onCutOff();
  });

  stream.on('close', () => {
    if (!stream.headersSent) return counted.end('left');
    counted.endWithStatus(stream.sentHeaders[':status']);
  });
}
