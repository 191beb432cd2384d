// The matrix of silos and actor types: one table for each service, in one box that scrolls. Only the cells in sight are in the document.
import { buildNameOf, buildsBySilo, searchNames, services, versionOf } from './builds.js';
import { crashList, derived, edition, hasLeft, isAlive, isOpen, rollouts, silos, statesOf, zoneOf } from './cluster.js';
import { h, redraw } from './dom.js';
import { emptyList } from './empty.js';
import { age, byName, count, endpoint, endsWithKey, groupBy, number, time } from './format.js';
import { askLoads } from './loads.js';
import {
  badge, card, chip, command, heading, legend, meter, options, search, serviceLink, siloBadges, siloLink, typeLink, versionChip,
} from './parts.js';
import { hasOtherContract } from './problems.js';
import { boundTo, parameter, setParameters, to } from './route.js';
import { searchIn } from './search.js';
import { filterNotes, filterTest, isNarrowed } from './silo_filters.js';
import { stopCheck } from './stop.js';

/** @typedef {import('./builds.js').Service} Service */
/** @typedef {{ key: string, name: string, rows: Silo[], columns: string[][] }} Section the types of a column have the same versions */
/** @typedef {{ name: string, px: number, cell: (silo: Silo) => Content }} Detail a column before those of the types */

const ROW_PX = 34;
const LETTER_PX = 7.5;
const SPARE = 4; // rows and columns that are drawn out of sight, so that the Tab key finds a next row
const STEP_PX = 240; // the drawn cells change only after so much scrolling
const TYPES_APART = 4; // if a service has more types, those with the same versions share a column
const PHONE_PX = 600; // in a narrower window, the silo and its build fill the width
const PHONE_MARGIN_PX = 56; // the margins of the page, and a glimpse of the next column

let drawnFor = '';

/** @param {(silo: Silo) => string | string[]} valuesOf */
const distinct = valuesOf => derived(() => [...new Set(silos().flatMap(valuesOf))].sort(byName));
const allZones = distinct(zoneOf);
const allStates = distinct(statesOf);
const crashedIds = derived(() => new Set(rollouts().filter(isOpen).flatMap(crashList).map(crash => crash.siloId)));

/** @param {{ silo: Silo, service: Service }} member @returns {import('./search.js').Subject} */
const subjectOf = ({ silo, service }) => ({
  types: Object.entries(silo.actorTypeVersions).map(([type, { version }]) => ({ type, version })),
  names: [...searchNames(service), ...[buildNameOf(silo) ?? ''].filter(endsWithKey)], // a plain name may be the version of one type only
  versions: [silo.buildId ?? ''],
  text: [silo.siloId, zoneOf(silo), endpoint(silo), silo.buildId, ...statesOf(silo), ...Object.entries(silo.labels).map(label => label.join('='))].join(' '),
});

/** A silo of a service that names no version offers 0. A column of zeros would look like counts. @param {Silo} silo @param {string} type */
const namesVersion = (silo, type) => versionOf(silo, type) && !(silo.service && versionOf(silo, type) === '0');

/** @param {Silo[]} rows @param {string[]} types */
function columnsOf(rows, types) {
  const filled = types.filter(type => rows.some(silo => namesVersion(silo, type)));
  return [...groupBy(filled, type => filled.length > TYPES_APART ? rows.map(silo => versionOf(silo, type)).join() : type).values()];
}

/** The types that the search names choose the columns. @returns {Section[]} */
function select() {
  const { found, typesAmong } = searchIn(services().flatMap(service => service.silos.map(silo => ({ silo, service }))), subjectOf);
  const passes = filterTest();
  const chosen = found.filter(({ silo, service }) => passes(silo, service.name));
  return [...groupBy(chosen, member => member.service)].map(([{ key, name, types }, members]) => {
    const rows = members.map(member => member.silo);
    return { key, name, rows, columns: columnsOf(rows, parameter('type') ? [parameter('type')] : typesAmong(types)) };
  });
}

const selection = derived(select, () => `${edition} ${location.hash}`);

/** The width of a column that fits the longest of these names, within limits. @param {string[]} names */
const widthFor = names => Math.min(260, 12 + LETTER_PX * names.reduce((most, name) => Math.max(most, name.length), 9));

