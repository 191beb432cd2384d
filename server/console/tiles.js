// A tile for each of some silos. Those that crashed come first, also if they are gone. Then come those in a special state.
import { isAlive, isRejected, siloNamed, statesOf } from './cluster.js';
import { h } from './dom.js';
import { ago, count, number, time } from './format.js';
import { badge, note, siloBadges, siloLink } from './parts.js';
import { to } from './route.js';

const TILES_MAX = 24;

/** @param {string} id @param {Message<'Crash'>[]} crashes @param {(silo: Silo) => Content} [more] */
function tile(id, crashes = [], more) {
  const silo = siloNamed(id);
  return h(`li.silo-tile${crashes.length > 0 ? '.crashed' : ''}${silo && isRejected(silo) ? '.rejected' : ''}`, { key: id },
    silo ? siloLink(id) : h('span', {}, id),
    h('div', {}, crashes.length > 0 && [h('span.badge.bad', { title: time(crashes.at(-1)?.time) }, `crashed ${count(crashes.length, 'time')}`), ' '],
      silo ? siloBadges(silo) : badge('gone'), h('span.muted', {}, ago(silo?.deadSince))),
    silo && more?.(silo));
}

/** @param {Silo} silo */
const isCalm = silo => Number(statesOf(silo)[0] === 'active');

/**
 * @param {Silo[]} silos @param {Map<string, Message<'Crash'>[]>} crashes by silo id @param {Query} query the filters that find the living ones
 * @param {(silo: Silo) => Content} [more] the end of a tile
 */
export function tiles(silos, crashes, query, more) {
  const ids = [...new Set([...crashes.keys(), ...silos.toSorted((a, b) => isCalm(a) - isCalm(b)).map(silo => silo.siloId)])];
  const living = silos.filter(isAlive).length;
  return [h('ul', {}, ids.slice(0, TILES_MAX).map(id => tile(id, crashes.get(id), more))),
    ids.length > TILES_MAX && note(`And ${number(ids.length - TILES_MAX)} more. `,
      living > 0 && h('a', { href: to('silos', query) }, `List the ${count(living, 'living silo')}`))];
}
