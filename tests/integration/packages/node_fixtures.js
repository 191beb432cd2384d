// Servers and programs for the tests of the package for Node.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import net from 'node:net';
import { createInterface } from 'node:readline';
import { buffer, text } from 'node:stream/consumers';
import { after } from 'node:test';

import { PATIENCE_MS, Tracker, environment, temporaryFolder, until } from '../console/tracker.js';

export { temporaryFolder, until };

/** The tests of a file share this tracker, so each of them needs a service of its own. */
export async function startTracker() {
  const tracker = await Tracker.start();
  after(() => tracker.stop());
  return tracker;
}

export const uniqueName = () => `service-${randomUUID().slice(0, 8)}`;

/** Listens on a free port until the tests end, and returns the port. */
export async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  server.unref().on('connection', (socket) => socket.unref());
  return server.address().port;
}

/** Returns a port that refuses connections, and that no other process can take. */
export function refusingPort() {
  const socket = new net.BoundSocket({ host: '127.0.0.1' });
  process.on('exit', () => socket.close());
  return socket.address().port;
}

/** Starts a server that keeps each request in `requests`, and then calls `answer`. */
export async function startServer(answer = (response) => response.end('ok'), server = createServer()) {
  const requests = [];
  server.on('request', async (request, response) => {
    request.body = await buffer(request).catch(() => undefined);
    requests.push(request);
    answer(response, request);
  });
  return { server, requests, port: await listen(server) };
}

export function register(tracker, service, port, more = {}) {
  return tracker.register(`${service}-${port}`, { [service]: '1.0.0' }, { port, ...more });
}

/** Starts a server as a silo of the service. */
export async function startSilo(tracker, service, answer, server) {
  const silo = await startServer(answer, server);
  await register(tracker, service, silo.port);
  return silo;
}

/** The certificate is also valid for the address of the silos, which must not be enough. */
export function makeCertificate(name) {
  const folder = temporaryFolder();
  const script = `import certificates, sys
authority = certificates.Authority(sys.argv[1], "authority")
print(authority.files.certificate, *authority.sign("silo", dns=[sys.argv[2]], addresses=["127.0.0.1"]))`;

  const options = { cwd: new URL('../../support', import.meta.url), encoding: 'utf8' };
  const paths = execFileSync('/usr/bin/python3', ['-Bc', script, folder, name], options);
  const [authority, cert, key] = paths.trim().split(' ');
  return { authority, files: { cert: readFileSync(cert), key: readFileSync(key) } };
}

/** Listens on a socket like that of qvtctl, and returns the socket's name. */
export async function listenAsQvtctl(onConnection) {
  const name = `qvt-test-${randomUUID()}`;
  const server = net.createServer((socket) => onConnection(socket.unref().on('error', () => {})));
  await once(server.listen(`\0${name}`).unref(), 'listening');
  return name;
}

export function onEachLine(socket, listener) {
  createInterface(socket).on('line', listener).on('error', () => {});
}

/** Starts a real qvtctl behind a relay. `address` is for QVT_SOCKET, and `lines` has the fields of all lines to it. */
export async function startRelay(tracker) {
  const options = { env: { ...environment, QVT_ENDPOINTS: tracker.grpc }, stdio: ['pipe', 'pipe', 'inherit'] };
  const qvtctl = spawn('qvtctl', ['route', 'local'], options);
  const ended = once(qvtctl, 'close');
  after(async () => {
    qvtctl.stdin.end();
    assert.deepEqual(await ended, [0, null]);
  });

  const [realName, ...secrets] = (await text(qvtctl.stdout)).trim().split(':');
  const lines = [];
  const name = await listenAsQvtctl((socket) => {
    socket.pipe(net.connect(`\0${realName}`).unref().on('error', () => {})).pipe(socket);
    onEachLine(socket, (line) => lines.push(line.split('\t')));
  });
  return { address: [name, ...secrets].join(':'), lines };
}

/** Returns how each attempt for the service has ended, as the package has told qvtctl. */
export function outcomesOf(relay, service) {
  const questions = relay.lines.filter(([verb, name]) => verb === 'next' && name === service);
  return questions.map((fields) => fields[9]).filter((outcome) => !['first', 'waited'].includes(outcome));
}

/** A Node process that runs one function. The function gets the package and `input`, and can use no other variable. */
export class Program {
  stdout = '';
  stderr = '';

  constructor(main, input, variables, options = {}) {
    const source = `await (${main})(await import('qvt'), ${JSON.stringify(input)});`;
    this.process = spawn(process.execPath, ['--input-type=module', '--eval', source], {
      cwd: import.meta.dirname,
      env: { ...environment, ...variables },
      timeout: PATIENCE_MS,
      killSignal: 'SIGKILL',
      ...options,
    });

    this.process.stdout.on('data', (data) => (this.stdout += data));
    this.process.stderr.on('data', (data) => (this.stderr += data));
    this.ended = once(this.process, 'close');
  }

  /** Waits for the line with this index in the output. */
  async line(index) {
    const hasLine = () => this.stdout.split('\n').length > index + 1;
    await until(() => hasLine() || this.process.stdout.closed);
    assert.ok(hasLine(), this.stdout + this.stderr);
    return this.stdout.split('\n')[index];
  }

  /** Waits until the program has ended without an error, and returns its output. */
  async output() {
    assert.deepEqual(await this.ended, [0, null], this.stdout + this.stderr);
    return this.stdout.trim();
  }
}
