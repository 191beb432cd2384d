// What an audit entry has changed. Each kind of record becomes a list of keys with their values in words, and the lists from
// before and after the change are compared. The lists leave out what the tracker measures or derives, such as calls and sizes.
import { basisPointsOf, BLOCK_SLOTS, buildName, isOpen, silos, stepStateOf } from './cluster.js';
import { reasonOf } from './findings.js';
import { count, exactDuration, fingerprint, number, percent, time, words } from './format.js';
import { policyKeys } from './policy_text.js';

/** @typedef {Record<string, string | false | undefined>} Keys A key without a text is not set. */
/** @typedef {Message<'AuditEntry'>} Entry */

const NOT_SET = 'not set';

/** @param {boolean} [isOn] */
const yesOrNo = isOn => isOn ? 'yes' : 'no';

/** Quotes tell a text such as "not set", or an empty one, from the console's own words. @param {string} [text] */
const quoted = text => JSON.stringify(text);

/** @param {Message<'AssemblyVersionInfo'>} info */
function offerText({ version, typedVersion, assemblyName, buildId, contractFingerprint, stateSchema: schema, homed }) {
  return [
    typedVersion ?? version,
    assemblyName && `assembly ${assemblyName}`,
    buildId && `build ${buildId}`,
    contractFingerprint && `contract ${fingerprint(contractFingerprint)}`,
    schema && `reads schemas ${schema.readsMin ?? 0} to ${schema.readsMax ?? 0} and writes ${schema.writes ?? 0}`,
    homed && words(homed),
  ].filter(Boolean).join(', ');
}

/** Beside the status and the scheduling, an entry has only the fields that have changed. @param {Partial<Silo>} silo @returns {Keys} */
const siloKeys = ({ labels = {}, actorTypeVersions = {}, ...silo } = {}) => ({
  status: words(silo.status),
  scheduling: words(silo.scheduling),
  'scheduling after the drain': words(silo.schedulingAfterDrain),
  suspect: yesOrNo(silo.suspect),
  'lease is over': yesOrNo(silo.leaseOver),
  incarnation: silo.incarnation,
  address: silo.address,
  port: silo.port?.toString(),
  'peer port': silo.peerPort?.toString(),
  lease: silo.leaseTtl && exactDuration(silo.leaseTtl),
  region: quoted(silo.regionId),
  zone: quoted(silo.zoneId),
  'shard group': quoted(silo.shardGroupId),
  service: silo.service,
  build: silo.buildId,
  'deploy epoch': silo.deployEpoch,
  ...Object.fromEntries(Object.entries(labels).map(([key, value]) => [`label ${key}`, quoted(value)])),
  ...Object.fromEntries(Object.entries(actorTypeVersions).map(([type, info]) => [`version of ${type}`, offerText(info)])),
});

/** @param {Partial<Message<'Drain'>>} drain @returns {Keys} */
const drainKeys = (drain = {}) => ({
  phase: words(drain.phase).replace('announced', 'draining'),
  timeout: drain.timeout && exactDuration(drain.timeout),
  'timeout is fixed': yesOrNo(drain.timeoutFixed),
  pins: words(drain.pins),
  forced: yesOrNo(drain.forced),
  'belongs to a release': yesOrNo(drain.byRelease),
});

/** @param {Rollout} rollout */
function shareOf(rollout) {
  if (isOpen(rollout)) return basisPointsOf(rollout);
  return rollout.state === 'ROLLOUT_STATE_COMPLETED' ? 10000 : 0;
}

/** The keys of a rollout that say where it stands. @param {Rollout} rollout @returns {Keys} */
function progressKeys(rollout) {
  const { service, steps, step = 0, actorTypes, actorTypesLeftOut = 0 } = rollout;
  return {
    state: words(rollout.state),
    step: `${step + 1} of ${steps.length}${stepStateOf(rollout)?.approved ? ', approved' : ''}`,
    share: percent(shareOf(rollout)),
    'old build': Boolean(service) && buildName(rollout.fromBuild),
    covers: !service && count(actorTypes.length + actorTypesLeftOut, 'type'),
    'replaced by': rollout.replacedBy && `rollout ${rollout.replacedBy}`,
    reason: quoted(reasonOf(rollout)),
  };
}

/** A rollout keeps some keys of the policy from its start. @param {Rollout} [rollout] @returns {Keys} */
function rolloutKeys(rollout) {
  const { steps = [], onBadVersion, tolerate } = rollout ?? {};
  return {
    ...rollout && progressKeys(rollout),
    ...policyKeys({ rollout: { steps, ...onBadVersion && { onBadVersion }, ...tolerate && { tolerate } } }),
    'require comparison': yesOrNo(rollout?.requireComparison),
    'one-way': yesOrNo(rollout?.oneWay),
    'skips its steps': yesOrNo(rollout?.skipped),
    'all actors leave at once': yesOrNo(rollout?.absolute),
    undone: yesOrNo(rollout?.undone),
  };
}

/** @param {Message<'Build'>} build */
function standingText({ standing, absolute }) {
  if (standing !== 'STANDING_REJECTED') return words(standing);
  return absolute ? 'rejected' : 'rejected, but may keep an overflow';
}

