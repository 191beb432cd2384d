// The way to qvtctl, which is this program's wrapper or else its child. Each thread has one connection for all
// its calls.
//
// If the connection closes, the open questions are asked again over a new one. qvtctl keeps nothing for a call, so
// that is safe. A child lives as long as its connection, and each new child is told all needs again.
import { startChild } from './child.js';
import { Connection } from './connection.js';
import { SetupError } from './errors.js';
import { LINE_MAX_BYTES, formatLine } from './lines.js';
import { startTimer } from './timer.js';

const ANSWER_TIMEOUT_MS = 5000;
const CONNECTIONS_FOR_A_QUESTION = 3;
const RESTART_PAUSE_MS = 1000;

/** @type {Set<string>} The `need` lines of this thread. */
const needs = new Set();

/** @type {Connection | undefined} */
let wrapper;

/** @type {Promise<Connection | undefined> | undefined} */
let child;

export function hasWrapper() {
  return Boolean(process.env.QVT_SOCKET);
}

export function connectToWrapper() {
  const address = process.env.QVT_SOCKET ?? '';
  if (!/^[^:]{1,100}:[^:]+:[^:]+$/.test(address)) {
    throw new SetupError('QVT_SOCKET must have the form NAME:SECRET:PROOF. Only `qvtctl silo run` should set it');
  }
  return new Connection(address);
}

async function connectToNewChild() {
  const started = await startChild();
  if (!started) return undefined;

  const connection = new Connection(started.address, () => {
    started.end();
    child = undefined;

    // The program must stay a caller even if it makes no call for a long time.
    setTimeout(() => connect().catch(ignore), RESTART_PAUSE_MS).unref();
  });

  for (const line of needs) connection.ask(line).catch(ignore);
  return connection;
}

/** Resolves with undefined if the child was killed while it started. */
async function connect() {
  if (wrapper?.isOpen) return wrapper;
  if (child) return child;
  if (hasWrapper()) return (wrapper = connectToWrapper());

  let connection;
  try {
    child = connectToNewChild();
    connection = await child;
    return connection;
  } finally {
    if (!connection) child = undefined;
  }
}

/** Nobody waits for a declaration. If it fails, the service's first call meets the same error, and throws it. */
function ignore() {}

/** @param {string} line */
async function askUntilAnswered(line) {
  for (let tries = 0; tries < CONNECTIONS_FOR_A_QUESTION; tries++) {
    const connection = await connect();
    if (connection?.isFull) return ['stop', 'qvtctl reads no more questions'];

    const answer = await connection?.ask(line);
    if (answer) return answer;
  }
  return ['stop', 'qvtctl has ended'];
}

/**
 * qvtctl would close the connection after a longer line, and so disturb the other calls.
 *
 * @param {string} line
 */
function checkLength(line) {
  if (line.length > LINE_MAX_BYTES) {
    throw new SetupError(`the service's name, its labels and qvt-actor must fit into ${LINE_MAX_BYTES} bytes together`);
  }
}

/**
 * Makes this program a caller of a service. It does not keep the program alive.
 *
 * @param {string[]} service The five fields of the service.
 */
export function declare(service) {
  const line = formatLine('need', service);
  checkLength(line);
  if (needs.has(line)) return;

  needs.add(line);
  askUntilAnswered(line).then(([verb]) => verb === 'error' && needs.delete(line), ignore);
}

/**
 * Asks what a call shall do next, and resolves with the fields of the answer. It makes up a `stop` if qvtctl is dead or
 * does not answer. The program stays alive until then.
 *
 * @param {string[]} fields The fields that follow `next`.
 * @returns {Promise<string[]>}
 */
export function askNext(fields) {
  return new Promise((resolve, reject) => {
    const line = formatLine('next', fields);
    checkLength(line);

    const stopTimer = startTimer(ANSWER_TIMEOUT_MS, () => resolve(['stop', 'qvtctl has not answered for 5 s']));
    askUntilAnswered(line).then(resolve, reject).then(stopTimer);
  });
}
