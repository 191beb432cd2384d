// The rules of a call, with a real tracker and a real qvtctl. A relay shows what the package tells qvtctl.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import https from 'node:https';
import net from 'node:net';
import { Readable } from 'node:stream';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { NotRun, Service } from 'qvt';

import { agentFor } from '../../../client/node/lib/pools.js';
import {
  Program, listen, makeCertificate, outcomesOf, refusingPort, register, startRelay, startServer, startSilo,
  startTracker, uniqueName, until,
} from './node_fixtures.js';

const tracker = await startTracker();
const relay = await startRelay(tracker);
process.env.QVT_SOCKET = relay.address;
delete process.env.QVT_FIXED;

const { authority, files } = makeCertificate('stock');

const drop = (response) => response.destroy();
const refuse = (response) => response.writeHead(421).end();
const hang = () => {};
const streamOf = (text) => ({ method: 'POST', body: new Blob([text]).stream(), duplex: 'half' });
const mayHaveRun = (error) => error instanceof TypeError && !(error instanceof NotRun);

/** Starts a new service with one silo for each answer. */
async function startService(...answers) {
  const name = uniqueName();
  const silos = await Promise.all(answers.map((answer) => startSilo(tracker, name, answer)));
  const requests = () => silos.flatMap((silo) => silo.requests);
  return { name, silos, requests, outcomes: () => outcomesOf(relay, name), fetch: new Service(name, '1.0.0').fetch };
}

describe('requests', { concurrency: true }, () => {
  test('each kind of body arrives whole after a silo has refused it', async () => {
    let count = 0;
    const refuseEveryOther = (response) => (count++ % 2 === 0 ? refuse(response) : response.end());
    const service = await startService(refuseEveryOther, refuseEveryOther);

    const form = new FormData();
    form.set('file', new Blob(['content']), 'name.txt');
    const large = 'x'.repeat(1 << 20);

    for (const body of ['text', Buffer.from(large), new Blob([large, 'y']), new URLSearchParams('a=b'), form]) {
      const before = service.silos.map((silo) => silo.requests.length);
      await service.fetch('/', { method: 'POST', body });

      const [first, second] = service.silos.map((silo, index) => silo.requests[before[index]]);
      assert.ok(first.body.equals(second.body));
      assert.equal(second.body.length, Number(second.headers['content-length']));
      if (body !== form) continue;

      const received = await new Response(second.body, { headers: second.headers }).formData();
      assert.equal(await received.get('file').text(), 'content');
    }
  });

  test('a stream goes to the next silo only while it is unread', async () => {
    const service = await startService(undefined);
    const name = uniqueName();
    await register(tracker, name, service.silos[0].port);
    for (let count = 0; count < 3; count++) await register(tracker, name, refusingPort());

    const { fetch } = new Service(name);
    for (let call = 0; outcomesOf(relay, name).length === 0; call++) {
      await fetch('/', { ...streamOf(''), body: Readable.from(['a', 'b']), headers: { 'qvt-actor': `user-${call}` } });
      assert.equal(String(service.requests().at(-1).body), 'ab');
    }

    const refusing = await startService(refuse, refuse);
    await assert.rejects(refusing.fetch('/', streamOf('ab')), NotRun);
    assert.equal(refusing.requests().length, 1);

    const dropping = await startService(drop, drop);
    await assert.rejects(dropping.fetch('/', { ...streamOf('ab'), headers: { 'idempotency-key': '7' } }), mayHaveRun);
    assert.equal(dropping.requests().length, 1);
  });

  test('a Request works as the input and as the options', async () => {
    const service = await startService(undefined);
    const request = () => new Request(`http://${service.name}/a`, { method: 'PUT', body: 'b', headers: { c: 'd' } });
    await service.fetch(request());
    await service.fetch('/a', request());

    const seen = service.requests().map(({ method, url, body, headers }) => `${method} ${url} ${body} ${headers.c}`);
    assert.deepEqual(seen, ['PUT /a b d', 'PUT /a b d']);
  });

  test("qvtctl and the silo get the actor's id in UTF-8", async () => {
    const service = await startService(undefined);
    const passedOn = Buffer.from('zoë').toString('latin1');
    for (const actor of ['zoë', passedOn, '日本', 'a\tb\\']) {
      await service.fetch('/', { headers: { 'Qvt-Actor': actor } });
    }

    const sent = service.requests().map(({ headers }) => Buffer.from(headers['qvt-actor'], 'latin1').toString());
    const asked = relay.lines.filter(([verb, name]) => verb === 'next' && name === service.name);
    assert.deepEqual(sent, ['zoë', 'zoë', '日本', 'a\tb\\']);
    assert.deepEqual([...new Set(asked.map((fields) => fields[6]))], ['zoë', '日本', 'a\\tb\\\\']);
  });

  test('a missing or empty header names no actor, and makes no call safe', async () => {
    const service = await startService((response) => response.destroy());
    for (const value of [undefined, null, '']) {
      const headers = { 'Idempotency-Key': value, 'qvt-actor': value };
      await assert.rejects(service.fetch('/', { method: 'POST', headers }), mayHaveRun);
    }
    assert.deepEqual(service.requests().map(({ headers }) => headers['qvt-actor']), [undefined, undefined, '']);
  });

  test('labels and the zone choose the silo', async () => {
    const name = uniqueName();
    for (const [tenant, zoneId] of [['nörth', 'east'], ['south', 'west']]) {
      const { port } = await startServer((response) => response.end(tenant));
      await register(tracker, name, port, { zoneId, labels: { tenant, [zoneId]: 'yes' } });
    }

    const rows = [
      [{ labels: { tenant: 'nörth' } }, 'nörth'],
      [{ labels: { west: null } }, 'south'],
      [{ zone: 'west' }, 'south'],
    ];
    for (const [options, expected] of rows) {
      const { fetch } = new Service(name, '1.0.0', options);
      for (let call = 0; call < 10; call++) assert.equal(await (await fetch('/')).text(), expected);
    }
  });

  test("the caller's own mistake is neither sent nor reported", async () => {
    const service = await startService(undefined);
    const wrongMode = new Service(service.name, '1.0.0', { mode: 'backwards' });
    await assert.rejects(wrongMode.fetch('/'), { name: 'SetupError', message: /backwards/ });
    await assert.rejects(service.fetch('/', { headers: { 'qvt-actor': 'x'.repeat(17_000) } }), { name: 'SetupError' });

    const failingBody = new ReadableStream({ pull: (controller) => controller.error(new Error('no body')) });
    for (const init of [{ body: 'get' }, { headers: { expect: '100' } }, { ...streamOf(''), body: failingBody }]) {
      await assert.rejects(service.fetch('/', init), mayHaveRun);
    }

    assert.deepEqual(service.requests(), []);
    await service.fetch('/');
    assert.deepEqual(service.outcomes(), []);
  });
});

