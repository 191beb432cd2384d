// The pieces that several views use.
import { clusterName } from './api.js';
import { statesOf, versionsByType, wasRolledBack } from './cluster.js';
import { h } from './dom.js';
import { FINDING_KINDS } from './finding_kinds.js';
import { endsWithKey, number, shellWord, versionKey, words } from './format.js';
import { advice, reachFlags } from './reach.js';
import { boundTo, parameter, setParameters, to } from './route.js';

const ROWS_AT_ONCE = 100;
const CHIP_LETTERS = 12; // a longer name may be cut off
const COMMAND_LETTERS = 300; // a longer command gets a box that scrolls

/** @type {Record<string, Tone>} */
const TONES = {
  active: 'good', completed: 'good', safe: 'good', empty: 'good', 'not worse': 'good', current: 'good', live: 'good',
  joining: 'busy', running: 'busy', draining: 'busy', staged: 'busy', 'shutting down': 'busy',
  announced: 'busy', unreachable: 'busy', emptying: 'busy', moving: 'busy', overdue: 'bad', 'target of a rollout': 'busy',
  cordoned: 'held', unhealthy: 'warn', paused: 'warn', degraded: 'warn', 'rolled back': 'warn', forced: 'warn', 'other build': 'bad',
  suspect: 'bad', frozen: 'bad', blocked: 'bad', 'timed out': 'bad', lost: 'bad',
  'gets no silo': 'bad', stalled: 'warn', 'under suspicion': 'warn', 'waits for approval': 'warn', 'few votes': 'warn',
  crashed: 'bad', 'fell silent': 'bad', silent: 'warn', 'saves fail': 'warn', 'rollout running': 'busy', 'rollout paused': 'warn', 'rollout frozen': 'bad',
  "the type's policy": 'busy', "the service's policy": 'busy', target: 'busy', rejected: 'bad', dead: 'bad',
  ...Object.fromEntries(Object.entries(FINDING_KINDS).filter(([, kind]) => kind).map(([verdict]) => [words(verdict), 'bad'])),
};

/** @type {Record<string, string>} */
const REASONS = {
  'not active': 'It is joining or shutting down.', version: 'The policy does not accept its version for this caller.',
  prerelease: 'Its version is a pre-release.', fingerprint: 'It has another contract.', selector: 'The selector of the policy prefers other versions.',
  rollout: 'The actor belongs to another version.', 'state schema': 'It cannot read the saved states.',
  labels: 'It lacks a label that the caller asks for.',
  'unknown type': 'No silo has this type.', 'no compatible version': 'No silo has a version that the policy accepts for this caller.',
  'all draining': 'All silos with a compatible version are draining.', 'all staged': 'All silos with a compatible version are staged.',
  'all dead': 'All silos with a compatible version are dead.', 'none eligible': 'The silos that could serve it are cordoned or not active.',
  'no home': 'No living silo holds its slot. The tracker gives the slot away when no earlier lease can hold.',
  'no matching labels': 'No silo with a compatible version has all labels that the caller asks for.',
};

/** Why a find is empty, or why it leaves a silo out. @param {string} [name] */
export const emptyReason = name => REASONS[words(name)] ?? `It is ${words(name)}.`;

/** A sentence with the versions of the type's living silos, or nothing. @param {string} type */
export function livingVersions(type) {
  const living = (versionsByType().get(type) ?? []).filter(one => one.silos);
  const names = living.map(one => `${one.version}${one.eligibleSilos ? '' : ' (no eligible silo)'}`);
  return names.length > 0 && `Silos offer ${names.join(', ')}.`;
}

