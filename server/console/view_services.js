// The list of services, each with a bar of its builds. The overview shows it too.
import { runningBuilds, searchNames, services, versionOf } from './builds.js';
import { lastRolloutOfService, statesOf } from './cluster.js';
import { h } from './dom.js';
import { emptyList } from './empty.js';
import { age, count, groupBy, number, percent, withVersion, worded } from './format.js';
import { askLoads } from './loads.js';
import { bar, command, heading, legend, note, row, search, serviceLink, toneOf, typeLink } from './parts.js';
import { to } from './route.js';
import { searchIn } from './search.js';

/** @typedef {import('./builds.js').Service} Service */
/** @typedef {import('./builds.js').Build} Build */

const FEW = 8; // so many types and builds of a service are named in a list
const SERVICES_SHOWN = 30;

/** @param {number[]} values */
const sum = values => values.reduce((all, value) => all + value, 0);

/** What the silos report with their heartbeats. @param {Silo[]} members */
export function loadText(members) {
  const loads = members.map(askLoads());
  const percents = loads.flatMap(load => load.cpuPercent ?? []);
  const actors = loads.flatMap(load => load.actors ?? []);
  return [actors.length > 0 && count(sum(actors), 'actor'),
    percents.length > 0 && `processor ${Math.round(sum(percents) / percents.length)}%, at most ${Math.round(Math.max(...percents))}%`]
    .filter(Boolean).join(' · ');
}

/** When the oldest silo of the build registered. @param {Build} build */
export const runsSince = build => new Date(Math.min(...build.silos.map(silo => Date.parse(silo.registeredAt ?? '')))).toJSON();

/** The tracker knows no shares for a guessed service, so its silos count instead. @param {string} service @param {Build} build */
function buildPart(service, build) {
  const { key, name, shownVersion, silos, colour, standing, basisPoints } = build;
  return { colour, size: basisPoints ?? silos.length, href: to('silos', { service, build: key }),
    text: [`${withVersion(name, shownVersion)} on ${count(silos.length, 'silo')}${standing === 'rejected' ? ', rejected' : ''}`,
      basisPoints !== undefined && worded(lastRolloutOfService(service), `${percent(basisPoints)} of the actors`),
      `up ${age(runsSince(build))}`].filter(Boolean).join(' · ') };
}

/** @param {Service} service */
export const typeLinks = ({ types }) => row(types.slice(0, FEW).map(typeLink),
  types.length > FEW && h('a.muted', { href: to('types') }, `and ${number(types.length - FEW)} more`));

/** @param {Service} service */
const livingOf = service => service.builds.flatMap(build => build.silos);

/** @param {Service} service */
function serviceItem(service) {
  const [living, builds] = [livingOf(service), runningBuilds(service)];
  const special = [...groupBy(living.flatMap(statesOf).filter(state => state !== 'active'), state => state)].map(([state, { length }]) => (
    h(`a.badge.${toneOf(state)}`, { href: to('silos', { service: service.name, state, alive: 'yes' }) }, `${number(length)} ${state}`)));
  return h('li', { key: service.key },
    h('div', {}, row(h('h3', {}, serviceLink(service.name)), special), note(loadText(living))),
    h('div', {}, builds.length > 0 ? bar(builds.slice(0, FEW).map(build => buildPart(service.name, build))) : note('No silo runs.'),
      builds.length > FEW && note(`And ${count(builds.length - FEW, 'more build')}`), typeLinks(service)));
}

/** @param {Service[]} some @param {Content} more what to show if they are too many */
function servicesCard(some, more) {
  return h('section.card', {}, h('div.row.heading', {}, h('h2', {}, 'Services and their builds'), legend()),
    h('ul.bars.services', {}, some.slice(0, SERVICES_SHOWN).map(serviceItem)), some.length > SERVICES_SHOWN && more);
}

/** For the overview: the services that have living silos. */
export function runningServices() {
  const running = services().filter(service => runningBuilds(service).length > 0);
  return running.length > 0 && servicesCard(running, h('a', { href: to('services') }, `And ${count(running.length - SERVICES_SHOWN, 'more service')}`));
}

/** @param {Service} service @returns {import('./search.js').Subject} */
const subjectOf = service => ({
  types: service.types.flatMap(type => [{ type }, ...runningBuilds(service).map(({ silos: [silo] }) => ({ type, version: versionOf(silo, type) }))]),
  names: [...searchNames(service), ...service.record ? service.builds.map(build => build.name) : []],
  versions: service.builds.flatMap(build => [build.name, build.shownVersion ?? '']),
  text: service.builds.map(build => build.name).join(' '),
});

export function servicesView() {
  const { found } = searchIn(services().filter(service => service.builds.length > 0), subjectOf);
  return [
    heading('Services', search('Service, build, type or version')),
    found.length > 0 ? servicesCard(found, note(`And ${count(found.length - SERVICES_SHOWN, 'more service')}. Search to find one.`))
      : emptyList('service'),
    command('services'),
  ];
}
