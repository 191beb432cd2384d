// What an operator can change of silos and slots. Each action makes its request and its qvtctl command in one place.
import { askFor } from './answers.js';
import { drainOf, isAlive, isHeld, livingSilos, siloNamed } from './cluster.js';
import { h } from './dom.js';
import { ago, count } from './format.js';
import { checkbox, field, note, options } from './parts.js';
import { stopCheck } from './stop.js';

/** A draining silo has no button to cordon it, but a drain may begin while the dialog is open. @param {Silo | undefined} silo */
const drainNotice = silo => silo?.scheduling === 'SCHEDULING_DRAINING' && isAlive(silo) && !silo.displacedBy
  && h('p.notice.warn', {}, `This cancels the drain of ${silo.siloId}.`);

/** @param {Silo} silo @param {string} label @param {Sent<'Scheduling'>} scheduling @param {string} effect @returns {Action} */
const schedule = ({ siloId }, label, scheduling, effect) => ({
  label, title: `${label} ${siloId}`, effect,
  change: { setScheduling: { siloIds: [siloId], scheduling } },
  fields: () => drainNotice(siloNamed(siloId)),
  write: () => ({ method: 'PATCH', path: ['silos', siloId], body: { silo: { scheduling }, updateMask: 'scheduling' },
    command: `silo ${label.toLowerCase()}`, operands: [siloId] }),
});

/** @param {Silo} silo */
export const cordon = silo => schedule(silo, 'Cordon', 'SCHEDULING_CORDONED',
  'The silo keeps its actors and gets no new ones, even after a restart. Uncordon takes this back.');
/** @param {Silo} silo */
const uncordon = silo => schedule(silo, 'Uncordon', 'SCHEDULING_SCHEDULABLE',
  isAlive(silo) ? 'All compatible callers get the silo again.' : 'If a silo registers with this id again, all compatible callers get it.');
/** @param {Silo} silo */
const stage = silo => schedule(silo, 'Stage', 'SCHEDULING_STAGED',
  'Only callers that ask for exactly its version get the silo. Uncordon takes this back.');

/** @param {Silo} silo @returns {Action} */
export const drain = ({ siloId }) => ({
  label: 'Drain', title: `Drain ${siloId}`, outcome: () => `${siloId} is asked to drain. Drains shows when it is empty.`,
  deploys: { silos: [siloId] },
  effect: 'New calls go elsewhere, and the silo empties itself. If many silos drain, it waits for its turn. Stop its process when it is empty. '
    + 'Drains shows how long it may take.',
  fields: () => [h('h3', {}, 'May it stop?'), stopCheck([siloId]), checkbox('force', 'Drain it even if callers have no silo left')],
  write: form => ({ method: 'POST', path: ['silos', siloId, 'drain'], body: { careful: true, force: form.has('force') },
    command: 'silo drain', operands: [siloId], flags: { wait: true, force: form.has('force') } }),
});

/** @param {{ siloId: string }} silo @returns {Action} */
export const cancelDrain = ({ siloId }) => ({
  label: 'Cancel drain', title: `Cancel drain of ${siloId}`, effect: 'The silo is again what it was before the drain.',
  write: () => ({ method: 'DELETE', path: ['silos', siloId, 'drain'], command: 'drain cancel', operands: [siloId] }),
});

/** The etag protects a silo that comes back while the dialog is open. @param {Silo} silo @returns {Action} */
export const unregister = ({ siloId, etag }) => ({
  label: 'Unregister', title: `Unregister ${siloId}`, dangerous: true,
  effect: 'The silo counts as dead at once, without saving its actors. Do this if its process is gone. A silo that still runs registers again.',
  fields: () => note(`Last heartbeat: ${ago(askFor('silos', siloId).value?.silo?.lastHeartbeat) ?? 'unknown'}`),
  write: () => ({ method: 'DELETE', path: ['silos', siloId], body: { ifMatch: etag },
    command: 'silo unregister', operands: [siloId], flags: { 'if-match': etag } }),
});

/** @param {Silo} silo */
export function siloActions(silo) {
  if (!isAlive(silo)) return isHeld(silo) ? [uncordon(silo)] : [];
  if (drainOf(silo) || silo.scheduling === 'SCHEDULING_DRAINING') return [cancelDrain(silo), unregister(silo)];
  return [...isHeld(silo) ? [uncordon(silo)] : [cordon(silo), stage(silo)], drain(silo), unregister(silo)];
}

/** @param {Silo[]} silent @returns {Action} */
export const resumeExpiry = silent => ({
  label: 'Resume expiry', title: 'Resume expiry', dangerous: true,
  effect: `Silos that stay silent become dead. Do this only if they are really gone. ${count(silent.length, 'silo is', 'silos are')} silent now:`,
  fields: () => h('p', {}, silent.map(silo => silo.siloId).join(', ')),
  write: () => ({ method: 'POST', path: ['expiry', 'resume'], command: 'expiry resume', operands: [] }),
});

/** @param {string} type @param {number} slot @param {string} label @param {string} effect @returns {Action} */
export const freeSlot = (type, slot, label, effect) => ({
  label, title: `${label}: slot ${slot} of ${type}`, effect,
  write: () => ({ method: 'POST', path: ['actor-types', type, 'moves'], body: { slot, cancel: true },
    command: 'actor move', operands: [type], flags: { slot: String(slot), cancel: true } }),
});

/** @param {string} type @param {number} slot */
export const cancelMove = (type, slot) => ({
  ...freeSlot(type, slot, 'Cancel move', 'The holder is asked to give the move up, and to run the actors again.'),
  outcome: () => 'The holder is asked to give the move up.',
});

/** @param {string} type @param {string} actorId @param {string} holder @returns {Action} */
export const moveActor = (type, actorId, holder) => ({
  label: 'Move', title: `Move ${actorId}`, outcome: () => 'The move has begun.',
  effect: 'All actors of its slot move, and the slot is pinned there. A drain or a rollout still moves it.',
  fields: () => field('To', h('select', { name: 'to' },
    options(['', ...livingSilos().filter(silo => silo.siloId !== holder && silo.actorTypeVersions[type]?.homed).map(silo => silo.siloId)]))),
  write(form) {
    const to = String(form.get('to') ?? '');
    if (!to) throw new Error('Choose a silo.');
    return { method: 'POST', path: ['actor-types', type, 'moves'], body: { actorId, toSiloId: to },
      command: 'actor move', operands: [type, actorId], flags: { to } };
  },
});