const isPhone = () => innerWidth < PHONE_PX;

/** Without an id or a service, the versions tell the build. A phone has no room for them. @param {Silo[]} rows @returns {Detail[]} */
function buildColumn(rows) {
  /** @param {Silo} silo */
  const nameOf = silo => (isPhone() ? buildsBySilo().get(silo)?.name : undefined) ?? buildNameOf(silo) ?? '';
  /** @param {Silo} silo */
  const cell = silo => nameOf(silo) && chip(buildsBySilo().get(silo)?.colour ?? 'plain', nameOf(silo));
  return isPhone() || rows.some(nameOf) ? [{ name: 'Build', px: Math.min(16 + widthFor(rows.map(nameOf)), 0.45 * innerWidth), cell }] : [];
}

/** A column is left out if no silo has a value for it. @param {Silo[]} rows @returns {Detail[]} */
function detailsOf(rows) {
  const loadOf = askLoads();
  /** @param {string} name @param {number} px @param {(silo: Silo) => Content} cell */
  const ifAny = (name, px, cell) => rows.some(cell) ? [{ name, px, cell }] : [];
  /** @param {string} name @param {(silo: Silo) => string | undefined} cell */
  const ofText = (name, cell) => ifAny(name, 8 + widthFor(rows.map(silo => cell(silo) ?? '')), cell);
  /** @param {import('./loads.js').Load} load */
  const processor = ({ cpuPercent }) => cpuPercent !== undefined && meter(cpuPercent / 100, `${Math.round(cpuPercent)}%`);
  /** @param {import('./loads.js').Load} load */
  const actors = ({ actors: all }) => all !== undefined && number(all);
  return [
    ...buildColumn(rows),
    { name: 'State', px: 180, cell: silo => [
      hasOtherContract(silo) && [badge('other build'), ' '], isAlive(silo) && crashedIds().has(silo.siloId) && [badge('crashed'), ' '], siloBadges(silo)] },
    ...ofText('Zone', silo => silo.zoneId),
    ...ifAny('Processor', 125, silo => isAlive(silo) && processor(loadOf(silo))), ...ifAny('Actors', 75, silo => isAlive(silo) && actors(loadOf(silo))),
    ...ifAny('Age', 70, silo => isAlive(silo) && h('span', { title: time(silo.registeredAt) }, age(silo.registeredAt))),
  ];
}

/**
 * The rows or columns that are drawn, and how many are left out before and after them.
 * @template T @param {T[]} items @param {number} itemPx @param {number} scrolledPx below 0 if the items begin later @param {number} windowPx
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

/** @param {string} tag @param {number} px */
const gap = (tag, px) => px > 0 && h(tag, { 'aria-hidden': 'true', '--size': `${px}px` });

/** @param {string[]} types */
const othersText = types => types.length > 1 ? ` +${number(types.length - 1)}` : '';

/**
 * @param {Section} section @param {Detail[]} details
 * @param {{ siloPx: number, typePx: number, top: number, left: number }} layout `top` and `left` say how far its versions are scrolled
 */
