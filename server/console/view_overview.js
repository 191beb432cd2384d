// First what needs attention, then the open rollouts, the builds of each service, the zones, and the trackers.
import { connection, hasLeft, isOpen, livingSilos, rollouts, silos, statesOf, status, versionsByType, zoneOf } from './cluster.js';
import { h } from './dom.js';
import { emptyCluster } from './empty.js';
import { byName, count, duration, groupBy, number } from './format.js';
import { badge, bar, card, heading, note, table, toneOf } from './parts.js';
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

/** The first tracker has answered, so its time is the present. Only trackers on Redis are listed. */
function trackersCard() {
  const trackers = status().value?.trackers ?? [];
  const nowMs = Date.parse(trackers[0]?.seenAt ?? '');
  const rows = trackers.map(({ id, host, address, version, seenAt = '', silent }) => [
    id, host, address, version, [`${duration(`${Math.max(0, nowMs - Date.parse(seenAt)) / 1000}`)} ago `, silent && badge('silent')]]);
  return rows.length > 0 && card('Trackers', table('Trackers', ['Tracker', 'Host', 'Address', 'Version', 'Last seen'], rows));
}

const servedTypes = () => [...versionsByType().values()].filter(all => all.some(version => version.silos));

export function overview() {
  const open = rollouts().filter(isOpen);
  return [
    heading('Overview', note(`${count(livingSilos().length, 'living silo')} · ${count(servedTypes().length, 'actor type')}`)),
    problemsCard('Needs attention', problems().filter(needsAttention), { isWholeKinds: true })
      || (connection.state === 'live' && !status().error && h('p.notice.good', {}, 'Nothing needs attention.')),
    open.length > 0 && card('Open rollouts', h('ul.bars', {}, open.map(rollout => rolloutSummary(rollout)))),
    silos().length === 0 ? emptyCluster() : [runningServices(), zonesCard()],
    trackersCard(),
    problemsCard('Good to know', problems().filter(problem => !needsAttention(problem)), { isWholeKinds: true }),
  ];
}
