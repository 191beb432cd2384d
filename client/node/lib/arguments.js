// Checks the types of arguments. Whether a version or a mode is valid is for qvtctl to say.
import { inspect } from 'node:util';

import { SetupError } from './errors.js';

/**
 * @param {string} name
 * @param {string} expected
 * @param {unknown} value
 */
export function wrongArgument(name, expected, value) {
  const shown = inspect(value, { depth: 0, maxArrayLength: 3, maxStringLength: 60, breakLength: Infinity });
  return new SetupError(`${name} must be ${expected}, not ${shown}`);
}

/**
 * Arrays, maps and instances of classes are refused, because their entries would be overlooked.
 *
 * @param {unknown} value
 */
export function isPlainObject(value) {
  if (typeof value !== 'object' || value === null) return false;

  // Test runners such as Jest give a program an Object.prototype of its own, so a comparison with ours would fail.
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * @param {string} owner The function that takes the options.
 * @param {object} options
 * @param {string[]} known
 */
export function checkOptions(owner, options, known) {
  if (!isPlainObject(options)) throw wrongArgument(`the options of ${owner}`, 'a plain object', options);

  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new SetupError(`${owner} has no option ${inspect(unknown)}. Its options are: ${known.join(', ')}`);
  }
}
