// Who made which administrative change, the newest first.
import { ask } from './answers.js';
import { inCluster, list } from './api.js';
import { basisPointsOf, connection, typesOf } from './cluster.js';
import { h } from './dom.js';
import { percent, time, words } from './format.js';
import { badge, command, heading, search, table, whenAnswered } from './parts.js';
import { searchTest } from './route.js';

/** @param {Partial<Message<'AuditedRecord'>>} record */
function describe({ silo, rollout, drain, policy, actorType } = {}) {
  if (silo) return words(silo.status === 'SILO_STATUS_DEAD' ? silo.status : silo.scheduling);
  if (rollout?.state === 'ROLLOUT_STATE_ROLLED_BACK') return words(rollout.state);
  if (rollout) return `${words(rollout.state)} at ${percent(basisPointsOf(rollout))}`;
  if (actorType) return `${actorType.currentVersion ?? ''} with state floor ${actorType.stateFloor ?? 0}`;
  if (!policy) return words(drain?.phase).replace('announced', 'draining');
  const { mode, range, selector, minReady, noOlder, otherContents, ramp } = policy;
  return Object.entries({ mode: words(mode), range, selector: words(selector), 'min ready': minReady, 'no older': noOlder,
    'other contents': words(otherContents), ramp: ramp?.targetVersion }).filter(([, value]) => value).map(pair => pair.join(': ')).join(', ');
}

/** @param {Message<'AuditEntry'>} entry */
function lineOf(entry) {
  const rollout = entry.after?.rollout;
  const key = entry.kind === 'RECORD_KIND_SETTING' || !entry.key ? 'the cluster' : entry.key;
  const what = words(entry.event).replace('drain changed', entry.after?.drain?.phase === 'DRAIN_PHASE_CANCELLED' ? 'drain cancelled' : 'drain asked for');
  const cells = [time(entry.time), entry.who ?? 'not named', what, rollout ? `${typesOf(rollout)} ${rollout.targetVersion}` : key,
    [describe(entry.before), describe(entry.after)].filter(Boolean).join(' → ')];
  return { number: entry.number, text: [...cells, entry.why].join(' '), cells: [...cells, [entry.why, entry.forced && [' ', badge('forced')]]] };
}

/** Makes a loader that asks only for the entries that it does not have yet. */
function makeLoader() {
  /** @type {ReturnType<typeof lineOf>[]} */
  let lines = [];
  return async () => {
    const added = await list(inCluster('audit'), 'entries', { after: lines[0]?.number });
    lines = [...added.map(lineOf).reverse(), ...lines];
    return lines;
  };
}

export function auditView() {
  const matches = searchTest();
  return [
    heading('Audit log', search('Person, silo, type or reason')),
    h('div.card', {}, whenAnswered(ask(['audit', connection.storeId], makeLoader()), lines => table('Audit log',
      ['When', 'Who', 'What', 'Of', 'Change', 'Why'], lines.filter(line => matches(line.text)).map(line => line.cells), 'No entries.'))),
    command('audit'),
  ];
}
