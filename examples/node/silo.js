'use strict';
// A silo with the stock Node gRPC client: registers, reports its calls in heartbeats, picks, watches, drains on SIGTERM.
// usage: silo.js ENDPOINT[,ENDPOINT...] SILO-ID PORT PROTO-DIR; from the top of the repository, beside a running qvtd:
//
//     npm install --no-save --prefix examples/node @grpc/grpc-js @grpc/proto-loader
//     node examples/node/silo.js localhost:7070 orders-1 11111 proto
//
// QVT_CLIENT_TLS_CA names the authority of the tracker's certificate, and QVT_TOKEN_FILE the file with the silo's token.
// Without TLS, the token goes only to this machine, unless QVT_CLIENT_TLS is false.
// QVT_SERVICE names its service, and QVT_BUILD its build, such as a commit.

const crypto = require('crypto');
const fs = require('fs');
const net = require('net');
const path = require('path');
const { setTimeout: sleep } = require('timers/promises');
const { promisify } = require('util');
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');
const protobuf = require('protobufjs'); // comes with proto-loader

const [endpointList, siloId, port, protoDir] = process.argv.slice(2);
const [TYPE, VERSION] = ['OrderActor', '2.1.0'];
const [HANG_MS, BUCKETS] = [30000, 24];
const ATTEMPT_MS = 2500; // for one tracker to answer: a sixth of the default lease
const PATIENCE_MS = 10000; // for any tracker to answer
const PAUSE_MS = 1000; // after a failure, and between the heartbeats of a drain
const LEAVE_MS = 20000; // for the silo's own drain: longer than the tracker's --cache-ttl
const WATCH_MS = 60000; // for one watch, so that a silent tracker cannot keep it
const UNANSWERED = [grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED];
const definition = loader.loadSync('quark/version/v1/version_tracker.proto', {
  includeDirs: [protoDir, '/usr/include'],
  keepCase: true,
  longs: String,
  enums: String,
});
const { VersionTracker } = grpc.loadPackageDefinition(definition).quark.version.v1;
const endpoints = endpointList.split(','); // the next one first
const silo = {
  silo_id: siloId,
  address: '127.0.0.1',
  port: Number(port),
  service: process.env.QVT_SERVICE,
  build_id: process.env.QVT_SERVICE && process.env.QVT_BUILD,
  actor_type_versions: { [TYPE]: { version: VERSION } },
};
const instanceId = crypto.randomBytes(16); // picked once a process: makes retries harmless
let tracker;
let metadata; // of each call
let held;
let claim; // After a loss of data, the claims of the silos tell the tracker which build is current and which is rejected.
let ttlMs;
let isLost = false; // the tracker has forgotten the silo
let empty = false;
let counted = noCalls();
let report = 0;
let unanswered; // The same number and calls are sent until a tracker has accepted them.

/** @returns {{actor_type: string, version: string, ok: number, failed: number, latency_buckets: number[]}} */
function noCalls() {
  return { actor_type: TYPE, version: VERSION, ok: 0, failed: 0, latency_buckets: Array(BUCKETS).fill(0) };
}

/**
 * Runs one call of an actor. It fails if it throws or hangs.
 * @param {() => Promise<void>} work
 * @returns {Promise<void>}
 */
async function serve(work) {
  const began = performance.now();
  const running = Promise.resolve().then(work);
  let timer;
  const hang = new Promise((resolve) => (timer = setTimeout(resolve, HANG_MS, 'failed')));
  const outcome = await Promise.race([running.then(() => 'ok', () => 'failed'), hang]);
  clearTimeout(timer);
  counted[outcome]++;
  counted.latency_buckets[Math.min(32 - Math.clz32(performance.now() - began), BUCKETS - 1)]++;
  return running;
}

function credentials() {
  const authority = process.env.QVT_CLIENT_TLS_CA;
  return authority ? grpc.credentials.createSsl(fs.readFileSync(authority)) : grpc.credentials.createInsecure();
}

/** @returns {grpc.Metadata} */
function readToken() {
  const withToken = new grpc.Metadata();
  if (process.env.QVT_TOKEN_FILE) {
    withToken.set('authorization', `Bearer ${fs.readFileSync(process.env.QVT_TOKEN_FILE, 'utf8').trim()}`);
  }
  return withToken;
}

/**
 * @param {string} endpoint
 * @returns {boolean}
 */
