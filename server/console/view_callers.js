// Who calls which version, and who asks for it.
import { searchNames, servicesWith } from './builds.js';
import { versions } from './cluster.js';
import { h } from './dom.js';
import { emptyList } from './empty.js';
import { byName, number, words } from './format.js';
import { askedFor, badge, callerList, command, heading, note, search, table, typeLink, versionChip, versionState } from './parts.js';
import { to } from './route.js';
import { labelNames, searchIn, versionsIn } from './search.js';

/** @param {Message<'ActorTypeVersion'>} entry */
function cellsOf(entry) {
  const { actorType, version, silos, eligibleSilos, calledBy, callers, unserved } = entry;
  return [
    actorType ? typeLink(actorType) : 'other types', version ? versionChip(actorType, version) : askedFor(entry),
    [version && versionState(entry), ' ', unserved && badge('gets no silo')],
    version && h('a', { href: to('silos', { type: actorType, version }) }, `${number(eligibleSilos)} of ${number(silos)}`),
    version && (callerList(calledBy) || note('nobody')), callerList(callers) || note('nobody')];
}

/** @param {Message<'Caller'>} caller */
const namesOfCaller = ({ name = 'unnamed', labels }) => [name, ...labels.flatMap(labelNames)];

/** @param {Message<'ActorTypeVersion'>} entry @returns {import('./search.js').Subject} */
const subjectOf = entry => ({
  types: [{ type: entry.actorType ?? '', version: entry.version }],
  names: [...servicesWith(entry.actorType).flatMap(searchNames), ...[...entry.calledBy, ...entry.callers].flatMap(namesOfCaller)],
  versions: versionsIn(entry.range ?? ''),
  text: [!entry.version && askedFor(entry), ...entry.callers.map(caller => words(caller.unserved))].filter(Boolean).join(' '),
});

export function callersView() {
  const rows = searchIn(versions().value ?? [], subjectOf).found
    .toSorted((a, b) => Number(!a.unserved) - Number(!b.unserved) || byName(a.actorType, b.actorType)).map(cellsOf);
  return [
    heading('Who calls which version', search('Type, service, version or caller')),
    note('The callers of the last 10 minutes, with their finds. A policy or a rollout may give a caller another version than it asks for. ',
      'A version is retirable when nobody has needed it for that long, and unknown until the tracker has counted for that long.'),
    rows.length > 0 ? h('div.card', {}, table('Versions', ['Actor type', 'Version', 'State', 'Schedulable silos', 'Called by', 'Asked for by'], rows))
      : emptyList('version'),
    command('versions'),
  ];
}
