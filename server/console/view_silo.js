// One silo: what is wrong with it, whether it may stop, and what it serves.
import { siloActions } from './actions.js';
import { askFor } from './answers.js';
import { buildNameOf, buildsBySilo } from './builds.js';
import { drainOf, hasLeft, isAlive, serviceOf, siloNamed } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { ago, count, endpoint, exactDuration, fingerprint, time, words } from './format.js';
import { badge, card, chip, command, facts, heading, note, row, serviceLink, siloBadges, siloLink, table, typeLink, versionChip } from './parts.js';
import { problems, problemsCard } from './problems.js';
import { showCalls, sumCalls } from './recent_calls.js';
import { parameter, to } from './route.js';
import { stopCheck } from './stop.js';

/** @param {Message<'Health'>} health */
const healthText = ({ score = 0, cpuPercent = 0, memoryPercent = 0, latencyMs = 0 }) => `${Math.round(score)} of 100 (processor ${
  Math.round(cpuPercent)}%, memory ${Math.round(memoryPercent)}%, latency ${Math.round(latencyMs)} ms)`;

/** A record that a snapshot brought back has never registered, so nobody knows how its process ended. @param {Silo} silo */
function endOf({ registeredAt, deadSince, crashedAt, suspect }) {
  if (!deadSince || !registeredAt) return undefined;
  if (crashedAt === deadSince) return 'It crashed.';
  return suspect ? 'It fell silent before it ended.' : 'It stopped in good order, or an operator unregistered it.';
}

/** @param {Silo} silo */
function details(silo) {
  /** @type {Silo} */
  const { lastHeartbeat, health, activity, recentCalls, sharesAddressWith } = askFor('silos', silo.siloId).value?.silo ?? silo;
  const drain = drainOf(silo);
  const service = serviceOf(silo)?.name ?? silo.service;
  const build = service ? buildsBySilo().get(silo) : undefined;
  return facts({
    Service: service && serviceLink(service),
    Build: build ? row(chip(build.colour, build.name), build.standing && badge(build.standing)) : buildNameOf(silo),
    Address: endpoint(silo), 'Same address as': sharesAddressWith && siloLink(sharesAddressWith),
    Region: silo.regionId, Zone: silo.zoneId,
    Registered: time(silo.registeredAt), 'Last heartbeat': ago(lastHeartbeat), [hasLeft(silo) ? 'Left' : 'Dead since']: time(silo.deadSince),
    End: endOf(silo), 'Last crash': time(silo.crashedAt),
    Lease: exactDuration(silo.leaseTtl), Drain: drain && badge(words(drain.phase)), Health: health && healthText(health),
    Activity: activity && `${count(activity.actors, 'actor')}, ${count(activity.callsInFlight, 'call')} running`,
    'Last minute': recentCalls && showCalls(sumCalls([recentCalls])),
    Labels: Object.entries(silo.labels).map(label => label.join('=')).join(', '),
    History: h('a', { href: to('audit', { silo: silo.siloId }) }, 'Audit log of this silo'),
  });
}

export function siloView() {
  const silo = siloNamed(parameter('id'));
  if (!silo) return [heading('Unknown silo'), note(`This cluster has no silo "${parameter('id')}".`)];
  const own = problems().filter(problem => problem.siloIds.includes(silo.siloId));
  return [
    heading([silo.siloId, ' ', siloBadges(silo)], buttons(siloActions(silo))),
    problemsCard('What concerns this silo', own, { hasButtons: false }),
    h('div.columns', {}, card('Details', details(silo)),
      isAlive(silo) && card('May I stop this silo?', stopCheck([silo.siloId]), command('silo can-stop', [silo.siloId]))),
    card('Actor types', table('Actor types', ['Type', 'Version', 'Contract fingerprint', 'Build', 'State schema'],
      Object.entries(silo.actorTypeVersions).map(([type, { version, contractFingerprint, buildId, stateSchema: schema }]) => [
        typeLink(type), versionChip(type, version), h('code', {}, fingerprint(contractFingerprint)), buildId ?? buildNameOf(silo),
        schema && `reads ${schema.readsMin ?? 0} to ${schema.readsMax ?? 0}, writes ${schema.writes ?? 0}`]), 'It has registered no versions.')),
  ];
}
