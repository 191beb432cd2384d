// The rule of all search boxes. An item must match each word of the search, and letter case does not count.
//
// The whole list decides what a word means:
// - A name, if some item has it as a whole name. It then matches no longer name.
// - A version, if it looks like `2.1`, or if some item has such a version. If the search also names a type, only that type's version counts.
// - `TYPE=VERSION`, if some item has that type.
// - Any other word matches a part of a name or of the text.
import { getOrAdd, patternOf } from './format.js';
import { parameter } from './route.js';

/**
 * @typedef {object} Subject what a search sees of an item
 * @property {{ type: string, version?: string }[]} [types]
 * @property {string[]} [names] such as its id, its zone and its labels
 * @property {string[]} [versions] those that belong to no type, such as the id of a build
 * @property {string} [text]
 *
 * @typedef {(text?: string) => boolean} Test
 *
 * @typedef {object} Word
 * @property {Test} fitsName
 * @property {Test} [fitsText]
 * @property {Test} [fitsVersion] only a version has it
 * @property {'whole' | 'part'} [namesType] whether it is the name of a type, or a part of one
 * @property {Word} [owner] the type of a version that is written as `TYPE=VERSION`
 */

const VERSION = /^v?(\d+(?:\.\d+){0,3})([-+].+)?$/;
const DOTTED_VERSION = /^v?\d+\.\d+.*(?<!\.)$/;
const NUMBERS_MAX = 4;
const NUMBERS_OF_WHOLE_VERSION = 3;

/** `v2.01-rc.1` has the parts 2, 1, 0, 0, `-rc` and `.1`. A text that is no version has none. @param {string} text */
function partsOf(text) {
  const [, numbers, suffix] = VERSION.exec(text) ?? [];
  if (!numbers) return { all: [], written: 0 };
  const given = numbers.split('.').map(Number);
  const all = [...given, ...Array(NUMBERS_MAX - given.length).fill(0), ...suffix?.split(/(?=[-+.])/) ?? []];
  return { all, written: suffix ? all.length : given.length };
}

/** Runs the test on a text in lower case. Many silos share a name or a version, so it keeps each result. @param {(text: string) => boolean} test */
function remembered(test) {
  /** @type {Map<string, boolean>} */
  const results = new Map();
  /** @param {string} text */
  const run = text => test(text.toLowerCase());
  return (text = '') => getOrAdd(results, text, run);
}

/** @param {Subject} subject @param {Test} test */
const hasType = ({ types = [] }, test) => types.some(({ type }) => test(type));
/** @param {Subject} subject @param {Test} test */
const hasName = (subject, test) => subject.names?.some(test) || hasType(subject, test);
/** @param {Subject} subject @param {Test} test */
const hasVersion = ({ types = [], versions = [] }, test) => versions.some(test) || types.some(({ version }) => test(version));

/**
 * Makes a test for the versions that begin with all parts of the word. But if the list has the version `2.1.0`, that word
 * does not mean `2.1.0-rc.1` or `2.1.0.5`. Build metadata, as in `2.1.0+abc`, makes no other version.
 * @param {string} word @param {Subject} list
 */
function versionTest(word, list) {
  const { all, written } = partsOf(word);
  /** @param {(string | number)[]} wanted @param {(string | number)[]} parts */
  const begins = (wanted, parts) => wanted.every((part, index) => part === parts[index]);

  const equals = remembered(version => {
    const parts = partsOf(version).all;
    return begins(all, parts) && String(parts[all.length] ?? '+').startsWith('+');
  });
  if (written >= NUMBERS_OF_WHOLE_VERSION && hasVersion(list, equals)) return equals;
  return remembered(version => begins(all.slice(0, written), partsOf(version).all));
}

/** Dots and hyphens join words, so `orders` is no word of `orders-1`. @param {string} word */
const wholeWord = word => new RegExp(`(?<!\\w[.-]?)${patternOf(word)}(?![.-]?\\w)`);

/** @param {string} word */
const equalTo = word => remembered(name => name === word);

