// First what needs attention, then the open rollouts, the zones and the versions.
import { connection, isOpen, livingSilos, rollouts, silos, statesOf, versionsByType, wasRolledBack, zoneOf } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { byName, count, groupBy, number } from './format.js';
import { bar, card, colourOf, heading, legend, note, row, siloLink, toneOf } from './parts.js';
import { needsAttention, problems } from './problems.js';
import { to } from './route.js';
import { rolloutSummary } from './view_rollouts.js';

const SILOS_NAMED = 12;

/** @param {Problem} problem */
export const problemItem = ({ tone, title, advice, silos = [], actions }) => h(`li.problem.${tone}`, {},
  h('div', {}, h('h3', {}, title), note(advice), silos.length > 0 && row(silos.slice(0, SILOS_NAMED).map(silo => siloLink(silo.siloId)),
    silos.length > SILOS_NAMED && `and ${number(silos.length - SILOS_NAMED)} more`)),
  buttons(actions));

const zones = () => [...groupBy(silos(), zoneOf)].sort(([a], [b]) => byName(a, b)).map(([zone, members]) => h('li', { key: zone },
  h('a', { href: to('silos', { zone }) }, zone),
  bar([...groupBy(members, silo => statesOf(silo)[0])].sort(([a], [b]) => byName(a, b)).map(([state, { length }]) => (
    { colour: toneOf(state), size: length, text: `${number(length)} ${state}`, href: to('silos', { zone, state }) })))));

const servedTypes = () => [...versionsByType()].filter(([, all]) => all.some(version => version.silos));

const types = () => servedTypes().map(([type, all]) => h('li', { key: type },
  h('a', { href: to('callers', { q: type }) }, type),
  bar(all.filter(version => version.silos).reverse().map(({ version, silos = 0 }) => (
    { colour: colourOf(type, version), size: silos, href: to('silos', { q: `${type} ${version}` }),
      text: `${version} on ${count(silos, 'silo')}${wasRolledBack(type, version) ? ', rolled back' : ''}` })))));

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
      : h('div.columns', {}, card('Silos by zone', h('ul.bars', {}, zones())),
        h('section.card', {}, h('div.row.heading', {}, h('h2', {}, 'Versions'), legend()), h('ul.bars', {}, types()))),
    all.length > urgent.length && card('Good to know', h('ul', {}, all.slice(urgent.length).map(problemItem))),
  ];
}