/** @param {string} state */
export const toneOf = state => TONES[state] ?? 'plain';
/** @param {string} state */
export const badge = state => h(`span.badge.${toneOf(state)}`, {}, state);
/** @param {Silo} silo */
export const siloBadges = silo => statesOf(silo).map(state => [badge(state), ' ']);
/** @param {string} id */
export const siloLink = id => h('a', { href: to('silo', { id }), title: id }, id);
/** @param {string} name */
export const typeLink = name => h('a', { href: to('type', { name }) }, name);
/** @param {string} name */
export const serviceLink = name => h('a', { href: to('service', { name }) }, name);
/** @param {Content[]} text */
export const note = (...text) => h('p.muted', {}, text);
/** @param {Content[]} content */
export const row = (...content) => h('div.row', {}, content);
/** @param {Content} title @param {Content[]} tools */
export const heading = (title, ...tools) => h('div.row.heading', {}, h('h1', {}, title), tools);
/** @param {string} title @param {Content[]} content */
export const card = (title, ...content) => h('section.card', {}, h('h2', {}, title), content);
/** @param {string} label @param {Content} control */
export const field = (label, control) => h('label.field', {}, h('span', {}, label), control);
/** @param {string} name @param {string} label @param {Tag['attributes']} more */
export const checkbox = (name, label, more = {}) => h('label.check', { key: label }, h('input', { type: 'checkbox', name, ...more }), label);
/** @param {string[]} values */
export const options = values => values.map(value => h('option', { value, key: value }, value));
/** @param {string} hint */
export const search = hint => h('input', { type: 'search', 'aria-label': 'Search', placeholder: hint, ...boundTo('q') });
/** @param {string} message */
export const failure = message => h('p.notice.bad', { role: 'alert' }, advice(message));
/** @param {string[]} texts */
export const warningNotices = texts => texts.map(text => h('p.notice.warn', {}, text));

/** The class with the colour of a version: rejected, current, or a shade of newer or older. @param {string} type @param {string} version */
export function colourOf(type, version) {
  if (wasRolledBack(type, version)) return 'rejected';
  const all = versionsByType().get(type) ?? [];
  let index = all.findIndex(other => other.version === version);
  if (index < 0) index = all.findIndex(other => versionKey(other.version) === versionKey(version));
  const current = all.findIndex(other => other.state === 'VERSION_STATE_CURRENT');
  if (index < 0 || current < 0) return 'plain';
  return index === current ? 'current' : `${index < current ? 'newer' : 'older'}${(Math.abs(index - current) - 1) % 3}`;
}

/** The class with the colour of a build. @param {string} standing */
export const standingColour = standing => ({ target: 'newer0', untried: 'newer2', proven: 'older0' })[standing] ?? standing;

/** The name of a build or a version. If only its end tells it from another one, it is not cut off. @param {string} colour @param {string} name */
export const chip = (colour, name = '') => h(`span.version.${colour}${endsWithKey(name) ? '.whole' : ''}`,
  { title: name.length > CHIP_LETTERS && name }, name);

/** Stands beside the chip of a build, because a chip cuts a long name off. @param {string} [version] */
export const versionNote = version => version && h('span.muted', {}, ` (${version})`);

/** A build's name, version and standing. @param {import('./builds.js').Build} build */
export const buildLabel = ({ colour, name, shownVersion, standing }) => [chip(colour, name), versionNote(shownVersion), standing && badge(standing)];

/** @param {string} type @param {string} version */
export const versionChip = (type, version = '') => chip(colourOf(type, version), version);

/** @param {Message<'ActorTypeVersion'>} entry */
export const versionState = ({ actorType, version, state }) => badge(
  wasRolledBack(actorType, version) ? 'rejected' : words(state).replace('ramping', 'target of a rollout'));

/** A small bar beside a number. @param {number} part from 0 to 1 @param {string} text */
export const meter = (part, text) => h('span.meter', { '--done': part }, text);

export const legend = () => row(h('span.key.older0', {}, 'older'), h('span.key.current', {}, 'current'), h('span.key.newer0', {}, 'newer'),
  h('span.key.rejected', {}, 'rejected'), h('span.key.plain', {}, 'not offered'));

/** A stacked bar, with a link for each part below it. @param {{ colour: string, size: number, text: string, href: string }[]} parts */
export const bar = parts => h('div', {},
  h('div.bar', {}, parts.filter(part => part.size > 0).map(part => h(`span.${part.colour}`, { '--size': part.size }))),
  row(parts.map(({ colour, href, text }) => h(`a.key.${colour}`, { href }, text))));

/**
 * The first items of a long list, and a button that shows more. The address records that for each list by its label.
 * @template T @param {string} label @param {T[]} items @param {number} atFirst so many items
 */
