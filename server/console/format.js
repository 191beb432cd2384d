// Values as people read them. Pure.

export const byName = new Intl.Collator('en', { numeric: true }).compare;

const ENUM = new RegExp(String.raw`^(SILO_STATUS|SCHEDULING|\w+?_(STATE|PHASE|PINS|RESULT|EVENT|REASON|MODE)|`
  + 'OTHER_CONTENTS|BAD_VERSION_ACTION|VERDICT|SELECTOR|BALANCE|STANDING|PROBLEM_KIND)_');

/** `SILO_STATUS_SHUTTING_DOWN` becomes `shutting down`. @param {string | number} name a number if the tracker has no name for it */
export const words = (name = '') => String(name).replace(ENUM, '').replaceAll('_', ' ').toLowerCase();

/** @type {Record<string, string>} */
const WEB_WORDS = { 'actor type': 'type', 'Actor type': 'Type', actor: 'user', Actor: 'User', call: 'request', Call: 'Request' };

/**
 * Behind a proxy, texts say users and requests.
 * @param {Pick<Rollout, 'proxied'> | undefined} rollout @param {string} text without names, which must not change
 */
export const worded = (rollout, text) => rollout?.proxied ? text.replace(/\b([Aa]ctor( type)?|[Cc]all)(?=s?\b)/g, word => WEB_WORDS[word]) : text;

/** Whether the name of a build ends with digits of its key, as `latest@3fa9c1` does. @param {string} name */
export const endsWithKey = name => /@[\da-f]{6,16}$/.test(name);

/** Such as `a1b2c3d (2.4.0)`. @param {string | undefined} name that of a build @param {string} [version] */
export const withVersion = (name, version) => version ? `${name} (${version})` : name;

const ALL_DECIMALS = new Intl.NumberFormat('en', { maximumFractionDigits: 20 });

/** @param {string | number} value */
export const number = (value = 0) => ALL_DECIMALS.format(Number(value));

/** @param {string | number | undefined} value @param {string} one @param {string} many */
export const count = (value, one, many = `${one}s`) => `${number(value)} ${Number(value) === 1 ? one : many}`;

/** @param {number} basisPoints */
export const percent = (basisPoints = 0) => `${Math.round(basisPoints) / 100}%`;

/** Rounds, so it suits only ages and remaining times. @param {string} text a google.protobuf.Duration */
export function duration(text = '0s') {
  const seconds = Math.ceil(parseFloat(text));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.round(seconds / 360) / 10} h` : `${Math.round(seconds / 8640) / 10} d`;
}

const UNITS = [{ name: 'd', seconds: 86400 }, { name: 'h', seconds: 3600 }, { name: 'min', seconds: 60 }];

/** For a time that somebody has set: `2 min 20 s`, `90 min` or `0.25 s`. @param {string} text a google.protobuf.Duration */
export function exactDuration(text = '0s') {
  const [whole, decimals = ''] = text.replace('s', '').split('.');
  const fraction = `.${decimals}`.replace(/\.?0*$/, '');
  const total = Number(whole);

  const parts = [];
  let rest = total;
  for (const { name, seconds } of UNITS.filter(unit => total >= 2 * unit.seconds)) {
    if (rest >= seconds) parts.push(`${Math.floor(rest / seconds)} ${name}`);
    rest %= seconds;
  }
  if (rest > 0 || fraction || parts.length === 0) parts.push(`${rest}${fraction} s`);
  return parts.join(' ');
}

/** @param {Message<'RolloutStep'>} step @param {(time: string) => string} timeText `duration`, if the time is a remaining one */
export const stepLength = ({ time, approval }, timeText = exactDuration) => [
  (!approval || parseFloat(time ?? '0s') > 0) && `for ${timeText(time ?? '120s')}`, approval && 'until approved'].filter(Boolean).join(' and ');

/** @param {Message<'RolloutStep'>[]} steps */
export const stepsText = steps => steps.map(step => `${percent(step.basisPoints)} ${stepLength(step)}`).join(', ');

/** @param {Message<'Ramp'>} ramp */
export const rampText = ({ basisPoints, targetVersion, typedTargetVersion }) => `${percent(basisPoints)} to ${typedTargetVersion ?? targetVersion}`;

/** Keeps a list short that has a sentence for each actor type. @param {string[]} sentences */
export const firstFew = sentences => sentences.length > 4 ? [...sentences.slice(0, 3), `And ${number(sentences.length - 3)} more.`] : sentences;

/** Making a format takes milliseconds, so this happens at its first use. @param {Intl.DateTimeFormatOptions} options */
export function timeFormat(options) {
  /** @type {Intl.DateTimeFormat | undefined} */
  let format;
  return (/** @type {number | Date} */ when) => (format ??= new Intl.DateTimeFormat(undefined, options)).format(when);
}

const dateAndTime = timeFormat({ dateStyle: 'medium', timeStyle: 'long' });

/** @param {string | Date} [when] */
export const time = when => when && dateAndTime(new Date(when));

export const HOUR_MS = 3600000;

/** Whether less than so much time has passed since then. @param {number} ms @param {string} [when] */
export const isWithin = (ms, when = '') => Date.now() - Date.parse(when) < ms;

/** @param {string} [when] */
export const age = when => when && duration(`${Math.max(0, Date.now() - Date.parse(when)) / 1000}`);
/** @param {string} [when] */
export const ago = when => when && `${age(when)} ago`;

/** @param {{ address?: string, port?: number }} silo */
export const endpoint = ({ address = '', port }) => /^[^[]*:/.test(address) ? `[${address}]:${port}` : `${address}:${port}`;

/** @param {string} [decimal] */
export const fingerprint = decimal => decimal && BigInt(decimal).toString(16).padStart(16, '0');

/** Versions that the tracker takes for equal, such as `2.1` and `2.1.0+abc`, have the same key. @param {string} version */
export const versionKey = version => version.split('+')[0].replace(/^([\d.]+?)(\.0)+(?=-|$)/, '$1');

/** @param {string} text */
export const hexEscapes = text => [...new TextEncoder().encode(text)].map(byte => `\\x${byte.toString(16).padStart(2, '0')}`).join('');

/** Control characters become escapes, because a terminal may obey them even between quotes. @param {string} word */
export function shellWord(word) {
  if (/^[\w%+,./:@-]+$/.test(word)) return word;
  return /\p{C}/u.test(word) ? `$'${word.replace(/[^\w .-]/gu, hexEscapes)}'` : `'${word.replace(/['\\]/g, "'\\$&'")}'`;
}

/** A regular expression that matches exactly this text. @param {string} text */
export const patternOf = text => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/** @template K, V @param {Map<K, V>} map @param {K} key @param {(key: K) => V} make */
export const getOrAdd = (map, key, make) => map.get(key) ?? /** @type {V} */ (map.set(key, make(key)).get(key));

/** @template T, K @param {T[]} items @param {(item: T) => K} keyOf @returns {Map<K, T[]>} */
export function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) getOrAdd(groups, keyOf(item), () => []).push(item);
  return groups;
}
