// What count tells qvtctl about each request. A relay in front of a real qvtctl shows the lines.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import tls from 'node:tls';

import express from 'express';
import fastify from 'fastify';
import { count } from 'qvt';

import { Program, listen, listenAsQvtctl, makeCertificate, startRelay, startTracker, until } from './node_fixtures.js';

const tracker = await startTracker();
const relay = await startRelay(tracker);
process.env.QVT_SOCKET = relay.address;

const { authority, files } = makeCertificate('localhost');
const LARGE = Buffer.alloc(32 << 20);
const reset = Object.assign(new Error('another connection was reset'), { code: 'ECONNRESET' });

const newPath = () => `/${randomUUID()}`;
const beginsOf = (path) => relay.lines.filter((fields) => fields[0] === 'begin' && fields[4] === path);

function endsOf(path) {
  const ids = beginsOf(path).map(([, id]) => id);
  return relay.lines.filter(([verb, id]) => verb === 'end' && ids.includes(id)).map((fields) => fields[2]);
}

/** Waits for the last `end` of the request for this path. */
async function resultOf(path) {
  await until(() => endsOf(path).some((result) => result !== 'open'));
  return endsOf(path).filter((result) => result !== 'open').join();
}

/** Sends a request over a connection of its own, which it returns. */
function send(socket, path, headers = '') {
  socket.on('error', () => {}).unref().write(`GET ${path} HTTP/1.1\r\nhost: x\r\n${headers}\r\n`, 'latin1');
  return socket;
}

const connect = (port) => net.connect(port, '127.0.0.1');
const connectTls = (port) => tls.connect({ port, host: '127.0.0.1', ca: readFileSync(authority) });

// Each row has what the program does, and the result. The caller stays.
const ANSWERS = [
  ['answers', (response) => response.end('ok'), '200'],
  ['answers 503', (response) => response.writeHead(503).end(), '503'],
  ['answers in parts', (response) => response.write('a', () => setTimeout(() => response.end('b'), 20)), '200'],
  ['sends a large answer', (response) => response.end(LARGE), '200'],
  ['destroys the response', (response) => response.destroy(), 'failed'],
  ["destroys the response with another connection's error", (response) => response.destroy(reset), 'failed'],
  ['destroys the socket', (response) => response.socket.destroy(), 'failed'],
  ['answers on a destroyed socket', (response) => [response.socket.destroy(), response.end('ok')], 'failed'],
  ['destroys the socket in mid-answer', (response) => response.write('a', () => response.socket.destroy()), 'failed'],
  ['cuts a large answer off', (response, { socket }) => [response.end(LARGE), socket.destroy()], 'failed'],
];

const HTTP1_ANSWERS = [
  ...ANSWERS,
  ['sends less than it promised', (response) => response.writeHead(200, { 'content-length': 4 }).end('abc'), 'failed'],
  ['sends what it promised', (response) => response.writeHead(200, { 'content-length': 4 }).end('äö'), '200'],
  ['names the length in a 304', (response) => response.writeHead(304, { 'content-length': 4 }).end(), '304'],
  ['closes the connection', (response) => response.socket.end(), 'failed'],
  ['closes it in mid-answer', (response) => response.write('a', () => response.socket.end()), 'failed'],
  ['answers on a closed connection', (response) => [response.socket.end(), response.end('ok')], 'failed'],
];

// In these rows, the caller leaves.
const WAITS = [
  ['has not answered', () => {}, 'left'],
  ['streams', (response) => response.write('a'), '200'],
  ['streams an error', (response) => response.writeHead(500).write('a'), '500'],
  ['sends a large answer', (response) => response.end(LARGE), '200'],
];

/** Serves one request, and returns its result. `call` returns the stream, which `leave` closes. */
async function play(server, call, answer, leave) {
  const path = newPath();
  const port = await listen(count(server).on('request', (request, response) => answer(response, request)));
  const arrived = once(server, 'request');
  const stream = call(port, path);

  await arrived;
  if (leave) leave(stream);
  else stream.resume();
  return resultOf(path);
}

function callHttp2(port, path) {
  const session = http2.connect(`http://127.0.0.1:${port}`).on('error', () => {});
  session.unref();
  return session.request({ ':path': path }).on('error', () => {});
}

