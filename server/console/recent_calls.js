// The calls and failures that silos have had in the last minute.
import { h } from './dom.js';
import { count, number } from './format.js';
import { askLoads } from './loads.js';
import { percentText } from './traffic.js';

const ALARMING_PERCENT = 5; // fewer failures are shown without colour

/** @typedef {{ calls: number, failed: number, unanswered: number, silences: number }} Calls */

/** @param {(Message<'RecentCalls'> | undefined)[]} reports @returns {Calls} */
export function sumCalls(reports) {
  /** @param {'ok' | 'failed' | 'unanswered' | 'silences'} name */
  const sumOf = name => reports.reduce((sum, report) => sum + Number(report?.[name] ?? 0), 0);
  const calls = sumOf('ok') + sumOf('failed') + sumOf('unanswered');
  return { calls, failed: sumOf('failed'), unanswered: sumOf('unanswered'), silences: sumOf('silences') };
}

/** @param {Silo[]} members */
export const callsOf = members => sumCalls(members.map(askLoads()).map(load => load.calls));

/** @param {Calls} recent */
export const hasCalls = ({ calls, silences }) => calls + silences > 0;

/** The silos with the highest share of failed and unanswered calls come first. @param {Silo[]} members */
export function worstFirst(members) {
  const judged = members.map(silo => {
    const { calls, failed, unanswered, silences } = callsOf([silo]);
    const percent = 100 * (failed + unanswered + silences) / Math.max(calls + silences, 1);
    return { silo, percent: percent < ALARMING_PERCENT ? 0 : percent }; // noise must not shuffle the silos
  });
  return judged.sort((a, b) => b.percent - a.percent).map(({ silo }) => silo);
}

/** @param {string} text @param {number} percent */
const badCalls = (text, percent) => h(percent < ALARMING_PERCENT ? 'span.muted' : 'span.badge.bad', {}, text);

/** @param {Calls} recent */
export function showCalls({ calls, failed, unanswered, silences }) {
  const failedPercent = 100 * failed / Math.max(calls, 1);
  return h('div.calls', {},
    h('span', {}, count(calls, 'call')),
    failed > 0 && badCalls(`${number(failed)} failed (${percentText(failedPercent)})`, failedPercent),
    unanswered > 0 && badCalls(`${number(unanswered)} unanswered`, 100 * unanswered / calls),
    failed + unanswered === 0 && calls > 0 && h('span.muted', {}, 'none failed'),
    silences > 0 && badCalls(`${count(silences, 'report')} of no answer`, 100 * silences / (calls + silences)));
}
