// The lists of rollouts and drains. The page of one rollout shares some parts with them.
import { cancelDrain } from './actions.js';
import { askList } from './answers.js';
import { drainOf, isOpen, livingSilos, nounOf, progressOf, rollouts, shareLeftOf, stepStateOf, warningsOf } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { unseenOf } from './endpoints.js';
import { findingKindOf } from './finding_kinds.js';
import { countsVotes, crashesOf, decisionOf, failedWords, questionOf, shareOf, suspicionsOf } from './findings.js';
import { count, duration, exactDuration, firstFew, number, percent, stepsText, time, worded, words } from './format.js';
import { badge, card, command, facts, heading, note, row, siloLink, table, warningNotices } from './parts.js';
import { problems } from './problems.js';
import { advice, sentence } from './reach.js';
import { badges, release, steps } from './release.js';
import { rolloutActions } from './rollout_actions.js';
import { to } from './route.js';
import { startActions } from './start_rollout.js';

const TYPES_COMPARED = 5; // of a rollout with more types, the list shows only those that do worse

/** @param {Message<'ComparedCalls'>} [calls] @param {Message<'EndpointFinding'>} [votes] */
const callsText = (calls, votes) => calls?.calls
  ? `${count(calls.calls, 'call')}, ${shareOf(calls, 'failed')} ${failedWords(votes)}, ${shareOf(calls, 'slow')} slow` : 'no calls';

/** @param {{ onBadVersion?: Sent<'BadVersionAction'> }} plan */
export const ifWorse = plan => plan.onBadVersion === 'BAD_VERSION_ACTION_ROLL_BACK' ? 'the tracker rolls back' : 'the tracker freezes the rollout';

/** @param {Rollout} rollout an open one */
export function waitText(rollout) {
  const { wait, waitsFor, stepLeft } = progressOf(rollout) ?? {};
  return wait === 'ROLLOUT_WAIT_TIME' ? `time: the step has ${duration(stepLeft)} left` : waitsFor && advice(waitsFor);
}

/** @param {Rollout} rollout an open one */
export function silosText(rollout) {
  const { targetSilos, targetSilosNeeded } = progressOf(rollout) ?? {};
  return `${number(targetSilos)} eligible, and ${stepStateOf(rollout)?.passed ? 'the next' : 'this'} step needs ${number(targetSilosNeeded)}`;
}

/** Suspicions, and the tracker's first warnings. @param {Rollout} rollout an open one */
const notices = rollout => warningNotices([...suspicionsOf(rollout), ...firstFew(warningsOf(rollout).map(sentence))]);

/** @param {Rollout} rollout */
export function openRollout(rollout) {
  const progress = progressOf(rollout);
  const isFrozen = rollout.state === 'ROLLOUT_STATE_FROZEN';
  const all = isFrozen && rollout.decision && !rollout.reason ? [rollout.decision] : progress?.comparisons ?? [];
  const comparisons = all.length <= TYPES_COMPARED ? all
    : all.filter(one => one.verdict && one.verdict !== 'VERDICT_NOT_WORSE').slice(0, TYPES_COMPARED);
  const title = worded(rollout, 'Calls in this step');
  return h('section.card', { key: rollout.number },
    h('div.row.heading', {}, row(h('h2', {}, release(rollout)), badges(rollout)), buttons(rolloutActions(rollout))),
    steps(rollout), isFrozen && h('p.notice.bad', {}, decisionOf(rollout), questionOf(rollout)),
    notices(rollout),
    facts({
      'Waits for': waitText(rollout),
      'New silos': progress && silosText(rollout),
      'Share of newcomers': progress?.newcomerBasisPoints !== undefined && percent(progress.newcomerBasisPoints),
      [worded(rollout, 'Share of calls')]: progress?.calledBasisPoints !== undefined
        && worded(rollout, `the new ${nounOf(rollout)} got ${percent(progress.calledBasisPoints)} of the calls in this step`),
      Crashes: !(isFrozen && findingKindOf(rollout.decision?.verdict)?.byCrashes) && crashesOf(rollout),
      Compared: comparisons !== all && worded(rollout, `${number(all.filter(one => one.verdict).length)} of ${count(all.length, 'type')} had enough calls`),
      'If it does worse': ifWorse(rollout),
      Started: time(rollout.startedAt),
    }),
    table(title, [title, `New ${nounOf(rollout)}`, `Old ${nounOf(rollout)}`, 'Verdict'], comparisons.filter(one => !countsVotes(one)).map(one => [
      one.actorType, worded(rollout, callsText(one.target, one.votes)), worded(rollout, callsText(one.current, one.votes)),
      badge(words(one.verdict) || worded(rollout, 'too few calls'))])),
    h('a', { href: to('rollout', { number: rollout.number }) }, 'Charts, silos and timeline'));
}