const KINDS = [
  {
    name: 'http',
    createServer: () => http.createServer(),
    call: (port, path) => send(connect(port), path),
    answers: HTTP1_ANSWERS,
    leaves: [(socket) => socket.destroy(), (socket) => socket.resetAndDestroy()],
  },
  {
    name: 'https',
    createServer: () => https.createServer(files),
    call: (port, path) => send(connectTls(port), path),
    answers: HTTP1_ANSWERS,
    leaves: [(socket) => socket.destroy()],
  },
  {
    name: 'HTTP/1 on a server of http2',
    createServer: () => http2.createSecureServer({ ...files, allowHTTP1: true }),
    call: (port, path) => send(connectTls(port), path),
    answers: ANSWERS.slice(0, 1),
    leaves: [],
  },
  {
    name: 'http2',
    createServer: () => http2.createServer(),
    call: callHttp2,
    answers: [...ANSWERS, ['resets the stream', (response) => response.stream.close(), 'failed']],
    leaves: [
      (stream) => stream.close(http2.constants.NGHTTP2_CANCEL),
      (stream) => stream.destroy(new Error('the caller fails')),
      (stream) => stream.session.destroy(),
      (stream) => stream.session.destroy(new Error('the caller fails')),
    ],
  },
];

for (const { name, createServer, call, answers, leaves } of KINDS) {
  describe(name, { concurrency: true }, () => {
    for (const [what, answer, expected] of answers) {
      test(`the program ${what}`, async () => assert.equal(await play(createServer(), call, answer), expected));
    }

    for (const [what, answer, expected] of WAITS) {
      for (const leave of leaves) {
        test(`the program ${what}, and the caller leaves with ${leave}`, async () => {
          assert.equal(await play(createServer(), call, answer, leave), expected);
        });
      }
    }
  });
}

describe('requests', { concurrency: true }, () => {
  test('a response is open once its first bytes are sent', async () => {
    const [sent, unsent] = [newPath(), newPath()];
    const server = http.createServer(({ url }, response) => {
      response.writeHead(200);
      if (url === sent) response.write('a');
    });
    const port = await listen(count(server));

    send(connect(port), unsent);
    await once(server, 'request');
    send(connect(port), sent);
    await until(() => endsOf(sent).length > 0);
    assert.deepEqual([endsOf(sent), endsOf(unsent)], [['open'], []]);
  });

  test('each pipelined request ends when the caller leaves', async () => {
    const [first, second] = [newPath(), newPath()];
    const socket = send(send(connect(await listen(count(http.createServer()))), first), second);
    await until(() => beginsOf(second).length > 0);

    socket.destroy();
    assert.deepEqual([await resultOf(first), await resultOf(second)], ['left', 'left']);
  });

  test('the fields are escaped and cut, and the query is left out', async () => {
    const path = newPath();
    const port = await listen(count(http.createServer((request, response) => response.end())));
    const actor = Buffer.from('zoë\t\\').toString('latin1');
    send(connect(port), `${path}?secret`, `qvt-actor: ${actor}\r\nuser-agent: ${'x'.repeat(5000)}\r\nqvt-slot: 7\r\n`);

    assert.equal(await resultOf(path), '200');
    assert.deepEqual(beginsOf(path)[0].slice(2), ['zoë\\t\\\\', 'GET', path, 'x'.repeat(1024), '7']);
  });

  test('ignored paths, upgrades and other servers do not count, and no request counts twice', async () => {
    const [ignored, upgraded, elsewhere, counted] = [newPath(), newPath(), newPath(), newPath()];
    const answer = (request, response) => response.end();
    const server = http.createServer(answer).on('upgrade', (request, socket) => socket.end('HTTP/1.1 101 OK\r\n\r\n'));
    const port = await listen(count(count(server, { ignore: [ignored] })));

    await once(send(connect(port), `${ignored}?a`), 'data');
    await once(send(connect(port), upgraded, 'connection: upgrade\r\nupgrade: other\r\n'), 'data');
    await once(send(connect(await listen(http.createServer(answer))), elsewhere), 'data');
    send(connect(port), counted);

    assert.equal(await resultOf(counted), '200');
    assert.deepEqual([ignored, upgraded, elsewhere].flatMap(beginsOf), []);
  });

  test('Express and Fastify count', async () => {
    const fail = () => Promise.reject(new Error('the handler fails'));
    const expressApp = express().set('env', 'test').get('/ok/:id', (request, response) => response.json({})).use(fail);
    const fastifyApp = await fastify().get('/ok/:id', async () => ({})).get('/:id', fail).ready();

    for (const server of [http.createServer(expressApp), fastifyApp.server]) {
      const port = await listen(count(server));
      for (const [path, expected] of [[`/ok${newPath()}`, '200'], [newPath(), '500']]) {
        send(connect(port), path);
        assert.equal(await resultOf(path), expected);
      }
    }
  });
});

