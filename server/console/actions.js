// Everything that an operator can change. Each action makes its request and its qvtctl command in one place.
import { drainOf, isAlive, isOpen, rollouts, typesOf, versionsByType } from './cluster.js';
import { h } from './dom.js';
import { percent } from './format.js';
import { field, note, options } from './parts.js';
import { stopCheck } from './stop.js';

/** @param {string} name @param {string} label @param {Tag['attributes']} more */
const checkbox = (name, label, more = {}) => h('label.check', { key: label }, h('input', { type: 'checkbox', name, ...more }), label);

/** @param {Silo} silo @param {string} label @param {Sent<'Scheduling'>} scheduling @param {string} effect @returns {Action} */
const schedule = ({ siloId }, label, scheduling, effect) => ({
  label, title: `${label} ${siloId}`, effect,
  write: () => ({ method: 'PATCH', path: ['silos', siloId], body: { silo: { scheduling }, updateMask: 'scheduling' },
    command: `silo ${label.toLowerCase()}`, operands: [siloId] }),
});

/** @param {Silo} silo */
export const cordon = silo => schedule(silo, 'Cordon', 'SCHEDULING_CORDONED',
  'The silo keeps its actors and gets no new ones, even after a restart. Uncordon takes this back.');
/** @param {Silo} silo */
const uncordon = silo => schedule(silo, 'Uncordon', 'SCHEDULING_SCHEDULABLE', 'All compatible callers get the silo again.');
/** @param {Silo} silo */
const stage = silo => schedule(silo, 'Stage', 'SCHEDULING_STAGED',
  'Only callers that ask for exactly its version get the silo. Uncordon takes this back.');

/** @param {Silo} silo @returns {Action} */
export const drain = ({ siloId }) => ({
  label: 'Drain', title: `Drain ${siloId}`, begun: `${siloId} is asked to drain. Drains shows when it is empty.`,
  effect: 'New calls go elsewhere, and the silo empties itself. If many silos drain, it waits for its turn. Stop its process when it is empty.',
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
  write: () => ({ method: 'DELETE', path: ['silos', siloId], body: { ifMatch: etag },
    command: 'silo unregister', operands: [siloId], flags: { 'if-match': etag } }),
});

/** @param {Silo} silo */
export function siloActions(silo) {
  const isHeld = silo.scheduling === 'SCHEDULING_CORDONED' || silo.scheduling === 'SCHEDULING_STAGED';
  if (!isAlive(silo)) return [];
  if (drainOf(silo) || silo.scheduling === 'SCHEDULING_DRAINING') return [cancelDrain(silo), unregister(silo)];
  return [...isHeld ? [uncordon(silo)] : [cordon(silo), stage(silo)], drain(silo), unregister(silo)];
}

/** @type {Action} */
export const resumeExpiry = {
  label: 'Resume expiry', title: 'Resume expiry', dangerous: true,
  effect: 'All silos that are still silent become dead. Do this only if they are really gone.',
  write: () => ({ method: 'POST', path: ['expiry', 'resume'], command: 'expiry resume', operands: [] }),
};

/** @param {Rollout} rollout @returns {Action[]} */
export function rolloutActions(rollout) {
  const { actorType } = rollout.actorTypes[0];
  /** @param {string} label @param {Sent<'RolloutAction'>} action @param {string} effect @param {string} ifMatch @returns {Action} */
  const control = (label, action, effect, ifMatch = '') => ({
    label, title: `${label} ${typesOf(rollout)} ${rollout.targetVersion}`, effect, dangerous: action === 'ROLLOUT_ACTION_ROLL_BACK',
    write: () => ({ method: 'POST', path: ['actor-types', actorType, 'rollout'], body: { action, ifMatch },
      command: `rollout ${label.toLowerCase().replace(' ', '')}`, operands: [actorType], flags: { 'if-match': ifMatch } }),
  });
  const before = [...new Set(rollout.actorTypes.map(type => type.fromVersion))].join(', ');
  const back = control('Roll back', 'ROLLOUT_ACTION_ROLL_BACK', `All actors belong to ${before} again at once.${
    rollout.oneWay ? ' This rollout is one-way: the old version may be unable to read the saved states.' : ''}`);
  if (!isOpen(rollout)) {
    const last = rollouts().find(other => other.actorTypes.some(type => type.actorType === actorType));
    return last === rollout && rollout.state === 'ROLLOUT_STATE_COMPLETED' ? [back] : [];
  }
  if (rollout.state === 'ROLLOUT_STATE_FROZEN') {
    return [back, control('Resume', 'ROLLOUT_ACTION_RESUME', 'The rollout goes on, although the new version did worse in this step.')];
  }
  const next = rollout.steps[(rollout.step ?? 0) + 1];
  return [
    rollout.state === 'ROLLOUT_STATE_PAUSED' ? control('Resume', 'ROLLOUT_ACTION_RESUME', 'The rollout goes on with its steps.')
      : control('Pause', 'ROLLOUT_ACTION_PAUSE', 'The share stays as it is until somebody resumes the rollout.'),
    // With the etag, no step is skipped if the rollout moves on while the dialog is open.
    control('Advance', 'ROLLOUT_ACTION_ADVANCE',
      next ? `${percent(next.basisPoints)} of the actors get the new version now.` : 'The rollout completes now.', rollout.etag),
    back,
  ];
}

