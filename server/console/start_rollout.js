// The actions that start a rollout, with their form. A rollout takes one service to a build, or some actor types to a version.
import { askFor } from './answers.js';
import { runningBuilds, services, servicesWith } from './builds.js';
import { serviceNamed, versionsByType, wasRolledBack } from './cluster.js';
import { h } from './dom.js';
import { count, versionKey, withVersion } from './format.js';
import { checkbox, command, field, note, options } from './parts.js';
import { startedText } from './rollout_actions.js';

/** @typedef {import('./builds.js').Service} Service */
/** @typedef {import('./builds.js').Build} Build */

/** @type {Record<string, number>} */
const SECONDS = { w: 604800, d: 86400, h: 3600, min: 60, ms: 0.001, m: 60, sec: 1, s: 1 };
const NUMBER = String.raw`\d+|\d*\.\d+`;
const TIME_PART = `(${NUMBER})(${Object.keys(SECONDS).join('|')})`;
const APPROVAL = /:approval(?=:|$)/;
const STEP = new RegExp(String.raw`^(\d+|\d*\.\d\d?)%(?::(0|(?:${TIME_PART})+))?$`);

/** @param {string} text such as `5%:10m`, `.5%:1h30m` or `25%:approval` @returns {Sent<'RolloutStep'>} */
function parseStep(text) {
  const [, share, time] = STEP.exec(text.replace(APPROVAL, '')) ?? [];
  if (!share) throw new Error(`"${text}" is not a valid step. Write a share such as 5%, or 5%:10m with a time, or 5%:approval.`);
  const parts = [...(time ?? '').matchAll(new RegExp(TIME_PART, 'g'))];
  const seconds = parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * SECONDS[unit], 0);
  return { basisPoints: Math.round(Number(share) * 100), time: time && `${Number(seconds.toFixed(3))}s`, approval: APPROVAL.test(text) };
}

/** @param {FormData} form @returns {Write} */
function writeRollout(form) {
  const types = form.getAll('type').map(String);
  const targetVersion = String(form.get('version') ?? '').trim();
  const steps = String(form.get('steps')).replace(/\s*([,:%])\s*/g, '$1').trim();
  if (types.length === 0) throw new Error('Choose a service or an actor type.');
  if (types.length > 1 && types.some(serviceNamed)) throw new Error('Choose only the service. Its rollout takes all actor types of the build.');
  if (!targetVersion) throw new Error(serviceNamed(types[0]) ? 'Choose the new build.' : 'Name the new version.');

  /** @type {Sent<'Rollout'>} */
  const rollout = {
    actorTypes: types.map(actorType => ({ actorType })), targetVersion, steps: steps ? steps.split(',').map(parseStep) : [],
    requireComparison: form.has('compare') || undefined, oneWay: form.has('oneWay'), wholeBuild: form.has('wholeBuild'),
    onBadVersion: form.has('back') ? 'BAD_VERSION_ACTION_ROLL_BACK' : undefined,
  };
  return { method: 'POST', path: ['rollouts'], body: { rollout, replace: form.has('replace') }, command: 'rollout start', operands: [...types, targetVersion],
    flags: { steps, 'whole-build': form.has('wholeBuild'), replace: form.has('replace'),
      'require-comparison': form.has('compare'), 'one-way': form.has('oneWay'), 'on-bad-version': form.has('back') && 'roll_back' } };
}

// ---- actor types ----

/** @param {string} type */
const running = type => versionsByType().get(type)?.filter(one => one.silos) ?? [];
/** @param {Message<'ActorTypeVersion'>} one */
const isCurrent = one => one.state === 'VERSION_STATE_CURRENT';
/** @param {Message<'ActorTypeVersion'>} one */
const labelOf = one => `${one.version}${isCurrent(one) ? ' (current)' : ''}${wasRolledBack(one.actorType, one.version) ? ' (rejected)' : ''}`;

/** Whether the silos for the new version are there. @param {string} type @param {string} version */
function readiness(type, version) {
  const ready = running(type).find(one => versionKey(one.version) === versionKey(version.replace(/^v/, '')))?.eligibleSilos;
  if (!ready) return h('p.notice.warn', {}, `No silo offers ${type} ${version} yet. The rollout would wait for one.`);
  const others = running(type).reduce((sum, one) => sum + (one.eligibleSilos ?? 0), -ready);
  return note(`${type} ${version} runs on ${count(ready, 'silo')}.`, ready < others && ` The step to 100% waits until there are ${others}.`);
}

/** The default policy keeps callers on the version that they name. @param {string} type */
function strictness(type) {
  const isStrict = askFor('actor-types', type, 'policy').value?.policy?.mode === 'COMPATIBILITY_MODE_STRICT';
  return isStrict && [note(`The policy of ${type} is strict, so callers that name the old version stay there. To include them, choose another mode:`),
    command('policy update', [type], { mode: 'backward' })];
}

