// Who asks for which version.
import { versionsByType, wasRolledBack } from './cluster.js';
import { h } from './dom.js';
import { number, words } from './format.js';
import { badge, callerList, command, heading, note, search, table, versionChip } from './parts.js';
import { searchTest, to } from './route.js';

/** @param {string} type @param {string} version @param {string} state */
const stateText = (type, version, state) => wasRolledBack(type, version) ? 'rolled back' : state.replace('ramping', 'target of a rollout');

export function callersView() {
  const matches = searchTest();
  const rows = [...versionsByType().values()].flat().filter(one => matches(`${one.actorType} ${one.version} ${callerList(one.callers)}`))
    .map(({ actorType, version, state, silos, eligibleSilos, callers }) => [
      actorType, versionChip(actorType, version), badge(stateText(actorType, version, words(state))),
      h('a', { href: to('silos', { q: `${actorType} ${version}` }) }, `${number(eligibleSilos)} of ${number(silos)}`),
      callerList(callers) || note('nobody asked for this version')]);
  return [
    heading('Who calls which version', search('Type, version or caller')),
    note('The versions that callers asked for in the last 10 minutes. A policy or a rollout may have sent them to another one. ',
      'A version is retirable when nobody has needed it for that long, and unknown until the tracker has counted for that long.'),
    h('div.card', {}, table('Versions', ['Actor type', 'Version', 'State', 'Schedulable silos', 'Callers (finds)'], rows, 'No version matches.')),
    command('versions'),
  ];
}