/** @param {Rollout} rollout one that has ended */
export const endNotes = rollout => [decisionOf(rollout), ' ',
  rollout.nothingCompared && worded(rollout, 'Nothing was compared, because there were too few calls.'), ' ', unseenOf(rollout).join(' '), ' ',
  rollout.unreached && 'The build is untested, because no known caller could get it. ',
  Boolean(rollout.movedUsers) && `Users who lost their pin: about ${rollout.movedUsers}. `,
  rollout.replacedBy && h('a', { href: to('rollout', { number: rollout.replacedBy }) }, `Rollout ${rollout.replacedBy} took its place.`)];

/** @param {Rollout} rollout one that has ended */
const result = rollout => row(badges(rollout), h('p', {},
  shareLeftOf(rollout) && h('strong.danger', {},
    `${percent(shareLeftOf(rollout))} of the ${worded(rollout, 'actors')} are still on ${rollout.targetVersion}. `),
  endNotes(rollout)),
buttons(rolloutActions(rollout)));

function policySteps() {
  /** @type {Message<'Policy'>[]} */
  const policies = askList('policies').value ?? [];
  const rows = policies.flatMap(({ actorType, service, rollout }) => rollout?.steps.length
    ? [[service ?? actorType ?? "the cluster's default", stepsText(rollout.steps)]] : []);
  return rows.length > 0 && card('Steps in policies',
    note('When a silo registers a new build of such a service or a new version of such a type, the tracker starts the rollout by itself.'),
    table('Steps in policies', ['Policy', 'Steps'], rows));
}

/** @param {Rollout[]} ended */
export const endedRollouts = ended => table('Ended rollouts', ['Release', 'Ended', 'Result'],
  ended.map(rollout => [release(rollout), time(rollout.changedAt), result(rollout)]));

export function rolloutsView() {
  const open = rollouts().filter(isOpen);
  const ended = rollouts().filter(rollout => !isOpen(rollout));
  return [
    heading('Rollouts', buttons(startActions)),
    open.length > 0 ? open.map(openRollout)
      : card('No rollout is open', note('A rollout takes actors to another version, one share after the other.')),
    policySteps(),
    ended.length > 0 && card('Ended', endedRollouts(ended)),
    command('rollout list'),
  ];
}

/** @type {Record<string, string>} */
const PHASES = {
  queued: 'It still takes calls.', announced: 'Callers are learning to go elsewhere.', unreachable: 'Nobody calls it any more.',
  emptying: 'It saves its actors.', empty: 'Callers may still need it.', 'timed out': 'It did not report in time that it is empty.',
};

/** Only the tracker knows whether callers miss an empty silo. @param {Message<'Drain'>} drain */
const phaseText = ({ siloId, phase }) => problems().some(({ kind, subject }) => kind === 'PROBLEM_KIND_SILO_DRAINED' && subject === siloId)
  ? 'You may stop its process.' : PHASES[words(phase)];

/** A silo that reports no actors may not count them. @param {Message<'Drain'>} drain */
const actorsLeft = ({ actors, phase }) => actors || phase === 'DRAIN_PHASE_EMPTY' ? number(actors) : 'unknown';

export function drainsView() {
  /** @type {Message<'Drain'>[]} only this list says how many actors are left, and why a drain waits */
  const open = askList('drains').value ?? [];
  const byId = new Map(open.map(drain => [drain.siloId, drain]));
  const rows = livingSilos().flatMap(silo => drainOf(silo) ?? []).map(drain => {
    const now = byId.get(drain.siloId);
    return [siloLink(drain.siloId), row(badge(words(drain.phase)), drain.forced && badge('forced')),
      actorsLeft(now ?? drain), time(drain.startedAt), exactDuration(drain.timeout),
      row(now?.waitsFor && !now.queuePosition ? `It waits for ${advice(now.waitsFor)}.` : phaseText(drain),
        now?.queuePosition ? ` Place ${now.queuePosition} in the queue: ${advice(now.waitsFor)}` : undefined, buttons([cancelDrain(drain)]))];
  });
  return [
    heading('Drains'),
    h('div.card', {}, table('Drains', ['Silo', 'Phase', 'Actors left', 'Started', 'Time limit', 'What happens'], rows,
      'No silo drains. To empty one, open it under Silos.')),
    note('This command lists the drains that have not ended:'), command('drain list'),
  ];
}