describe('failures', { concurrency: true }, () => {
  test('a lost call is repeated only if it is safe', async () => {
    const service = await startService(drop, drop, drop);
    for (const method of ['POST', 'PUT', 'DELETE']) await assert.rejects(service.fetch('/', { method }), mayHaveRun);
    assert.deepEqual(service.outcomes(), ['lost', 'lost', 'lost']);
    assert.equal(service.requests().length, 3);

    for (const init of [{}, { method: 'POST', body: 'x', headers: { 'Idempotency-Key': '7' } }]) {
      let count = 0;
      const dropFirst = (response) => (count++ === 0 ? drop(response) : response.end('ok'));
      const flaky = await startService(dropFirst, dropFirst);
      assert.equal(await (await flaky.fetch('/', init)).text(), 'ok');
    }
  });

  test('fetch itself does not repeat a request after 421', async () => {
    const service = await startService(refuse);
    await assert.rejects(service.fetch('/', { method: 'POST', body: 'x' }), NotRun);
    assert.deepEqual(service.outcomes(), service.requests().map(() => 'refused'));
  });

  test('errors and redirects are returned as they are', async () => {
    const answerWithPath = (response, { url }) => response.writeHead(url.slice(1), { location: '/200' }).end();
    const service = await startService(answerWithPath);
    for (const status of [307, 401, 500, 503]) {
      assert.equal((await service.fetch(`/${status}`, { redirect: 'follow' })).status, status);
    }
    await assert.rejects(service.fetch('/302', { redirect: 'error' }), mayHaveRun);
    assert.equal(service.requests().length, 5);
  });

  test('a response that is cut off is an error, and is reported', async () => {
    const endings = [
      'content-le',
      'content-length: 9\r\n\r\nhalf',
      'connection: close\r\ncontent-length: 9\r\n\r\nhalf',
      'transfer-encoding: chunked\r\n\r\n4\r\nhalf\r\n',
      'connection: close\r\ntransfer-encoding: chunked\r\n\r\n4\r\nhalf\r\n',
    ];
    for (const ending of endings) {
      const service = await startService((response) => response.socket.end(`HTTP/1.1 200 OK\r\n${ending}`));
      await assert.rejects(service.fetch('/', { method: 'POST' }).then((response) => response.text()), mayHaveRun);
      await until(() => service.outcomes().length > 0);
      assert.deepEqual(service.outcomes(), ['lost']);
    }
  });

  test('a timeout is reported, but an abort and a cancelled body are not', async () => {
    const service = await startService((response, { url }) => url === '/begun' && response.write('x'));
    await (await service.fetch('/begun')).body.cancel();

    for (const reason of [undefined, new DOMException('too late', 'TimeoutError')]) {
      const aborter = new AbortController();
      const arrived = once(service.silos[0].server, 'request');
      const call = service.fetch('/', { signal: aborter.signal });
      await arrived;
      aborter.abort(reason);
      await assert.rejects(call, (error) => error === aborter.signal.reason);
    }

    await until(() => service.outcomes().length > 0);
    assert.deepEqual(service.outcomes(), ['timeout']);
  });

  test('a signal ends the wait for a silo, and no request follows', async () => {
    const service = await startService();
    await assert.rejects(service.fetch('/', { signal: AbortSignal.abort() }), { name: 'AbortError' });
    await assert.rejects(service.fetch('/', { signal: AbortSignal.timeout(200) }), { name: 'TimeoutError' });

    const silo = await startSilo(tracker, service.name);
    const { signal } = new AbortController();
    await until(() => service.fetch('/later', { signal }).catch(() => false));
    await sleep(700); // the longest pause
    assert.deepEqual(silo.requests.map(({ url }) => url), ['/later']);
    assert.deepEqual(getEventListeners(signal, 'abort'), []);
  });

  test('a silo has 30 s to respond, unless the caller has a signal', async () => {
    const service = await startService(undefined);
    const agent = agentFor(service.name);
    const limits = [];
    const dispatch = agent.dispatch.bind(agent);

    // The test waits only a part of that time.
    agent.dispatch = (options, handler) => {
      limits.push([options.headersTimeout, options.bodyTimeout]);
      return dispatch({ ...options, headersTimeout: options.path === '/hang' ? 1 : null }, handler);
    };
    await service.fetch('/', { signal: new AbortController().signal });
    service.silos[0].server.removeAllListeners('request').on('request', hang);
    await assert.rejects(service.fetch('/hang'), (error) => error.cause.code === 'UND_ERR_HEADERS_TIMEOUT');

    assert.deepEqual(limits, [[null, null], [30_000, 30_000]]);
    assert.deepEqual(service.outcomes(), ['timeout']);
  });
});

