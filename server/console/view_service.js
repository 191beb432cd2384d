// The page of a service: its problems, its builds and silos with their recent calls, and its releases.
import { rejectBuild, skipSteps, withdrawSkip } from './build_actions.js';
import { runningBuilds, services } from './builds.js';
import { isOpen, lastRolloutOfService, rollouts } from './cluster.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { age, count, time, worded } from './format.js';
import { buildLabel, card, chip, command, heading, note, row, table } from './parts.js';
import { isAboutActors, problems, problemsCard } from './problems.js';
import { callsOf, hasCalls, showCalls, worstFirst } from './recent_calls.js';
import { tryBuild } from './rollout_actions.js';
import { parameter, to } from './route.js';
import { shareMeter } from './shares.js';
import { tiles } from './tiles.js';
import { policyCard } from './type_policy.js';
import { endedRollouts, openRollout } from './view_rollouts.js';
import { loadText, runsSince, typeLinks } from './view_services.js';

/** @typedef {import('./builds.js').Service} Service */
/** @typedef {import('./builds.js').Build} Build */

const FEW = 8; // builds are shown at first

/** @param {Service} service @param {Build} build @param {boolean} hasOpenRollout @returns {Action[]} */
const buildActions = (service, { name, standing, silos }, hasOpenRollout) => [
  !hasOpenRollout && silos.length > 0 && (standing === 'rejected' || standing === 'untried') && tryBuild(service.name, name, standing === 'rejected'),
  silos.length > 0 && standing !== 'rejected' && standing !== 'current' && skipSteps(service, name),
  standing !== 'rejected' && (standing !== 'current' || service.builds.some(other => other.standing === 'proven')) && rejectBuild(service, name),
].flatMap(action => action || []);

/** @param {Service} service @param {boolean} hasOpenRollout */
function buildsCard(service, hasOpenRollout) {
  const { name, builds, record } = service;
  const hasSkip = problems().some(({ kind, subject }) => kind === 'PROBLEM_KIND_SKIP_ORDERED' && subject === name);
  const isCalled = hasCalls(callsOf(service.silos));
  const runningFirst = builds.toSorted((a, b) => Number(b.silos.length > 0) - Number(a.silos.length > 0));
  const rows = (builds.length > FEW ? runningFirst : builds).map(build => [
    row(buildLabel(build)),
    ...record ? [shareMeter(build.basisPoints)] : [],
    h('a', { href: to('silos', { service: name, build: build.key }) }, count(build.silos.length, 'silo')),
    ...isCalled ? [build.silos.length > 0 && showCalls(callsOf(build.silos))] : [],
    row(loadText(build.silos), build.silos.length > 0 && h('span.muted', { title: time(runsSince(build)) }, `up ${age(runsSince(build))}`),
      record && buttons(buildActions(service, build, hasOpenRollout)))]);
  return card('Builds', h('div.shares', {}, table('Builds',
    ['Build', ...record ? [worded(lastRolloutOfService(name), 'Share of the actors')] : [], 'Alive', ...isCalled ? ['Last minute'] : [], 'Activity'],
    rows, 'No silo runs.', FEW)), record && buttons([hasSkip ? withdrawSkip(service) : skipSteps(service)]));
}

/** @param {Service} service @param {Build} build */
function silosOfBuild(service, { key, name, colour, silos }) {
  const isCalled = hasCalls(callsOf(silos));
  return h(`div.side.${colour}`, {},
    row(chip(colour, name), note(`${count(silos.length, 'silo')} alive`, isCalled && ', with the calls of the last minute')),
    tiles(worstFirst(silos), new Map(), { service: service.name, build: key }, silo => isCalled && showCalls(callsOf([silo]))));
}

/** @param {Service} service */
const silosCard = service => runningBuilds(service).length > 0 && card('Silos', h('div.columns.sides', {},
  runningBuilds(service).slice(0, FEW).map(build => silosOfBuild(service, build))));

export function serviceView() {
  const service = services().find(one => one.name === parameter('name'));
  if (!service) return [heading('Unknown service'), note(`This cluster has no service "${parameter('name')}".`)];
  const { name, types, record } = service;
  const releases = rollouts().filter(rollout => record ? rollout.service === name
    : !rollout.service && rollout.actorTypes.some(type => types.includes(type.actorType)));
  const [open, ended] = [releases.filter(isOpen), releases.filter(rollout => !isOpen(rollout))];
  const ids = new Set(service.silos.map(silo => silo.siloId));
  const own = problems().filter(problem => isAboutActors(problem) ? [name, ...types].includes(problem.subject ?? '') : problem.siloIds.some(id => ids.has(id)));
  return [
    heading(name, typeLinks(service)),
    !record && note('The tracker does not guard this as a service. The console has grouped these silos by their names and actor types.'),
    problemsCard('What concerns this service', own, { hasButtons: open.length === 0 }),
    open.map(openRollout),
    buildsCard(service, open.length > 0),
    silosCard(service),
    record && policyCard(name, false),
    card('Past releases', ended.length > 0 ? endedRollouts(ended) : note('The tracker remembers none.')),
    record && command('services', [name]),
  ];
}
