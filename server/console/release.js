// A rollout in brief: what it releases, its state and its steps. Many views show this.
import {
  basisPointsOf, blamedType, buildVersion, isOpen, lacksApproval, moreTypes, openSuspicions, progressOf, realShareOf, serviceNamed, standingIn,
  stepStateOf, targetOf, waitsForApproval,
} from './cluster.js';
import { h } from './dom.js';
import { duration, percent, stepLength, worded, words } from './format.js';
import { badge, chip, colourOf, row, standingColour, toneOf, versionNote } from './parts.js';
import { to } from './route.js';

/** The type that failed stands for all, or else the first one. @param {Rollout} rollout */
export const mainType = rollout => rollout.actorTypes.find(type => type.actorType === blamedType(rollout)) ?? rollout.actorTypes[0];

/** The colours of the old side and of the new one, by their standing now. @param {Rollout} rollout @param {Message<'RolloutType'>} type */
export function coloursOf(rollout, { actorType, fromVersion = '' }) {
  if (!rollout.service) return [fromVersion, targetOf(rollout, actorType)].map(version => colourOf(actorType, version));
  const service = serviceNamed(rollout.service);
  return [rollout.fromBuild, rollout.targetBuild].map(build => service ? standingColour(standingIn(service, build?.key)) : 'plain');
}

/** Such as `a1b2c3d (2.4.0) to e4f5a6b (2.5.0)`. @param {Rollout} rollout @param {Message<'RolloutType'>} type @param {string[]} colours */
export const fromTo = (rollout, type, colours = coloursOf(rollout, type)) => h('span', {},
  type.fromVersion ? [chip(colours[0], type.fromVersion), versionNote(buildVersion(rollout.fromBuild)), ' to '] : 'new at ',
  chip(colours[1], targetOf(rollout, type.actorType)), versionNote(buildVersion(rollout.targetBuild)));

/** A release in one line. @param {Rollout} rollout */
export const release = rollout => h('span.release', {},
  h('a', { href: to('rollout', { number: rollout.number }) }, rollout.service ?? mainType(rollout).actorType),
  ', ', fromTo(rollout, mainType(rollout)), moreTypes(rollout));

/** The share that the target really has. It differs from the one that is set if a build lacks silos. @param {Rollout} rollout an open one */
export const shareNow = rollout => percent(realShareOf(rollout) ?? basisPointsOf(rollout));

/** @param {Rollout} rollout */
export const badges = rollout => [badge(rollout.undone ? 'undone' : words(rollout.state)), isOpen(rollout) && [
  rollout.automatic && badge('started automatically'),
  progressOf(rollout)?.stalled && badge('stalled'), openSuspicions(rollout).length > 0 && badge('under suspicion'),
  waitsForApproval(rollout) && badge('waits for approval')]];

/** @param {Rollout} rollout */
export function steps(rollout) {
  const now = rollout.state === 'ROLLOUT_STATE_COMPLETED' ? rollout.steps.length : rollout.step ?? 0;
  const progress = isOpen(rollout) && progressOf(rollout) || undefined;
  const timeLeft = lacksApproval(rollout) ? stepLength({ time: progress?.stepLeft, approval: true }) : `${duration(progress?.stepLeft)} left`;
  const left = stepStateOf(rollout)?.passed ? 'the step has passed' : timeLeft;
  const rest = rollout.state === 'ROLLOUT_STATE_RUNNING' ? left : 'stopped';
  const ofSet = progress && shareNow(rollout) !== percent(basisPointsOf(rollout)) ? ` (${percent(basisPointsOf(rollout))} is set)` : '';
  return h(`ol.steps.${toneOf(words(rollout.state))}`, { 'aria-label': 'Steps' }, rollout.steps.map((step, index) => {
    const runs = index === now && progress;
    const done = runs ? 1 - parseFloat(progress.stepLeft ?? '0') / (parseFloat(step.time ?? '0') || 1) : Number(index < now);
    const length = (index < rollout.steps.length - 1 || step.approval) && ` ${stepLength(step)}`;
    return h(index < now ? 'li.good' : 'li', { 'aria-current': index === now && 'step', '--done': done },
      h('strong', {}, runs ? shareNow(rollout) : percent(step.basisPoints)),
      runs ? worded(rollout, ` of actors now${ofSet}, ${rest}`) : index === now && !isOpen(rollout) ? ', ended here' : length);
  }));
}

/** @param {Rollout} rollout */
export const rolloutSummary = rollout => h('li', { key: rollout.number },
  row(release(rollout), badges(rollout)), steps(rollout));