/** @param {string} word @param {Subject} list @returns {Word} */
function readWord(word, list) {
  const equals = equalTo(word);
  const isName = hasName(list, equals);

  if (VERSION.test(word)) {
    // `2` may be a zone and a version, and `10.2.1.5` an address and a version. In doubt, only a word with a dot is a version.
    const fitsVersion = versionTest(word, list);
    const isVersion = hasVersion(list, fitsVersion);
    if (isVersion === isName ? DOTTED_VERSION.test(word) : isVersion) return { fitsName: equals, fitsVersion };
  }

  const pattern = isName ? wholeWord(word) : new RegExp(patternOf(word));
  const fitsName = isName ? equals : remembered(name => name.includes(word));
  /** @type {Word} */
  const read = { fitsName, fitsText: (text = '') => pattern.test(text.toLowerCase()) };
  return hasType(list, fitsName) ? { ...read, namesType: isName ? 'whole' : 'part' } : read;
}

/**
 * Reads `TYPE=VERSION` as two words. A label looks alike, so the list must have the type.
 * @param {string} word @param {Subject} list @returns {Word[]}
 */
function readPairOrWord(word, list) {
  const [, type = '', version = ''] = /^(.+)=(.+)$/.exec(word) ?? [];
  const isType = equalTo(type);
  if (!VERSION.test(version) || !hasType(list, isType)) return [readWord(word, list)];

  /** @type {Word} */
  const owner = { fitsName: isType, namesType: 'whole' };
  return [owner, { fitsName: () => false, fitsVersion: versionTest(version, list), owner }];
}

/**
 * The type that a version at this place belongs to: the one before it, unless the search puts its first version before its first type.
 * A short word may be a part of a type by chance, so it counts only if the search has no whole type.
 * @param {Word[]} words @param {number} place
 */
function ownerAt(words, place) {
  const kind = words.some(word => word.namesType === 'whole') ? 'whole' : 'part';
  /** @param {Word} word */
  const isType = word => word.namesType === kind;
  const [before, after] = [words.slice(0, place).findLast(isType), words.slice(place).find(isType)];
  const versionsLead = words.findIndex(word => word.fitsVersion) < words.findIndex(isType);
  return versionsLead ? after ?? before : before;
}

/** @param {Word} word @param {Word | undefined} owner the word with the type that a version belongs to @param {Subject} subject */
function matches({ fitsName, fitsText, fitsVersion }, owner, subject) {
  if (!fitsVersion) return hasName(subject, fitsName) || fitsText?.(subject.text);

  // The item may have matched the owner by another name, such as that of its service. All its versions count then.
  const owned = owner && subject.types?.filter(({ type }) => owner.fitsName(type));
  if (owned?.length) return hasVersion({ types: owned }, fitsVersion);
  return hasVersion(subject, fitsVersion) || hasName(subject, fitsName);
}

/** All that the list has, as one subject. Many items may share one array of types. @param {Subject[]} subjects @returns {Subject} */
const merged = subjects => ({
  types: [...new Set(subjects.map(subject => subject.types))].flatMap(types => types ?? []),
  names: subjects.flatMap(subject => subject.names ?? []),
  versions: subjects.flatMap(subject => subject.versions ?? []),
});

/**
 * Applies the search of this view to a list. `typesAmong` returns the types that the search names, or all if it names none of them.
 * @template T @param {T[]} items @param {(item: T) => Subject} subjectOf
 */
export function searchIn(items, subjectOf) {
  const subjects = isSearching() ? items.map(subjectOf) : [];
  const list = merged(subjects);
  const words = searchWords().flatMap(word => readPairOrWord(word, list));
  const owners = words.map((word, place) => word.owner ?? ownerAt(words, place));
  /** @param {string} type */
  const isNamed = type => words.some(word => word.namesType && word.fitsName(type));

  return {
    found: items.filter((_, item) => words.every((word, place) => matches(word, owners[place], subjects[item]))),
    typesAmong: (/** @type {string[]} */ types) => types.some(isNamed) ? types.filter(isNamed) : types,
  };
}

const searchWords = () => parameter('q').toLowerCase().split(/\s+/).filter(Boolean);

export const isSearching = () => searchWords().length > 0;

/** The words of a text that may be versions, for `Subject.versions`. @param {string} text */
export const versionsIn = text => text.split(/[^\w.+-]+|\.(?!\w)/);

/** The names by which a search finds a label. One without a value is also found by its key. @param {string} label as `key=value` */
export const labelNames = label => label.indexOf('=') === label.length - 1 ? [label, label.slice(0, -1)] : [label];
