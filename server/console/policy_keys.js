// The keys in the `rollout` of a policy, one row each. The check of types fails if openapi.json has a key without a row.
import { exactDuration, stepsText, words } from './format.js';

/** @typedef {Exclude<keyof Message<'RolloutPolicy'>, 'zeroKeys' | 'tolerate'> | `tolerate.${keyof Message<'Tolerance'>}`} RolloutKey */

/** @type {Record<RolloutKey, { label: string, text: (rollout: Message<'RolloutPolicy'>) => Content, builtIn: string, ofService?: string }>} */
export const ROLLOUT_KEYS = {
  steps: { label: 'Automatic rollout', text: ({ steps }) => stepsText(steps), builtIn: 'none', ofService: '5%, 25%, 50%, 100%, each for 2 min' },
  onBadVersion: { label: 'On a bad version', text: ({ onBadVersion }) => words(onBadVersion), builtIn: 'roll back' },
  requireComparison: { label: 'Require a comparison', text: ({ requireComparison }) => requireComparison && 'yes', builtIn: 'no' },
  keepCurrent: { label: 'Keep current silos', text: ({ keepCurrent }) => keepCurrent && 'yes', builtIn: 'no' },
  maxLoad: { label: 'Max load', text: ({ maxLoad }) => maxLoad?.toString(), builtIn: '2' },
  'tolerate.failures': { label: 'Tolerate failures', text: ({ tolerate }) => tolerate?.failures, builtIn: 'none' },
  'tolerate.latency': { label: 'Tolerate latency', text: ({ tolerate }) => tolerate?.latency && exactDuration(tolerate.latency), builtIn: 'none' },
  'tolerate.endpoints': { label: 'Tolerate endpoints', text: ({ tolerate }) => tolerate?.endpoints.join(', '), builtIn: 'none' },
};

/** The value that a key in `zeroKeys` stands for. A switch is built in as `no`. @param {string} key */
export const zeroOf = key => ROLLOUT_KEYS[/** @type {RolloutKey} */ (key)]?.builtIn === 'no' ? false : 0;
