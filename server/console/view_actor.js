// Where an actor lives, and why.
import { cancelMove, freeSlot, moveActor } from './actions.js';
import { ask, askFor } from './answers.js';
import { inCluster, read } from './api.js';
import { homedTypes, overflows, slotGroups, typeState, versionsByType } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { endpoint, percent, words } from './format.js';
import { badge, card, command, field, heading, note, options, row, siloLink, table, versionChip, whenAnswered } from './parts.js';
import { boundTo, parameter, setParameters } from './route.js';

/** @type {Record<string, string>} */
const REASONS = {
  'not active': 'It is joining or shutting down.', version: "The policy does not accept its version for the caller's.",
  prerelease: 'Its version is a pre-release.', fingerprint: 'It has another contract.', selector: 'The selector of the policy prefers other versions.',
  rollout: 'The actor belongs to another version.', 'state schema': 'It cannot read the saved states.',
  'unknown type': 'No silo has this type.', 'no compatible version': "No silo has a version that the policy accepts for the caller's.",
  'all draining': 'All silos of the type are draining.', 'all staged': 'All silos of the type are staged.', 'all dead': 'All silos of the type are dead.',
  'none eligible': 'No silo of the type takes new actors.',
  'no home': 'No living silo holds its slot. The tracker gives the slot away when no earlier lease can hold.',
};

let submits = 0;

/** @param {string} [name] */
const reason = name => REASONS[words(name)] ?? `It is ${words(name)}.`;

/** @param {string} type @param {number} slot */
const isPinned = (type, slot) => slotGroups().some(group => group.pinned && group.type === type && group.slots.includes(slot));

/** @param {string} type @param {string} id @param {string} holder @param {Message<'Home'>} home */
const homeActions = (type, id, holder, { slot = 0, moving }) => moving ? [cancelMove(type, slot)]
  : [moveActor(type, id, holder), ...isPinned(type, slot) ? [freeSlot(type, slot, 'Unpin', 'The tracker may move the slot for balance again.')] : []];

/** @param {string} type @param {Message<'Home'>} home */
function whyHome(type, { slot = 0, term, targetSiloId }) {
  return [`Its id falls into slot ${slot} of 1,024, and this silo holds the slot (term ${term}). `,
    isPinned(type, slot) ? 'An operator has pinned the slot.' : 'The tracker spreads the slots evenly over the eligible silos.',
    targetSiloId && [' The slot is moving to ', siloLink(targetSiloId), ', and messages wait until it is there.']];
}

/** @param {string} type @param {Message<'FindCompatibleSilosResponse'>} found */
function whyVersion(type, { silos, otherVersion, home }) {
  const state = typeState(type);
  if (otherVersion) return 'No silo of the version that the actor belongs to can serve it, so it gets another version.';
  if (!state?.rollout) return state?.currentVersion && `All actors of this type belong to the current version, ${state.currentVersion}.`;
  const cause = overflows(state) ? `Version ${state.currentVersion} has too few silos, so an overflow` : 'A rollout';
  return `${cause} gives ${state.targetVersion} to ${percent(state.basisPoints)} of the actors. `
    + `This one ${home ? 'runs on' : 'belongs to'} ${silos[0].version}.`;
}

/** @param {string} type @param {string} id @param {Message<'FindCompatibleSilosResponse'>} found */
function place(type, id, found) {
  const { silos, home, emptyReason } = found;
  if (silos.length === 0) return card(`No silo can serve ${id}`, h('p.notice.bad', {}, reason(emptyReason)));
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
  /** @type {Answer<Message<'FindCompatibleSilosResponse'>>} */
  const answer = ask({ type, actorId, version, submits },
    () => read(inCluster('actor-types', type, 'compatible-silos'), { actorId, version, explain: 'true', caller: 'console' }), version ? [] : ['change']);
  return [
    whenAnswered(answer, found => [place(type, actorId, found), found.dropped.length > 0 && card('Why not elsewhere', table('Silos that were ruled out',
      ['Silo', 'Version', 'Reason'], found.dropped.map(silo => [siloLink(silo.siloId), versionChip(type, silo.version), reason(silo.reason)])))]),
    command('find', [type], { 'actor-id': actorId, version, explain: true }),
  ];
}

/** Who holds the slots of a type, and which are moving. @param {string} type */
function homes(type) {
  /** @type {Answer<Message<'GetHomesResponse'>>} */
  const answer = askFor('actor-types', type, 'homes');
  /** @param {string} [id] */
  const silo = id => id ? siloLink(id) : 'an ended process';
  return card(`Homes of ${type}`, note('Each actor falls into one of 1,024 slots, and runs on the silo that holds the slot.'),
    whenAnswered(answer, ({ silos, moves, waitsFor, blockedLinks }) => [waitsFor && h('p.notice.warn', {}, `Slots wait: ${waitsFor}`),
      table('Blocked links', ['Blocked from', 'To', 'Peer port'], blockedLinks.map(({ fromSiloId, toSiloId, address, peerPort }) => [
        silo(fromSiloId), silo(toSiloId), endpoint({ address, port: peerPort })])),
      table('Moves', ['Moving slot', 'From', 'To', 'State'], moves.map(({ slot = 0, fromSiloId, toSiloId, overdue, cancelled }) => [
        slot, silo(fromSiloId), silo(toSiloId),
        row(badge(overdue ? 'overdue' : 'moving'), cancelled ? 'The holder is asked to give up.' : buttons([cancelMove(type, slot)]))])),
      table('Holders', ['Silo', 'Version', 'Slots', 'Leaving', 'Arriving', 'Pinned'], silos.map(one => [
        silo(one.siloId), versionChip(type, one.version), one.slots ?? 0, one.leaving, one.arriving, one.pinned]))]),
    command('homes', [type]));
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
    homedTypes().includes(type || types[0]) && homes(type || types[0]),
  ];
}
