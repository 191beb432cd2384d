// Shows the tracker's list of problems. The console adds only links and buttons.
import { cancelDrain, cancelMove, cordon, drain, resumeExpiry, unregister } from './actions.js';
import { isAlive, livingSilos, rollouts, serviceNamed, siloNamed, slotGroups, status, versionsByType } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { groupBy, number, words } from './format.js';
import { card, commandBox, note, row, serviceLink, siloLink, typeLink } from './parts.js';
import { sentence, withReach } from './reach.js';
import { rolloutActions } from './rollout_actions.js';
import { parameter, setParameters, to } from './route.js';

/** @typedef {Message<'Problem'>} Problem */

const FEW = 3; // problems of one kind are shown at first
const SILOS_NAMED = 4;

/** @type {Record<string, Tone>} */
const TONES = { SEVERITY_CRITICAL: 'bad', SEVERITY_WARNING: 'warn', SEVERITY_NOTICE: 'plain' };

/** The most severe first. */
export const problems = () => status().value?.problems ?? [];

/** @param {{ severity?: string }} problem */
export const needsAttention = problem => problem.severity !== 'SEVERITY_NOTICE';

/** @param {(count: Message<'ProblemCount'>) => boolean} counts */
export const countProblems = counts => (status().value?.problemCounts ?? []).filter(counts).reduce((sum, one) => sum + (one.problems ?? 0), 0);

/** @param {Silo} silo */
export const hasOtherContract = ({ siloId }) => problems().some(({ kind, siloIds }) => kind === 'PROBLEM_KIND_CONTRACT_CONFLICT' && siloIds.includes(siloId));

/** Whether its subject is a service or an actor type. @param {Problem} problem */
export const isAboutActors = ({ kind }) => !/^(silo|drain|link|zone|store|tracker|expiry|homes) |(questions|address)$/.test(words(kind));

/** @param {string} type */
function cancelOnlyMove(type) {
  const [group, ...others] = slotGroups().filter(one => one.overdue && one.type === type);
  return group?.slots.length === 1 && others.length === 0 && !group.cancelled ? [cancelMove(type, group.slots[0])] : [];
}

/** The buttons of problems that are about one living silo. @type {Partial<Record<Sent<'ProblemKind'>, (silo: Silo) => Action[]>>} */
const SILO_ACTIONS = {
  PROBLEM_KIND_CONTRACT_CONFLICT: silo => ({ schedulable: [cordon(silo)], staged: [cordon(silo)], cordoned: [drain(silo)] })[words(silo.scheduling)] ?? [],
  PROBLEM_KIND_REJECTED_BUILD_RUNS: silo => silo.scheduling === 'SCHEDULING_DRAINING' ? [] : [drain(silo)],
  PROBLEM_KIND_SILO_SUSPECT: silo => [unregister(silo)],
  PROBLEM_KIND_SILO_DISPLACED: silo => [unregister(silo)],
  PROBLEM_KIND_SILO_UNHEALTHY: silo => [cordon(silo), drain(silo)],
  PROBLEM_KIND_DRAIN_STUCK: silo => [cancelDrain(silo)],
  PROBLEM_KIND_SILO_DRAINED: silo => [cancelDrain(silo)],
};

/** @param {Problem} problem @returns {Action[]} */
function actionsOf({ kind = 'PROBLEM_KIND_UNSPECIFIED', subject = '', siloIds, rollout: wanted, command }) {
  const silo = siloIds.length === 1 ? siloNamed(siloIds[0]) : undefined;
  const rollout = rollouts().find(one => one.number === wanted);
  if (kind === 'PROBLEM_KIND_EXPIRY_PAUSED') return [resumeExpiry(livingSilos().filter(one => one.suspect))];
  if (kind === 'PROBLEM_KIND_MOVES_STUCK') return cancelOnlyMove(subject);

  // The tracker leaves a command out if it would do harm. A drained silo needs none.
  const isAdvised = command || kind === 'PROBLEM_KIND_SILO_DRAINED';
  if (SILO_ACTIONS[kind]) return isAdvised && silo && isAlive(silo) ? SILO_ACTIONS[kind](silo) : [];
  return rollout && /^rollout (frozen|stalled|needs approval|paused)$/.test(words(kind)) ? rolloutActions(rollout) : [];
}

/** @param {Problem} problem */
function linksOf(problem) {
  const { kind, subject = '', siloIds, rollout } = problem;
  return [
    rollout && h('a', { href: to('rollout', { number: rollout }) }, `Rollout ${rollout}`),
    isAboutActors(problem) && (serviceNamed(subject) ? serviceLink(subject) : versionsByType().has(subject) && typeLink(subject)),
    (kind === 'PROBLEM_KIND_CALLERS_UNSERVED' || kind === 'PROBLEM_KIND_TOO_MANY_QUESTIONS') && h('a', { href: to('callers') }, 'All callers'),
    siloIds.length > 1 && h('span.muted', {}, 'Silos:'), siloIds.slice(0, SILOS_NAMED).map(siloLink),
    siloIds.length > SILOS_NAMED && h('span.muted', {}, 'and others'),
  ];
}

/** The dialog of a button shows its command, so only a problem without buttons does. @param {Problem} problem @param {boolean} hasButtons */
function problemItem(problem, hasButtons) {
  const { kind, severity = '', subject, text = words(kind), command } = problem;
  const actions = actionsOf(problem);
  return h(`li.problem.${TONES[severity] ?? 'warn'}`, {},
    h('div', { key: `${kind} ${subject}` }, h('p', {}, sentence(text)), row(linksOf(problem)),
      command && actions.length === 0 && commandBox(withReach(command))),
    hasButtons && buttons(actions));
}

/**
 * A card with some problems, or nothing if there is none.
 * @param {string} title @param {Problem[]} some @param {{ hasButtons?: boolean, isWholeKinds?: boolean }} options
 * `isWholeKinds`: these are all problems of their kinds, so the card also counts those that the tracker's list leaves out
 */
export function problemsCard(title, some, { hasButtons = true, isWholeKinds = false } = {}) {
  const items = [...groupBy(some, ({ kind, severity }) => `${kind} ${severity}`).values()].map(same => {
    const [{ kind, severity }] = same;
    const name = `all of ${words(kind)} ${words(severity)}`;
    const shown = parameter(name) ? same : same.slice(0, FEW);
    const left = (isWholeKinds ? countProblems(one => one.kind === kind && one.severity === severity) : same.length) - shown.length;
    return [shown.map(problem => problemItem(problem, hasButtons)), left > 0 && h('li.row.more', {}, note(`And ${number(left)} more of this kind.`),
      shown !== same && h('button', { onclick: () => setParameters({ [name]: 'yes' }) }, 'Show more'))];
  });
  return some.length > 0 && card(title, h('ul', {}, items));
}
