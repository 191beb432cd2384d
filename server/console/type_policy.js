// The policy in force for an actor type or a service, and where each of its fields comes from.
import { askFor } from './answers.js';
import { policyNamed, serviceNamed, silos } from './cluster.js';
import { h } from './dom.js';
import { number, rampText, words } from './format.js';
import { badge, card, command, table, whenAnswered } from './parts.js';
import { ROLLOUT_KEYS } from './policy_keys.js';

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
  { field: 'ramp', label: 'Ramp', text: ({ ramp }) => ramp && rampText(ramp) },
  { field: 'minReady', label: 'Least eligible silos', text: ({ minReady }) => number(minReady) },
  { field: 'otherContents', label: 'Other contents', text: ({ otherContents }) => words(otherContents) },
  { field: 'balance', label: 'Balance of homes', text: ({ balance }) => words(balance) },
];

/** A policy with a range and no mode sets the mode RANGE. @param {Policy | undefined} policy @param {keyof Policy} field */
const sets = (policy, field) => policy?.[field] !== undefined || (field === 'mode' && policy?.range !== undefined);

/** @param {string} name @param {(policy: Policy | undefined) => unknown} isSetIn @param {boolean} [inherits] */
function sourceOf(name, isSetIn, inherits = true) {
  if (isSetIn(policyNamed(name))) return badge(serviceNamed(name) ? "the service's policy" : "the type's policy");
  return inherits && isSetIn(policyNamed('')) ? badge("the cluster's default") : h('span.muted', {}, 'built in');
}

/** @param {string} name @param {Policy} policy the one in force */
const rolloutRows = (name, { rollout, inherits }) => Object.entries(ROLLOUT_KEYS).map(([key, { label, text, builtIn, ofService }]) => [
  label, (rollout && text(rollout)) || (serviceNamed(name) && ofService) || builtIn,
  sourceOf(name, one => one?.rollout && (text(one.rollout) || one.rollout.zeroKeys?.split(',').includes(key)),
    inherits || key === 'steps' || !policyNamed(name)?.rollout)]);

/** Finds read only the policy of their actor type and the default, so a service's own mode has no effect. @param {string} name */
const ignoresMode = name => sets(policyNamed(name), 'mode') && silos().some(silo => silo.service === name)
  && !silos().some(silo => Object.hasOwn(silo.actorTypeVersions, name));

const ignoredMode = () => ['ignored', h('div.muted', {}, 'A mode has no effect on a service. Set it for its actor types.')];

/** @param {string} type @returns {Answer<Message<'GetPolicyResponse'>>} */
export const askPolicy = type => askFor('actor-types', type, 'policy');

/** @param {string} type or a service @param {boolean} isHomed */
export const policyCard = (type, isHomed) => card('Policy in force',
  whenAnswered(askPolicy(type), ({ policy }) => policy && table('Policy in force', ['Field', 'Value', 'Comes from'], [...FIELDS
    .filter(({ field, text }) => text(policy) && (isHomed || field !== 'balance'))
    .map(({ field, label, text }) => [label, field === 'mode' && ignoresMode(type) ? ignoredMode() : text(policy),
      sourceOf(type, one => sets(one, field))]), ...rolloutRows(type, policy)])),
  command('policy get', [type]));
