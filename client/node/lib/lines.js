// The lines of qvtctl's socket, which qvtctl/local/README.md describes.
// Fields are byte strings: each character stands for one byte, as in the values of HTTP headers.

export const LINE_MAX_BYTES = 16_384;

const SPECIAL = /[\\\t\n\0]/g;

/** @type {Record<string, string>} */
const ESCAPES = { '\\': '\\\\', '\t': '\\t', '\n': '\\n', '\0': '\\0' };

/** @param {string} field */
function escapeField(field) {
  return field.replace(SPECIAL, (character) => ESCAPES[character]);
}

/** @param {string[]} fields */
export function formatLine(...fields) {
  return `${fields.map(escapeField).join('\t')}\n`;
}

/** @param {string} text */
export function toBytes(text) {
  return Buffer.from(text).toString('latin1');
}

/** @param {string} bytes */
export function toText(bytes) {
  return Buffer.from(bytes, 'latin1').toString();
}
