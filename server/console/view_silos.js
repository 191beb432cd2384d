// The list of silos: which ones the search and the filters choose, and whether they may stop.
import { signatureOf } from './build_key.js';
import { buildNameOf, searchNames, services, versionOf } from './builds.js';
import { derived, edition, hasLeft, isAlive, silos, statesOf, zoneOf } from './cluster.js';
import { h } from './dom.js';
import { emptyList } from './empty.js';
import { byName, count, endpoint, endsWithKey, getOrAdd, groupBy, number } from './format.js';
import { card, command, heading, legend, options, search } from './parts.js';
import { boundTo, parameter, setParameters, to } from './route.js';
import { labelNames, searchIn } from './search.js';
import { filterNotes, filterTest, isNarrowed } from './silo_filters.js';
import { matrix, phoneList } from './silo_tables.js';
import { stopCheck } from './stop.js';

/** @typedef {import('./builds.js').Service} Service */
/** @typedef {import('./silo_tables.js').Section} Section */

const TYPES_APART = 4; // if a service has more types, those with the same versions share a column
const PHONE_PX = 600; // a narrower window has no room for the matrix

/** @param {(silo: Silo) => string | string[]} valuesOf */
const distinct = valuesOf => derived(() => [...new Set(silos().flatMap(valuesOf))].sort(byName));
const allZones = distinct(zoneOf);
const allStates = distinct(statesOf);

/** A silo of a service that names no version offers 0. A column of zeros would look like counts. @param {Silo} silo @param {string} type */
const namesVersion = (silo, type) => versionOf(silo, type) && !(silo.service && versionOf(silo, type) === '0');

/** @type {Map<string, import('./search.js').Subject['types']>} by the signature of a build */
const typesOfBuilds = new Map();

/** A type that is called after its service and names no version stands for the service, so the build is its version. @param {Silo} silo */
const searchedTypes = silo => getOrAdd(typesOfBuilds, signatureOf(silo).build, () => Object.entries(silo.actorTypeVersions).map(([type, { version }]) => (
  { type, version: type === silo.service && !namesVersion(silo, type) ? silo.buildId : version })));

/** @param {{ silo: Silo, service: Service }} member @returns {import('./search.js').Subject} */
const subjectOf = ({ silo, service }) => ({
  types: searchedTypes(silo),
  names: [
    silo.siloId, zoneOf(silo), silo.address ?? '', endpoint(silo), silo.buildId ?? '', ...statesOf(silo), ...searchNames(service),
    ...Object.entries(silo.labels).flatMap(label => labelNames(label.join('='))),
    ...[buildNameOf(silo) ?? ''].filter(endsWithKey), // a plain name may be the version of one type only
  ],
  versions: [silo.buildId ?? ''],
});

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

/** @param {string} name @param {string[]} values */
const filter = (name, values) => h('select', { 'aria-label': name, ...boundTo(name) },
  h('option', { value: '' }, `Every ${name}`), options([...values, parameter(name)].filter(Boolean)));

export function silosView() {
  const rows = selection().flatMap(section => section.rows);
  const ids = rows.filter(isAlive).map(silo => silo.siloId);
  const left = services().filter(({ name }) => [name, ''].includes(parameter('service'))).flatMap(service => service.silos).filter(hasLeft).length;
  const mayAsk = ids.length > 0 && ids.length < silos().filter(isAlive).length;
  const asks = mayAsk && parameter('stop') !== '';
  const showTable = innerWidth < PHONE_PX ? phoneList : matrix;
  return [
    heading('Silos', search('Silo, service, type, version or label'),
      filter('service', services().map(service => service.name)), filter('zone', allZones()), filter('state', allStates())),
    filterNotes(),
    h('div.row.heading', {}, h('p.muted', { role: 'status' }, `${number(rows.length)} of ${count(silos().length, 'silo')}`,
      left > 0 && [' · ', h('a', { href: to('silos', { service: parameter('service'), state: 'left' }) }, `${number(left)} stopped in order`)]),
      mayAsk && h('button', { 'aria-expanded': String(asks), onclick: () => setParameters({ stop: asks ? '' : 'yes' }) }, 'May I stop these?'), legend()),
    asks && card(`May I stop ${count(ids.length, 'silo', 'silos together')}?`, stopCheck(ids), command('silo can-stop', ids)),
    rows.length > 0 ? showTable(selection(), rows) : emptyList('silo', isNarrowed()),
  ];
}
