// First what needs attention, then the open rollouts, the builds of each service, and the zones.
import { services } from './builds.js';
import { connection, isAlive, isOpen, livingSilos, rollouts, silos, statesOf, versionsByType, wasRolledBack, zoneOf } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { age, byName, count, groupBy, number } from './format.js';
import { askLoads } from './loads.js';
import { bar, card, colourOf, heading, legend, note, row, siloLink, toneOf, typeLink } from './parts.js';
import { needsAttention, problems } from './problems.js';
import { to } from './route.js';
import { rolloutSummary } from './view_rollouts.js';

/** @typedef {import('./builds.js').Service} Service */

const SILOS_NAMED = 12;
const FEW = 8; // so many types and builds of a service are named
const SERVICES_SHOWN = 30;

/** @param {Problem} problem */
export const problemItem = ({ tone, title, advice, silos = [], actions }) => h(`li.problem.${tone}`, {},
  h('div', {}, h('h3', {}, title), note(advice), silos.length > 0 && row(silos.slice(0, SILOS_NAMED).map(silo => siloLink(silo.siloId)),
    silos.length > SILOS_NAMED && `and ${number(silos.length - SILOS_NAMED)} more`)),
  buttons(actions));

const zones = () => [...groupBy(silos(), zoneOf)].sort(([a], [b]) => byName(a, b)).map(([zone, members]) => h('li', { key: zone },
  h('a', { href: to('silos', { zone }) }, zone),
  bar([...groupBy(members, silo => statesOf(silo)[0])].sort(([a], [b]) => byName(a, b)).map(([state, { length }]) => (
    { colour: toneOf(state), size: length, text: `${number(length)} ${state}`, href: to('silos', { zone, state }) })))));

const servedTypes = () => [...versionsByType().values()].filter(all => all.some(version => version.silos));

/** @param {string} service @param {Service['builds'][number]} build */
function buildPart(service, { name, silos: members, type, version }) {
  const since = new Date(Math.min(...members.map(silo => Date.parse(silo.registeredAt ?? '')))).toJSON();
  return { colour: colourOf(type, version), size: members.length, href: to('silos', { service, q: version && `${type} ${version}` }),
    text: `${name} on ${count(members.length, 'silo')}${wasRolledBack(type, version) ? ', rolled back' : ''} · up ${age(since)}` };
}

/** @param {Silo[]} members */
function loadText(members) {
  const loads = members.map(askLoads());
  const percents = loads.flatMap(load => load.cpuPercent ?? []);
  const actors = loads.flatMap(load => load.actors ?? []);
  /** @param {number[]} values */
  const sum = values => values.reduce((all, value) => all + value, 0);
  return [actors.length > 0 && count(sum(actors), 'actor'),
    percents.length > 0 && `processor ${Math.round(sum(percents) / percents.length)}%, at most ${Math.round(Math.max(...percents))}%`]
    .filter(Boolean).join(' · ');
}

/** @param {Service} service @param {number} mostSilos of any service: so many fill the width */
function serviceItem({ key, name: service, types, builds }, mostSilos) {
  const living = builds.flatMap(build => build.silos);
  const special = [...groupBy(living.flatMap(statesOf).filter(state => state !== 'active'), state => state)]
    .map(([state, { length }]) => h(`a.badge.${toneOf(state)}`, { href: to('silos', { service, state }) }, `${number(length)} ${state}`));
  return h('li', { key, '--share': living.length / mostSilos },
    h('div', {}, row(h('h3', {}, h('a', { href: to('silos', { service }) }, service)), special), note(loadText(living))),
    h('div', {}, bar(builds.slice(-FEW).map(build => buildPart(service, build))),
      builds.length > FEW && note(`And ${count(builds.length - FEW, 'lower build')}`),
      row(types.slice(0, FEW).map(typeLink), types.length > FEW && h('a.muted', { href: to('types') }, `and ${number(types.length - FEW)} more`))));
}

function servicesCard() {
  const living = services().filter(service => service.builds.length > 0);
  const mostSilos = Math.max(...living.map(service => service.silos.filter(isAlive).length));
  return living.length > 0 && h('section.card', {}, h('div.row.heading', {}, h('h2', {}, 'Services and their builds'), legend()),
    h('ul.bars.services', {}, living.slice(0, SERVICES_SHOWN).map(service => serviceItem(service, mostSilos))),
    living.length > SERVICES_SHOWN && h('a', { href: to('silos') }, `And ${count(living.length - SERVICES_SHOWN, 'more service')}`));
}

export function overview() {
  const all = problems();
  const urgent = all.filter(needsAttention);
  const open = rollouts().filter(isOpen);
  return [
    heading('Overview', note(`${count(livingSilos().length, 'living silo')} · ${count(servedTypes().length, 'actor type')}`)),
    urgent.length > 0 ? card('Needs attention', h('ul', {}, urgent.map(problemItem)))
      : connection.state === 'live' && h('p.notice.good', {}, 'Nothing needs attention.'),
    open.length > 0 && card('Open rollouts', h('ul.bars', {}, open.map(rolloutSummary))),
    silos().length === 0
      ? card('No silo has registered yet', note('Start a silo with QVT_ENDPOINTS set to the gRPC address of this tracker. It appears here at once.'))
      : [servicesCard(), card('Silos by zone', h('ul.bars', {}, zones()))],
    all.length > urgent.length && card('Good to know', h('ul', {}, all.slice(urgent.length).map(problemItem))),
  ];
}
