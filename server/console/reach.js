// How the operator's shell reaches the tracker. Each command that the console shows gets its flags here, also one that the tracker advises.
import { identity } from './cluster.js';
import { shellWord } from './format.js';

const WILDCARD = /^(0\.0\.0\.0|\[::\])$/;
const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;

/** The shell refuses the command while the variable is not set. Without the flag, qvtctl might reach another tracker. */
const UNKNOWN_ENDPOINT = '"${QVT_ENDPOINTS:?set it to the gRPC address of the tracker}"';

/** A word as the tracker quotes it for a shell. */
const WORD = /(?:[^ '`\\]|'[^']*'|\\')+/g;
const ADVICE = new RegExp(`\`(qvtctl(?: ${WORD.source})+)\``, 'g');

/** The tracker's gRPC address, as seen from the browser's machine. It is unknown if a proxy or a mapped port stands between them. */
export function grpcAddress() {
  const { grpcHost = '', grpcPort, httpHost, httpPort } = identity().value ?? {};
  const pagePort = location.port || (location.protocol === 'https:' ? '443' : '80');
  if (!grpcPort || pagePort !== httpPort) return undefined;

  if (grpcHost === httpHost || WILDCARD.test(grpcHost)) return `${location.hostname}:${grpcPort}`;
  return LOOPBACK.test(grpcHost) && !LOOPBACK.test(location.hostname) ? undefined : `${grpcHost}:${grpcPort}`;
}

/** Quoted for a shell. Behind a proxy, the page does not tell whether gRPC has TLS. */
export function reachFlags() {
  const address = grpcAddress();
  if (!address) return ['--endpoint', UNKNOWN_ENDPOINT];
  return ['--endpoint', shellWord(address), ...location.protocol === 'https:' ? ['--tls'] : []];
}

/**
 * Adds the flags to a command of the tracker. They must stand before `--`, which ends the flags.
 * The tracker always names the cluster, and never the endpoint. Any other command is a quotation, and stays as it is.
 * @param {string} command
 */
export function withReach(command) {
  /** @type {string[]} */
  const words = command.match(WORD) ?? [];
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const head = words.slice(0, end);
  return head.includes('--cluster') && !head.includes('--endpoint') ? [...head, ...reachFlags(), ...words.slice(end)].join(' ') : command;
}

/** A text of the tracker, in which commands stand between backticks. @param {string} text */
export const advice = (text = '') => text.replace(ADVICE, (_, command) => `\`${withReach(command)}\``);

/** Makes a sentence of the tracker's words. @param {string} text */
export const sentence = text => `${text[0].toUpperCase()}${advice(text).slice(1)}.`;
