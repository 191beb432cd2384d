'use strict';
// Prints the silo of each actor, and again whenever the routes change. Needs the package xxhash-wasm.
// usage: route.js TRACKER-URL ACTOR-TYPE ACTOR-ID...

const { setTimeout: sleep } = require('timers/promises');
const xxhash = require('xxhash-wasm');

const LEASE_MS = 15000; // the default lease: each running silo registers again within this time

/** @typedef {{siloId: string, address: string, port: number}} Silo */
/** @typedef {{position: {storeId?: string}, digest: string, silos: Silo[], slots: {silos: number[]}[]}} Routes */

/**
 * Waits until the routes have another digest, for at most 30 s. With an empty digest, it returns at once.
 * @param {string} url
 * @param {string} digest
 * @returns {Promise<Routes>}
 */
async function nextRoutes(url, digest) {
  const answer = await fetch(`${url}?caller=example&knownDigest=${digest}`, { signal: AbortSignal.timeout(40000) });
  if (!answer.ok) {
    throw new Error(await answer.text());
  }
  return JSON.parse(await answer.text());
}

/**
 * Whether the tracker has lost its data between two answers, so that running silos may be missing.
 * @param {Routes | undefined} before
 * @param {Routes} after
 * @returns {boolean}
 */
function hasLostSilos(before, after) {
  return before !== undefined && before.silos.length > 0 && before.position.storeId !== after.position.storeId;
}

/** @returns {Promise<void>} */
async function main() {
  const [tracker, actorType, ...actorIds] = process.argv.slice(2);
  const url = `${tracker}/v1/actor-types/${encodeURIComponent(actorType)}/routes`;
  const { h64 } = await xxhash();

  /** @type {(routes: Routes, actorId: string) => string} */
  const siloOf = (routes, actorId) => {
    const [index] = routes.slots[Number(h64(`${actorType}\0${actorId}`) & 1023n)].silos;
    return index === undefined ? 'none' : routes.silos[index].siloId;
  };

  let lastAnswer;
  let knownDigest = '';
  let printedDigest = '';
  for (;;) {
    try {
      const routes = await nextRoutes(url, knownDigest);
      knownDigest = routes.digest;
      if (hasLostSilos(lastAnswer, routes)) {
        await sleep(LEASE_MS); // go on with the routes that you have
        knownDigest = '';
      } else if (routes.digest !== printedDigest) {
        printedDigest = routes.digest;
        console.log(actorIds.map((id) => `${id}=${siloOf(routes, id)}`).join(' '));
      }
      lastAnswer = routes;
    } catch (error) {
      console.error(String(error)); // go on with the routes that you have
      await sleep(1000);
      knownDigest = ''; // so that we learn at once whether the tracker still has its data
    }
  }
}

if (process.argv.length < 5) {
  console.error('usage: route.js TRACKER-URL ACTOR-TYPE ACTOR-ID...');
  process.exit(2);
}
main();
