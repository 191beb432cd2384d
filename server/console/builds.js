// Sorts silos into services and builds. The tracker's records decide for silos that belong to a service, and the console guesses for the others.
// In a guess, silos have one build if they have the same actor types, versions and build id. A service is all builds with mostly the same types.
import { buildKeyOf, guessedKeyOf, signatureOf } from './build_key.js';
import { buildName, buildVersion, derived, edition, isAlive, isRejected, serviceOf, serviceRecords, silos, standingIn, versions } from './cluster.js';
import { byName, count, getOrAdd, groupBy } from './format.js';
import { colourOf, standingColour } from './parts.js';

/**
 * @typedef {object} Build
 * @property {string} key tells it from the other builds of its service
 * @property {string} name
 * @property {string} [shownVersion] stands beside the name; the name of a guessed build has the version already
 * @property {Silo[]} silos the living ones
 * @property {string} colour
 * @property {string} [standing]
 * @property {number} [basisPoints] its share of the actors, if the tracker has a record of the service
 */
/** @typedef {{ key: string, name: string, types: string[], builds: Build[], silos: Silo[], record?: Message<'Service'> }} Service */

const SLOTS = 1024;

/** @param {Silo} silo */
const typesOf = silo => Object.keys(silo.actorTypeVersions);

/** @param {Silo} silo @param {string} type @returns {string | undefined} */
export const versionOf = (silo, type) => silo.actorTypeVersions[type]?.version;

/** @param {Silo[]} members */
const byTypes = members => [...groupBy(members, silo => signatureOf(silo).types).values()];

/** @param {Silo[]} members */
const allTypes = members => [...new Set(byTypes(members).flatMap(([silo]) => typesOf(silo)))].sort(byName);

/** Puts silos in the order of their builds. Those that have ended come last. @param {Build[]} builds @param {Silo[]} members */
const inOrder = (builds, members) => [...builds.flatMap(build => build.silos), ...members.filter(silo => !isAlive(silo))];

/** The tracker rounds a share to whole slots, so a share that is less than a slot away from a whole percentage counts as that. @param {number} slots */
function shareOfSlots(slots = 0) {
  const percentage = Math.round(100 * slots / SLOTS);
  return Math.abs(percentage * SLOTS / 100 - slots) < 1 ? 100 * percentage : 10 * Math.round(1000 * slots / SLOTS);
}

/** The builds are in the order of the record, the most trusted first. @param {Message<'Service'>} record @param {Silo[]} members @returns {Service} */
function recordedService(record, members) {
  const living = groupBy(members.filter(isAlive), buildKeyOf);
  const unlisted = [...living].filter(([key]) => !record.builds.some(build => build.key === key))
    .map(([key, [silo]]) => ({ key, slots: 0, buildId: silo.buildId, version: versionOf(silo, typesOf(silo)[0]) ?? '0' }));
  const builds = [...record.builds, ...unlisted].map(build => {
    const standing = standingIn(record, build.key);
    return { key: build.key ?? '', name: buildName(build), shownVersion: buildVersion(build), silos: living.get(build.key ?? '') ?? [],
      standing, colour: standingColour(standing), basisPoints: shareOfSlots(build.slots) };
  });
  return { key: record.name ?? '', name: record.name ?? '', record, builds, types: allTypes(members), silos: inOrder(builds, members) };
}

/** Whether both have at least half of all their types. One type that every service has does not join them. @param {Set<string>} a @param {string[]} b */
function areAlike(a, b) {
  const shared = b.filter(type => a.has(type)).length;
  return shared > 0 && 2 * shared >= a.size + b.length - shared;
}

/** The words that all ids begin with, such as `orders` for `orders-1` and `orders-7f9c-2`. @param {Silo[]} members */
function commonName(members) {
  const [first, ...others] = members.map(silo => silo.siloId.split(/(?=[-_.:/])|(?<=[a-z])(?=\d+$)/i));
  const end = first.findIndex((word, index) => (index > 0 && /\d/.test(word)) || others.some(words => words[index] !== word));
  return first.slice(0, end < 0 ? undefined : end).join('');
}

/** @param {Silo} silo @param {string[]} telling the types that tell its build from others @param {string[]} all those of its service */
function describeBuild(silo, telling, all) {
  const types = telling.filter(type => versionOf(silo, type));
  const type = types[0] ?? typesOf(silo)[0] ?? '';
  const version = versionOf(silo, type) ?? '';
  const isUniform = typesOf(silo).every(one => versionOf(silo, one) === version) && (types.length > 1 || all.length === 1);
  let name = isUniform ? version : `${type} ${version}${types.length > 1 ? ` and ${count(types.length - 1, 'more type')}` : ''}`;
  if (types.length === 0) name = type ? `without ${telling[0]}` : 'no versions';
  const standing = isRejected(silo) ? 'rejected' : undefined;
  return { version, standing, name: silo.buildId ? `${name} (${silo.buildId})` : name, colour: standing ?? colourOf(type, version) };
}