function serviceTable({ key, name, rows: members, columns: all }, details, { siloPx, typePx, top, left }) {
  const rows = inSight(members, ROW_PX, top, innerHeight);
  const columns = inSight(all, typePx, left, innerWidth);
  /** The last cell takes the room that is left. @param {(types: string[], place: Tag['attributes']) => Tag} cell */
  const cells = cell => [gap('td', columns.before * typePx),
    columns.drawn.map((types, index) => cell(types, { key: `type ${types[0]}`, 'aria-colindex': columns.before + index + details.length + 2 })),
    gap('td', columns.after * typePx), h('td.rest', { 'aria-hidden': 'true' })];
  /** @param {Silo} silo @param {number} index */
  const siloRow = (silo, index) => h(isAlive(silo) ? 'tr' : 'tr.dead', { key: `silo ${silo.siloId}`, 'aria-rowindex': rows.before + index + 2 },
    h('th', { scope: 'row' }, siloLink(silo.siloId)), details.map(({ name: key, cell }) => h('td.detail', { key }, cell(silo))),
    cells(([type], place) => {
      const version = versionOf(silo, type) ?? '';
      return h(version.length * LETTER_PX > typePx - 8 ? 'td.long' : 'td', { title: version, ...place }, version && versionChip(type, version));
    }));
  return h('table', { key, 'aria-label': name, 'aria-rowcount': members.length + 1, 'aria-colcount': all.length + details.length + 1 },
    h('thead', {}, h('tr', { 'aria-rowindex': 1 },
      h('th', { scope: 'col', title: name, '--size': `${siloPx}px` }, h('strong', {}, serviceLink(name)), ` · ${number(members.length)}`),
      details.map(({ name: key, px }) => h('th.detail', { key, scope: 'col', '--size': `${px}px` }, key)),
      cells((types, place) => h('th', { scope: 'col', title: types.join(', '), '--size': `${typePx}px`, ...place }, typeLink(types[0]), othersText(types))))),
    h('tbody', {}, gap('tr', rows.before * ROW_PX), rows.drawn.map(siloRow), gap('tr', rows.after * ROW_PX)));
}

/** A table that is far out of sight is only a gap. @param {Section[]} sections @param {Silo[]} rows of all sections */
function matrix(sections, rows) {
  const [scrollTop, scrollLeft] = scrolled();
  drawnFor = [scrollTop, scrollLeft].join();
  const details = detailsOf(rows);
  const siloPx = Math.min(isPhone() ? innerWidth - PHONE_MARGIN_PX - details[0].px : Infinity,
    30 + widthFor([...rows.map(silo => silo.siloId), ...sections.map(section => `${section.name} · ${section.rows.length}`)]));
  const typePx = widthFor(sections.flatMap(section => section.columns.map(types => types[0] + othersText(types))));
  const beforePx = details.reduce((sum, { px }) => sum + px, siloPx);
  const sizes = { '--size': `${ROW_PX}px`, '--width': `${beforePx + typePx * Math.max(...sections.map(section => section.columns.length))}px` };
  let end = 0;
  return h('div.matrix', { tabindex: 0, role: 'group', 'aria-label': 'Versions by silo and actor type', onscroll, ...sizes },
    sections.map(section => {
      const [top, px] = [scrollTop - end, (section.rows.length + 1) * ROW_PX];
      end += px;
      return top > px + STEP_PX || -top > innerHeight + 2 * STEP_PX ? gap('div', px)
        : serviceTable(section, details, { siloPx, typePx, top, left: scrollLeft - beforePx });
    }));
}

/** @param {string} name @param {string[]} values */
const filter = (name, values) => h('select', { 'aria-label': name, ...boundTo(name) },
  h('option', { value: '' }, `Every ${name}`), options([...values, parameter(name)].filter(Boolean)));

export function silosView() {
  const rows = selection().flatMap(section => section.rows);
  const ids = rows.filter(isAlive).map(silo => silo.siloId);
  const left = services().filter(({ name }) => [name, ''].includes(parameter('service'))).flatMap(service => service.silos).filter(hasLeft).length;
  const mayAsk = ids.length > 0 && ids.length < silos().filter(isAlive).length;
  const asks = mayAsk && parameter('stop') !== '';
  return [
    heading('Silos', search('Silo, service, type, version or label'),
      filter('service', services().map(service => service.name)), filter('zone', allZones()), filter('state', allStates())),
    filterNotes(),
    h('div.row.heading', {}, h('p.muted', { role: 'status' }, `${number(rows.length)} of ${count(silos().length, 'silo')}`,
      left > 0 && [' · ', h('a', { href: to('silos', { service: parameter('service'), state: 'left' }) }, `${number(left)} stopped in order`)]),
      mayAsk && h('button', { 'aria-expanded': String(asks), onclick: () => setParameters({ stop: asks ? '' : 'yes' }) }, 'May I stop these?'), legend()),
    asks && card(`May I stop ${count(ids.length, 'silo', 'silos together')}?`, stopCheck(ids), command('silo can-stop', ids)),
    rows.length > 0 ? matrix(selection(), rows) : emptyList('silo', isNarrowed()),
  ];
}
