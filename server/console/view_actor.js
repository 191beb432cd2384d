// Where an actor lives, and why.
import { ask } from './answers.js';
import { inCluster, read } from './api.js';
import { slotGroups, typeState, versionsByType } from './cluster.js';
import { h } from './dom.js';
import { endpoint, percent, words } from './format.js';
import { badge, card, command, field, heading, note, options, siloLink, table, versionChip, whenAnswered } from './parts.js';
import { parameter, setParameters } from './route.js';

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

/** @param {string} [name] */
const reason = name => REASONS[words(name)] ?? `It is ${words(name)}.`;

/** @param {string} type @param {Message<'Home'>} home */
function whyHome(type, { slot = 0, term, targetSiloId }) {
  const group = slotGroups().find(one => one.type === type && one.slots.includes(slot));
  return [`Its id falls into slot ${slot} of 1,024, and this silo holds the slot (term ${term}). `,
    group?.pinned ? 'An operator chose the silo.' : 'The tracker spreads the slots evenly over the eligible silos.',
    targetSiloId && [' The slot is moving to ', siloLink(targetSiloId), ', and messages wait until it is there.']];
}

/** @param {string} type @param {Message<'FindCompatibleSilosResponse'>} found */
function whyVersion(type, { silos, otherVersion, home }) {
  const state = typeState(type);
  if (otherVersion) return 'No silo of the version that the actor belongs to can serve it, so it gets another version.';
  if (!state?.rollout) return state?.currentVersion && `All actors of this type belong to the current version, ${state.currentVersion}.`;
  return `A rollout gives ${state.targetVersion} to ${percent(state.basisPoints)} of the actors. `
    + `This one ${home ? 'runs on' : 'belongs to'} ${silos[0].version}.`;
}

/** @param {string} type @param {string} id @param {Message<'FindCompatibleSilosResponse'>} found */
function place(type, id, found) {
  const { silos, home, emptyReason } = found;
  if (silos.length === 0) return card(`No silo can serve ${id}`, h('p.notice.bad', {}, reason(emptyReason)));
  return card(home ? `${id} lives on ${silos[0].siloId}` : `${id} may run on these silos`,
    h('p', {}, home ? whyHome(type, home) : 'This type has no homes, so the framework chooses among the silos, and the tracker does not learn which one.',
      ' ', whyVersion(type, found)),
    table('Offered silos', ['Silo', 'Version', 'Address'], silos.map(silo => [
      [siloLink(silo.siloId), ' ', silo.suspect && badge('suspect'), silo.unhealthy && badge('unhealthy')], versionChip(type, silo.version), endpoint(silo)])));
}

/** @param {string} type @param {string} actorId @param {string} version */
function result(type, actorId, version) {
  /** @type {Answer<Message<'FindCompatibleSilosResponse'>>} not polled, because the tracker counts each find */
  const answer = ask({ type, actorId, version },
    () => read(inCluster('actor-types', type, 'compatible-silos'), { actorId, version, explain: 'true', caller: 'console' }), false);
  return [
    whenAnswered(answer, found => [place(type, actorId, found), found.dropped.length > 0 && card('Why not elsewhere', table('Silos that were ruled out',
      ['Silo', 'Version', 'Reason'], found.dropped.map(silo => [siloLink(silo.siloId), versionChip(type, silo.version), reason(silo.reason)])))]),
    command('find', [type], { 'actor-id': actorId, version, explain: true }),
  ];
}

/** @param {Event & { target: HTMLFormElement }} event */
function onsubmit(event) {
  event.preventDefault();
  setParameters(/** @type {Query} */ (Object.fromEntries(new FormData(event.target))));
}

export function actorView() {
  const [type, id, version] = ['type', 'id', 'version'].map(parameter);
  const types = [...versionsByType().keys(), type].filter(Boolean);
  return [
    heading('Find an actor'),
    h('div.card', {}, h('form.row', { onsubmit },
      field('Actor type', h('select', { name: 'type', required: true, value: type || types[0] }, options(types))),
      field('Actor id', h('input', { name: 'id', required: true, value: id })),
      field("Caller's version (optional)", h('input', { name: 'version', value: version })), h('button.primary', {}, 'Find')),
    note('For 10 minutes, the tracker counts this as a find by the caller "console".')),
    type && id && result(type, id, version.trim()),
  ];
}
