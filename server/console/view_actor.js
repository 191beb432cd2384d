// Where an actor lives, and why.
import { cancelMove, freeSlot, moveActor } from './actions.js';
import { ask } from './answers.js';
import { inCluster, read } from './api.js';
import { buildsBySilo } from './builds.js';
import { overflows, serviceOf, siloNamed, slotGroups, typeState, versionsByType } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { endpoint, percent } from './format.js';
import {
  badge, card, command, emptyReason, field, heading, livingVersions, note, options, siloLink, table, typeLink, versionChip, whenAnswered,
} from './parts.js';
import { boundTo, parameter, setParameters } from './route.js';

let submits = 0;

/** @param {string} type @param {number} slot */
const isPinned = (type, slot) => slotGroups().some(group => group.pinned && group.type === type && group.slots.includes(slot));

/** @param {string} type @param {string} id @param {string} holder @param {Message<'Home'>} home */
const homeActions = (type, id, holder, { slot = 0, moving }) => moving ? [cancelMove(type, slot)]
  : [moveActor(type, id, holder), ...isPinned(type, slot) ? [freeSlot(type, slot, 'Unpin', 'The tracker may move the slot for balance again.')] : []];

/** @param {string} type @param {Message<'Home'>} home */
function whyHome(type, { slot = 0, term, targetSiloId }) {
  return [`Its id falls into slot ${slot} of 1,024, and this silo holds the slot (term ${term}). `,
    isPinned(type, slot) ? 'An operator has pinned the slot.' : 'The tracker spreads the slots over the eligible silos.',
    targetSiloId && [' The slot is moving to ', siloLink(targetSiloId), ', and messages wait until it is there.']];
}

/** @param {string} type @param {Message<'FindCompatibleSilosResponse'>} found */
function whyVersion(type, { silos, otherVersion, home }) {
  const state = typeState(type);
  if (otherVersion) return 'No silo of the version that the actor belongs to can serve it, so it gets another version.';
  const silo = siloNamed(silos[0].siloId);
  const [service, build] = [silo && serviceOf(silo), silo && buildsBySilo().get(silo)];
  if (service && build) return `${silos[0].siloId} has the build ${build.name}, which gets ${percent(build.basisPoints)} of the actors of ${service.name}.`;
  if (!state?.rollout) return state?.currentVersion && `All actors of this type belong to the current version, ${state.currentVersion}.`;
  const cause = overflows(state) ? `Version ${state.currentVersion} has too few silos, so an overflow` : 'A rollout';
  return `${cause} gives ${state.targetVersion} to ${percent(state.basisPoints)} of the actors. `
    + `This one ${home ? 'runs on' : 'belongs to'} ${silos[0].version}.`;
}

/** @param {string} type @param {string} id @param {Message<'FindCompatibleSilosResponse'>} found */
function place(type, id, found) {
  const { silos, home } = found;
  if (silos.length === 0) return card(`No silo can serve ${id}`, h('p.notice.bad', {}, emptyReason(found.emptyReason), ' ', livingVersions(type)));
  return card(home ? `${id} lives on ${silos[0].siloId}` : `${id} may run on these silos`,
    h('p', {}, home ? whyHome(type, home) : 'For this type, your actor framework chooses among them, and the tracker does not learn which one.',
      ' ', whyVersion(type, found)),
    table('Offered silos', ['Silo', 'Version', 'Address'], silos.map(silo => [
      [siloLink(silo.siloId), ' ', silo.suspect && badge('suspect'), silo.unhealthy && badge('unhealthy')], versionChip(type, silo.version), endpoint(silo)])),
    home && buttons(homeActions(type, id, silos[0].siloId, home)));
}

/** @param {string} type @param {string} actorId @param {string} version */
function result(type, actorId, version) {
  // The tracker counts each find. One with a version is not repeated, because it would keep that version in use.
  const query = { actorId, version, explain: 'true', caller: 'console', look: 'true' };
  /** @type {Answer<Message<'FindCompatibleSilosResponse'>>} */
  const answer = ask({ type, actorId, version, submits },
    () => read(inCluster('actor-types', type, 'compatible-silos'), query), version ? [] : ['change']);
  return [
    whenAnswered(answer, found => [place(type, actorId, found), found.dropped.length > 0 && card('Why not elsewhere', table('Silos that were ruled out',
      ['Silo', 'Version', 'Reason'], found.dropped.map(silo => [siloLink(silo.siloId), versionChip(type, silo.version), emptyReason(silo.reason)])))]),
    command('find', [type], { 'actor-id': actorId, version, explain: true }),
  ];
}

/** @param {Event & { target: HTMLFormElement }} event */
function onsubmit(event) {
  event.preventDefault();
  submits++;
  setParameters(/** @type {Query} */ (Object.fromEntries(new FormData(event.target))));
}

export function actorView() {
  const [type, id, version] = ['type', 'id', 'version'].map(parameter);
  const types = [...versionsByType().keys(), type].filter(Boolean);
  return [
    heading('Find an actor'),
    h('div.card', {}, h('form.row', { onsubmit },
      field('Actor type', h('select', { name: 'type', required: true, ...boundTo('type'), value: type || types[0] }, options(types))),
      field('Actor id', h('input', { name: 'id', required: true, value: id })),
      field("Caller's version (optional)", h('input', { name: 'version', value: version })), h('button.primary', {}, 'Find')),
    note('The tracker counts this as a find by the caller "console". With a version, the answer is not live: press Find again.')),
    type && id && result(type, id, version.trim()),
    type && h('p', {}, 'The page of ', typeLink(type), ' shows its versions, silos and homes.'),
  ];
}
