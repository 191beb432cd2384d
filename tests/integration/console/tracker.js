// A qvtd on free loopback ports, and clusters for it to hold.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export const ROOT = join(import.meta.dirname, '../../..');
export const PATIENCE_MS = 60000;
const BIN = process.env.QVT_BIN_DIR ?? join(ROOT, 'build/release/bin');
// Tests play an operator, also in CI.
const clean = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('QVT_') && name !== 'CI'));
export const environment = { ...clean, PATH: `${BIN}:${process.env.PATH}` };

export const shell = (command, more = {}) => execFileSync('bash', ['-c', command], { env: { ...environment, ...more }, encoding: 'utf8', stdio: 'pipe' });

export async function until(condition) {
  for (const end = performance.now() + PATIENCE_MS; !await condition(); await sleep(50)) {
    assert.ok(performance.now() < end, `it did not come true: ${condition}`);
  }
}

export function temporaryFolder() {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'qvt-console-'));
  process.on('exit', () => folder.remove());
  return folder.path;
}

export async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return String(port);
}

/** Starts a program, and waits until its output matches `ready`. */
export async function startProgram(name, args, ready) {
  const child = spawn(name, args, { env: environment });
  const ended = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => { output += text; });
  await until(() => ready.test(output) || child.exitCode !== null);
  assert.match(output, ready);
  async function stop() {
    child.kill();
    assert.deepEqual(await ended, [0, null], output); // a sanitizer's finding changes the exit code
  }
  return { child, stop, match: ready.exec(output) };
}

export async function startRedis() {
  const port = await freePort();
  const flags = ['--bind', '127.0.0.1', '--port', port, '--appendonly', 'yes', '--dir', temporaryFolder()];
  return { ...await startProgram('redis-server', flags, /ready to accept/i), url: `redis://127.0.0.1:${port}` };
}

/** All calls take 16 to 32 ms. */
export const calls = (actorType, version, ok, failed = 0) => ({ actorType, version, ok, failed, latencyBuckets: [0, 0, 0, 0, 0, ok + failed] });

export class Tracker {
  ports = 11000;

  static async start(flags = {}) {
    const all = { store: 'memory', 'grpc-listen': '127.0.0.1:0', 'http-listen': '127.0.0.1:0', ...flags };
    const { child, stop, match: [, grpc, http] } = await startProgram('qvtd',
      Object.entries(all).map(([name, value]) => `--${name}=${value}`), /^ready grpc=(\S+) http=(\S+)\n/m);
    return Object.assign(new Tracker(), { child, stop, grpc, http, url: `${flags['tls-cert'] ? 'https' : 'http'}://${http}/` });
  }

  async call(method, path, body) {
    const headers = { 'Content-Type': 'application/json', ...this.token && { Authorization: `Bearer ${this.token}` } };
    const response = await fetch(`${this.url}v1/${path}`, { method, headers, body: JSON.stringify(body) });
    const answer = await response.json();
    assert.ok(response.ok, answer.message);
    return answer;
  }

  run(command) {
    return shell(command, { QVT_ENDPOINTS: this.grpc });
  }

  /** `versions` has a text or an AssemblyVersionInfo for each actor type. */
  async register(siloId, versions, { cluster, ...more } = {}) {
    const actorTypeVersions = Object.fromEntries(Object.entries(versions).map(([type, info]) => [type, info.version ? info : { version: info }]));
    const silo = { siloId, address: '127.0.0.1', port: ++this.ports, leaseTtl: '600s', actorTypeVersions, ...more };
    return (await this.call('POST', 'silos', { cluster, silo })).silo;
  }

  heartbeat(id, body = {}) {
    return this.call('POST', `silos/${id}/heartbeat`, body);
  }

  /** Twelve silos in three zones. orders-7 and orders-8 have a newer OrderActor. */
  async fillShop() {
    const zone = n => ({ zoneId: `eu-west-${'abc'[n % 3]}` });
    for (let n = 1; n <= 8; n++) await this.register(`orders-${n}`, { OrderActor: n > 6 ? '2.1.0' : '2.0.0', CartActor: '1.4.2' }, zone(n));
    for (let n = 1; n <= 4; n++) {
      await this.register(`billing-${n}`,
        { InvoiceActor: { version: '3.2.0', contractFingerprint: '7712398471239847123' }, TaxActor: n > 1 ? '1.1.0' : '1.0.3' }, zone(n));
    }
    await this.call('GET', 'actor-types/OrderActor/compatible-silos?version=2.0.0&caller=checkout');
    await this.call('GET', 'actor-types/TaxActor/compatible-silos?version=1.0.3&caller=reports');
  }

  /** Starts a rollout in the shop, and reports failed calls until the tracker freezes it. */
  async freezeRollout() {
    this.run('qvtctl policy set OrderActor --on-bad-version freeze');
    this.run('qvtctl rollout start OrderActor 2.1.0 --steps 5%,25%,50%,100% --step-time 1h --why "faster checkout" && qvtctl rollout advance OrderActor');
    await until(async () => {
      await this.heartbeat('orders-1', { calls: [{ actorType: 'OrderActor', version: '2.0.0', ok: 995, failed: 5 }] });
      await this.heartbeat('orders-7', { calls: [{ actorType: 'OrderActor', version: '2.1.0', ok: 220, failed: 30 }] });
      return (await this.call('GET', 'actor-types/OrderActor/rollout')).rollout.state === 'ROLLOUT_STATE_FROZEN';
    });
  }

  /** 1,000 silos with 50 types each. */
  async fillLarge() {
    const versions = n => Object.fromEntries(Array.from({ length: 50 }, (_, type) => [`Actor${type}`,
      { version: `1.${type}.${Number(n % 7 === type % 11)}`, contractFingerprint: `90071992547409${type}` }]));
    for (let first = 0; first < 1000; first += 20) {
      await Promise.all(Array.from({ length: 20 }, (_, n) => this.register(`silo-${first + n}`, versions(first + n), { zoneId: `zone-${n % 4}` })));
    }
  }
}
