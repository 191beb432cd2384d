// Who asks for which version.
import { versions, wasRolledBack } from './cluster.js';
import { h } from './dom.js';
import { byName, number, words } from './format.js';
import { askedFor, badge, callerList, command, heading, note, search, table, versionChip } from './parts.js';
import { searchTest, to } from './route.js';

/** @param {string} type @param {string} version @param {string} state */
const stateText = (type, version, state) => wasRolledBack(type, version) ? 'rolled back' : state.replace('ramping', 'target of a rollout');

/** @param {Message<'ActorTypeVersion'>} entry */
function cellsOf(entry) {
  const { actorType = 'other types', version, state, silos, eligibleSilos, callers, unserved } = entry;
  return [
    actorType, version ? versionChip(actorType, version) : askedFor(entry),
    [version && badge(stateText(actorType, version, words(state))), ' ', unserved && badge('gets no silo')],
    version && h('a', { href: to('silos', { q: `${actorType} ${version}` }) }, `${number(eligibleSilos)} of ${number(silos)}`),
    callerList(callers) || note('nobody asked for this version')];
}

export function callersView() {
  const matches = searchTest();
  const rows = (versions().value ?? []).filter(one => matches(`${one.actorType} ${askedFor(one)} ${callerList(one.callers)}`))
    .sort((a, b) => Number(!a.unserved) - Number(!b.unserved) || byName(a.actorType, b.actorType)).map(cellsOf);
  return [
    heading('Who calls which version', search('Type, version or caller')),
    note('The versions that callers asked for in the last 10 minutes. A policy or a rollout may have sent them to another one. ',
      'A version is retirable when nobody has needed it for that long, and unknown until the tracker has counted for that long.'),
    h('div.card', {}, table('Versions', ['Actor type', 'Version', 'State', 'Schedulable silos', 'Callers (finds)'], rows, 'No version matches.')),
    command('versions'),
  ];
}
