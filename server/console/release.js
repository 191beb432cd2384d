// A rollout in brief: what it releases, its state and its steps. Many views show this.
import {
  basisPointsOf, blamedType, buildVersion, isOpen, lacksApproval, moreTypes, openSuspicions, progressOf, realShareOf, serviceNamed, standingIn,
  stepStateOf, targetOf, waitsForApproval,
} from './cluster.js';
import { h } from './dom.js';
import { duration, percent, stepLength, worded, words } from './format.js';
import { badge, chip, colourOf, row, standingColour, toneOf, versionNote } from './parts.js';
import { to } from './route.js';
import { versionsOfType } from './type_rollouts.js';

/** The type that failed stands for all, or else the first one. @param {Rollout} rollout */
export const mainType = rollout => rollout.actorTypes.find(type => type.actorType === blamedType(rollout)) ?? rollout.actorTypes[0];

/** The colours of the old side and of the new one, by their standing now. @param {Rollout} rollout @param {Message<'RolloutType'>} type */
export function coloursOf(rollout, { actorType, fromVersion = '' }) {
  if (!rollout.service) return [fromVersion, targetOf(rollout, actorType)].map(version => colourOf(actorType, version));
  const service = serviceNamed(rollout.service);
  return [rollout.fromBuild, rollout.targetBuild].map(build => service ? standingColour(standingIn(service, build?.key)) : 'plain');
}

/** The versions that most types of the old and of the new build have. @param {Rollout} rollout */
const usualVersions = ({ fromBuild, targetBuild }) => [fromBuild, targetBuild].map(buildVersion);

/**
 * Such as `a1b2c3d (2.4.0) to e4f5a6b (2.5.0)`.
 * @param {Rollout} rollout @param {Message<'RolloutType'>} type @param {string[]} colours @param {(string | undefined)[]} versions
 */
export const fromTo = (rollout, type, colours, versions = usualVersions(rollout)) => h('span', {},
  type.fromVersion ? [chip(colours[0], type.fromVersion), versionNote(versions[0]), ' to '] : 'new at ',
  chip(colours[1], targetOf(rollout, type.actorType)), versionNote(versions[1]));

/** A release in one line. @param {Rollout} rollout @param {string} [name] of the type whose versions it shows */
export function release(rollout, name) {
  const type = rollout.actorTypes.find(one => one.actorType === name) ?? mainType(rollout);
  const versions = name && rollout.service ? versionsOfType(rollout, name) : usualVersions(rollout);
  return h('span.release', {}, h('a', { href: to('rollout', { number: rollout.number, type: name }) }, rollout.service ?? type.actorType),
    ', ', fromTo(rollout, type, coloursOf(rollout, type), versions), moreTypes(rollout));
}

/**
 * The share that the target really has. It differs from the one that is set if a build lacks silos.
 * @param {Rollout} rollout an open one @param {string} [type]
 */
export const shareNow = (rollout, type) => percent(realShareOf(rollout, type) ?? basisPointsOf(rollout));

/** @param {Rollout} rollout */
export const badges = rollout => [badge(rollout.undone ? 'undone' : words(rollout.state)), isOpen(rollout) && [
  rollout.automatic && badge('started automatically'),
  progressOf(rollout)?.stalled && badge('stalled'), openSuspicions(rollout).length > 0 && badge('under suspicion'),
  waitsForApproval(rollout) && badge('waits for approval')]];

/** @param {Rollout} rollout @param {string} [type] whose share the running step shows */
export function steps(rollout, type) {
  const now = rollout.state === 'ROLLOUT_STATE_COMPLETED' ? rollout.steps.length : rollout.step ?? 0;
  const progress = isOpen(rollout) && progressOf(rollout) || undefined;
  const timeLeft = lacksApproval(rollout) ? stepLength({ time: progress?.stepLeft, approval: true }, duration) : `${duration(progress?.stepLeft)} left`;
  const left = stepStateOf(rollout)?.passed ? 'the step has passed' : timeLeft;
  const rest = rollout.state === 'ROLLOUT_STATE_RUNNING' ? left : 'stopped';
  const ofSet = progress && shareNow(rollout, type) !== percent(basisPointsOf(rollout)) ? ` (${percent(basisPointsOf(rollout))} is set)` : '';
  return h(`ol.steps.${toneOf(words(rollout.state))}`, { 'aria-label': 'Steps' }, rollout.steps.map((step, index) => {
    const runs = index === now && progress;
    const done = runs ? 1 - parseFloat(progress.stepLeft ?? '0') / (parseFloat(step.time ?? '0') || 1) : Number(index < now);
    const length = (index < rollout.steps.length - 1 || step.approval) && ` ${stepLength(step)}`;
    return h(index < now ? 'li.good' : 'li', { 'aria-current': index === now && 'step', '--done': done },
      h('strong', {}, runs ? shareNow(rollout, type) : percent(step.basisPoints)),
      runs ? worded(rollout, ` of actors now${ofSet}, ${rest}`) : index === now && !isOpen(rollout) ? ', ended here' : length);
  }));
}

/** @param {Rollout} rollout @param {string} [type] whose versions and share it shows */
export const rolloutSummary = (rollout, type) => h('li', { key: rollout.number },
  row(release(rollout, type), badges(rollout)), steps(rollout, type));
