// The lines of qvtctl's socket, which qvtctl/local/README.md describes.
// Fields are byte strings: each character stands for one byte, as in the values of HTTP headers.

export const LINE_MAX_BYTES = 16_384;

const SPECIAL = /[\\\t\n\0]/;
const EACH_SPECIAL = new RegExp(SPECIAL, 'g');

/** @type {Record<string, string>} */
const ESCAPES = { '\\': '\\\\', '\t': '\\t', '\n': '\\n', '\0': '\\0' };

/** @param {string} field */
function escapeField(field) {
  // Few fields need an escape, and the test is several times faster than the replacement.
  return SPECIAL.test(field) ? field.replace(EACH_SPECIAL, (character) => ESCAPES[character]) : field;
}

/**
 * @param {string} verb
 * @param {string[]} fields
 */
export function formatLine(verb, fields) {
  let line = verb;
  for (const field of fields) line += `\t${escapeField(field)}`;
  return `${line}\n`;
}

/** @param {string} text */
export function toBytes(text) {
  return Buffer.from(text).toString('latin1');
}

/** @param {string} bytes */
export function toText(bytes) {
  return Buffer.from(bytes, 'latin1').toString();
}
