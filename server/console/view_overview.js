// First what needs attention, then the open rollouts, the builds of each service, and the zones.
import { connection, hasLeft, isOpen, livingSilos, rollouts, silos, statesOf, status, versionsByType, zoneOf } from './cluster.js';
import { h } from './dom.js';
import { emptyCluster } from './empty.js';
import { byName, count, groupBy, number } from './format.js';
import { bar, card, heading, note, toneOf } from './parts.js';
import { needsAttention, problems, problemsCard } from './problems.js';
import { rolloutSummary } from './release.js';
import { to } from './route.js';
import { runningServices } from './view_services.js';

function zonesCard() {
  const zones = [...groupBy(silos().filter(silo => !hasLeft(silo)), zoneOf)].sort(([a], [b]) => byName(a, b));
  return zones.length > 0 && card('Silos by zone', h('ul.bars', {}, zones.map(([zone, members]) => h('li', { key: zone },
    h('a', { href: to('silos', { zone }) }, zone),
    bar([...groupBy(members, silo => statesOf(silo)[0])].sort(([a], [b]) => byName(a, b)).map(([state, { length }]) => (
      { colour: toneOf(state), size: length, text: `${number(length)} ${state}`, href: to('silos', { zone, mainState: state }) })))))));
}

const servedTypes = () => [...versionsByType().values()].filter(all => all.some(version => version.silos));

export function overview() {
  const open = rollouts().filter(isOpen);
  return [
    heading('Overview', note(`${count(livingSilos().length, 'living silo')} · ${count(servedTypes().length, 'actor type')}`)),
    problemsCard('Needs attention', problems().filter(needsAttention), { isWholeKinds: true })
      || (connection.state === 'live' && !status().error && h('p.notice.good', {}, 'Nothing needs attention.')),
    open.length > 0 && card('Open rollouts', h('ul.bars', {}, open.map(rolloutSummary))),
    silos().length === 0 ? emptyCluster() : [runningServices(), zonesCard()],
    problemsCard('Good to know', problems().filter(problem => !needsAttention(problem)), { isWholeKinds: true }),
  ];
}
