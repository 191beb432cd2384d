// Rollouts with their progress, and drains.
import { cancelDrain, rolloutActions } from './actions.js';
import { askList } from './answers.js';
import { basisPointsOf, drainOf, isOpen, livingSilos, progressOf, rollouts, stepStateOf, typesOf, warningsOf } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { count, duration, number, percent, sentence, time, words } from './format.js';
import { badge, card, command, facts, heading, note, row, siloLink, table, toneOf, versionChip } from './parts.js';
import { crashesOf, decisionOf, shareOf, suspicionsOf } from './problems.js';
import { to } from './route.js';
import { startActions } from './start_rollout.js';

/** @param {Rollout} rollout */
const fromTo = ({ actorTypes, targetVersion }) => h('span', {},
  [...new Map(actorTypes.map(type => [type.fromVersion, type.actorType]))].map(([from, type]) => [versionChip(type, from), ' ']),
  '→ ', versionChip(actorTypes[0].actorType, targetVersion));

/** @param {Rollout} rollout an open one */
const badges = rollout => [badge(words(rollout.state)), progressOf(rollout)?.stalled && badge('stalled'),
  suspicionsOf(rollout).length > 0 && badge('under suspicion')];

/** @param {Rollout} rollout */
function steps(rollout) {
  const now = rollout.step ?? 0;
  const progress = progressOf(rollout);
  const left = stepStateOf(rollout)?.passed ? 'the step has passed' : `${duration(progress?.stepLeft)} left`;
  const rest = rollout.state === 'ROLLOUT_STATE_RUNNING' ? left : 'stopped';
  return h(`ol.steps.${toneOf(words(rollout.state))}`, { 'aria-label': 'Steps' }, rollout.steps.map((step, index) => {
    const runs = index === now && progress;
    const done = runs ? 1 - parseFloat(progress.stepLeft ?? '0') / (parseFloat(step.time ?? '0') || 1) : Number(index < now);
    return h(index < now ? 'li.good' : 'li', { 'aria-current': index === now && 'step', '--done': done },
      h('strong', {}, percent(index === now ? basisPointsOf(rollout) : step.basisPoints)),
      runs ? ` of actors now, ${rest}` : index < rollout.steps.length - 1 && ` for ${duration(step.time)}`);
  }));
}

/** @param {Rollout} rollout */
export const rolloutSummary = rollout => h('li', { key: rollout.number },
  row(h('a', { href: to('rollouts') }, typesOf(rollout)), fromTo(rollout), badges(rollout)), steps(rollout));

/** @param {Message<'ComparedCalls'>} [calls] */
const callsText = calls => calls?.calls ? `${count(calls.calls, 'call')}, ${shareOf(calls, 'failed')} failed, ${shareOf(calls, 'slow')} slow` : 'no calls';

/** @param {Rollout} rollout */
function openRollout(rollout) {
  const progress = progressOf(rollout);
  const isFrozen = rollout.state === 'ROLLOUT_STATE_FROZEN';
  const comparisons = isFrozen && rollout.decision ? [rollout.decision] : progress?.comparisons ?? [];
  return h('section.card', { key: rollout.number },
    h('div.row.heading', {}, row(h('h2', {}, typesOf(rollout)), fromTo(rollout), badges(rollout)), buttons(rolloutActions(rollout))),
    steps(rollout), isFrozen && h('p.notice.bad', {}, decisionOf(rollout)),
    [...suspicionsOf(rollout), ...warningsOf(rollout.actorTypes[0].actorType).map(sentence)].map(text => h('p.notice.warn', {}, text)),
    facts({
      'Waits for': progress?.waitsFor?.replace(/\b\d+ s(?= left)/, duration),
      'New silos': progress && `${number(progress.targetSilos)} ready, and ${
        stepStateOf(rollout)?.passed ? 'the next' : 'this'} step needs ${number(progress.targetSilosNeeded)}`,
      'Share of calls': progress?.calledBasisPoints !== undefined && `the new version got ${percent(progress.calledBasisPoints)} of the calls in this step`,
      Crashes: !(isFrozen && rollout.decision?.verdict === 'VERDICT_CRASHES') && crashesOf(rollout),
      'If it does worse': rollout.onBadVersion === 'BAD_VERSION_ACTION_ROLL_BACK' ? 'the tracker rolls back' : 'the tracker freezes the rollout',
      Started: time(rollout.startedAt),
    }),
    table('Calls in this step', ['Calls in this step', 'New version', 'Old version', 'Verdict'], comparisons.map(one => [
      one.actorType, callsText(one.target), callsText(one.current), badge(words(one.verdict) || 'too few calls')])));
}

export function rolloutsView() {
  const open = rollouts().filter(isOpen);
  const ended = rollouts().filter(rollout => !isOpen(rollout));
  return [
    heading('Rollouts', buttons(startActions)),
    open.length > 0 ? open.map(openRollout) : card('No rollout is open', note('A rollout takes actors to another version, one share after the other.')),
    ended.length > 0 && card('Ended', table('Ended rollouts', ['Actor types', 'Versions', 'Ended', 'Result'], ended.map(rollout => [
      typesOf(rollout), fromTo(rollout), time(rollout.changedAt),
      row(badge(words(rollout.state)), decisionOf(rollout), rollout.nothingCompared && 'Nothing was compared, because there were too few calls.',
        buttons(rolloutActions(rollout)))]))),
    command('rollout list'),
  ];
}

/** @type {Record<string, string>} */
const PHASES = {
  queued: 'It still takes calls.', announced: 'Callers are learning to go elsewhere.', unreachable: 'Nobody calls it any more.',
  emptying: 'It saves its actors.', empty: 'You may stop its process.', 'timed out': 'It did not report in time that it is empty.',
};

/** A silo that reports no actors may not count them. @param {Message<'Drain'>} drain */
const actorsLeft = ({ actors, phase }) => actors || phase === 'DRAIN_PHASE_EMPTY' ? number(actors) : 'unknown';

export function drainsView() {
  /** @type {Message<'Drain'>[]} only this list says how many actors are left, and why a drain waits */
  const open = askList('drains').value ?? [];
  const byId = new Map(open.map(drain => [drain.siloId, drain]));
  const rows = livingSilos().flatMap(silo => drainOf(silo) ?? []).map(drain => {
    const now = byId.get(drain.siloId);
    return [siloLink(drain.siloId), row(badge(words(drain.phase)), drain.forced && badge('forced')),
      actorsLeft(now ?? drain), time(drain.startedAt), duration(drain.timeout),
      row(PHASES[words(drain.phase)], now?.waitsFor && ` Place ${now.queuePosition} in the queue: ${now.waitsFor}`, buttons([cancelDrain(drain)]))];
  });
  return [
    heading('Drains'),
    h('div.card', {}, table('Drains', ['Silo', 'Phase', 'Actors left', 'Started', 'Time limit', 'What happens'], rows,
      'No silo drains. To empty one, open it under Silos.')),
    note('This command lists the drains that have not ended:'), command('drain list'),
  ];
}