/** @type {Record<string, number>} */
const SECONDS = { s: 1, m: 60, h: 3600 };

/** @param {string} text such as `5%:10m` @returns {Sent<'RolloutStep'>} */
function parseStep(text) {
  const [, share, amount, unit] = /^(\d+(?:\.\d\d?)?)%(?::(\d+)([smh]))?$/.exec(text) ?? [];
  if (!share) throw new Error(`"${text}" is no step. Write a share such as 5%, or a share and a time such as 5%:10m.`);
  return { basisPoints: Math.round(Number(share) * 100), time: amount && `${Number(amount) * SECONDS[unit]}s` };
}

/** @param {FormData} form @returns {Write} */
function writeRollout(form) {
  const types = form.getAll('type').map(String);
  const targetVersion = String(form.get('version') ?? '').trim();
  const steps = String(form.get('steps')).replace(/\s*([,:%])\s*/g, '$1').trim();
  if (types.length === 0 || !targetVersion) throw new Error('Choose an actor type and name the new version.');
  /** @type {Sent<'Rollout'>} */
  const rollout = {
    actorTypes: types.map(actorType => ({ actorType })), targetVersion, steps: steps.split(',').map(parseStep),
    requireComparison: form.has('compare'), oneWay: form.has('oneWay'),
    onBadVersion: form.has('back') ? 'BAD_VERSION_ACTION_ROLL_BACK' : undefined,
  };
  return { method: 'POST', path: ['rollouts'], body: { rollout }, command: 'rollout start', operands: [...types, targetVersion],
    flags: { steps, 'require-comparison': form.has('compare'), 'one-way': form.has('oneWay'), 'on-bad-version': form.has('back') && 'roll_back' } };
}

/** @param {string} label @param {string} steps @param {string} effect @returns {Action} */
const start = (label, steps, effect) => ({
  label, title: label, effect, begun: 'The rollout has started.', write: writeRollout,
  fields() {
    const types = [...versionsByType()];
    const others = types.flatMap(([, all]) => all.filter(one => one.silos && one.state !== 'VERSION_STATE_CURRENT'));
    return [
      h('fieldset', {}, h('legend', {}, 'Actor types'), types.map(([type, all]) => h('div.row', { key: type },
        checkbox('type', type, { value: type, checked: types.length === 1 }),
        note(all.filter(one => one.silos).map(one => one.version + (one.state === 'VERSION_STATE_CURRENT' ? ' (current)' : '')).join(', '))))),
      field('New version', h('input', { name: 'version', list: 'versions', autocomplete: 'off' })),
      h('datalist', { id: 'versions' }, options(others.map(one => one.version))),
      field('Steps: the share of the actors, and for how long (2m if left out)', h('input', { name: 'steps', value: steps })),
      h('div', {}, checkbox('back', 'Roll back a bad version, instead of freezing the rollout'),
        checkbox('compare', 'Let each step wait until the versions were compared'),
        checkbox('oneWay', 'Start even if the old version cannot read the new states')),
    ];
  },
});

export const startActions = [
  start('Start canary', '5%:1h,100%',
    'A few actors try the new version for a long time. After that, all actors get it, unless it does worse or you pause the rollout.'),
  start('Start rollout', '1%,5%,25%,100%', 'Each step gives the new version to more actors. Steps wait until you have started enough silos with it.'),
];
