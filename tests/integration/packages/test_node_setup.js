// Wrong arguments, QVT_FIXED, and the package's files. No test here needs qvtctl.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import net from 'node:net';
import { test } from 'node:test';

import express from 'express';
import { NotRun, Service, SetupError, count } from 'qvt';

import { Program, refusingPort, startServer } from './node_fixtures.js';

const silo = await startServer();
const FIXED = `stock=127.0.0.1:${silo.port}`;

// A test that starts qvtctl by mistake must not find it.
process.env.PATH = '/nonexistent';
delete process.env.QVT_SOCKET;

function withFixed(variable, name = 'stock') {
  process.env.QVT_FIXED = variable;
  return new Service(name);
}

const refusal = (message) => ({ name: 'SetupError', message });

test('Service names the argument that is wrong', () => {
  process.env.QVT_FIXED = FIXED;
  const rows = [
    [[], /^name must/],
    [[''], /^name must/],
    [['stock', 1], /^version must be a string, not 1$/],
    [['stock', { mode: 'backward' }], /^version must/],
    [['stock', '', 'backward'], /^the options of Service must/],
    [['stock', '', { label: {} }], /no option 'label'/],
    [['stock', '', { mode: true }], /^mode must/],
    [['stock', '', { zone: ['east'] }], /^zone must/],
    [['stock', '', { labels: 'tier=gold' }], /^labels must/],
    [['stock', '', { labels: ['gpu'] }], /^labels must/],
    [['stock', '', { labels: new Map([['tier', 'gold']]) }], /^labels must/],
    [['stock', '', { labels: { tenant: undefined } }], /'tenant' in labels/],
    [['stock', '', { labels: { tenant: 7 } }], /'tenant' in labels/],
    [['stock', '', { labels: { tenant: 'a,b' } }], /'tenant' in labels/],
    [['stock', '', { labels: { 'tenant=a': null } }], /key of labels/],
    [['stock', '', { labels: { '': 'a' } }], /key of labels/],
  ];
  for (const [args, message] of rows) assert.throws(() => new Service(...args), refusal(message));
});

test('count names the argument that is wrong, also without a wrapper', () => {
  const server = createServer();
  const rows = [
    [[express()], /count\(app\.listen/],
    [[net.createServer()], /needs a server/],
    [[], /needs a server/],
    [[server, ['/metrics']], /^the options of count must/],
    [[server, { ignored: [] }], /no option 'ignored'/],
    [[server, { ignore: '/metrics' }], /^ignore must/],
    [[server, { ignore: ['metrics'] }], /entry of ignore/],
    [[server, { ignore: [/metrics/] }], /entry of ignore/],
  ];
  for (const [args, message] of rows) assert.throws(() => count(...args), refusal(message));

  assert.equal(count(server, { ignore: ['/metrics'] }), server);
});

test('a wrong QVT_FIXED is refused, whichever service it names', () => {
  const rows = [
    ['stock', /entry 1 of QVT_FIXED/],
    [`${FIXED},`, /entry 2 of QVT_FIXED/],
    ['=localhost:80', /entry 1 of QVT_FIXED/],
    [`${FIXED},${FIXED}`, /names 'stock' twice/],
    ...['', 'localhost', 'localhost:0', 'localhost:65536', 'localhost:80/x', '::1:80', 'http://me:secret@localhost:80']
      .map((address) => [`${FIXED},other=${address}`, /^the address of 'other' in QVT_FIXED(?!.*secret)/]),
  ];
  for (const [variable, message] of rows) assert.throws(() => withFixed(variable), refusal(message), variable);
});

test('a fixed address needs no qvtctl', async () => {
  const response = await withFixed(`stockroom=[::1]:${refusingPort()}, ${FIXED}`).fetch('/items/7');
  assert.deepEqual([response.url, await response.text()], ['http://stock/items/7', 'ok']);

  const error = await withFixed(`stock=127.0.0.1:${refusingPort()}`).fetch('/').catch((error) => error);
  assert.ok(error instanceof NotRun && error instanceof TypeError);
  assert.match(error.message, /QVT_FIXED.*ECONNREFUSED/);
});

test('without qvtctl, each call says what to install', async () => {
  const service = withFixed(FIXED, 'pricing');
  await assert.rejects(service.fetch('/'), refusal(/install the tarball.*QVT_FIXED=/));
  await assert.rejects(service.fetch('/'), SetupError);
});

test('no path and no URL reaches another host', async () => {
  const other = await startServer();
  const host = `127.0.0.1:${other.port}`;
  const stock = withFixed(FIXED);

  for (const path of [`//${host}/x`, `/\\${host}/x`, `/@${host}`, `/\t/${host}`, 'http://STOCK/x']) {
    await stock.fetch(path);
    assert.equal(silo.requests.at(-1).headers.host, 'stock');
  }

  const urls = [`http://${host}/`, `http://stock@${host}/`, `http://stock:${other.port}/`];
  for (const input of [`@${host}/x`, 'items', '', undefined, 'ftp://stock/', ...urls, new Request(urls[0])]) {
    await assert.rejects(stock.fetch(input), refusal(/a path that begins with \//));
  }
  await assert.rejects(stock.fetch('/', { dispatcher: {} }), refusal(/dispatcher/));
  await assert.rejects(stock.fetch('/', { signal: new AbortController() }), refusal(/^signal must/));
  assert.equal(other.requests.length, 0);
});

test('a service whose name is no host name can be called', async () => {
  for (const name of ['Shop/Cart`1', '42']) {
    await withFixed(`${name}=127.0.0.1:${silo.port}`, name).fetch('/x');
    assert.equal(silo.requests.at(-1).headers.host, `127.0.0.1:${silo.port}`);
  }
});

test('calls ignore proxy variables and the global dispatcher', async () => {
  const proxy = await startServer((response) => response.end('proxy'));
  proxy.server.on('connect', (request, socket) => socket.destroy());

  async function main({ Service }) {
    console.log(await (await new Service('stock').fetch('/')).text());
  }
  const url = `http://127.0.0.1:${proxy.port}`;
  const variables = { QVT_FIXED: FIXED, NODE_USE_ENV_PROXY: '1', http_proxy: url, no_proxy: '', NO_PROXY: '' };
  assert.equal(await new Program(main, null, variables).output(), 'ok');
});

test('require loads the same package, which has the version of the project', () => {
  const require = createRequire(import.meta.url);
  assert.equal(require('qvt').Service, Service);

  const project = readFileSync(new URL('../../../CMakeLists.txt', import.meta.url), 'utf8');
  assert.equal(require('qvt/package.json').version, /project\(qvt VERSION (\S+)/.exec(project)[1]);
});
