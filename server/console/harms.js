// Asks the tracker what harm a change would do, and shows its answer.
import { inCluster, Refusal, send } from './api.js';
import { h } from './dom.js';
import { advice } from './reach.js';

/** @typedef {Message<'Harm'>} Harm */

/** A check without an answer counts as a harm, so the operator must see it before the change. @type {Harm} */
const UNCHECKED = { kind: 'HARM_KIND_UNSPECIFIED', subject: '', text: 'callers may lose their last silo, but the tracker has not answered the check for that' };

/** @param {Sent<'CheckChangeRequest'>} change @returns {Promise<Harm[] | undefined>} undefined: the tracker has refused the check */
export const askHarms = change => send('POST', inCluster('change-check'), change)
  .then(answer => answer.harms, error => (error instanceof Refusal && error.status < 500 ? undefined : [UNCHECKED]));

/** @param {Harm[]} harms @param {Harm[]} seen */
export const hasNewHarm = (harms, seen) => harms.some(harm => !seen.some(one => one.kind === harm.kind && one.subject === harm.subject));

/** The texts may begin with a name, so they keep their letter case. @param {Harm[]} harms */
export const harmsNotice = harms => harms.length > 0 && h('div.notice.bad', { role: 'alert' },
  h('strong', {}, 'After this change:'), harms.map(({ text }) => h('p', {}, `${advice(text)}.`)));
