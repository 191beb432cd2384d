// What an operator can do with a rollout. If an action moves actors, its dialog shows the tracker's preview.
import { ask } from './answers.js';
import { inCluster, send } from './api.js';
import { isLast, isOpen, lacksApproval, loadsOf, nameOf, nounOf, ownerOf, shareLeftOf, targetOf, waitsForApproval } from './cluster.js';
import { endpointsTable } from './endpoints.js';
import { decisionOf, questionOf } from './findings.js';
import { percent, worded, words } from './format.js';
import { checkbox, whenAnswered } from './parts.js';
import { sentence } from './reach.js';
import { showPreview } from './shares.js';

/** @typedef {Message<'ControlRolloutResponse'>} Controlled */

const ENDPOINTS_AT_FIRST = 5;

/** @param {Rollout} rollout */
const pathOf = rollout => ['actor-types', ownerOf(rollout), 'rollout'];

/** @param {Controlled} answer */
const outcome = ({ rollout, effect }) => `The rollout is ${words(rollout?.state)}.${effect ? ` ${sentence(effect)}` : ''}`;

/** @param {Message<'StartRolloutResponse'>} answer */
export const startedText = ({ rollout }) => `Rollout ${rollout?.number} is ${words(rollout?.state)}.`;

/** @param {Rollout} rollout @param {string} label @param {Sent<'RolloutAction'>} action @param {string} effect @returns {Action} */
const control = (rollout, label, action, effect) => ({
  label, title: `${label} ${nameOf(rollout)}`, effect, outcome,
  deploys: { service: rollout.service, types: rollout.actorTypes.map(type => type.actorType) },
  write(form) {
    if (!isLast(rollout)) throw new Error(`Another rollout of this ${rollout.service ? 'service' : 'type'} has begun. Close this dialog, and look at it.`);
    // The etag keeps an action from meeting another state than the dialog names. A step must not get in the way of a stop,
    // so a stop names only the version.
    const name = label.toLowerCase().replace(' ', '');
    const ifMatch = isOpen(rollout) && ['pause', 'freeze', 'rollback'].includes(name) ? '' : rollout.etag;
    const [version, gradually] = [targetOf(rollout), form.has('gradually')];
    return { method: 'POST', path: pathOf(rollout), body: { action, version, ifMatch, gradually }, command: `rollout ${name}`,
      operands: [ownerOf(rollout)], flags: { version, gradually, 'if-match': ifMatch } };
  },
});

/** Asks the tracker what an action would do. @param {Rollout} rollout @param {Sent<'ControlRolloutRequest'>} request */
function preview(rollout, request) {
  const body = { ...request, version: targetOf(rollout) };
  /** @type {Answer<Controlled> | undefined} */
  const answer = isLast(rollout) ? ask([rollout.number, body], () => send('POST', inCluster(...pathOf(rollout)), body)) : undefined;
  return answer && whenAnswered(answer, shown => showPreview(shown, rollout));
}

/** @param {Rollout} rollout @returns {Action} */
const rollBack = rollout => ({
  ...control(rollout, 'Roll back', 'ROLLOUT_ACTION_ROLL_BACK', `The tracker rejects the ${nounOf(rollout)} ${targetOf(rollout)}. `
    + worded(rollout, `Calls then go to the other silos. If a silo cannot move its running actors, drain it afterwards.${
      rollout.oneWay ? ` This rollout is one-way: the old ${nounOf(rollout)} may be unable to read the saved states.` : ''}`)),
  dangerous: true,
  fields: form => [preview(rollout, { action: 'ROLLOUT_ACTION_PREVIEW_ROLLBACK', gradually: form.has('gradually') }),
    checkbox('gradually', worded(rollout, 'Gradually: move only as many actors as the other silos can carry'))],
});

/** @param {Rollout} rollout @returns {Action} */
const freeze = rollout => ({
  ...control(rollout, 'Freeze', 'ROLLOUT_ACTION_FREEZE',
    `Your reason counts as a finding against the new ${nounOf(rollout)}. The rollout stops until somebody resumes it or rolls back.`),
  needsWhy: true, fields: () => preview(rollout, { action: 'ROLLOUT_ACTION_PREVIEW_FREEZE' }),
});

/** @param {Rollout} rollout */
const nextStep = rollout => rollout.steps[(rollout.step ?? 0) + 1];

