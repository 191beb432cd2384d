// QVT_FIXED gives services fixed addresses, so that a program runs without qvtctl.
import { inspect } from 'node:util';

import { SetupError } from './errors.js';

const EXAMPLE = 'as in QVT_FIXED=pricing=localhost:8080,stock=localhost:8081';

/** @param {string} address */
function isAddress(address) {
  const match = /^(?:[\w.-]+|\[[\da-f:.]+\]):(\d+)$/i.exec(address);
  return match !== null && Number(match[1]) > 0 && URL.canParse(`http://${address}`);
}

/**
 * Returns the addresses by the names of their services. No error shows an address, because a URL may hold a password.
 *
 * @returns {Map<string, string>}
 */
export function readFixedAddresses() {
  const addresses = new Map();
  const variable = process.env.QVT_FIXED?.trim();
  if (!variable) return addresses;

  for (const [index, entry] of variable.split(',').entries()) {
    const name = entry.split('=', 1)[0].trim();
    const address = entry.slice(entry.indexOf('=') + 1).trim();

    if (!name || !entry.includes('=')) {
      throw new SetupError(`entry ${index + 1} of QVT_FIXED must be SERVICE=HOST:PORT, ${EXAMPLE}`);
    }
    if (!isAddress(address)) {
      throw new SetupError(`the address of ${inspect(name)} in QVT_FIXED must be HOST:PORT, ${EXAMPLE}`);
    }
    if (addresses.has(name)) {
      throw new SetupError(`QVT_FIXED names ${inspect(name)} twice`);
    }
    addresses.set(name, address);
  }
  return addresses;
}

/**
 * Answers in place of qvtctl. A call gets one attempt.
 *
 * @param {string} address
 * @param {string} outcome
 */
export function answerForFixed(address, outcome) {
  return outcome === 'first' ? ['call', '', address] : ['stop', `${address} from QVT_FIXED did not take the call`];
}
