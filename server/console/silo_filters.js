// The parameters of the address that narrow the list of silos. A link that counts silos uses these, and never a search.
import { buildKeyOf } from './build_key.js';
import { buildsBySilo, services, versionOf } from './builds.js';
import { hasLeft, isAlive, nounOf, rollouts, serviceOf, statesOf, targetOf, zoneOf } from './cluster.js';
import { h } from './dom.js';
import { versionKey } from './format.js';
import { note, row } from './parts.js';
import { parameter, setParameters } from './route.js';
import { isSearching } from './search.js';

/** Whether the silo is alive, and has the new or the old build of the rollout. @param {Silo} silo @param {Rollout} rollout @param {boolean} isNew */
export function isOnSide(silo, rollout, isNew) {
  if (!isAlive(silo)) return false;
  if (rollout.service) return serviceOf(silo)?.name === rollout.service && buildKeyOf(silo) === (isNew ? rollout.targetBuild : rollout.fromBuild)?.key;

  // One type stands for the silo.
  const type = rollout.actorTypes.find(one => (isNew || one.fromVersion) && versionOf(silo, one.actorType));
  return type !== undefined && hasVersion(silo, type.actorType, isNew ? targetOf(rollout, type.actorType) : type.fromVersion);
}

/** @param {Silo} silo @param {string} type */
function hasVersion(silo, type, version = '') {
  const offered = versionOf(silo, type);
  return offered !== undefined && versionKey(offered) === versionKey(version);
}

/** @param {string} key */
const buildWith = key => services().flatMap(service => service.builds).find(build => build.key === key);

/** @param {boolean} isNew @returns {(number: string) => Filter} */
const sideFilter = isNew => number => {
  const rollout = rollouts().find(one => one.number === number);
  return { passes: silo => rollout !== undefined && isOnSide(silo, rollout, isNew),
    text: `living silos with the ${isNew ? 'new' : 'old'} ${rollout ? nounOf(rollout) : 'build'} of rollout ${number}` };
};

/** @typedef {{ passes: (silo: Silo, service: string) => boolean, text?: string }} Filter one with a `text` has no field on the page */

/** @type {Record<string, (value: string) => Filter>} by parameter */
const FILTERS = {
  service: name => ({ passes: (_, service) => service === name }),
  zone: zone => ({ passes: silo => zoneOf(silo) === zone }),
  state: state => ({ passes: silo => statesOf(silo).includes(state) }),
  alive: () => ({ passes: isAlive, text: 'living silos' }),
  mainState: state => ({ passes: silo => statesOf(silo)[0] === state, text: `silos whose most urgent state is "${state}"` }),
  build: key => ({ passes: silo => buildsBySilo().get(silo)?.key === key,
    text: `living silos of the build ${buildWith(key)?.name ?? 'that this link names'}` }),
  type: type => ({ passes: silo => isAlive(silo) && hasVersion(silo, type, parameter('version')),
    text: `living silos with ${type} ${parameter('version')}` }),
  oldIn: sideFilter(false),
  newIn: sideFilter(true),
};

const givenFilters = () => Object.entries(FILTERS).flatMap(([name, make]) => parameter(name) ? [{ name, ...make(parameter(name)) }] : []);

/** Makes the test of all filters. Silos that have left show only in a search, or if their state is chosen. @returns {Filter['passes']} */
export function filterTest() {
  const filters = givenFilters();
  const showsLeft = parameter('state') !== '' || isSearching();
  return (silo, service) => (showsLeft || !hasLeft(silo)) && filters.every(filter => filter.passes(silo, service));
}

/** Names the filters that a link has set, so that the operator can remove them. */
export const filterNotes = () => givenFilters().map(({ name, text }) => text && row(note(`The list has only ${text}.`),
  h('button', { onclick: () => setParameters({ [name]: '' }) }, 'Remove this filter')));

export const isNarrowed = () => isSearching() || givenFilters().length > 0;