/**
 * The builds of living silos, the lowest version first. Each is named by how it differs from the one with the most silos.
 * The name begins with the version that the fewest other builds have.
 * @param {Silo[]} members @param {string[]} types @returns {Build[]}
 */
function guessBuilds(members, types) {
  const groups = [...groupBy(members.filter(isAlive), silo => signatureOf(silo).build).values()].sort((a, b) => b.length - a.length);
  /** @param {Silo[][]} some */
  const differences = some => types.filter(type => some.some(([silo]) => versionOf(silo, type) !== versionOf(groups[0][0], type)));
  const byVersion = new Map(types.map(type => [type, groupBy(groups, ([silo]) => versionOf(silo, type))]));
  return groups.map((same, index) => {
    /** @param {string} type */
    const buildsAlike = type => byVersion.get(type)?.get(versionOf(same[0], type))?.length ?? 0;
    const telling = differences(index === 0 ? groups : [same]).sort((a, b) => buildsAlike(a) - buildsAlike(b));
    return { ...describeBuild(same[0], telling.length > 0 ? telling : types, types), key: guessedKeyOf(same[0]), silos: same };
  }).sort((a, b) => byName(a.version, b.version) || byName(a.name, b.name));
}

/** Silos may name a service that the tracker has no record of. They keep that name. @param {Silo[]} members @returns {Service[]} */
function guessServices(members) {
  /** @type {Map<Set<string>, Silo[][]>} by the types that most of its silos have */
  const found = new Map();
  for (const same of byTypes(members.filter(silo => !silo.service)).sort((a, b) => b.length - a.length)) {
    const types = typesOf(same[0]);
    getOrAdd(found, [...found.keys()].find(usual => areAlike(usual, types)) ?? new Set(types), () => []).push(same);
  }
  const named = groupBy(members.filter(silo => silo.service), silo => silo.service).values();
  return [...named, ...[...found.values()].map(groups => groups.flat())].map(same => {
    const [{ service }] = same;
    const types = allTypes(same);
    const builds = guessBuilds(same, types);
    return { key: service ?? signatureOf(same[0]).types, name: service ?? commonName(same), types, builds, silos: inOrder(builds, same) };
  });
}

/** Links find a service by its name, so no two services may have the same one. @param {Service} service @param {Set<string>} taken */
function withFreeName(service, taken) {
  let { name } = service;
  for (let number = 2; taken.has(name); number++) name = `${service.name} (${number})`;
  taken.add(name);
  return { ...service, name };
}

/** If the ids of its silos give a guessed service no name of its own, a type does. @returns {Service[]} by name */
function findServices() {
  const members = groupBy(silos(), serviceOf);
  const all = [...serviceRecords().map(record => recordedService(record, members.get(record) ?? [])), ...guessServices(members.get(undefined) ?? [])];
  const namesakes = groupBy(all, service => service.name);
  const uses = groupBy(all.flatMap(service => service.types), type => type);
  /** @param {Service} service */
  const ownType = ({ types }) => types.find(type => uses.get(type)?.length === 1) ?? (types.join(', ') || 'no types');
  /** @param {Service} service */
  const hasName = ({ name, record, silos: [first] }) => record || first.service || (name && namesakes.get(name)?.length === 1);
  const taken = new Set(all.filter(hasName).map(service => service.name));
  return all.map(service => hasName(service) ? service : withFreeName({ ...service, name: ownType(service) }, taken)).sort((a, b) => byName(a.name, b.name));
}

/** The colours of guessed builds come from the states of the versions. */
const versionStates = derived(() => versions().value?.map(one => one.state).join(), () => versions().value);

export const services = derived(findServices, () => `${edition} ${versionStates()}`);

const servicesByType = derived(() => groupBy(services().flatMap(service => service.types.map(type => ({ type, service }))), one => one.type), services);

/** @param {string} type */
export const servicesWith = type => (servicesByType().get(type) ?? []).map(one => one.service);

/** @param {Service} service */
export const runningBuilds = service => service.builds.filter(build => build.silos.length > 0);

/** A guessed service may be called after one of its types. A search for that name means only the type. @param {Service} service */
export const searchNames = ({ name, record, types }) => !record && types.includes(name) ? [] : [name];

/** The build of each living silo. */
export const buildsBySilo = derived(
  () => new Map(services().flatMap(service => service.builds).flatMap(build => build.silos.map(silo => [silo, build]))), services);

/** The name of the silo's build in its service, also if the silo is dead. Without a service, this is its build id. @param {Silo} silo */
export function buildNameOf(silo) {
  const record = serviceOf(silo);
  const builds = record && services().find(service => service.record === record)?.builds;
  return builds?.find(build => build.key === buildKeyOf(silo))?.name ?? silo.buildId;
}
