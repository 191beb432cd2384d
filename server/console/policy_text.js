// The keys of a policy in words. The console does not list the keys, so it also shows those that a later release adds.
import { exactDuration, rampText, stepsText, words } from './format.js';
import { zeroOf } from './policy_keys.js';

/** These say whose policy it is, and when it was written. */
const NO_KEYS = ['actorType', 'service', 'modRevision', 'etag'];
const ENUM_VALUE = /^[A-Z]+(_[A-Z]+)+$/;

/** @type {Record<string, (value: any) => string>} values that have a form of their own */
const FORMS = { steps: stepsText, ramp: rampText, 'tolerate.latency': exactDuration };

/** `maxLoad` becomes `max load`, and `tolerate.failures` becomes `tolerate failures`. @param {string} key */
const labelOf = key => key.replace(/[A-Z]/g, ' $&').replaceAll('.', ' ').toLowerCase();

/** @param {string} key @param {unknown} value @returns {[string, string][]} such as `max load` and `3` */
function describeKey(key, value) {
  if (Array.isArray(value) && value.length === 0) return [];
  if (Object.hasOwn(FORMS, key)) return [[labelOf(key), FORMS[key](value)]];
  if (Array.isArray(value)) return [[labelOf(key), value.map(item => JSON.stringify(item)).join(' and ')]];
  if (value instanceof Object) return Object.entries(value).flatMap(([inner, part]) => describeKey(`${key}.${inner}`, part));
  return [[labelOf(key), ENUM_VALUE.test(String(value)) ? words(String(value)) : String(value)]];
}

/** JSON leaves out false and 0. `zeroKeys` lists the keys that have such a value. @param {Partial<Message<'RolloutPolicy'>>} rollout */
function withZeros({ zeroKeys, ...keys }) {
  const zeros = zeroKeys ? zeroKeys.split(',') : [];
  return { ...Object.fromEntries(zeros.map(key => [key, zeroOf(key)])), ...keys };
}

/** A policy that lacks `inherits` does inherit. @param {Partial<Message<'Policy'>>} policy */
export function policyKeys({ rollout, inherits = true, ...general } = {}) {
  const keys = Object.entries({ ...general, ...withZeros(rollout ?? {}), inherits }).filter(([key]) => !NO_KEYS.includes(key));
  return Object.fromEntries(keys.flatMap(([key, value]) => describeKey(key, value)));
}
