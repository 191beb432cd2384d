// What speaks against the target of a rollout, in words.
import { nounOf, openSuspicions, targetOf } from './cluster.js';
import { findingKindOf } from './finding_kinds.js';
import { count, firstFew, number, percent, worded } from './format.js';
import { advice } from './reach.js';

/** @param {Message<'ComparedCalls'> | undefined} calls @param {'failed' | 'slow'} kind */
export const shareOf = (calls, kind) => percent(10000 * Number(calls?.[kind] ?? 0) / Number(calls?.calls ?? 1));

/** The counts do not tell requests that hung from failed ones. @param {Message<'EndpointFinding'>} [votes] */
export const failedWords = votes => votes?.hungEndpoint ? 'hung or failed' : 'failed';

/** @param {Rollout} rollout @param {Message<'Comparison'>} comparison one that speaks against the target */
function describeCalls(rollout, { actorType, verdict, target, current, slowAboveMs, votes }) {
  const { fault, badCalls } = findingKindOf(verdict) ?? {};
  if (!badCalls) return `${actorType} ${fault} at ${targetOf(rollout, actorType)}.`;
  return `${actorType}: ${shareOf(target, badCalls)} of the ${worded(rollout, 'calls')} to ${targetOf(rollout, actorType)} ${
    badCalls === 'slow' ? `took over ${slowAboveMs} ms` : failedWords(votes)}, against ${shareOf(current, badCalls)} with the old ${nounOf(rollout)}.`;
}

/** @param {Rollout} rollout */
export function crashesOf(rollout) {
  const { targetVersion, crashes, currentCrashes } = rollout;
  if (!crashes?.count) return '';
  return `Silos of ${targetVersion} crashed ${count(crashes.count, 'time')}, against ${number(currentCrashes?.count)} with the old ${nounOf(rollout)}. `
    + `The silo ${crashes.siloId} crashed last.`;
}

/** Whether its numbers only repeat those of its votes. Otherwise they count calls. @param {Partial<Message<'Comparison'>>} comparison */
export const countsVotes = ({ votes, target, current } = {}) => votes !== undefined
  && Number(target?.calls) === votes.targetVotes && Number(current?.calls) === votes.currentVotes;

/** Nothing, unless the rollout is frozen because of a change that may be meant. @param {Rollout} rollout */
export const questionOf = ({ state, reason, decision }) => state === 'ROLLOUT_STATE_FROZEN' && !reason && decision?.votes?.question
  && ' This change may be meant. Resume to accept it for this release, or roll back.';

/** If a rollout would cut off callers, the tracker has written its reason. An operator's reason stays as it is. @param {Rollout} rollout */
export const reasonOf = ({ reason, cutsOffCallers }) => cutsOffCallers ? advice(reason) : reason;

/** Why a rollout was stopped. @param {Rollout} rollout */
export function decisionOf(rollout) {
  if (rollout.reason) return `The reason is "${reasonOf(rollout)}".`;
  const kind = findingKindOf(rollout.decision?.verdict);
  if (!rollout.decision || !kind) return '';
  if (kind.byCrashes) return crashesOf(rollout);
  const { decision } = rollout;
  return [decision.votes && `${decision.votes.text}.`, !countsVotes(decision) && describeCalls(rollout, decision)].filter(Boolean).join(' ');
}

/** @param {Rollout} rollout */
export const suspicionsOf = rollout => firstFew(openSuspicions(rollout).map(suspicion => {
  const evidence = countsVotes(suspicion) ? `${suspicion.votes?.text}.` : describeCalls(rollout, suspicion);
  return `${evidence} The step waits until fresh ${worded(rollout, 'calls')} confirm this or clear it.`;
}));
