// What an operator can do with a build of a service: reject it, or let it skip its steps.
import { ask } from './answers.js';
import { inCluster, send } from './api.js';
import { services } from './builds.js';
import { lastRolloutOfService } from './cluster.js';
import { h } from './dom.js';
import { count } from './format.js';
import { buildLabel, checkbox, field, note, row, whenAnswered } from './parts.js';
import { advice, sentence } from './reach.js';
import { showPreview } from './shares.js';

/** @typedef {import('./builds.js').Service} Service */

/** What all these actions share. @param {Service} service @param {string} label @param {string} done @param {string} [build] */
const control = ({ name, types }, label, done, build = '') => ({
  label, title: `${label}: ${name} ${build}`.trim(), deploys: { service: name, types: types.length > 0 ? types : [name] },
  /** @param {Message<'ControlBuildResponse'>} answer */
  outcome: ({ unchanged, rollout }) => sentence(`${unchanged ? 'nothing was left to do' : done}${
    rollout?.state === 'ROLLOUT_STATE_PAUSED' ? ', and the open rollout is paused' : ''}`),
});

/** @param {Service} service */
const pathOf = service => ['services', service.name, 'builds'];

/** Asks the tracker what the rejection would do. @param {string} service @param {string} build @param {boolean} gradually */
function previewRejection(service, build, gradually) {
  const controlBuild = { service, action: 'BUILD_ACTION_REJECT', build, gradually, why: 'a preview' };
  /** @type {Answer<Message<'CheckChangeResponse'>>} */
  const answer = ask(controlBuild, () => send('POST', inCluster('change-check'), { controlBuild }));
  if (answer.error) return h('p.notice.warn', {}, `There is no preview: ${advice(answer.error.message)}`);

  return whenAnswered(answer, preview => [
    preview.loads.every(load => load.name === build || !load.silos)
      && h('p.notice.bad', {}, 'No other build has a silo that can take the actors. The rejection moves none of them until you start one.'),
    showPreview(preview, lastRolloutOfService(service) ?? { service }),
  ]);
}

/** The dialog may stay open for long, so this shows the build as it is now. @param {string} service @param {string} name @param {boolean} gradually */
function describeRejection(service, name, gradually) {
  const build = services().find(one => one.name === service)?.builds.find(one => one.name === name);
  if (!build) return h('p.notice.warn', {}, `The builds of ${service} have changed. Close this dialog, and look at them again.`);
  return [row(buildLabel(build), note(`on ${count(build.silos.length, 'silo')}`)), previewRejection(service, name, gradually)];
}

/** @param {Service} service @param {string} build @returns {Action} */
export const rejectBuild = (service, build) => ({
  ...control(service, 'Reject', 'the build is rejected', build), dangerous: true, needsWhy: true,
  effect: 'Its actors go to other builds. If it is current, the last proven build takes its place. The open rollout of a later build pauses.',
  fields: form => [
    describeRejection(service.name, build, form.has('gradually')),
    checkbox('gradually', 'Gradually: move only as many actors as the other silos can carry'),
  ],
  write: form => ({ method: 'POST', path: pathOf(service), body: { action: 'BUILD_ACTION_REJECT', build, gradually: form.has('gradually') },
    command: 'rollout reject', operands: [service.name, build], flags: { gradually: form.has('gradually') } }),
});

/** @param {Service} service @param {string} [known] without it, the dialog asks for the build @returns {Action} */
export const skipSteps = (service, known) => ({
  ...control(service, known ? 'Skip steps' : 'Skip for a fix', 'the build skips its steps', known), needsWhy: true,
  effect: 'The build gets all actors as soon as it has the silos, without the times and approvals of its steps. So the guard has little time to '
    + 'judge it. If the build has no silo yet, the skip waits for 30 minutes.',
  fields: () => !known && field(service.record?.rollout ? 'Build' : 'Build (empty: the next new one)', h('input', { name: 'build' })),
  write(form) {
    const build = known ?? String(form.get('build') ?? '').trim();
    if (!build && service.record?.rollout) throw new Error('Name the build of the fix, because another rollout is open.');
    return { method: 'POST', path: pathOf(service), body: { action: 'BUILD_ACTION_SKIP', build },
      command: 'rollout skip', operands: [service.name, build].filter(Boolean) };
  },
});

/** @param {Service} service @returns {Action} */
export const withdrawSkip = service => ({
  ...control(service, 'Withdraw skip', 'the skip is withdrawn'), effect: 'The times and approvals of the remaining steps apply again.',
  write: () => ({ method: 'POST', path: pathOf(service), body: { action: 'BUILD_ACTION_WITHDRAW_SKIP' },
    command: 'rollout skip', operands: [service.name], flags: { withdraw: true } }),
});
