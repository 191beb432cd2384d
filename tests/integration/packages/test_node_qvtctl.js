// How a program starts its qvtctl, and what it does if qvtctl is killed, stopped or an impostor.
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';

import {
  Program, listenAsQvtctl, onEachLine, startServer, startSilo, startTracker, temporaryFolder, uniqueName, until,
} from './node_fixtures.js';

const tracker = await startTracker();
const variables = { QVT_ENDPOINTS: tracker.grpc };

/** Makes one POST for each line of stdin, and prints its result. */
async function callForEachLine({ Service }, names) {
  const { createInterface } = await import('node:readline');
  const [service] = names.map((name) => new Service(name, '1.0.0'));
  process.on('SIGINT', () => {});

  for await (const path of createInterface(process.stdin)) {
    console.log(await service.fetch(path, { method: 'POST' }).then((response) => response.text(), String));
  }
}

class Caller extends Program {
  #calls = 0;

  constructor(names, moreVariables, options) {
    super(callForEachLine, names, { ...variables, ...moreVariables }, options);
  }

  call(path = '/') {
    this.process.stdin.write(`${path}\n`);
    return this.line(this.#calls++);
  }

  get childPid() {
    const { pid } = this.process;
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'ascii').trim();
    assert.match(children, /^\d+$/);
    return Number(children);
  }

  end() {
    this.process.stdin.end();
    return this.output();
  }
}

function hasEnded(pid) {
  try {
    return /^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'ascii'));
  } catch {
    return true;
  }
}

const isNeeded = (name) => /\bnode\b/.test(tracker.run(`qvtctl versions ${name}`));

async function startCaller(answer, options) {
  const name = uniqueName();
  const silo = await startSilo(tracker, name, answer);
  const caller = new Caller([name], {}, options);
  assert.equal(await caller.call(), 'ok');
  return { caller, silo };
}

describe('the child', { concurrency: true }, () => {
  test('it gets no Ctrl-C, and ends with a program that is killed', async () => {
    const { caller } = await startCaller(undefined, { detached: true });
    const pid = caller.childPid;
    process.kill(-caller.process.pid, 'SIGINT');
    assert.equal(await caller.call(), 'ok');
    assert.equal(caller.childPid, pid);

    caller.process.kill('SIGKILL');
    await until(() => hasEnded(pid));
  });

  test('if it is killed, a call that may have run keeps its error, and later calls go on', async () => {
    const { caller, silo } = await startCaller((response, { url }) => {
      if (url !== '/') process.kill(caller.childPid, 'SIGKILL');
      return url === '/drop' ? response.destroy() : response.end('ok');
    });

    assert.equal(await caller.call('/answer'), 'ok');
    assert.equal(await caller.call(), 'ok');
    assert.equal(await caller.call('/drop'), 'TypeError: fetch failed');
    assert.equal(await caller.call(), 'ok');
    assert.equal(silo.requests.length, 5);
    await caller.end();
  });

  test('if it is stopped, calls fail, but the program and the child still end', async () => {
    const { caller } = await startCaller((response, { url }) => {
      if (url === '/drop') process.kill(caller.childPid, 'SIGSTOP');
      return url === '/drop' ? response.destroy() : response.end('ok');
    });
    const pid = caller.childPid;

    assert.equal(await caller.call('/drop'), 'TypeError: fetch failed');
    assert.match(await caller.call(), /^NotRun: .*has not answered for 5 s/);
    process.kill(pid, 'SIGCONT');
    assert.equal(await caller.call(), 'ok');

    process.kill(pid, 'SIGSTOP');
    await caller.end();
    await until(() => hasEnded(pid));
  });

  test('a new child is told each need again, also without a call', async () => {
    const folder = temporaryFolder();
    const connections = [];
    const name = await listenAsQvtctl((socket) => {
      const needs = new Set();
      connections.push({ socket, needs });

      onEachLine(socket, (line) => {
        const [verb, service] = line.split('\t');
        if (verb === 'need') needs.add(service);
        socket.write(verb === 'hello' ? 'hello\t1\tproof\n' : 'ok\n');
      });
    });
    writeFileSync(join(folder, 'qvtctl'), `#!/bin/sh\necho ${name}:secret:proof\nread line`, { mode: 0o755 });

    const caller = new Caller(['stock', 'pricing'], { PATH: folder });
    await until(() => connections[0]?.needs.size === 2);
    connections[0].socket.end();
    await until(() => connections[1]?.needs.size === 2);
    await caller.end();
  });

  test('a Service counts as a caller without a call', async () => {
    const name = uniqueName();
    await startSilo(tracker, name);
    const caller = new Caller([name]);
    await until(() => isNeeded(name));
    await caller.end();
  });

  test('if it cannot start, the call has its message', async () => {
    const caller = new Caller(['stock'], { QVT_TOKEN_FILE: '/nonexistent/token' });
    assert.match(await caller.call(), /^SetupError: qvtctl did not start: .*\/nonexistent\/token/);
    await caller.end();
  });

  test('the program of the optional package comes before that on PATH', async () => {
    const folder = temporaryFolder();
    const source = join(import.meta.dirname, '../../../client/node');
    const filter = (path) => !path.endsWith('node_modules');
    cpSync(source, join(folder, 'node_modules/qvt'), { recursive: true, filter });
    symlinkSync(join(source, 'node_modules/undici'), join(folder, 'node_modules/undici'));

    const binaries = join(folder, `node_modules/@qvt/qvtctl-linux-${process.arch}`);
    mkdirSync(binaries, { recursive: true });
    writeFileSync(join(binaries, 'qvtctl'), '#!/bin/sh\necho from the package >&2\nexit 1', { mode: 0o755 });

    const caller = new Caller(['stock'], {}, { cwd: folder });
    assert.equal(await caller.call(), 'SetupError: qvtctl did not start: from the package');
    await caller.end();
  });

  test('worker threads can call', async () => {
    const name = uniqueName();
    await startSilo(tracker, name);

    async function main(_, name) {
      const { Worker } = await import('node:worker_threads');
      const source = `new (require('qvt').Service)('${name}').fetch('/').then((answer) => console.log(answer.status))`;
      for (let count = 0; count < 2; count++) new Worker(source, { eval: true, execArgv: [] });
    }
    assert.equal(await new Program(main, name, variables).output(), '200\n200');
  });
});

describe('the wrapper', { concurrency: true }, () => {
  test('a process without the proof gets only hello, and its answers are not taken', async () => {
    const silo = await startServer();
    let received = '';
    const name = await listenAsQvtctl((socket) => {
      socket.on('data', (data) => (received += data));
      socket.write(`hello\t1\twrong\nok\ncall\t\t127.0.0.1:${silo.port}\n`);
    });

    const caller = new Caller(['stock'], { QVT_SOCKET: `${name}:secret:proof` });
    assert.equal(await caller.call(), 'NotRun: stock: qvtctl has ended');
    await caller.end();
    assert.match(received, /^(hello\t1\tsecret\n)+$/);
    assert.equal(silo.requests.length, 0);
  });

  test('another version of the protocol and a wrong QVT_SOCKET are errors of the setup', async () => {
    const name = await listenAsQvtctl((socket) => socket.once('data', () => socket.end('hello\t2\tproof\n')));
    const rows = [[`${name}:secret:proof`, /^SetupError: qvtctl speaks version 2/], [name, /^SetupError: QVT_SOCKET/]];

    for (const [QVT_SOCKET, expected] of rows) {
      const caller = new Caller(['stock'], { QVT_SOCKET });
      assert.match(await caller.call(), expected);
      await caller.end();
    }
  });
});
