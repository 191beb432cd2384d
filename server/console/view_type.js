// The list of actor types, and the page of one type: who gets no silo, its versions, callers, traffic, silos, homes and policy.
import { ask } from './answers.js';
import { inCluster, read } from './api.js';
import { searchNames, services, servicesWith, versionOf } from './builds.js';
import { crashList, derived, homedTypes, isAlive, isOpen, siloNamed, silos, typeState, versions, versionsByType } from './cluster.js';
import { h } from './dom.js';
import { emptyList } from './empty.js';
import { crashesOf } from './findings.js';
import { byName, count, groupBy, HOUR_MS, isWithin, number, versionKey, words } from './format.js';
import {
  askedFor, badge, card, colourOf, command, emptyReason, heading, livingVersions, note, row, search, serviceLink, table, typeLink,
  versionChip, versionState, warningNotices, whenAnswered, withLabels,
} from './parts.js';
import { rolloutSummary } from './release.js';
import { parameter, to } from './route.js';
import { searchIn } from './search.js';
import { tiles } from './tiles.js';
import { trafficCharts } from './traffic.js';
import { homesCard } from './type_homes.js';
import { askPolicy, modeText, policyCard } from './type_policy.js';
import { presentRollouts } from './type_rollouts.js';

const CALLERS_NAMED = 3; // in the headline
const FEW = 10; // rows of a table at first

/** What the tracker says of each type, also of those that callers ask for and no silo has. */
const entriesByType = derived(() => groupBy((versions().value ?? []).filter(entry => entry.actorType), entry => entry.actorType), () => versions().value);

/** Those that get no silo come first, and then those that ask most. @param {string} type */
const callersOf = type => (entriesByType().get(type) ?? []).flatMap(entry => entry.callers.map(caller => ({ ...caller, entry })))
  .sort((a, b) => Number(!a.unserved) - Number(!b.unserved) || Number(b.finds ?? 0) - Number(a.finds ?? 0));

/** If only people have looked for a version, its entry is not unserved. @param {string} type */
const unservedOf = type => callersOf(type).filter(caller => caller.unserved && caller.entry.unserved);

/** @param {string} type */
const offeredVersions = type => (versionsByType().get(type) ?? []).filter(one => one.silos);

/** @param {string} type */
const servicesOf = type => servicesWith(type).map(({ name }) => serviceLink(name));

/** @param {string} type */
function unservedNotice(type) {
  const unserved = unservedOf(type);
  const { policy } = askPolicy(type).value ?? {};
  const offered = livingVersions(type);
  const lacksVersion = unserved.some(({ unserved: why }) => ['no compatible version', 'all dead'].includes(words(why)));
  return unserved.length > 0 && h('div.notice.bad.headline', {}, h('h2', {}, `${count(unserved.length, 'caller gets', 'callers get')} no silo`),
    unserved.slice(0, CALLERS_NAMED).map(({ name, entry, labels, unserved: why }) => h('p', {},
      h('strong', {}, name ?? 'An unnamed caller'), ` asks for ${askedFor(entry)}${withLabels(labels)}. ${emptyReason(why)}`)),
    offered && h('p', {}, offered, policy && lacksVersion && ` The policy's mode is ${words(policy.mode)}. ${modeText(policy)}`));
}

/** @param {string} type */
function rolloutsCard(type) {
  const shown = presentRollouts(type);
  if (shown.length === 0) return undefined;
  const title = isOpen(shown[0]) ? 'Open rollout' : 'Last rollout';
  return card(shown.length > 1 ? `${title}s` : title, h('ul.bars', {}, shown.map(rollout => rolloutSummary(rollout, type))),
    warningNotices(shown.map(crashesOf).filter(Boolean)));
}

/** @param {string} type */
function versionsCard(type) {
  const floor = typeState(type)?.stateFloor;
  const rows = (versionsByType().get(type) ?? []).map(one => [
    versionChip(type, one.version), versionState(one), `${number(one.eligibleSilos)} of ${number(one.silos)}`, number(one.finds)]);
  return card('Versions', table('Versions', ['Version', 'State', 'Schedulable silos', 'Finds'], rows, 'No silo has this type.', FEW),
    floor !== undefined && note(`Every silo must be able to read the state schema ${floor}.`));
}

/** The tracker does not judge the finds of a silo that has ended. @param {string} name @param {string} [unserved] */
function resultOf(name, unserved) {
  if (unserved) return badge('gets no silo');
  const silo = siloNamed(name);
  return silo && !isAlive(silo) ? 'has ended' : 'gets a silo';
}

