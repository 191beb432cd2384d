// How busy silos are. A watch does not deliver that, so the console lists the silos. A long list is read less often.
import { ask } from './answers.js';
import { inCluster, list } from './api.js';

const REST_MS_PER_TYPE = 0.5; // for each type of each silo: 25 s for 1,000 silos of 50 types

/** @typedef {{ cpuPercent?: number, actors?: number, calls?: Message<'RecentCalls'> }} Load a member is left out if the silo does not report it */

function makeLoader() {
  /** @type {Map<string | undefined, Load>} by incarnation */
  let loads = new Map();
  let restUntil = 0;
  return async () => {
    if (performance.now() < restUntil) return loads;
    /** @type {Silo[]} */
    const all = await list(inCluster('silos'), 'silos', { statuses: ['SILO_STATUS_JOINING', 'SILO_STATUS_ACTIVE', 'SILO_STATUS_SHUTTING_DOWN'] });
    restUntil = performance.now() + REST_MS_PER_TYPE * all.reduce((sum, silo) => sum + Object.keys(silo.actorTypeVersions).length, 0);
    loads = new Map(all.map(({ incarnation, health, activity, recentCalls }) => [incarnation,
      { cpuPercent: health && (health.cpuPercent ?? 0), actors: activity && (activity.actors ?? 0), calls: recentCalls }]));
    return loads;
  };
}

/** @returns {(silo: Silo) => Load} */
export function askLoads() {
  const loads = ask('loads', makeLoader(), ['time']).value;
  return silo => loads?.get(silo.incarnation) ?? {};
}
