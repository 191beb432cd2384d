// The rollouts that concern one actor type. Each service that offers the type may have an open one.
import { servicesWith, versionOf } from './builds.js';
import { buildVersion, hasType, isOpen, recordedRollouts, rollouts, targetOf } from './cluster.js';

/** The type's version in the old build of a service's rollout, if that build still runs. @param {Rollout} rollout @param {string} type */
function runningOldVersion({ service, fromBuild }, type) {
  const builds = servicesWith(type).find(({ name, record }) => record && name === service)?.builds;
  const silo = builds?.find(build => build.key === fromBuild?.key)?.silos[0];
  return silo && versionOf(silo, type);
}

/** Its open rollouts, or else its last one. A rollout does not list a type that its target drops. @param {string} type */
export function presentRollouts(type) {
  const all = rollouts().filter(rollout => hasType(rollout, type) || (isOpen(rollout) && runningOldVersion(rollout, type)));
  return all.some(isOpen) ? all.filter(isOpen) : all.slice(0, 1);
}

/** What stands beside the old and the new build of a service's rollout. @param {Rollout} rollout @param {string} type */
export function versionsOfType(rollout, type) {
  /** @param {Message<'Build'> | undefined} build @param {string} [version] */
  const beside = (build, version) => version ? build && buildVersion({ ...build, version }) : 'without this type';

  const recorded = recordedRollouts().get(rollout.number) ?? rollout;
  const own = recorded.actorTypes.find(one => one.actorType === type);
  return [beside(rollout.fromBuild, own?.fromVersion ?? runningOldVersion(rollout, type)), beside(rollout.targetBuild, own && targetOf(recorded, type))];
}