/** @param {string[]} chosen actor types @param {string} version */
function versionField(chosen, version) {
  const offered = chosen.flatMap(running).filter(one => !isCurrent(one) && !wasRolledBack(one.actorType, one.version));
  const candidates = [...new Set(offered.map(one => one.version))];
  return [
    field('New version', h('input', { name: 'version', list: 'versions', autocomplete: 'off', defaultValue: candidates.length === 1 ? candidates[0] : '' })),
    h('datalist', { id: 'versions' }, options(candidates)),
    version && chosen.map(type => [readiness(type, version), strictness(type)]),
  ];
}

/** If only services offer a type, its versions change with their builds. @param {string} type */
function hasOwnRollouts(type) {
  const offering = servicesWith(type).filter(service => runningBuilds(service).length > 0);
  return !serviceNamed(type) && (offering.length === 0 || offering.some(service => !service.record));
}

// ---- services ----

/** @param {Build} build */
const buildText = ({ name, shownVersion, standing }) => `${withVersion(name, shownVersion)}, ${standing}`;

/** What the operator should know before this build gets a rollout. @param {Service} service @param {Build} build */
function buildNotes({ record }, { name, standing, silos }) {
  const warning = {
    target: `Rollout ${record?.rollout} of this build is open already, and keeps its own steps. To change them, roll it back and start again.`,
    rejected: 'This build was rejected. The rollout tries it again.',
  }[standing ?? ''];
  return [
    note(`${name} runs on ${count(silos.length, 'silo')}.`),
    warning && h('p.notice.warn', {}, warning),
    record?.rollout && standing !== 'target' && h('p.notice.warn', {}, `Rollout ${record.rollout} of another build is open, so you must replace it.`),
  ];
}

/**
 * The tracker accepts only a build that has a silo. The form preselects a new build, but no rejected or earlier one.
 * @param {Service} service @param {string} chosen
 */
function buildField(service, chosen) {
  const candidates = runningBuilds(service).filter(build => build.standing !== 'current');
  if (candidates.length === 0) {
    return h('p.notice.warn', {}, `No silo of ${service.name} has a new build. Start one, and the tracker begins its rollout with the policy's steps.`);
  }

  const fresh = candidates.filter(({ standing }) => standing === 'target' || standing === 'untried');
  const build = candidates.find(one => one.name === chosen);
  return [
    field('New build', h('select', { name: 'version', key: service.name }, h('option', { value: '' }, 'Choose a build'),
      candidates.map(one => h('option', { value: one.name, key: one.key, selected: fresh.length === 1 && one === fresh[0] }, buildText(one))))),
    build && buildNotes(service, build),
  ];
}

// ---- the form ----

/** @param {Service[]} guarded */
function ownersField(guarded) {
  const owners = [
    ...guarded.map(service => ({ name: service.name, runs: runningBuilds(service).map(buildText).join('; ') })),
    ...[...versionsByType().keys()].filter(hasOwnRollouts).map(type => ({ name: type, runs: running(type).map(labelOf).join(', ') })),
  ];
  return h('fieldset', {}, h('legend', {}, guarded.length > 0 ? 'A service, or actor types without one' : 'Actor types'),
    owners.map(({ name, runs }) => h('div.row', { key: name }, checkbox('type', name, { value: name, checked: owners.length === 1 }), note(runs))));
}

/** @param {FormData} form @param {string} steps @param {boolean} compares */
function fields(form, steps, compares) {
  const guarded = services().filter(service => service.record);
  const chosen = form.getAll('type').map(String);
  const service = guarded.find(({ name }) => chosen.includes(name));
  const target = String(form.get('version') ?? '').trim();
  return [
    ownersField(guarded),
    service ? buildField(service, target) : versionField(chosen, target),
    field('Steps (5%:1h means 5% of the actors for an hour, 5%:approval until you approve, and 5% for 2 minutes)', h('input', { name: 'steps', value: steps })),
    note('If you leave the steps or a box empty, the policy decides.'),
    h('div', {}, !service && checkbox('wholeBuild', 'Whole build: take along each type that the new silos change'),
      checkbox('replace', 'Replace the open rollout'),
      checkbox('compare', 'Let each step wait until the versions were compared', { checked: compares }),
      checkbox('back', 'Roll back a bad version, even if the policy says to freeze the rollout'),
      checkbox('oneWay', 'Start even if the old version cannot read the new states')),
  ];
}

/** @param {string} label @param {string} steps @param {boolean} compares @param {string} effect @returns {Action} */
const start = (label, steps, compares, effect) => (
  { label, title: label, effect, deploys: {}, outcome: startedText, write: writeRollout, fields: form => fields(form, steps, compares) });

export const startActions = [
  start('Start canary', '5%:24h,25%:1h,100%', true,
    'A few actors try the new version, until you advance or roll back. If you do neither, the rollout goes on when the time of the step is over.'),
  start('Start rollout', '', false, 'Each step gives the new version to more actors. Steps wait until you have started enough silos with it.'),
];