describe('connections', { concurrency: true }, () => {
  test('an idle connection is closed after a second, and its pool is forgotten', async () => {
    const service = await startService(undefined);
    service.silos[0].server.keepAliveTimeout = 600_000;
    for (let call = 0; call < 10; call++) await (await service.fetch('/')).text();
    assert.ok(new Set(service.requests().map(({ socket }) => socket)).size < 5);

    await until(() => Object.keys(agentFor(service.name).stats).length === 0);
  });

  test('a silo whose handshake hangs is unreached', async () => {
    const name = uniqueName();
    process.env.QVT_FIXED = `${name}=127.0.0.1:${await listen(net.createServer())}`;
    const error = await new Service(name).fetch(`https://${name}/`).catch((error) => error);
    assert.deepEqual([error.name, error.cause.code], ['NotRun', 'UND_ERR_CONNECT_TIMEOUT']);
  });

  test("https checks the certificate for the service's name", async () => {
    const answerWithName = (response, { socket }) => response.end(socket.servername);
    const secure = await startServer(answerWithName, https.createServer(files));
    const plain = await startServer();

    async function main({ Service }) {
      for (const name of ['stock', 'other', 'plain']) {
        const call = new Service(name).fetch(`https://${name}/`);
        console.log(await call.then((response) => response.text(), (error) => `${error.name} ${error.cause.code}`));
      }
    }
    const QVT_FIXED = `stock=127.0.0.1:${secure.port},other=127.0.0.1:${secure.port},plain=127.0.0.1:${plain.port}`;
    const trusting = await new Program(main, null, { QVT_FIXED, NODE_EXTRA_CA_CERTS: authority }).output();
    const distrusting = await new Program(main, null, { QVT_FIXED }).output();

    assert.match(trusting, /^stock\nNotRun ERR_TLS_CERT_ALTNAME_INVALID\nNotRun ERR_SSL/);
    assert.match(distrusting, /^NotRun UNABLE_TO_VERIFY/);
    assert.deepEqual([secure.requests.length, plain.requests.length], [1, 0]);
  });

  test('a blocked event loop causes no timeout', async () => {
    const service = await startService((response) => setTimeout(() => response.end('ok'.padEnd(400_000)), 200));
    await (await service.fetch('/')).text();

    async function main({ Service }, name) {
      const { subscribe, unsubscribe } = await import('node:diagnostics_channel');
      const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
      const { fetch } = new Service(name, '1.0.0');

      // It blocks while it waits for qvtctl, for the connection, and for the response.
      setImmediate(block, 5100);
      const blockSoon = () => setImmediate(block, 1600);
      subscribe('undici:client:beforeConnect', blockSoon);
      console.log((await (await fetch('/', { method: 'POST' })).text()).trim());

      unsubscribe('undici:client:beforeConnect', blockSoon);
      subscribe('undici:request:bodySent', () => setImmediate(block, 3000));
      const response = await fetch('/', { method: 'POST', signal: AbortSignal.timeout(2500) });
      console.log((await response.text()).trim());
    }
    assert.equal(await new Program(main, service.name, { QVT_SOCKET: relay.address }).output(), 'ok\nok');
    assert.deepEqual(service.outcomes(), []);
  });
});