function isLoopback(endpoint) {
  const host = endpoint.replace(/^dns:\/\/\//, '').replace(/:\d+$/, '').toLowerCase();
  return host === 'localhost' || host === '[::1]' || (net.isIPv4(host) && host.startsWith('127.'));
}

// Throws if others could read the token on the network.
function refusePlainToken() {
  const { QVT_CLIENT_TLS: tls = '', QVT_CLIENT_TLS_CA: authority, QVT_TOKEN_FILE: tokenFile } = process.env;
  const isAllowed = /^(false|no|off|0)$/i.test(tls);
  const exposed = endpoints.find((endpoint) => !isLoopback(endpoint));
  if (tokenFile && !authority && !isAllowed && exposed) {
    throw new Error(`the token would go to ${exposed} without TLS: ` +
      'set QVT_CLIENT_TLS_CA, or allow plain text with QVT_CLIENT_TLS=false');
  }
}

// The reason of docs/reference/errors.md; empty if the error has none.
function reason(error) {
  const [bytes] = error.metadata ? error.metadata.get('grpc-status-details-bin') : [];
  if (!bytes) {
    return '';
  }
  const files = ['status.proto', 'error_details.proto'].map((name) => path.join(protoDir, 'google/rpc', name));
  const types = protobuf.loadSync(files);
  const { details } = types.lookupType('google.rpc.Status').decode(bytes);
  const info = details.find((detail) => detail.type_url.endsWith('/google.rpc.ErrorInfo'));
  return info ? types.lookupType('google.rpc.ErrorInfo').decode(info.value).reason : '';
}

// Connects anew even to a single endpoint, because it may stand for several trackers.
function turn() {
  tracker?.close();
  metadata = readToken();
  tracker = new VersionTracker(endpoints[0], credentials(), {
    'grpc.use_local_subchannel_pool': 1, // otherwise a new client may take over the old connection
    'grpc.enable_http_proxy': 0, // otherwise the calls would go to the web proxy of http_proxy
  });
  endpoints.push(endpoints.shift());
}

// Calls one tracker, and turns to the next one if it gets no answer.
async function call(method, request) {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await promisify(tracker[method]).call(tracker, request, metadata, { deadline: Date.now() + ATTEMPT_MS });
    } catch (error) {
      if (!UNANSWERED.includes(error.code) || performance.now() > deadline) {
        throw error;
      }
    }
    await sleep(PAUSE_MS);
    turn();
  }
}

async function register() {
  const answer = await call('RegisterSilo', { silo, instance_id: instanceId, held, claim });
  held = { incarnation: answer.silo.incarnation, store_id: answer.position.store_id };
  ttlMs = Number(answer.silo.lease_ttl.seconds ?? 0) * 1000 + (answer.silo.lease_ttl.nanos ?? 0) / 1e6;
  claim = answer.claim ?? claim;
  isLost = false;
}

// Returns the milliseconds until the next heartbeat.
async function beat() {
  if (!unanswered) {
    [report, unanswered, counted] = [report + 1, [counted], noCalls()];
  }
  const answer = await call('Heartbeat', { silo_id: siloId, incarnation: held.incarnation, empty, report, calls: unanswered });
  unanswered = undefined;
  claim = answer.claim ?? claim;
  empty = /UNREACHABLE|EMPTY|TIMED_OUT/.test(answer.drain_phase); // a real silo saves its actors first

  const isCutFromStore = answer.age || (answer.lease_remaining_ms ?? 0) < ttlMs / 2;
  if (isCutFromStore) {
    turn();
    return ttlMs / 6;
  }
  return answer.drain_phase ? Math.min(PAUSE_MS, ttlMs / 3) : ttlMs / 3;
}

// Tells the tracker what it does not know, and sends a heartbeat. Returns the milliseconds until the next one.
async function renew() {
  try {
    if (isLost) {
      await register();
    }
    if (silo.scheduling === 'SCHEDULING_DRAINING') {
      await call('UpdateSilo', { silo_id: siloId, incarnation: held.incarnation, silo, update_mask: { paths: ['scheduling'] } });
    }
    return await beat();
  } catch (error) {
    if (error.code === grpc.status.ABORTED) {
      console.log('superseded');
      process.exit(1);
    }
    console.error('lease not renewed:', error.details);
    isLost ||= error.code === grpc.status.NOT_FOUND;
    return PAUSE_MS;
  }
}

// Follows who serves the type; what has been applied is acknowledged.
function watch(position) {
  const stream = tracker.Watch(metadata, { deadline: Date.now() + WATCH_MS });
  stream.on('data', (told) => {
    if (told.progress?.age) {
      stream.cancel(); // the heartbeats turn to another tracker, and the next watch follows
      return;
    }
    for (const record of told.change?.puts ?? []) {
      console.log('changed', record.key);
    }
    if (told.position) {
      position = told.position;
      stream.write({ acknowledged: position });
    }
  });
  stream.on('error', () => setTimeout(watch, PAUSE_MS, position));
  stream.write({ actor_types: [TYPE], resume_after: position });
}

// Prints the route of an actor. A caller tries the next silo only if the call cannot have begun on the one before.
async function pick(actorId) {
  const request = { actor_type: TYPE, version: VERSION, actor_id: actorId, pick: true, caller: siloId };
  for (const found of (await call('FindCompatibleSilos', request)).silos ?? []) {
    console.log('found', found.silo_id, found.version, `${found.address}:${found.port}`);
  }
}

// The silo serves on until its callers know that it ends, and its actors are saved.
async function drain() {
  silo.scheduling = 'SCHEDULING_DRAINING';
  const deadline = performance.now() + LEAVE_MS;
  while (!empty && performance.now() < deadline) {
    await sleep(await renew());
  }
}

async function leave() {
  await beat(); // reports the last calls
  await call('UnregisterSilo', { silo_id: siloId, incarnation: held.incarnation });
}

async function main() {
  // One stop often arrives twice, for example through a start script. Only a later signal ends the process at once.
  const stop = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT']) {
    process.on(signal, () => stop.abort());
    stop.signal.addEventListener('abort', () => setTimeout(() => process.removeAllListeners(signal), 1000));
  }

  refusePlainToken();
  turn();
  await register();
  // Find each type that you call once at the start, so that no release stops its version.
  await pick('order-17');
  await serve(async () => {}); // a real silo does this for each call to an actor
  watch();
  while (!stop.signal.aborted) {
    await sleep(await renew(), null, { signal: stop.signal }).catch(() => {});
  }

  await drain();
  await leave();
  console.log('left');
  process.exit(0);
}

main().catch((error) => {
  console.error(`refused: ${reason(error)} ${error.details || error.message}`);
  process.exit(1);
});
