// A tile for each silo of a rollout, by version. Silos that crashed come first, also if they are gone.
import { crashList, isOpen, livingSilos, siloNamed, statesOf } from './cluster.js';
import { h } from './dom.js';
import { count, groupBy, number, time, versionKey } from './format.js';
import { badge, card, note, row, siloBadges, siloLink } from './parts.js';
import { NEW, OLD } from './rollout_charts.js';
import { to } from './route.js';

const TILES_MAX = 24; // for each version

/** @param {string} id @param {Message<'Crash'>[]} crashes */
function tile(id, crashes = []) {
  const silo = siloNamed(id);
  return h(crashes.length > 0 ? 'li.silo-tile.crashed' : 'li.silo-tile', { key: id }, silo ? siloLink(id) : h('span', {}, id),
    h('div', {}, crashes.length > 0 && [h('span.badge.bad', { title: time(crashes.at(-1)?.time) }, `crashed ${count(crashes.length, 'time')}`), ' '],
      silo ? siloBadges(silo) : badge('gone')));
}

/** @param {Rollout} rollout @param {boolean} isNew */
function side(rollout, isNew) {
  const versions = rollout.actorTypes.map(type => [type.actorType, isNew ? type.targetVersion || rollout.targetVersion : type.fromVersion ?? '']);
  /** One type stands for the silo. @param {Silo} silo */
  function hasVersion({ actorTypeVersions: offered }) {
    const [type, version] = versions.find(([name, one]) => one && Object.hasOwn(offered, name)) ?? [];
    return version && versionKey(offered[type].version) === versionKey(version);
  }
  /** @param {Silo} silo */
  const isCalm = silo => Number(statesOf(silo)[0] === 'active');
  const living = livingSilos().filter(hasVersion).sort((a, b) => isCalm(a) - isCalm(b));
  const crashes = crashList(rollout).filter(crash => crash.isNew === isNew);
  const crashed = groupBy(crashes, crash => crash.siloId);
  const ids = [...new Set([...crashed.keys(), ...living.map(silo => silo.siloId)])];
  const unnamed = ((isNew ? rollout.crashes : rollout.currentCrashes)?.processes ?? 0) - crashes.length;
  const [type, version] = versions.find(([, one]) => one) ?? [];
  return version && h(`div.side.${isNew ? NEW : OLD}`, {},
    row(h('h3', {}, isNew ? 'New version' : 'Old version'), h('span.version', {}, version), note(`${count(living.length, 'silo')} alive`)),
    h('ul', {}, ids.slice(0, TILES_MAX).map(id => tile(id, crashed.get(id)))),
    ids.length > TILES_MAX && h('a', { href: to('silos', { q: `${type} ${version}` }) }, `And ${number(ids.length - TILES_MAX)} more`),
    unnamed > 0 && note(`The tracker has not kept the names of ${count(unnamed, 'earlier crash', 'earlier crashes')}.`));
}

/** @param {Rollout} rollout */
export const silosCard = rollout => card(isOpen(rollout) ? 'Silos' : 'Silos now', h('div.columns.sides', {}, side(rollout, false), side(rollout, true)));
