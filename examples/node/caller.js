'use strict';
// Calls 100 actors in turn over HTTP, and prints what became of each call. Needs the package xxhash-wasm.
// usage: caller.js TRACKER-URL ACTOR-TYPE VERSION; docs/tasks/caller.md explains its rules.

const { once } = require('events');
const http = require('http');
const net = require('net');
const { text } = require('stream/consumers');
const { setTimeout: sleep } = require('timers/promises');
const xxhash = require('xxhash-wasm');

/** @typedef {{siloId: string, address: string, port: number, incarnation: string}} Silo */
/** @typedef {{storeId?: string, text?: string}} Position */
/** @typedef {{position: Position, digest: string, silos: Silo[], slots: {silos: number[]}[]}} Routes */

const [tracker, actorType, version] = process.argv.slice(2);
const CALLER = 'checkout'; // the tracker tells operators this name when it keeps a version for you
const LEASE_MS = 15000; // the default lease: each running silo registers again within this time
const POLL_MS = 40000; // longer than the 30 s for which the tracker waits for a change
const BEHIND_MAX = 5; // after so many refusals in a row, the store lacks our position, and no tracker will catch up
const CONNECT_MS = 1000;
const ANSWER_MS = 2000; // set this well above the time of your slowest call
const AVOID_MS = 10000; // for a silo that has not answered
const PATIENCE_MS = 5000; // for a call that no silo takes
const REFUSED = 421; // the HTTP status with which a silo says that it has not run the call

/** @type {Routes | undefined} */
let routes;
/** @type {Set<Routes>} Routes from before the tracker lost its data. */
const keptRoutes = new Set();
/** @type {Set<string>} The incarnations of the silos that have not answered lately. */
const avoided = new Set();
let behindRefusals = 0;
const hasher = xxhash();

// ---- the routes

/**
 * The tracker has lost data, so its routes lack the silos that have not registered again.
 * @param {Routes} earlier
 * @returns {void}
 */
function keepRoutes(earlier) {
  keptRoutes.add(earlier);
  setTimeout(() => keptRoutes.delete(earlier), LEASE_MS);
}

/**
 * Waits until the routes differ from the known ones, for at most 30 s. Without known routes, it returns at once.
 * @param {Routes | undefined} known
 * @returns {Promise<Routes | undefined>} undefined: the tracker has lost changes that the known routes had.
 */
async function nextRoutes(known) {
  const query = new URLSearchParams({
    version,
    caller: CALLER,
    knownDigest: known?.digest ?? '',
    'minPosition.storeId': known?.position.storeId ?? '',
    'minPosition.text': known?.position.text ?? '',
  });
  const url = `${tracker}/v1/actor-types/${encodeURIComponent(actorType)}/routes?${query}`;
  const answer = await fetch(url, { signal: AbortSignal.timeout(POLL_MS) });
  const body = JSON.parse(await answer.text());
  const reason = body.details?.[0]?.reason;
  behindRefusals = reason === 'BEHIND' ? behindRefusals + 1 : 0;

  if (answer.ok) {
    return body;
  }
  if (reason === 'HISTORY_LOST' || behindRefusals === BEHIND_MAX) {
    return undefined;
  }
  throw new Error(body.message);
}

/** @returns {Promise<never>} */
async function followRoutes() {
  for (let known; ; ) {
    try {
      known = await nextRoutes(known);
      if (routes && (!known || known.position.storeId !== routes.position.storeId)) {
        keepRoutes(routes);
      }
      routes = known ?? routes;
    } catch (error) {
      console.error(`no new routes: ${error}`); // calls go on with the routes that we have
      await sleep(1000);
    }
  }
}

/**
 * Returns the actor's silos, best first.
 * @param {string} actorId
 * @returns {Promise<Silo[]>}
 */
async function silosOf(actorId) {
  const slot = Number((await hasher).h64(`${actorType}\0${actorId}`) & 1023n);
  const tables = routes ? [...keptRoutes, routes] : [];
  const silos = tables.flatMap((table) => table.slots[slot].silos.map((index) => table.silos[index]));

  return silos.sort((a, b) => Number(avoided.has(a.incarnation)) - Number(avoided.has(b.incarnation)));
}

// ---- the calls

/**
 * @param {Silo} silo
 * @returns {void}
 */
function noteSilence(silo) {
  if (!avoided.has(silo.incarnation)) {
    avoided.add(silo.incarnation);
    setTimeout(() => avoided.delete(silo.incarnation), AVOID_MS);
  }
}

/**
 * Each call gets a new connection. If a reused connection broke, we could not tell whether the call had begun.
 * @param {Silo} silo
 * @returns {Promise<net.Socket>}
 */
async function connect(silo) {
  const socket = net.connect(silo.port, silo.address);
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS) });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/**
 * Stands for your own RPC.
 * @param {net.Socket} socket
 * @param {string} actorId
 * @param {string} message
 * @returns {Promise<{status?: number, body: string}>}
 */
function send(socket, actorId, message) {
  const path = `/${encodeURIComponent(actorId)}`;
  const signal = AbortSignal.timeout(ANSWER_MS);

  return new Promise((resolve, reject) => {
    const request = http.request({ createConnection: () => socket, method: 'POST', path, signal });
    request.on('response', (answer) => text(answer).then((body) => resolve({ status: answer.statusCode, body }), reject));
    request.on('error', reject);
    request.end(message);
  });
}

/**
 * Runs a call at most once, unless it is safe to repeat.
 * @param {string} actorId
 * @param {string} message
 * @param {boolean} isSafeToRepeat
 * @returns {Promise<{status?: number, body: string}>}
 */
async function call(actorId, message, isSafeToRepeat) {
  const deadline = performance.now() + PATIENCE_MS;
  while (performance.now() < deadline) {
    for (const silo of await silosOf(actorId)) {
      let socket;
      try {
        socket = await connect(silo);
        const answer = await send(socket, actorId, message);
        if (answer.status !== REFUSED) {
          return answer;
        }
      } catch (error) {
        noteSilence(silo);
        if (socket && !isSafeToRepeat) {
          throw new Error(`${silo.siloId} gave no answer, but may have run the call`, { cause: error });
        }
      }
    }
    await sleep(50);
  }
  throw new Error('no silo took the call');
}

/** @returns {Promise<never>} */
async function main() {
  followRoutes();

  for (let number = 0; ; number++) {
    const actorId = `order-${number % 100}`;
    call(actorId, `call ${number}`, false).then(
      (answer) => console.log(`call ${number} of ${actorId}: answered ${answer.status}: ${answer.body}`),
      (error) => console.log(`call ${number} of ${actorId}: lost: ${error.message}`),
    );
    await sleep(20);
  }
}

if (process.argv.length !== 5) {
  console.error('usage: caller.js TRACKER-URL ACTOR-TYPE VERSION');
  process.exit(2);
}
main();
