// The charts of an answer of GetTraffic: calls, failures and latency, with one line for each version.
import { chart } from './chart.js';
import { h } from './dom.js';
import { worded } from './format.js';
import { note } from './parts.js';

/** @typedef {Message<'GetTrafficResponse'>} Traffic */
/** @typedef {import('./chart.js').Axis} Axis */

const LEAST_SPAN_MS = 60000;
const MOST_DELAY_MS = 30000; // of an answer's end behind the present
const SHORT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

/** @param {number} value */
export const percentText = value => `${SHORT.format(value)}%`;
/** @param {number} ms */
const latencyText = ms => ms < 1000 ? `${SHORT.format(ms)} ms` : `${SHORT.format(ms / 1000)} s`;

/**
 * Each point stands in the middle of its interval. The axis makes room for marks that are newer than the last point.
 * @param {Traffic} traffic @param {Axis['marks']} marks @returns {Axis}
 */
export function axisOf({ start = '', end = '', interval = '', series }, marks = []) {
  const [from, until, step] = [Date.parse(start), Date.parse(end), 1000 * parseFloat(interval)];
  const times = (series[0]?.points ?? []).map((_, index) => (from + index * step + Math.min(from + (index + 1) * step, until)) / 2);
  return { from, times, marks, until: Math.max(from + LEAST_SPAN_MS, until, ...marks.map(mark => mark.at).filter(at => at < until + MOST_DELAY_MS)) };
}

/**
 * @param {Traffic} traffic @param {{ name: string, colour: string }[]} looks one for each series
 * @param {Axis} axis @param {Content} [more] further charts @param {Rollout} [rollout] the one that they are about
 */
export function trafficCharts(traffic, looks, axis = axisOf(traffic), more, rollout) {
  if (!traffic.series.some(({ points }) => points.some(point => point.callsPerSecond))) {
    return note(worded(rollout, 'No calls were reported in this time. Calls show here some seconds after a silo has reported them.'));
  }
  /** @param {(point: Message<'TrafficPoint'>) => number | undefined} valueOf */
  const lines = valueOf => traffic.series.map(({ points }, index) => (
    { ...looks[index], points: points.map((point, place) => ({ at: axis.times[place], value: valueOf(point) })) })).reverse();
  return [
    h('div.charts', {},
      chart(worded(rollout, 'Calls per second'), axis, lines(point => point.callsPerSecond ?? 0), SHORT.format, 1),
      chart(worded(rollout, 'Failed calls'), axis, lines(point => point.callsPerSecond && (point.failedPercent ?? 0)), percentText, 1),
      chart('Latency, 99th percentile', axis, lines(point => point.p99Ms), latencyText, 2),
      more ?? chart('Latency, median', axis, lines(point => point.medianMs), latencyText, 2)),
    traffic.incomplete && note(worded(rollout, 'The tracker had no room for all versions, so some calls are missing.')),
  ];
}
