// The charts on the page of a rollout: the traffic of both versions and their shares, with steps and findings marked.
import { ask } from './answers.js';
import { inCluster, read } from './api.js';
import { chart } from './chart.js';
import { basisPointsOf, blamedType, crashList, isOpen, isStopped, nounOf } from './cluster.js';
import { h } from './dom.js';
import { byName, count, percent, time, worded, words } from './format.js';
import { note, options, whenAnswered } from './parts.js';
import { coloursOf } from './release.js';
import { parameter, setParameters } from './route.js';
import { axisOf, percentText, trafficCharts } from './traffic.js';

/** @typedef {import('./chart.js').Mark} Mark */
/** @typedef {Message<'AuditEntry'>[]} Timeline */

/** The colours of the two versions. They stay the same after the rollout has ended. */
export const NEW = 'newer0';
export const OLD = 'current';

/** Those colours for the names of both sides, unless one is rejected now. @param {Rollout} rollout @param {Message<'RolloutType'>} type */
export const sideColours = (rollout, type) => coloursOf(rollout, type).map((colour, index) => colour === 'rejected' ? colour : [OLD, NEW][index]);

/** @type {Record<string, { label: string, period?: Sent<'TrafficPeriod'> }>} */
const PERIODS = {
  stop: { label: 'Around the stop', period: 'TRAFFIC_PERIOD_STOP' },
  whole: { label: 'Whole rollout' },
  recent: { label: 'Last 10 minutes', period: 'TRAFFIC_PERIOD_RECENT' },
};

/** @type {Record<string, Tone>} */
const MARKED = { paused: 'warn', resumed: 'plain', frozen: 'bad', 'rolled back': 'bad', completed: 'good', replaced: 'plain' };

/** @param {Rollout} [rollout] */
const setShare = rollout => rollout && (isOpen(rollout) ? basisPointsOf(rollout) : { completed: 10000, 'rolled back': 0 }[words(rollout.state)]);

/** The share that the rollout had set after each entry of its timeline. @param {Timeline} timeline */
const history = timeline => timeline.map(entry => ({
  at: Date.parse(entry.time ?? ''), what: words(entry.event).replace('rollout ', ''), share: setShare(entry.after?.rollout) }));

/** @param {Rollout} rollout @param {Timeline} timeline @returns {Mark[]} */
const marksOf = (rollout, timeline) => [
  ...crashList(rollout).flatMap(crash => crash.isNew ? { at: Date.parse(crash.time ?? ''), label: 'crash', tone: /** @type {Tone} */ ('warn') } : []),
  ...history(timeline).flatMap(({ at, what, share }) => {
    if (what === 'started' || what === 'stepped') return { at, label: percent(share), tone: /** @type {Tone} */ ('plain') };
    return MARKED[what] ? { at, label: what, tone: MARKED[what] } : [];
  })];

/** @param {Rollout} rollout @param {Timeline} timeline @param {Message<'GetTrafficResponse'>} traffic @param {import('./chart.js').Axis} axis */
function shareChart(rollout, timeline, { series: [target, current] }, axis) {
  const changes = history(timeline).filter(({ at }) => at <= axis.until);
  const set = [{ at: axis.from, share: 0 }, ...changes].filter((_, index, all) => index === all.length - 1 || all[index + 1].at > axis.from);
  const last = isOpen(rollout) && changes.length === timeline.length ? basisPointsOf(rollout) : set.at(-1)?.share; // it may have grown
  const real = axis.times.map((at, index) => {
    const [ofNew, ofOld] = [target, current].map(({ points }) => points[index].callsPerSecond ?? 0);
    return { at, value: ofNew + ofOld > 0 ? 100 * ofNew / (ofNew + ofOld) : undefined };
  });
  const points = [...set, { at: axis.until, share: last }].map(({ at, share }) => ({ at, value: share && share / 100 }));
  return chart(`Share of the new ${nounOf(rollout)}`, axis,
    [{ name: 'set', colour: 'plain', isSetting: true, points }, { name: 'real', colour: NEW, points: real }], percentText, 10);
}

/** @param {Rollout} rollout @param {Timeline} timeline @param {Message<'GetTrafficResponse'>} traffic @param {string} period */
function charts(rollout, timeline, traffic, period) {
  if (traffic.series.length === 0) {
    return note('This tracker has no curves of that time, because it has started since then or needed the room. The numbers below are kept.');
  }
  const axis = axisOf(traffic, marksOf(rollout, timeline));
  const [target, current] = traffic.series.map(series => series.version);
  return [
    trafficCharts(traffic, [{ name: target, colour: NEW }, { name: current ?? 'old', colour: OLD }], axis,
      shareChart(rollout, timeline, traffic, axis), rollout),
    period === 'whole' && axis.from > Date.parse(rollout.startedAt ?? '')
      && note(worded(rollout, `This tracker has counted calls since ${time(traffic.start)}.`)),
  ];
}

/** @param {Rollout} rollout @param {string} actorType empty for all @param {string} period @returns {Answer<Message<'GetTrafficResponse'>>} */
const askTraffic = ({ number }, actorType, period) => ask(['traffic', number, actorType, period],
  () => read(inCluster('rollouts', number, 'traffic'), { actorType, period: PERIODS[period].period }), ['time']);

/** Unless the address says otherwise, it shows the type that failed, in the minutes around the stop. @param {Rollout} rollout @param {Timeline} timeline */
export function trafficCard(rollout, timeline) {
  const names = rollout.actorTypes.map(type => type.actorType).sort(byName);
  const type = names.includes(parameter('type')) ? parameter('type') : parameter('all') ? '' : blamedType(rollout) ?? '';
  const hasStop = isStopped(rollout) && askTraffic(rollout, type, 'stop').value?.series.length !== 0;
  const periods = Object.keys(PERIODS).filter(name => name !== 'stop' || hasStop);
  const period = periods.includes(parameter('period')) ? parameter('period') : periods[0];
  /** @param {{ target: HTMLSelectElement }} event */
  const onchange = ({ target }) => setParameters({ type: target.value, all: target.value ? '' : 'yes' });
  return h('section.card', {},
    h('div.row.heading', {}, h('h2', {}, 'Traffic'),
      names.length > 1 && h('select', { 'aria-label': 'Actor type', value: type, onchange },
        h('option', { value: '' }, `All ${count(names.length, 'type')}`), options(names)),
      h('div.choice', { role: 'group', 'aria-label': 'Time' }, periods.map(name => h('button',
        { key: name, 'aria-pressed': String(name === period), onclick: () => setParameters({ period: name }) }, PERIODS[name].label)))),
    whenAnswered(askTraffic(rollout, type, period), traffic => charts(rollout, timeline, traffic, period)));
}