test('a worker that is killed in its first request has begun it', async () => {
  let received = '';
  const name = await listenAsQvtctl((socket) => {
    socket.on('data', (data) => (received += data));
    setTimeout(() => socket.write('hello\t1\tproof\n'), 30);
  });

  // The request waits in the kernel before count is called, and so it comes before the proof.
  async function main({ count }) {
    const { createServer } = await import('node:http');
    const { BoundSocket } = await import('node:net');
    const { readSync, writeSync } = await import('node:fs');

    const socket = new BoundSocket({ host: '127.0.0.1' });
    const { port } = socket.address();
    const server = createServer(() => process.kill(process.pid, 'SIGKILL')).listen(socket);
    writeSync(1, `${port}\n`);
    readSync(0, Buffer.alloc(1));
    count(server);
  }
  const program = new Program(main, null, { QVT_SOCKET: `${name}:secret:proof` });
  send(connect(await program.line(0)), '/crash').write('', () => program.process.stdin.write('\n'));

  assert.deepEqual(await program.ended, [null, 'SIGKILL']);
  await until(() => received.includes('\tGET\t/crash\t'));
});

describe('programs', { concurrency: true }, () => {
  test('a busy worker that exits after its response has ended each request', async () => {
    const ownRelay = await startRelay(tracker);

    async function main({ count }) {
      const { createServer } = await import('node:http');
      const server = createServer(({ url }, response) => response.end() && url === '/last' && process.exit());
      count(server).listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
    }
    const program = new Program(main, null, { QVT_SOCKET: ownRelay.address });
    const socket = connect(await program.line(0));
    for (const path of ['/', '/', '/', '/last']) await once(send(socket, path), 'data');

    await program.output();
    await until(() => ownRelay.lines.filter(([verb, , result]) => verb === 'end' && result === '200').length === 4);
  });

  /** Serves until stdin ends. */
  async function serve({ count }) {
    const { createServer } = await import('node:http');
    const server = count(createServer((request, response) => response.end('answered')));
    server.listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
    process.stdin.resume().on('end', () => server.close());
  }

  /** Each of the 1,000 requests makes a line of 6 kB. All of them must be answered. */
  async function flood(port) {
    const long = '\\'.repeat(1000);
    const request = `GET /${long} HTTP/1.1\r\nhost: x\r\nqvt-actor: ${long}\r\nuser-agent: ${long}\r\n\r\n`;
    const responses = await text(connect(port).end(request.repeat(1000)));
    assert.equal(responses.match(/answered/g).length, 1000);
  }

  test('a wrapper that is dead or reads nothing fails no request, and lets the program end', async () => {
    const stopped = await listenAsQvtctl((socket) => socket.pause().write('hello\t1\tproof\n'));

    for (const name of [stopped, `${stopped}-dead`]) {
      const program = new Program(serve, null, { QVT_SOCKET: `${name}:secret:proof` });
      await flood(await program.line(0));
      program.process.stdin.end();
      await program.output();
    }
  });

  test('only some megabytes wait for a wrapper that reads nothing', async () => {
    const connected = Promise.withResolvers();
    const name = await listenAsQvtctl((socket) => {
      socket.pause().write('hello\t1\tproof\n');
      connected.resolve(socket);
    });
    const program = new Program(serve, null, { QVT_SOCKET: `${name}:secret:proof` });
    const port = await program.line(0);
    await flood(port);

    let received = '';
    (await connected.promise).on('data', (data) => (received += data)).resume();
    await until(async () => {
      await fetch(`http://127.0.0.1:${port}/later`);
      return received.includes('/later');
    });
    assert.ok(received.length < 5 << 20, `${received.length} bytes`);

    program.process.stdin.end();
    await program.output();
  });
});