export function firstOf(label, items, atFirst = ROWS_AT_ONCE) {
  const name = `rows of ${label}`;
  const most = Number(parameter(name)) || atFirst;
  const more = items.length > most && row(h('button', { type: 'button', onclick: () => setParameters({ [name]: `${most * 2}` }) }, 'Show more'),
    note(`${number(most)} of ${number(items.length)}`));
  return { shown: items.slice(0, most), more };
}

/** A narrow window has no row of headers, so it shows the name of the column in each cell. @param {string} column @param {Content} content */
export const cell = (column, content) => h('td', { 'data-column': column }, content);

/** @param {string} label @param {string[]} columns @param {Tag[]} rows */
export const tableOf = (label, columns, rows) => h('div.scroll', { tabindex: 0, role: 'group', 'aria-label': label }, h('table', {},
  h('thead', {}, h('tr', {}, columns.map(column => h('th', { scope: 'col' }, column)))), h('tbody', {}, rows)));

/** @param {string} label @param {string[]} columns @param {Content[][]} rows @param {string} [ifEmpty] @param {number} [atFirst] so many rows */
export function table(label, columns, rows, ifEmpty, atFirst) {
  if (rows.length === 0) return ifEmpty && note(ifEmpty);
  const { shown, more } = firstOf(label, rows, atFirst);
  return [tableOf(label, columns, shown.map(cells => h('tr', {}, cells.map((content, index) => cell(columns[index], content))))), more];
}

/** Names and values. Those without a value are left out. @param {Record<string, Content>} values */
export const facts = values => h('dl', {},
  Object.entries(values).map(([name, value]) => value && [h('dt', {}, name), h('dd', {}, value)]));

/** The words that follow a version or a caller's name, such as " with gpu,tier=gold". Empty if there are no labels. @param {string[]} labels */
export const withLabels = (labels = []) => labels.length > 0 ? ` with ${labels.join(',')}` : '';

/** @param {Message<'Caller'>[]} callers */
export const callerList = callers => callers
  .map(({ name, labels, finds, unserved }) => `${name ?? 'unnamed'}${withLabels(labels)} (${number(finds)}${unserved ? `, ${words(unserved)}` : ''})`)
  .join(', ');

/** What the callers of this entry asked for beside the type. @param {Message<'ActorTypeVersion'>} entry */
export const askedFor = ({ version, range, rest }) => version ?? range ?? (rest ? 'too many to keep apart' : 'any version');

/** @template T @param {Answer<T>} answer @param {(value: T) => Content} show */
export function whenAnswered({ value, error }, show) {
  if (error) return failure(error.message);
  return value ? show(value) : h('p.muted', { 'aria-busy': 'true' }, 'Loading…');
}

/** @param {NonNullable<Write['flags']>} flags */
const flagWords = flags => Object.entries(flags).flatMap(([flag, value]) => {
  if (!value) return [];
  return typeof value === 'string' ? `--${flag}${value.startsWith('-') ? '=' : ' '}${shellWord(value)}` : `--${flag}`;
});

/** A command of qvtctl, quoted for bash and zsh. @param {string} name @param {string[]} operands @param {Write['flags']} flags */
export function command(name, operands = [], flags = {}) {
  const given = [...flagWords(flags), ...reachFlags(), ...flagWords({ cluster: clusterName !== 'default' && clusterName })];
  const quoted = operands.map(shellWord);
  const rest = operands.some(word => word.startsWith('-')) ? [...given, '--', ...quoted] : [...quoted, ...given];
  return commandBox(['qvtctl', name, ...rest].join(' '));
}

/** @param {string} text a command that is ready for a shell, or another text to copy */
export function commandBox(text) {
  /** @param {{ target: HTMLElement }} event */
  const copy = ({ target }) => navigator.clipboard.writeText(text).then(() => target.classList.add('done'));
  return h('div.command', {}, h('code', { tabindex: text.length > COMMAND_LETTERS && 0 }, text),
    navigator.clipboard && h('button', { type: 'button', key: text, onclick: copy }, 'Copy'));
}
