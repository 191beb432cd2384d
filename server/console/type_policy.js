// The policy in force for an actor type, and where each of its fields comes from.
import { askFor } from './answers.js';
import { policyNamed } from './cluster.js';
import { h } from './dom.js';
import { number, percent, stepsText, words } from './format.js';
import { badge, card, command, table, whenAnswered } from './parts.js';
import { ifWorse } from './view_rollouts.js';

/** @typedef {Message<'Policy'>} Policy */

/** @type {Record<string, string>} */
const MODES = {
  strict: 'Callers get only the version that they ask for.', patch: 'Callers get versions with their major and minor number.',
  minor: 'Callers get versions with their major number.', major: 'Callers get any version.',
  backward: 'Callers get their version, or a later one with its major number.', range: 'Callers get the versions in a range.',
};

/** @param {Policy} policy */
export const modeText = policy => MODES[words(policy.mode)];

/** @type {{ field: keyof Policy, label: string, text: (policy: Policy) => Content }[]} */
const FIELDS = [
  { field: 'mode', label: 'Mode', text: policy => [words(policy.mode), h('div.muted', {}, modeText(policy))] },
  { field: 'range', label: 'Range', text: ({ range }) => range },
  { field: 'selector', label: 'Selector', text: ({ selector }) => words(selector) },
  { field: 'noOlder', label: 'No older version', text: ({ noOlder }) => noOlder ? 'yes' : 'no' },
  { field: 'ramp', label: 'Ramp', text: ({ ramp }) => ramp && `${percent(ramp.basisPoints)} to ${ramp.targetVersion}` },
  { field: 'rollout', label: 'Automatic rollout',
    text: ({ rollout }) => rollout ? [stepsText(rollout.steps), h('div.muted', {}, `If a version does worse, ${ifWorse(rollout)}.`)] : 'none' },
  { field: 'minReady', label: 'Least ready silos', text: ({ minReady }) => number(minReady) },
  { field: 'otherContents', label: 'Other contents', text: ({ otherContents }) => words(otherContents) },
  { field: 'balance', label: 'Balance of homes', text: ({ balance }) => words(balance) },
];

/** A policy with a range and no mode sets the mode RANGE. @param {Policy | undefined} policy @param {keyof Policy} field */
const sets = (policy, field) => policy?.[field] !== undefined || (field === 'mode' && policy?.range !== undefined);

/** @param {string} type @param {keyof Policy} field */
function sourceOf(type, field) {
  if (sets(policyNamed(type), field)) return badge("the type's policy");
  return sets(policyNamed(''), field) ? badge("the cluster's default") : h('span.muted', {}, 'built in');
}

/** @param {string} type @returns {Answer<Message<'GetPolicyResponse'>>} */
export const askPolicy = type => askFor('actor-types', type, 'policy');

/** @param {string} type @param {boolean} isHomed */
export const policyCard = (type, isHomed) => card('Policy in force',
  whenAnswered(askPolicy(type), ({ policy }) => policy && table('Policy in force', ['Field', 'Value', 'Comes from'], FIELDS
    .filter(({ field, text }) => text(policy) && (isHomed || field !== 'balance'))
    .map(({ field, label, text }) => [label, text(policy), sourceOf(type, field)]))),
  command('policy get', [type]));