/** @param {Rollout} rollout @returns {Action} */
const advance = rollout => ({
  ...control(rollout, 'Advance', 'ROLLOUT_ACTION_ADVANCE', `The rollout ${
    nextStep(rollout) ? `begins its step of ${percent(nextStep(rollout).basisPoints)}` : 'completes'} now, without waiting for evidence.`),
  fields: () => preview(rollout, { action: 'ROLLOUT_ACTION_PREVIEW_ADVANCE', ifMatch: rollout.etag }),
});

/** @param {Rollout} rollout @returns {Action} */
const approve = rollout => ({
  ...control(rollout, 'Approve', 'ROLLOUT_ACTION_APPROVE', `The rollout ${
    nextStep(rollout) ? `goes on to ${percent(nextStep(rollout).basisPoints)}` : 'completes'} when this step has its evidence. A finding still stops it.`),
  awaited: waitsForApproval(rollout), outcome: () => 'The step is approved.',
  fields: () => endpointsTable('Endpoints of the step', rollout, ENDPOINTS_AT_FIRST),
});

/** A finding moves only the actors that the proven silos can carry. A rollback by hand moves the rest. @param {Rollout} rollout an ended one */
function actionsAfterEnd(rollout) {
  if (rollout.state === 'ROLLOUT_STATE_COMPLETED') return isLast(rollout) ? [rollBack(rollout)] : [];
  const mayMoveRest = shareLeftOf(rollout) && loadsOf(rollout).some(load => load.standing === 'STANDING_PROVEN' && load.silos);
  return mayMoveRest ? [{ ...rollBack(rollout), label: 'Move the rest back', title: `Move the rest back from ${nameOf(rollout)}` }] : [];
}

/** Whether it is frozen at its start, because callers would lose their silos. To resume it would lose calls. @param {Rollout} rollout */
export const cutsOffCallers = ({ cutsOffCallers: wouldCutOff, state, decision }) => Boolean(wouldCutOff) && state === 'ROLLOUT_STATE_FROZEN' && !decision;

/** @param {Rollout} rollout @returns {Action} */
const checkAgain = rollout => ({ ...tryBuild(ownerOf(rollout), targetOf(rollout), false), label: 'Check again', title: `Check ${nameOf(rollout)} again`,
  effect: 'The rollout begins if no caller would lose its silos any more.' });

/** The action that the rollout waits for comes first. @param {Rollout} rollout @returns {Action[]} */
export function rolloutActions(rollout) {
  /** @param {string} effect */
  const resume = effect => control(rollout, 'Resume', 'ROLLOUT_ACTION_RESUME', effect);
  if (!isOpen(rollout)) return actionsAfterEnd(rollout);
  if (questionOf(rollout)) return [{ ...rollBack(rollout), awaited: true }, resume(`${decisionOf(rollout)} You accept this change for this release.`)];
  if (cutsOffCallers(rollout)) return [{ ...checkAgain(rollout), awaited: true }, rollBack(rollout)];
  if (rollout.state === 'ROLLOUT_STATE_FROZEN') return [{ ...rollBack(rollout), awaited: true }, resume('The rollout goes on in spite of what stopped it.')];
  const isPaused = rollout.state === 'ROLLOUT_STATE_PAUSED';
  return [
    isPaused && { ...resume('The rollout goes on with its steps.'), awaited: true },
    lacksApproval(rollout) && approve(rollout),
    !isPaused && control(rollout, 'Pause', 'ROLLOUT_ACTION_PAUSE', 'The rollout stays in this step until somebody resumes it.'),
    advance(rollout),
    rollout.onBadVersion !== 'BAD_VERSION_ACTION_ROLL_BACK' && freeze(rollout), // otherwise a freeze is a gradual rollback
    rollBack(rollout),
  ].flatMap(action => action || []);
}

/** @param {string} service @param {string} build @param {boolean} isRejected @returns {Action} */
export const tryBuild = (service, build, isRejected) => ({
  label: isRejected ? 'Roll out again' : 'Roll out', title: `Roll out${isRejected ? ' again:' : ''} ${service} ${build}`,
  dangerous: isRejected, deploys: { service, types: [service] }, outcome: startedText,
  effect: `A new rollout takes the build through the steps of the policy${isRejected ? ', although it was rejected' : ''}.`,
  write: () => ({ method: 'POST', path: ['rollouts'], body: { rollout: { actorTypes: [{ actorType: service }], targetVersion: build } },
    command: 'rollout start', operands: [service, build] }),
});