/** @param {Partial<Message<'Service'>>} service @param {(build: Message<'Build'>) => string} nameOf @returns {Keys} */
const serviceKeys = ({ builds = [], skip, rollout, team } = {}, nameOf) => ({
  ...Object.fromEntries(builds.map(build => [`build ${nameOf(build)}`, standingText(build)])),
  'current build': builds.length > 0 && nameOf(builds[0]),
  'open rollout': rollout,
  skip: skip && `for ${skip.build ?? 'the next build'} until ${time(skip.endsAt)}, because ${quoted(skip.why ?? '')}`,
  team,
});

/** @param {Partial<Message<'ActorTypeState'>>} state @returns {Keys} */
const typeKeys = ({ versions = [], rolledBackVersions = [], ...state } = {}) => ({
  'current version': state.currentVersion,
  'state floor': number(state.stateFloor),
  'schema on trial': number(state.trialSchema),
  ...Object.fromEntries(rolledBackVersions.map(version => [`version ${version}`, 'rejected'])),
  ...Object.fromEntries(versions.map(build => [`version ${buildName(build)}`, standingText(build)])),
});

/** @param {string} incarnation */
const siloNameOf = incarnation => silos().find(silo => silo.incarnation === incarnation)?.siloId ?? `incarnation ${incarnation}`;

/** @param {Message<'SlotGroup'>} group */
const slotText = ({ holder, target, cancelled, pinned, fromStorage }) => [
  holder ? `on ${siloNameOf(holder)}` : 'on no silo',
  target && `moving to ${siloNameOf(target)}`,
  cancelled && 'move cancelled',
  pinned && 'pinned',
  fromStorage && 'may start from storage',
].filter(Boolean).join(', ');

/** @param {Partial<Message<'HomeBlock'>>} homes @param {number} block its number @returns {Keys} */
function homesKeys({ groups = [] } = {}, block) {
  return Object.fromEntries(Array.from({ length: BLOCK_SLOTS }, (_, bit) => {
    const group = groups.find(({ slots = 0 }) => slots & (1 << bit));
    return [`slot ${block * BLOCK_SLOTS + bit}`, group && slotText(group)];
  }));
}

/** @param {Message<'Setting'> | undefined} setting @param {string} name @returns {Keys} */
function settingKeys(setting, name) {
  if (name === 'expiry_paused') return { 'expiry is paused': yesOrNo(Boolean(setting)) };
  if (name === 'homes') return { 'slots may get holders': yesOrNo(Boolean(setting)) };
  return { [words(name)]: setting && [setting.number, setting.text].filter(Boolean).join(', ') };
}

/** @param {Entry} entry @param {Partial<Message<'AuditedRecord'>>} record the one from before or after the change @returns {Keys} */
function keysOf({ kind, key = '', after }, record = {}) {
  /** A build gets a longer name when a namesake comes. @param {Message<'Build'>} build */
  const lastNameOf = build => buildName(after?.service?.builds.find(one => one.key === build.key) ?? build);

  switch (kind) {
    case 'RECORD_KIND_POLICY': return policyKeys(record.policy);
    case 'RECORD_KIND_SILO': return siloKeys(record.silo);
    case 'RECORD_KIND_DRAIN': return drainKeys(record.drain);
    case 'RECORD_KIND_ROLLOUT': return rolloutKeys(record.rollout);
    case 'RECORD_KIND_SERVICE': return serviceKeys(record.service, lastNameOf);
    case 'RECORD_KIND_ACTOR_TYPE': return typeKeys(record.actorType);
    case 'RECORD_KIND_HOMES': return homesKeys(record.homes, parseInt(key, 10));
    case 'RECORD_KIND_SETTING': return settingKeys(record.setting, key);
    default: return {};
  }
}

/** Says why an entry has no changed key. @param {Entry} entry */
function explainNoChange({ event, before, after }) {
  if (event === 'CHANGE_EVENT_CLUSTER_CREATED') return 'the store has lost all records';
  if (before && !after) return 'deleted; it had no keys';
  if (after && !before) return 'created without keys';
  if (after?.silo && !after.silo.scheduling) return 'the entry does not say which field changed'; // as in those stored by 0.10.0
  return 'no key changed';
}

/** One line for each changed key, such as `mode: backward → not set`. @param {Entry} entry */
export function changesOf(entry) {
  const [before, after] = [keysOf(entry, entry.before), keysOf(entry, entry.after)];
  const lines = Object.keys({ ...after, ...before }).flatMap(key => {
    const [from, to] = [before[key] || NOT_SET, after[key] || NOT_SET];
    return from === to ? [] : `${key}: ${from} → ${to}`;
  });
  return lines.length > 0 ? lines : [explainNoChange(entry)];
}

/** The build that an entry about a service has rejected. Each rejection renews `leftAt`. @param {Entry} entry */
export function rejectedBuildOf({ event, before, after }) {
  if (event !== 'CHANGE_EVENT_BUILD_REJECTED') return undefined;
  return after?.service?.builds.find(build => build.standing === 'STANDING_REJECTED' && !before?.service?.builds.some(old => (
    old.key === build.key && standingText(old) === standingText(build) && old.leftAt === build.leftAt)));
}
