// What a watch does not deliver. A view asks while it is drawn, and the answer is kept fresh as long as some view asks.
import { inCluster, list, read } from './api.js';
import { redraw } from './dom.js';

const PAUSE_MS = 250; // between two requests for the same answer

/** @typedef {'change' | 'time'} Cause */
/** @typedef {Answer<any> & { load: () => Promise<unknown>, causes: Cause[], used?: boolean, busy?: boolean, old?: boolean }} Entry */
/** @type {Map<string, Entry>} */
const entries = new Map();

/** @param {number} ms */
export const pause = ms => new Promise(resolve => setTimeout(resolve, ms));

/** @param {Entry} entry */
async function renew(entry) {
  entry.old = true;
  if (entry.busy) return;
  entry.busy = true;
  while (entry.old) {
    entry.old = false;
    Object.assign(entry, await entry.load().then(value => ({ value, error: undefined }), error => ({ error })));
    redraw();
    await pause(PAUSE_MS);
  }
  entry.busy = false;
}

/**
 * @template T
 * @param {unknown} question names the answer @param {() => Promise<T>} load
 * @param {Cause[]} causes what makes the console ask again
 * @returns {Answer<T>} after an error, it still has the last value
 */
export function ask(question, load, causes = ['change', 'time']) {
  const key = JSON.stringify(question);
  const entry = entries.get(key) ?? { load, causes };
  if (!entries.has(key)) renew(entry);
  entries.set(key, entry);
  entry.used = true;
  return entry;
}

/** @param {string[]} path */
export const askFor = (...path) => ask(path, () => read(inCluster(...path)));

/** @param {string} name of the path, and of the field with the list */
export const askList = name => ask(name, () => list(inCluster(name), name));

/** @param {Cause} cause */
export function renewAnswers(cause) {
  for (const entry of entries.values()) if (entry.causes.includes(cause) || entry.error) renew(entry);
}

/** Forgets the answers that nobody has asked for since the last call. */
export function forgetUnused() {
  for (const [key, entry] of entries) {
    if (!entry.used) entries.delete(key);
    entry.used = false;
  }
}
