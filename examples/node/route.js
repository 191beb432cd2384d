'use strict';
// Prints the silo of each actor, and again whenever the routes change. Needs the package xxhash-wasm.
// usage: route.js TRACKER-URL ACTOR-TYPE ACTOR-ID...

const { setTimeout: sleep } = require('timers/promises');
const xxhash = require('xxhash-wasm');

/** @typedef {{siloId: string, address: string, port: number}} Silo */
/** @typedef {{digest: string, silos: Silo[], slots: {silos: number[]}[]}} Routes */

/**
 * Waits until the routes have another digest, for at most 30 s.
 * @param {string} url
 * @param {string} digest
 * @returns {Promise<Routes>}
 */
async function nextRoutes(url, digest) {
  const answer = await fetch(`${url}?caller=example&knownDigest=${digest}`, { signal: AbortSignal.timeout(40000) });
  if (!answer.ok) {
    throw new Error(await answer.text());
  }
  return answer.json();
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

  for (let digest = ''; ; ) {
    try {
      const routes = await nextRoutes(url, digest);
      if (routes.digest !== digest) {
        digest = routes.digest;
        console.log(actorIds.map((id) => `${id}=${siloOf(routes, id)}`).join(' '));
      }
    } catch (error) {
      console.error(String(error)); // go on with the routes that you have
      await sleep(1000);
    }
  }
}

if (process.argv.length < 5) {
  console.error('usage: route.js TRACKER-URL ACTOR-TYPE ACTOR-ID...');
  process.exit(2);
}
main();
