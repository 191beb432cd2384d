// The matrix of silos and actor types. Only the cells in sight are in the document.
import { derived, isAlive, silos, statesOf, zoneOf } from './cluster.js';
import { h, redraw } from './dom.js';
import { byName, count, endpoint, number } from './format.js';
import { badge, card, command, heading, legend, note, options, search, siloBadges, siloLink, versionChip } from './parts.js';
import { hasOtherBuild } from './problems.js';
import { boundTo, parameter, searchWords, setParameters } from './route.js';
import { stopCheck } from './stop.js';

const ROW_PX = 34;
const LETTER_PX = 7.5;
const SPARE = 4; // rows and columns that are drawn out of sight, so that the Tab key finds a next row
const STEP_PX = 240; // the drawn cells change only after so much scrolling

let drawnFor = '';

/** @param {(silo: Silo) => string | string[]} valuesOf */
const distinct = valuesOf => derived(() => [...new Set(silos().flatMap(valuesOf))].sort(byName));
const allTypes = distinct(silo => Object.keys(silo.actorTypeVersions));
const allZones = distinct(zoneOf);
const allStates = distinct(statesOf);

/** @param {Silo} silo */
const textOf = silo => [silo.siloId, zoneOf(silo), endpoint(silo), ...statesOf(silo),
  ...Object.entries(silo.labels).map(label => label.join('='))].join(' ').toLowerCase();

/** Words that are part of a type's name choose the columns. A silo must have each word, in its own text or in these columns. */
function select() {
  const [wanted, zone, state] = [searchWords(), parameter('zone'), parameter('state')];
  const named = allTypes().filter(type => wanted.some(word => !/^[\d.]+$/.test(word) && type.toLowerCase().includes(word)));
  const types = named.length > 0 ? named : allTypes();
  /** @param {Silo} silo @param {string} word */
  const has = (silo, word) => textOf(silo).includes(word) || named.some(type => silo.actorTypeVersions[type]?.version && type.toLowerCase().includes(word))
    || types.some(type => silo.actorTypeVersions[type]?.version?.toLowerCase().startsWith(word));
  const rows = silos().filter(silo => (!zone || zoneOf(silo) === zone) && (!state || statesOf(silo).includes(state))
    && wanted.every(word => has(silo, word)));
  return { types, rows };
}

/** The width of a column that fits the longest of these names, within limits. @param {string[]} names */
const widthFor = names => Math.min(260, 12 + LETTER_PX * names.reduce((most, name) => Math.max(most, name.length), 9));

/**
 * The rows or columns that are drawn, and how many are left out before and after them.
 * @template T @param {T[]} items @param {number} itemPx @param {number} scrolledPx @param {number} windowPx
 */
function inSight(items, itemPx, scrolledPx, windowPx) {
  const most = Math.ceil((windowPx + STEP_PX) / itemPx) + SPARE;
  const before = Math.max(0, Math.min(Math.floor(scrolledPx / itemPx) - SPARE, items.length - most));
  return { before, drawn: items.slice(before, before + most), after: items.length - before - most };
}

function scrolled() {
  const { scrollTop = 0, scrollLeft = 0 } = document.querySelector('.matrix') ?? {};
  return [scrollTop, scrollLeft].map(px => px - px % STEP_PX);
}

const onscroll = () => scrolled().join() === drawnFor || redraw();

/** @param {Silo[]} silos @param {string[]} types */
function matrix(silos, types) {
  const [scrollTop, scrollLeft] = scrolled();
  drawnFor = [scrollTop, scrollLeft].join();
  const typePx = widthFor(types);
  const rows = inSight(silos, ROW_PX, scrollTop, innerHeight);
  const columns = inSight(types, typePx, scrollLeft, innerWidth);
  /** @param {string} tag @param {number} px */
  const gap = (tag, px) => px > 0 && h(tag, { 'aria-hidden': 'true', '--size': `${px}px` });
  /** @param {(type: string, place: Tag['attributes']) => Tag} cell */
  const cells = cell => [gap('td', columns.before * typePx),
    columns.drawn.map((type, index) => cell(type, { key: `type ${type}`, 'aria-colindex': columns.before + index + 4 })), gap('td', columns.after * typePx)];
  /** @param {string} name @param {Tag['attributes']} place @param {number} px */
  const head = (name, place, px = typePx) => h('th', { scope: 'col', title: name, '--size': `${px}px`, ...place }, name);
  /** @param {Silo} silo @param {number} index */
  const siloRow = (silo, index) => h(isAlive(silo) ? 'tr' : 'tr.dead', { key: `silo ${silo.siloId}`, 'aria-rowindex': rows.before + index + 2 },
    h('th', { scope: 'row' }, siloLink(silo.siloId)),
    h('td', {}, hasOtherBuild(silo) && [badge('other build'), ' '], siloBadges(silo)), h('td', {}, silo.zoneId),
    cells((type, place) => {
      const version = silo.actorTypeVersions[type]?.version;
      return h(version?.length * LETTER_PX > typePx - 8 ? 'td.long' : 'td', { title: version, ...place }, version && versionChip(type, version));
    }));
  return h('div.matrix', { tabindex: 0, role: 'group', 'aria-label': 'Versions by silo and actor type', onscroll, '--size': `${ROW_PX}px` },
    h('table', { 'aria-rowcount': silos.length + 1, 'aria-colcount': types.length + 3 },
      h('thead', {}, h('tr', { 'aria-rowindex': 1 },
        head('Silo', {}, 30 + widthFor(silos.map(silo => silo.siloId))), head('State', {}, 180), head('Zone', {}, 115), cells(head))),
      h('tbody', {}, gap('tr', rows.before * ROW_PX), rows.drawn.map(siloRow), gap('tr', rows.after * ROW_PX))));
}

/** @param {string} name @param {string[]} values */
const filter = (name, values) => h('select', { 'aria-label': name, ...boundTo(name) },
  h('option', { value: '' }, `Every ${name}`), options([...values, parameter(name)].filter(Boolean)));

export function silosView() {
  const { types, rows } = select();
  const ids = rows.filter(isAlive).map(silo => silo.siloId);
  const mayAsk = ids.length > 0 && rows.length < silos().length;
  const asks = mayAsk && parameter('stop') !== '';
  return [
    heading('Silos', search('Silo, type, version or label'), filter('zone', allZones()), filter('state', allStates())),
    h('div.row.heading', {}, h('p.muted', { role: 'status' }, `${number(rows.length)} of ${count(silos().length, 'silo')}`),
      mayAsk && h('button', { 'aria-expanded': String(asks), onclick: () => setParameters({ stop: asks ? '' : 'yes' }) }, 'May I stop these?'), legend()),
    asks && card(`May I stop ${count(ids.length, 'silo', 'silos together')}?`, stopCheck(ids), command('silo can-stop', ids)),
    rows.length > 0 ? matrix(rows, types) : card('No silo matches', note('Search for less, or choose every zone and state.')),
  ];
}
