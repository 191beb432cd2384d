// The buttons of actions, and the dialog that says what an action does before it is done.
import { renewAnswers } from './answers.js';
import { inCluster, Refusal, send } from './api.js';
import { identity } from './cluster.js';
import { h, redraw } from './dom.js';
import { patternOf } from './format.js';
import { askHarms, harmsNotice, hasNewHarm } from './harms.js';
import { command, failure, field, note } from './parts.js';
import { advice, sentence } from './reach.js';

const OUTCOME_MS = 6000;

/**
 * @typedef {{ action: Action, form: FormData, shown?: boolean, busy?: boolean, error?: string,
 *   harms?: Message<'Harm'>[], check?: Promise<void> }} Open
 * `harms` is missing until a check has succeeded. `check` is there while one runs.
 */
/** @type {Open | undefined} */
let open;
/** @typedef {{ title: string, warnings: string[] }} Outcome */
/** @type {Outcome | undefined} */
let outcome;
let lastWho = '';

const element = () => /** @type {HTMLDialogElement} */ (document.querySelector('dialog'));

/** @param {Open} state */
function beginCheck(state) {
  if (!state.action.change) return;
  state.check = askHarms(state.action.change).then(harms => {
    Object.assign(state, { harms: harms ?? state.harms, check: undefined });
    redraw();
  });
}

/** Whether the operator has seen all harms. A dialog may have been open for long, so this repeats a check that has succeeded. @param {Open} state */
async function hasSeenHarms(state) {
  const seen = state.harms;
  if (seen) beginCheck(state);
  await state.check;
  return !hasNewHarm(state.harms ?? [], seen ?? []);
}

/** @param {Action} action */
function begin(action) {
  open = { action, form: new FormData() };
  beginCheck(open);
  redraw();
}

/** A dialog belongs to the view that opened it. Call this when the operator leaves that view. */
export function closeDialog() {
  open = undefined;
  element()?.close();
  redraw();
}

/** If the fields have other values than at the last look, the dialog is drawn again. */
function readForm() {
  const form = new FormData(element().querySelector('form') ?? undefined);
  if (!open || JSON.stringify([...form]) === JSON.stringify([...open.form])) return;
  Object.assign(open, { form, error: undefined });
  redraw();
}

/** Call it after each drawing, because a drawing may fill in fields. */
export function settleDialog() {
  if (!open || !element()) return;
  if (!open.shown) element().showModal();
  open.shown = true;
  readForm();
}

/** @param {string} patterns with commas between them; `*` stands for any characters @param {string} name */
const fits = (patterns, name) => patterns.split(',').some(pattern => new RegExp(`^${pattern.split('*').map(patternOf).join('.*')}$`, 's').test(name));

/** @param {Action} action */
function isAllowed({ deploys }) {
  const { role, deploys: grants = [] } = identity().value ?? {};
  /** @param {'silos' | 'types'} kind */
  const fitAll = kind => (deploys?.[kind] ?? []).every(name => grants.some(grant => fits(grant[kind], name)));
  const fitsService = grants.some(grant => deploys?.service && fits(grant.services ?? '', deploys.service));
  return role === 'admin' || (role === 'deployer' && deploys !== undefined && fitAll('silos') && (fitsService || fitAll('types')));
}

/** @param {Action} action */
const buttonOf = ({ dangerous, awaited }) => `button${dangerous ? '.danger' : ''}${awaited ? '.primary.large' : ''}`;

/** Callers get only the buttons that their credential allows. @param {Action[]} actions */
export const buttons = (actions = []) => actions.some(isAllowed) && h('div.row.actions', {},
  actions.filter(isAllowed).map(action => h(buttonOf(action),
    { key: action.title, 'aria-label': action.title, onclick: () => begin(action) }, action.label)));

/** @param {Outcome | undefined} shown */
function tell(shown) {
  outcome = shown;
  if (shown?.warnings.length === 0) setTimeout(() => outcome === shown && tell(undefined), OUTCOME_MS);
  redraw();
}

/** @param {Open} state @returns {Write | Error} */
function writeOf({ action, form }) {
  try {
    const write = action.write(form);
    const [who, why] = ['who', 'why'].map(name => String(form.get(name) ?? ''));
    if (action.needsWhy && !why.trim()) throw new Error('Give a reason.');
    return { ...write, body: { ...write.body, who: who || 'console', why }, flags: { ...write.flags, who, why } };
  } catch (error) {
    return /** @type {Error} */ (error);
  }
}

/** @param {Open} state @param {Write} write */
async function sendWrite(state, write) {
  lastWho = String(state.form.get('who') ?? '');
  try {
    const answer = await send(write.method, inCluster(...write.path), write.body ?? {});
    if (open === state) element().close();
    const { outcome: describe = () => `Done: ${state.action.title}` } = state.action;
    tell({ title: answer.unchanged ? 'Nothing had to change.' : describe(answer), warnings: answer.warnings?.map(sentence) ?? [] });
  } catch (error) {
    state.error = error instanceof Refusal ? error.message
      : 'The tracker did not answer. It may have made the change, so look at the audit log before you try again.';
    if (open !== state) tell({ title: `Failed: ${state.action.title}`, warnings: [advice(state.error)] });
  }
  renewAnswers('change');
}

/** If the operator closes the dialog during the check, nothing changes. @param {Open} state */
async function submit(state) {
  const write = writeOf(state);
  redraw();
  state.error = write instanceof Error ? write.message : undefined;
  if (write instanceof Error || state.busy) return;

  state.busy = true;
  if (await hasSeenHarms(state) && open === state) await sendWrite(state, write);
  state.busy = false;
  redraw();
}

/** @param {Open} state */
function form(state) {
  const { action, harms = [] } = state;
  const write = writeOf(state);
  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    submit(state);
  }
  return h('form', { key: action.title, oninput: readForm, onsubmit },
    h('h2', { id: 'action' }, action.title), h('p', {}, action.effect), action.fields?.(state.form),
    h('div', {}, harmsNotice(harms), state.check && !state.harms && h('p.muted', { 'aria-busy': 'true' }, 'Checking the callers…')),
    h('div.row', {}, field(action.needsWhy ? 'Why' : 'Why (optional, for the audit log)', h('input', { name: 'why', autocomplete: 'off' })),
      !identity().value?.name && field('Your name (optional)', h('input', { name: 'who', defaultValue: lastWho }))),
    write instanceof Error ? !state.error && note(write.message) : command(write.command, write.operands, write.flags),
    state.error && failure(state.error),
    h('div.row.actions', {}, h('button', { type: 'button', onclick: () => element().close() }, 'Close'),
      h(action.dangerous || harms.length > 0 ? 'button.primary.danger' : 'button.primary', { 'aria-disabled': state.busy }, action.label)));
}

/** The browser sends this event a frame later. By then, the operator may have begun another action. */
function onclose() {
  if (!open?.shown || element().open) return;
  open = undefined;
  redraw();
}

export const dialog = () => [
  h('dialog', { 'aria-labelledby': open && 'action', onclose }, open && form(open)),
  h('div.outcome', { role: 'status' }, outcome && h(`div.notice.${outcome.warnings.length > 0 ? 'warn' : 'good'}`, {},
    h('strong', {}, outcome.title), outcome.warnings.map(warning => h('p', {}, warning)),
    outcome.warnings.length > 0 && h('button', { onclick: () => tell(undefined) }, 'Dismiss'))),
];
