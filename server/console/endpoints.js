// What the guard has seen of a rollout's endpoints, and what it has not seen.
import { isOpen, progressOf } from './cluster.js';
import { h } from './dom.js';
import { failedWords } from './findings.js';
import { count, number, worded } from './format.js';
import { badge, note, table } from './parts.js';

const BAD_VOTES = /** @type {const} */ (['failed', 'dropped', 'refused', 'redirected', 'empty', 'slow']);

/** The worst first. @param {Rollout} rollout */
export function endpointsOf(rollout) {
  const live = isOpen(rollout) ? progressOf(rollout)?.endpoints : undefined;
  return live?.length ? live : rollout.endpoints;
}

/** @param {Rollout} rollout @param {Message<'ComparedEndpoint'>} row @param {Message<'VoteCounts'>} counts */
const votesCell = (rollout, row, counts = {}) => [count(counts.votes, worded(rollout, 'actor')),
  BAD_VOTES.map(kind => counts[kind] && [', ', h('strong', {},
    `${number(counts[kind])} ${kind === 'failed' ? failedWords(rollout.decision?.votes) : kind}`)]),
  counts.medianMs && [', ', h('span.muted', {}, `${number(counts.medianMs)} ms${row.firstAnswers ? ' for the first answer' : ''}`)]];

/** @param {string} label @param {Rollout} rollout @param {number} atFirst so many rows */
export const endpointsTable = (label, rollout, atFirst) => endpointsOf(rollout).length > 0 && [
  h('div.endpoints', {}, table(label, ['Endpoint', 'Old build', 'New build'], endpointsOf(rollout).map(one => [
    [h('code', {}, one.endpoint), ' ', one.tolerated ? badge('tolerated') : one.unseen && badge('few votes')],
    votesCell(rollout, one, one.current), votesCell(rollout, one, one.target)]), '', atFirst)),
  note(worded(rollout, 'The worst come first. Each row counts one answer of each actor, usually the first. '
    + 'More actors may have had a bad one later. The times are medians.'))];

/** Names the busy types and endpoints that the guard could not judge. @param {Rollout} rollout */
export function unseenOf(rollout) {
  const { endpoints, unseenTypes, unseenEndpoints } = rollout;
  const uncalled = unseenEndpoints.filter(name => endpoints.some(one => one.endpoint === name && !one.target?.votes));
  return Object.entries({
    'no calls on the new one': [...unseenTypes, ...uncalled],
    'too few actors on the new one before 100%': unseenEndpoints.filter(name => !uncalled.includes(name)),
  }).filter(([, names]) => names.length > 0).map(([lack, names]) => `${names.join(', ')} ${
    names.length > 1 ? 'were' : 'was'} busy on the old build, but had ${worded(rollout, lack)}.`);
}
