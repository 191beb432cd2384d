// Shows silos with their versions. The matrix has one table for each service, in one box that scrolls, and only the cells in sight
// are in the document. A phone gets a plain list instead.
import { buildNameOf, buildsBySilo, versionOf } from './builds.js';
import { crashList, derived, isAlive, isOpen, rollouts } from './cluster.js';
import { h, redraw } from './dom.js';
import { age, count, number, time } from './format.js';
import { askLoads } from './loads.js';
import { badge, cell, chip, firstOf, meter, note, row, serviceLink, siloBadges, siloLink, tableOf, typeLink, versionChip } from './parts.js';
import { hasOtherContract } from './problems.js';

/** @typedef {{ key: string, name: string, rows: Silo[], columns: string[][] }} Section the types of a column have the same versions */
/** @typedef {{ name: string, px: number, show: (silo: Silo) => Content }} Detail a column before those of the types */

const ROW_PX = 34;
const LETTER_PX = 7.5;
const SPARE = 4; // rows and columns that are drawn out of sight, so that the Tab key finds a next row
const STEP_PX = 240; // the drawn cells change only after so much scrolling
const VERSIONS_ON_PHONE = 4; // for each silo; its own page has all

let drawnFor = '';

const crashedIds = derived(() => new Set(rollouts().filter(isOpen).flatMap(crashList).map(crash => crash.siloId)));

/** The width of a column that fits the longest of these names, within limits. @param {string[]} names */
const widthFor = names => Math.min(260, 12 + LETTER_PX * names.reduce((most, name) => Math.max(most, name.length), 9));

/** Without an id or a service, the versions tell the build. @param {Silo[]} rows @returns {Detail[]} */
function buildColumn(rows) {
  /** @param {Silo} silo */
  const nameOf = silo => buildNameOf(silo) ?? '';
  /** @param {Silo} silo */
  const show = silo => nameOf(silo) && chip(buildsBySilo().get(silo)?.colour ?? 'plain', nameOf(silo));
  return rows.some(nameOf) ? [{ name: 'Build', px: 16 + widthFor(rows.map(nameOf)), show }] : [];
}

/** A column is left out if no silo has a value for it. @param {Silo[]} rows @returns {Detail[]} */
function detailsOf(rows) {
  const loadOf = askLoads();
  /** @param {string} name @param {number} px @param {(silo: Silo) => Content} show */
  const ifAny = (name, px, show) => rows.some(show) ? [{ name, px, show }] : [];
  /** @param {string} name @param {(silo: Silo) => string | undefined} show */
  const ofText = (name, show) => ifAny(name, 8 + widthFor(rows.map(silo => show(silo) ?? '')), show);
  /** @param {import('./loads.js').Load} load */
  const processor = ({ cpuPercent }) => cpuPercent !== undefined && meter(cpuPercent / 100, `${Math.round(cpuPercent)}%`);
  /** @param {import('./loads.js').Load} load */
  const actors = ({ actors: all }) => all !== undefined && number(all);
  return [
    ...buildColumn(rows),
    { name: 'State', px: 180, show: silo => [
      hasOtherContract(silo) && [badge('other build'), ' '], isAlive(silo) && crashedIds().has(silo.siloId) && [badge('crashed'), ' '], siloBadges(silo)] },
    ...ofText('Zone', silo => silo.zoneId),
    ...ifAny('Processor', 125, silo => isAlive(silo) && processor(loadOf(silo))), ...ifAny('Actors', 75, silo => isAlive(silo) && actors(loadOf(silo))),
    ...ifAny('Age', 70, silo => isAlive(silo) && h('span', { title: time(silo.registeredAt) }, age(silo.registeredAt))),
  ];
}

// ---- the matrix ----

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
  /** The last cell takes the room that is left. @param {(types: string[], place: Tag['attributes']) => Tag} typeCell */
  const cells = typeCell => [gap('td', columns.before * typePx),
    columns.drawn.map((types, index) => typeCell(types, { key: `type ${types[0]}`, 'aria-colindex': columns.before + index + details.length + 2 })),
    gap('td', columns.after * typePx), h('td.rest', { 'aria-hidden': 'true' })];
  /** @param {Silo} silo @param {number} index */
  const siloRow = (silo, index) => h(isAlive(silo) ? 'tr' : 'tr.dead', { key: `silo ${silo.siloId}`, 'aria-rowindex': rows.before + index + 2 },
    h('th', { scope: 'row' }, siloLink(silo.siloId)), details.map(({ name: key, show }) => h('td.detail', { key }, show(silo))),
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
export function matrix(sections, rows) {
  const [scrollTop, scrollLeft] = scrolled();
  drawnFor = [scrollTop, scrollLeft].join();
  const details = detailsOf(rows);
  const siloPx = 30 + widthFor([...rows.map(silo => silo.siloId), ...sections.map(section => `${section.name} · ${section.rows.length}`)]);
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

// ---- the list on a phone ----

/** @param {Silo} silo @param {string[][]} columns */
function versionsOf(silo, columns) {
  const own = columns.filter(([type]) => versionOf(silo, type));
  const hidden = own.slice(VERSIONS_ON_PHONE).flat();
  return [
    own.slice(0, VERSIONS_ON_PHONE).map(types => row(h('span', {}, typeLink(types[0]), othersText(types)), versionChip(types[0], versionOf(silo, types[0])))),
    hidden.length > 0 && note(`And ${count(hidden.length, 'more type')}`),
  ];
}

/** @param {Section[]} sections @param {Silo[]} rows of all sections */
export function phoneList(sections, rows) {
  const details = detailsOf(rows);
  const { shown, more } = firstOf('Silos', sections.flatMap(section => section.rows.map(silo => ({ silo, section }))));
  return h('div.card', {}, tableOf('Silos', ['Silo', 'Service', ...details.map(detail => detail.name), 'Versions'],
    shown.map(({ silo, section }) => h(isAlive(silo) ? 'tr' : 'tr.dead', { key: silo.siloId },
      h('th', { scope: 'row' }, siloLink(silo.siloId)),
      cell('Service', serviceLink(section.name)),
      details.map(({ name, show }) => cell(name, show(silo))),
      cell('Versions', versionsOf(silo, section.columns))))), more);
}
