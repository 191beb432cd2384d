// Who made which administrative change, the newest first.
import { ask } from './answers.js';
import { inCluster, list } from './api.js';
import { changesOf, rejectedBuildOf } from './changes.js';
import { basisPointsOf, buildName, connection, isOpen, releaseName } from './cluster.js';
import { h } from './dom.js';
import { decisionOf, reasonOf } from './findings.js';
import { percent, time, words } from './format.js';
import { badge, command, field, heading, search, table, whenAnswered } from './parts.js';
import { parameter, setParameters, to } from './route.js';
import { searchIn, versionsIn } from './search.js';

/** @typedef {Message<'AuditEntry'>} Entry */

/** @param {Entry} entry */
function whatOf({ event, before, after }) {
  if (event === 'CHANGE_EVENT_CLUSTER_CREATED') return 'store lost';
  if (!after?.drain || after.drain.phase === before?.drain?.phase) return words(event);
  return after.drain.phase === 'DRAIN_PHASE_CANCELLED' ? 'drain cancelled' : 'drain asked for';
}

/** An operator who gives no reason does not get that of the tracker, or of another operator. @param {Entry} entry */
function whyOf({ event, who, why, after }) {
  const rollout = after?.rollout;
  if (why) return rollout && why === rollout.reason ? reasonOf(rollout) : why;
  const isStop = event === 'CHANGE_EVENT_ROLLOUT_FROZEN' || event === 'CHANGE_EVENT_ROLLOUT_ROLLED_BACK';
  return rollout && isStop && who === 'qvtd' ? decisionOf(rollout) : '';
}

/** @param {Rollout} rollout */
const stateText = rollout => isOpen(rollout) ? `${words(rollout.state)} at ${percent(basisPointsOf(rollout))}` : words(rollout.state);

/** For a rollout's timeline, whose entries lack the record from before. So `change` only says what the rollout became. @param {Entry} entry */
export const inWords = entry => ({ what: whatOf(entry), why: whyOf(entry), change: entry.after?.rollout ? stateText(entry.after.rollout) : '' });

/** The id of the silo, or the name of the service or actor type, that is the entry's key. @param {Entry} entry */
function nameOf({ kind, key = '' }) {
  if (kind === 'RECORD_KIND_SETTING' || kind === 'RECORD_KIND_ROLLOUT') return '';
  return kind === 'RECORD_KIND_HOMES' ? key.slice(key.indexOf('/') + 1) : key;
}

/** @param {Entry} entry */
function ofText(entry) {
  if (entry.after?.rollout) return releaseName(entry.after.rollout);
  const rejected = rejectedBuildOf(entry);
  return rejected ? `${entry.key} ${buildName(rejected)}` : nameOf(entry) || 'the cluster';
}

/**
 * @param {Entry} entry @param {string} head the first cells of its line @param {string} details the others
 * @returns {import('./search.js').Subject}
 */
function subjectOf(entry, head, details) {
  const { rollout, silo } = entry.after ?? {};
  const builds = [rollout?.fromBuild, rollout?.targetBuild, rejectedBuildOf(entry)].filter(build => build !== undefined);
  return {
    types: rollout?.actorTypes.map(({ actorType: type, targetVersion }) => ({ type, version: targetVersion || rollout.targetVersion })),
    names: [entry.who, nameOf(entry), rollout?.service, silo?.service, silo?.buildId, ...builds.map(buildName)].map(name => name ?? ''),
    versions: [...builds.flatMap(build => [buildName(build), build.version ?? '']), rollout?.targetVersion ?? '', ...versionsIn(details)],
    text: `${head} ${details}`,
  };
}

/** @param {Entry} entry */
function lineOf(entry) {
  const [when, who, what, of] = [time(entry.time), entry.who ?? 'not named', whatOf(entry), ofText(entry)];
  const changes = changesOf(entry);
  const why = whyOf(entry);
  const rollout = entry.after?.rollout;
  return {
    number: entry.number,
    subject: subjectOf(entry, [when, who, what, of].join(' '), [...changes, why].join(' ')),
    cells: [when, who, what, rollout ? h('a', { href: to('rollout', { number: rollout.number }) }, of) : of,
      changes.map(change => h('div', {}, change)), [why, entry.forced && [' ', badge('forced')]]],
  };
}

/** Makes a loader that asks only for the entries that it does not have yet. @param {Query} filter */
function makeLoader(filter) {
  /** @type {ReturnType<typeof lineOf>[]} */
  let lines = [];
  return async () => {
    const added = await list(inCluster('audit'), 'entries', { ...filter, after: lines[0]?.number });
    lines = [...added.map(lineOf).reverse(), ...lines];
    return lines;
  };
}

/** The address has times in UTC, so that it means the same everywhere. The fields have the browser's time. @param {string} utc */
function toLocal(utc) {
  const date = new Date(utc);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60000).toJSON()?.slice(0, 16);
}

/** @param {Event & { target: HTMLFormElement }} event */
function onsubmit(event) {
  event.preventDefault();
  const { since, until, ...names } = /** @type {Record<string, string>} */ (Object.fromEntries(new FormData(event.target)));
  setParameters({ ...names, since: new Date(since).toJSON(), until: new Date(until).toJSON() }); // null for an empty field
}

export function auditView() {
  const [type, silo, since, until] = ['type', 'silo', 'since', 'until'].map(parameter);
  const filter = { actorType: type, siloId: silo, since, until };
  return [
    heading('Audit log', search('Person, silo, type or reason')),
    h('div.card', {},
      h('form.row', { onsubmit }, field('Actor type', h('input', { name: 'type', value: type })), field('Silo', h('input', { name: 'silo', value: silo })),
        field('Since', h('input', { name: 'since', type: 'datetime-local', value: toLocal(since) })),
        field('Until', h('input', { name: 'until', type: 'datetime-local', value: toLocal(until) })), h('button', {}, 'Filter')),
      whenAnswered(ask(['audit', connection.storeId, filter], makeLoader(filter)), lines => table('Audit log',
        ['When', 'Who', 'What', 'Of', 'Change', 'Why'], searchIn(lines, line => line.subject).found.map(line => line.cells), 'No entries.'))),
    command('audit', [], { type, silo, since, until }),
  ];
}
