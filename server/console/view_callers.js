// Who asks for which version.
import { versionsByType } from './cluster.js';
import { h } from './dom.js';
import { number, words } from './format.js';
import { badge, callerList, command, heading, note, search, table, versionChip } from './parts.js';
import { searchTest, to } from './route.js';

export function callersView() {
  const matches = searchTest();
  const rows = [...versionsByType().values()].flat().filter(one => matches(`${one.actorType} ${one.version} ${callerList(one.callers)}`))
    .map(({ actorType, version, state, silos, eligibleSilos, callers }) => [
      actorType, versionChip(actorType, version), badge(state === 'VERSION_STATE_UNKNOWN' ? 'still counting' : words(state)),
      h('a', { href: to('silos', { q: `${actorType} ${version}` }) }, `${number(eligibleSilos)} of ${number(silos)}`),
      callerList(callers) || note('nobody')]);
  return [
    heading('Who calls which version', search('Type, version or caller')),
    note('Finds of the last 10 minutes that named a version. A version is retirable when nobody has needed it for that long.'),
    h('div.card', {}, table('Versions', ['Actor type', 'Version', 'State', 'Silos that take actors', 'Callers (finds)'], rows, 'No version matches.')),
    command('versions'),
  ];
}
