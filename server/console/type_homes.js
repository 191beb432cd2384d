// The homes of an actor type: what keeps slots from moving, the load by silo, the hottest slots and actors, and the moves.
import { cancelMove } from './actions.js';
import { askFor } from './answers.js';
import { buttons } from './dialog.js';
import { h } from './dom.js';
import { ago, count, duration, endpoint, number, words } from './format.js';
import { badge, card, command, meter, note, row, siloLink, table, versionChip, whenAnswered } from './parts.js';
import { advice } from './reach.js';
import { to } from './route.js';

/** @typedef {Message<'GetHomesResponse'>} Homes */

const FEW = 10; // rows of a table at first

/** @type {Record<string, string>} */
const REASONS = {
  count: 'The holder had more slots.', load: 'The holder was busier.', unhealthy: 'The holder was unhealthy.',
  leaving: 'The holder was draining or shutting down.', version: 'The slots belong to the version of the target.', operator: 'An operator asked for it.',
};

/** @param {string} [id] */
const silo = id => id ? siloLink(id) : 'an ended process';
/** @param {number} threads */
const loadText = (threads = 0) => `${number(Math.round(threads * 1000) / 10)}%`;
/** @param {string} title @param {string[]} columns @param {Content[][]} rows */
const part = (title, columns, rows) => rows.length > 0 && h('div.part', {}, h('h3', {}, title), table(title, columns, rows, '', FEW));

/** @param {Homes} homes */
const obstacles = ({ waitsFor, blockedLinks }) => [
  waitsFor && h('p.notice.warn', {}, `Slots wait: ${advice(waitsFor)}`),
  part('Blocked links', ['Blocked from', 'To', 'Peer port', 'Why'], blockedLinks.map(({ fromSiloId, toSiloId, address, peerPort, failure }) => [
    silo(fromSiloId), silo(toSiloId), endpoint({ address, port: peerPort }),
    failure === 'MOVE_FAILURE_NO_PROGRESS' ? 'The target answers, but takes no actors.' : 'The target does not answer on this port.']))];

/** @param {Message<'SiloSlots'>} holder */
const holderName = ({ siloId, ended, leaseLeft, suspect, unhealthy, unsaved }) => row(silo(siloId),
  ended && badge(leaseLeft ? `ended, lease over in ${duration(leaseLeft)}` : 'ended'), suspect && badge('suspect'), unhealthy && badge('unhealthy'),
  (unsaved ?? 0) > 0 && badge('saves fail'));

/** @param {Message<'SiloSlots'>} holder */
const slotsText = ({ slots, ...more }) => [number(slots),
  /** @type {const} */ (['leaving', 'arriving', 'pinned']).map(what => more[what] && h('span.muted', {}, `, ${number(more[what])} ${what}`))];

/** The busiest first. @param {string} type @param {Homes} homes */
function holders(type, { silos }) {
  const top = Math.max(...silos.map(one => one.relativeLoad ?? 0));
  /** @param {Message<'SiloSlots'>} holder */
  const loadCells = ({ load, typeLoad, weight, relativeLoad = 0 }) => load === undefined ? ['unknown', '', '', '']
    : [meter(relativeLoad / top, `${relativeLoad.toFixed(2)} ×`), loadText(load), loadText(typeLoad), number(weight)];
  return part(top > 0 ? 'Load by silo' : 'Slots by silo',
    ['Silo', 'Version', 'Slots', ...top > 0 ? ['Against the mean', 'Load', 'Of this type', 'Weight'] : []],
    silos.toSorted((a, b) => (b.relativeLoad ?? 0) - (a.relativeLoad ?? 0))
      .map(one => [holderName(one), one.version && versionChip(type, one.version), slotsText(one), ...top > 0 ? loadCells(one) : []]));
}

/** @param {string} type @param {Homes} homes */
const hottest = (type, { hotActors, hotSlots }) => hotSlots.length + hotActors.length > 0 && h('div.columns.sides', {},
  part('Hottest actors', ['Actor', 'Slot', 'Silo', 'Load'], hotActors.map(({ actorId: id, slot = 0, siloId, load }) => [
    h('a', { href: to('actor', { type, id }) }, id), slot, silo(siloId), loadText(load)])),
  part('Hottest slots', ['Slot', 'Silo', 'Load'], hotSlots.map(({ slot = 0, siloId, load }) => [slot, silo(siloId), loadText(load)])));

/** Overdue moves come first. @param {string} type @param {Homes} homes */
const moveTables = (type, { moves, lastMoves }) => [
  part('Moving now', ['Slot', 'From', 'To', 'State'], moves.toSorted((a, b) => Number(!a.overdue) - Number(!b.overdue))
    .map(({ slot = 0, fromSiloId, toSiloId, overdue, cancelled }) => [slot, silo(fromSiloId), silo(toSiloId),
      row(badge(overdue ? 'overdue' : 'moving'), cancelled ? 'The holder is asked to give up.' : buttons([cancelMove(type, slot)]))])),
  part('Last moves', ['Began', 'From', 'To', 'Size', 'Why'], lastMoves.map(({ beganAt, fromSiloId, toSiloId, slots, reason }) => [
    ago(beganAt), silo(fromSiloId), silo(toSiloId), count(slots, 'slot'), REASONS[words(reason)] ?? words(reason)]))];

/** @param {string} type */
export function homesCard(type) {
  /** @type {Answer<Homes>} */
  const answer = askFor('actor-types', type, 'homes');
  return card('Homes',
    note('Each actor falls into one of 1,024 slots, and runs on the silo that holds the slot. A load of 100% is one thread that is always busy.',
      answer.value?.balance === 'BALANCE_COUNT' && ' The policy balances by count, so load and health move no slots.'),
    whenAnswered(answer, homes => [obstacles(homes), holders(type, homes), hottest(type, homes), moveTables(type, homes)]),
    command('homes', [type]));
}
