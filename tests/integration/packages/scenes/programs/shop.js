// What the programs in Node share. stage.py describes their variables and their answers.

import { appendFileSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { NotRun, Service } from 'qvt';

const { FAULT, JOURNAL, NEED, TIMEOUT_S, QVT_SILO_ID: SILO_ID = 'unwrapped' } = process.env;
const SLOW_MS = 300;

const { version, ...options } = JSON.parse(NEED ?? '{}');
const orders = NEED && new Service('orders', version, options);

function note(event, call) {
  appendFileSync(JOURNAL, `${event} ${call} ${SILO_ID} ${process.pid}\n`);
}

/** The two totals for the flag --calls. */
export function countRuns() {
  const lines = readFileSync(JOURNAL, 'utf8').split('\n');
  return `${lines.filter((line) => line.startsWith('ran ') && line.includes(` ${SILO_ID} `)).length} 0`;
}

export async function sendOrder(call, actor) {
  note('sent', call);
  try {
    const signal = AbortSignal.timeout(1000 * TIMEOUT_S);
    const headers = { 'qvt-actor': actor };
    const answer = await orders.fetch('/orders', { method: 'POST', body: call, headers, signal });
    const text = await answer.text();
    return answer.ok ? { status: 200, text } : { status: 502, text: `status ${answer.status}` };
  } catch (error) {
    return { status: 502, text: `${error instanceof NotRun ? 'not run' : 'unanswered'}: ${error}` };
  }
}

export async function runOrder(call, socket) {
  note('ran', call);
  if (FAULT === 'error') throw new Error('a bug');
  if (FAULT === 'drop') socket.destroy();
  if (FAULT === 'slow') await sleep(SLOW_MS);
  return SILO_ID;
}
