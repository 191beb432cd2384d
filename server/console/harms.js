// Asks the tracker what harm a change would do, and shows its answer.
import { inCluster, send } from './api.js';
import { h } from './dom.js';
import { advice } from './reach.js';

const TIMEOUT_MS = 2000;

/** @typedef {Message<'Harm'>} Harm */

/** @param {Sent<'CheckChangeRequest'>} change @returns {Promise<Harm[] | undefined>} undefined: the check has failed, or took too long */
export const askHarms = change => send('POST', inCluster('change-check'), change, TIMEOUT_MS).then(answer => answer.harms, () => undefined);

/** @param {Harm[]} harms @param {Harm[]} seen */
export const hasNewHarm = (harms, seen) => harms.some(harm => !seen.some(one => one.kind === harm.kind && one.subject === harm.subject));

/** The texts may begin with a name, so they keep their letter case. @param {Harm[]} harms */
export const harmsNotice = harms => harms.length > 0 && h('div.notice.bad', { role: 'alert' },
  h('strong', {}, 'After this change:'), harms.map(({ text }) => h('p', {}, `${advice(text)}.`)));
