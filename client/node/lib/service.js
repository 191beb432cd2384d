import { inspect } from 'node:util';

import { checkOptions, isPlainObject, wrongArgument } from './arguments.js';
import { Call } from './call.js';
import { answerForFixed, readFixedAddresses } from './fixed.js';
import { toBytes } from './lines.js';
import { askNext, declare } from './qvtctl.js';
import { hostOf, readRequest } from './request.js';

/** @import { ServiceOptions } from '../index.js' */
/** @import { Target } from './call.js' */

/**
 * Writes the labels as in `gpu,tier=gold`. A label that qvtctl would read differently could pick another tenant's silo.
 *
 * @param {Readonly<Record<string, unknown>>} labels
 */
function formatLabels(labels) {
  if (!isPlainObject(labels)) throw wrongArgument('labels', "an object such as { tier: 'gold', gpu: null }", labels);

  const formatted = Object.entries(labels).map(([key, value]) => {
    if (!/^[^,=]+$/.test(key)) throw wrongArgument('each key of labels', 'a name without "," and "="', key);
    if (value === null) return key;

    if (typeof value !== 'string' || value.includes(',')) {
      throw wrongArgument(`the value of ${inspect(key)} in labels`, 'null or a string without ","', value);
    }
    return `${key}=${value}`;
  });
  return formatted.join(',');
}

/**
 * Checks the arguments of Service, and returns the five fields that stand for them in a line.
 *
 * @param {string} name
 * @param {string} version
 * @param {ServiceOptions} options
 */
function serviceFields(name, version, options) {
  if (typeof name !== 'string' || name === '') throw wrongArgument('name', 'the name of a service', name);
  checkOptions('Service', options, ['mode', 'labels', 'zone']);

  const { mode = '', labels = {}, zone = '' } = options;
  for (const [argument, value] of Object.entries({ version, mode, zone })) {
    if (typeof value !== 'string') throw wrongArgument(argument, 'a string', value);
  }
  return [name, version, mode, formatLabels(labels), zone].map(toBytes);
}

export class Service {
  /** @type {Target} */
  #target;

  /**
   * @param {string} name
   * @param {string} [version]
   * @param {ServiceOptions} [options]
   */
  constructor(name, version = '', options = {}) {
    const fields = serviceFields(name, version, options);
    const fixedAddress = readFixedAddresses().get(name);
    if (!fixedAddress) declare(fields);

    this.#target = {
      name,
      host: hostOf(name),
      async next({ actor, method, traits, outcome, state }) {
        if (fixedAddress) return answerForFixed(fixedAddress, outcome);
        return askNext([...fields, actor, method, traits, outcome, state]);
      },
    };
  }

  /**
   * This is no method, so that a program can hand it to a library that takes a fetch function.
   *
   * @param {string | URL | Request} input
   * @param {RequestInit} [init]
   */
  fetch = async (input, init) => {
    const request = readRequest(this.#target.host, input, init ?? {});
    return new Call(this.#target, request).fetch();
  };
}