/** @param {string} type */
const callersCard = type => card('Callers in the last 10 minutes', table('Callers', ['Caller', 'Asks for', 'Finds', 'Result'],
  callersOf(type).map(({ name = 'unnamed', entry, labels, finds, unserved }) => [
    name, [entry.version ? versionChip(type, entry.version) : askedFor(entry), withLabels(labels)], number(finds), resultOf(name, unserved)]),
  'Nobody has asked for this type.', FEW));

/** @param {string} type */
function trafficCard(type) {
  /** @type {Answer<Message<'GetTrafficResponse'>>} */
  const answer = ask(['traffic', type], () => read(inCluster('actor-types', type, 'traffic')), ['time']);
  const builds = services().flatMap(({ record, types, builds: all }) => record && types.includes(type) ? all : []);
  /** The calls of a service are named by their build. @param {Message<'TrafficSeries'>} series */
  const lookOf = ({ version: name }) => ({ name, colour: builds.find(build => build.name === name)?.colour ?? colourOf(type, name) });
  return card('Traffic', whenAnswered(answer, traffic => trafficCharts(traffic, traffic.series.map(lookOf))));
}

/** Living silos by version, and those that ended in the last hour. @param {string} type */
function silosCard(type) {
  const recent = presentRollouts(type).flatMap(rollout => crashList(rollout).filter(crash => isOpen(rollout) || isWithin(HOUR_MS, crash.time)));
  const crashes = groupBy(recent, crash => crash.siloId);
  const members = silos().filter(silo => versionOf(silo, type) && (isAlive(silo) || isWithin(HOUR_MS, silo.deadSince)));
  const sides = [...groupBy(members, silo => versionKey(versionOf(silo, type) ?? ''))].sort(([a], [b]) => byName(a, b)).map(([key, same]) => {
    const version = versionOf(same[0], type) ?? '';
    return h(`div.side.${colourOf(type, version)}`, { key },
      row(versionChip(type, version), note(`${count(same.filter(isAlive).length, 'silo')} alive`)),
      tiles(same, new Map([...crashes].filter(([id]) => same.some(silo => silo.siloId === id))), { type, version }));
  });
  return sides.length > 0 && card('Silos', h('div.columns.sides', {}, sides));
}

export function typeView() {
  const type = parameter('name');
  if (!entriesByType().has(type) && servicesOf(type).length === 0) {
    return [heading('Unknown actor type'), note(`No silo of this cluster has the type "${type}", and nobody asks for it.`)];
  }
  const isHomed = homedTypes().includes(type);
  return [
    heading([type, ' ', isHomed && badge('has homes')], servicesOf(type).length > 0 && row(note('Served by'), servicesOf(type), note('·')),
      h('a', { href: to('actor', { type }) }, 'Find one of its actors'), note('·'), h('a', { href: to('audit', { type }) }, 'Its history')),
    unservedNotice(type), rolloutsCard(type),
    h('div.columns', {}, versionsCard(type), callersCard(type)),
    trafficCard(type), silosCard(type), isHomed && homesCard(type), policyCard(type, isHomed),
  ];
}

/** @param {string} type */
function summaryCells(type) {
  const callers = callersOf(type);
  const unserved = unservedOf(type).length;
  const states = new Set(presentRollouts(type).filter(isOpen).map(rollout => `rollout ${words(rollout.state)}`));
  return [row(typeLink(type), homedTypes().includes(type) && badge('has homes')), row(servicesOf(type)),
    row(offeredVersions(type).reverse().map(one => versionChip(type, one.version)), [...states].map(badge)),
    number(offeredVersions(type).reduce((sum, one) => sum + (one.silos ?? 0), 0)),
    row(number(new Set(callers.map(caller => caller.name)).size), unserved > 0 && h('span.badge.bad', {}, `${count(unserved, 'gets', 'get')} no silo`))];
}

/** @param {string} type @returns {import('./search.js').Subject} */
const subjectOf = type => ({
  types: [{ type }, ...offeredVersions(type).map(({ version }) => ({ type, version }))],
  names: servicesWith(type).flatMap(searchNames),
});

export function typesView() {
  /** @param {string} type */
  const isServed = type => Number(!entriesByType().get(type)?.some(entry => entry.unserved));
  const types = searchIn([...entriesByType().keys()], subjectOf).found.sort((a, b) => isServed(a) - isServed(b) || byName(a, b));
  return [
    heading('Actor types', search('Type, service or version')),
    types.length > 0 ? h('div.card', {}, table('Actor types', ['Actor type', 'Service', 'Versions', 'Silos', 'Callers'], types.map(summaryCells)))
      : emptyList('type'),
    command('versions'),
  ];
}
