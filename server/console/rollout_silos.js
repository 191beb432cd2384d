// The silos of a rollout, by build or version.
import { crashList, isOpen, livingSilos, nounOf } from './cluster.js';
import { h } from './dom.js';
import { count, groupBy } from './format.js';
import { card, chip, note, row } from './parts.js';
import { NEW, OLD, sideColours } from './rollout_charts.js';
import { isOnSide } from './silo_filters.js';
import { tiles } from './tiles.js';

/** @param {Rollout} rollout @param {boolean} isNew */
function side(rollout, isNew) {
  const versions = rollout.actorTypes.map(type => isNew ? type.targetVersion || rollout.targetVersion : type.fromVersion);
  const living = livingSilos().filter(silo => isOnSide(silo, rollout, isNew));
  const crashes = crashList(rollout).filter(crash => crash.isNew === isNew);
  const unnamed = ((isNew ? rollout.crashes : rollout.currentCrashes)?.processes ?? 0) - crashes.length;
  const index = versions.findIndex(Boolean);
  const version = versions[index];
  return version && h(`div.side.${isNew ? NEW : OLD}`, {},
    row(h('h3', {}, `${isNew ? 'New' : 'Old'} ${nounOf(rollout)}`), chip(sideColours(rollout, rollout.actorTypes[index])[Number(isNew)], version),
      note(`${count(living.length, 'silo')} alive`)),
    tiles(living, groupBy(crashes, crash => crash.siloId), { [isNew ? 'newIn' : 'oldIn']: rollout.number }),
    unnamed > 0 && note(`The tracker has not kept the names of ${count(unnamed, 'earlier crash', 'earlier crashes')}.`));
}

/** @param {Rollout} rollout */
export const silosCard = rollout => card(isOpen(rollout) ? 'Silos' : 'Silos now', h('div.columns.sides', {}, side(rollout, false), side(rollout, true)));
