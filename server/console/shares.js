// How the tracker shares the actors among the builds of a rollout or a service: now, or after an action.
import { nounOf } from './cluster.js';
import { h } from './dom.js';
import { count, firstFew, groupBy, number, percent, worded, words } from './format.js';
import { badge, chip, meter, note, row, standingColour, table, warningNotices } from './parts.js';
import { sentence } from './reach.js';

/** @typedef {Message<'BuildLoad'>} Load */
/** @typedef {{ effect?: string, loads: Load[], warnings: string[] }} Preview */
/** @typedef {Pick<Rollout, 'service' | 'proxied'>} Owner whose actors these are; it chooses the words */

const TYPES_SHOWN = 3;
const HEAVY_LOAD = 1.5; // even shares

/** The tracker lists the current build first. @param {Load} load @param {number} index */
function standingOf({ standing, target }, index) {
  if (standing === 'STANDING_PROVEN' && index === 0) return 'current';
  return target && standing === 'STANDING_UNTRIED' ? 'target' : words(standing);
}

/** @param {number} basisPoints */
export const shareMeter = (basisPoints = 0) => meter(basisPoints / 10000, percent(basisPoints));

/** @param {Load} build */
const isHeavy = ({ load = 0 }) => load > HEAVY_LOAD;

/** What each silo gets, as a multiple of the even share. @param {Load} build */
const loadText = build => Boolean(build.load) && h(isHeavy(build) ? 'strong.danger' : 'span', {}, `${build.load?.toFixed(1)} ×`);

/** @param {Load[]} loads of one service or actor type @param {Owner} owner @param {boolean} isPreview */
const loadsTable = (loads, owner, isPreview) => h('div.shares', {}, table(`Shares of the ${nounOf(owner)}s`,
  [owner.service ? 'Build' : 'Version', ...isPreview ? [worded(owner, 'Actors now'), 'Afterwards'] : [worded(owner, 'Actors')], 'Silos', 'Load'],
  loads.map((load, index) => [
    row(chip(standingColour(standingOf(load, index)), load.name), badge(standingOf(load, index))),
    ...isPreview ? [percent(load.basisPointsBefore)] : [], shareMeter(load.basisPoints), number(load.silos), loadText(load)])));

/** Actor types with the same numbers share a table. @param {Load[]} loads @param {Owner} owner @param {boolean} isPreview */
export function sharesTables(loads, owner, isPreview = false) {
  const byType = [...groupBy(loads, load => load.actorType).values()];
  const alike = [...groupBy(byType, rows => rows.map(load => [load.basisPointsBefore, load.basisPoints, load.silos]).join()).values()];
  return loads.length > 0 && [
    alike.slice(0, TYPES_SHOWN).map(([rows, ...others]) => [
      byType.length > 1 && h('h3', {}, rows[0].actorType, others.length > 0 && ` and ${count(others.length, 'more type')}`),
      loadsTable(rows, owner, isPreview)]),
    alike.length > TYPES_SHOWN && note(`The shares of ${count(alike.slice(TYPES_SHOWN).flat().length, 'more type')} are not shown.`),
    note(worded(owner, 'A load of 1 × is what a silo carries outside a release: a tenth of the actors, if there are usually ten silos. '
      + 'Only silos that take actors count.')),
  ];
}

/** The tracker's preview of an action that moves actors. @param {Preview} preview @param {Owner} owner */
export function showPreview({ effect, loads, warnings }, owner) {
  const staysRejected = loads.some(load => load.standing === 'STANDING_REJECTED' && load.basisPoints);
  const tone = loads.some(isHeavy) ? 'warn' : 'busy';
  return [
    effect && h(`p.notice.${staysRejected ? 'bad' : tone}`, {}, sentence(effect)),
    sharesTables(loads, owner, true),
    warningNotices(firstFew(warnings.map(sentence))),
  ];
}
