// Who made which administrative change, the newest first.
import { ask } from './answers.js';
import { inCluster, list } from './api.js';
import { basisPointsOf, buildName, connection, isOpen, releaseName } from './cluster.js';
import { h } from './dom.js';
import { decisionOf, reasonOf } from './findings.js';
import { percent, time, words } from './format.js';
import { badge, command, field, heading, search, table, whenAnswered } from './parts.js';
import { policyText } from './policy_text.js';
import { parameter, setParameters, to } from './route.js';
import { searchIn, versionsIn } from './search.js';

/** @param {Partial<Message<'AuditedRecord'>>} record */
function describe({ silo, rollout, drain, policy, actorType, service } = {}) {
  if (service) {
    const builds = service.builds.filter(build => build.slots).map(build => `build ${buildName(build)}`);
    return [...builds, service.skip && `skip for ${service.skip.build ?? 'the next build'}`].filter(Boolean).join(', ');
  }
  if (silo) return words(silo.status === 'SILO_STATUS_DEAD' ? silo.status : silo.scheduling);
  if (rollout) return isOpen(rollout) ? `${words(rollout.state)} at ${percent(basisPointsOf(rollout))}` : words(rollout.state);
  if (actorType) return `${actorType.currentVersion ?? ''} with state floor ${actorType.stateFloor ?? 0}`;
  return policy ? policyText(policy) : words(drain?.phase).replace('announced', 'draining');
}

/** @param {Message<'AuditEntry'>} entry */
export function inWords(entry) {
  const { rollout, drain } = entry.after ?? {};
  const what = words(entry.event).replace('drain changed', drain?.phase === 'DRAIN_PHASE_CANCELLED' ? 'drain cancelled' : 'drain asked for');
  const isStop = what === 'rollout frozen' || what === 'rollout rolled back';
  const why = rollout?.reason && entry.why === rollout.reason ? reasonOf(rollout) : entry.why;
  return { when: time(entry.time), who: entry.who ?? 'not named', what, why: why ?? (rollout && isStop ? decisionOf(rollout) : ''),
    change: [...new Set([describe(entry.before), describe(entry.after)])].filter(Boolean).join(' → ') };
}

/**
 * @param {Message<'AuditEntry'>} entry @param {string} head the first cells of its line @param {string} details the others
 * @returns {import('./search.js').Subject}
 */
function subjectOf({ kind, key = '', after }, head, details) {
  const { rollout, silo } = after ?? {};
  const isKeyedByName = ['RECORD_KIND_POLICY', 'RECORD_KIND_ACTOR_TYPE', 'RECORD_KIND_SERVICE'].includes(kind ?? '');
  const builds = [rollout?.fromBuild, rollout?.targetBuild].flatMap(build => [buildName(build), build?.version ?? '']);
  return {
    types: rollout?.actorTypes.map(({ actorType: type, targetVersion }) => ({ type, version: targetVersion || rollout.targetVersion })),
    names: [isKeyedByName ? key : '', rollout?.service ?? silo?.service ?? ''],
    versions: [...builds, rollout?.targetVersion ?? '', ...versionsIn(details)],
    text: `${head} ${details}`,
  };
}

/** @param {Message<'AuditEntry'>} entry */
function lineOf(entry) {
  const { when, who, what, change, why } = inWords(entry);
  const rollout = entry.after?.rollout;
  const key = entry.kind === 'RECORD_KIND_SETTING' || !entry.key ? 'the cluster' : entry.key;
  const of = rollout ? releaseName(rollout) : key;
  return { number: entry.number, subject: subjectOf(entry, [when, who, what, of].join(' '), `${change} ${why}`),
    cells: [when, who, what, rollout ? h('a', { href: to('rollout', { number: rollout.number }) }, of) : of, change,
      [why, entry.forced && [' ', badge('forced')]]] };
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
