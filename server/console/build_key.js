// What tells the builds of silos apart. docs/reference/services.md defines the key of a build. Pure.
import { getOrAdd, hexEscapes } from './format.js';

const [P1, P2, P3, P4, P5] = [0x9e3779b185ebca87n, 0xc2b2ae3d27d4eb4fn, 0x165667b19e3779f9n, 0x85ebca77c2b2ae63n, 0x27d4eb2f165667c5n];

/** @param {bigint} value */
const wrap = value => BigInt.asUintN(64, value);
/** @param {bigint} value @param {bigint} bits */
const rotate = (value, bits) => wrap(value << bits) | wrap(value) >> (64n - bits);
/** @param {bigint} sum @param {bigint} input */
const round = (sum, input) => wrap(rotate(sum + input * P2, 31n) * P1);

/** XXH64 of the text in UTF-8, as https://xxhash.com specifies it. @param {bigint} seed @param {string} text */
function hashText(seed, text) {
  const bytes = new DataView(new TextEncoder().encode(text).buffer);
  const length = bytes.byteLength;
  let [hash, at] = [seed + P5, 0];
  if (length >= 32) {
    let lanes = [seed + P1 + P2, seed + P2, seed, seed - P1];
    for (; at + 32 <= length; at += 32) lanes = lanes.map((lane, index) => round(lane, bytes.getBigUint64(at + 8 * index, true)));
    hash = rotate(lanes[0], 1n) + rotate(lanes[1], 7n) + rotate(lanes[2], 12n) + rotate(lanes[3], 18n);
    for (const lane of lanes) hash = (hash ^ round(0n, lane)) * P1 + P4;
  }
  hash += BigInt(length);
  for (; at + 8 <= length; at += 8) hash = rotate(hash ^ round(0n, bytes.getBigUint64(at, true)), 27n) * P1 + P4;
  for (; at + 4 <= length; at += 4) hash = rotate(hash ^ BigInt(bytes.getUint32(at, true)) * P1, 23n) * P2 + P3;
  for (; at < length; at++) hash = rotate(hash ^ BigInt(bytes.getUint8(at)) * P5, 11n) * P1;
  hash = wrap(hash);
  hash = wrap((hash ^ hash >> 33n) * P2);
  hash = wrap((hash ^ hash >> 29n) * P3);
  return hash ^ hash >> 32n;
}

/** @type {WeakMap<Silo, { types: string, build: string }>} a record never changes, so its texts are made once */
const signatures = new WeakMap();

/** Two texts: one is equal for silos with the same types, and one for silos with the same build. @param {Silo} silo */
export function signatureOf(silo) {
  const known = signatures.get(silo);
  if (known) return known;
  const types = JSON.stringify(Object.keys(silo.actorTypeVersions)); // the tracker sends them sorted
  const versions = Object.values(silo.actorTypeVersions).map(info => info.version).join();
  const signature = { types, build: types + versions + JSON.stringify([silo.service, silo.buildId]) };
  signatures.set(silo, signature);
  return signature;
}

/** @type {Map<string, string>} by signature */
const guessedKeys = new Map();

/** Without a service, the tracker's key covers only the types. This one covers the versions and the build id too. @param {Silo} silo */
export const guessedKeyOf = silo => getOrAdd(guessedKeys, signatureOf(silo).build, signature => String(hashText(0n, signature)));

/** @type {Map<string, string>} by signature */
const keys = new Map();

/** The `key` that the silo's build has in the record of a service. @param {Silo} silo */
export const buildKeyOf = silo => getOrAdd(keys, signatureOf(silo).build, () => {
  const { service, buildId = '', actorTypeVersions } = silo;
  const types = Object.keys(actorTypeVersions).map(name => ({ name, bytes: hexEscapes(name) }))
    .sort((a, b) => a.bytes < b.bytes ? -1 : 1).map(type => type.name);
  const texts = service ? [service, buildId, ...types.flatMap(type => [type, actorTypeVersions[type].version])] : types;
  return String(texts.reduce(hashText, 0n));
});
