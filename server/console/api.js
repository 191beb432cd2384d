// The tracker's HTTP interface. Paths are relative, so that the console also works below a proxy's prefix.

const TIMEOUT_MS = 15000; // a quiet watch gets a message every 4 s

export const clusterName = new URLSearchParams(location.search).get('cluster') || 'default';

const CONFLICT = 'Another operator, or the tracker itself, has changed this in the meantime. Close this dialog, look at the new state, and decide again.';
const TOKEN = /^qvt_[\da-f]{16}_[\da-f]{64}$/i;
const TOKEN_LENGTH = 85;

/** The tracker answered with an error. */
export class Refusal extends Error {
  /** @param {number} status of HTTP @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

let tokenInUse = sessionStorage.getItem('qvt-token');

/** Only this tab knows the token, and forgets it when it closes. */
export const token = {
  get: () => tokenInUse,
  /** @param {string} text for the next page; a refusal on this one would be lost in the reload */
  set: text => sessionStorage.setItem('qvt-token', text),
  forget() {
    tokenInUse = null;
    sessionStorage.removeItem('qvt-token');
  },
};

/** Says what is wrong with the form of a token, or nothing. @param {string} text */
export function faultOfToken(text) {
  if (TOKEN.test(text)) return undefined;
  const fault = text.length < TOKEN_LENGTH ? `This token is incomplete: it has ${text.length} of ${TOKEN_LENGTH} characters.` : 'This is not a token.';
  return `${fault} Copy the whole token again, and nothing else. It begins with qvt_.`;
}

/** @param {Query} query @returns {string} with its `?`, or empty */
export function queryText(query) {
  const pairs = Object.entries(query).flatMap(([name, values]) => [values || []].flat().map(value => [name, value]));
  return pairs.length > 0 ? `?${new URLSearchParams(pairs)}` : '';
}

/** @param {string[]} parts */
export const inCluster = (...parts) => ['v1', 'clusters', clusterName, ...parts].map(encodeURIComponent).join('/');

/** @param {string} url @param {RequestInit} options */
async function request(url, options = {}) {
  const headers = new Headers(options.headers);
  if (token.get()) headers.set('Authorization', `Bearer ${token.get()}`);
  const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS), ...options, headers })
    .catch(cause => { throw new Error('The tracker does not answer.', { cause }); });
  if (response.ok) return response;
  const status = await response.json().catch(() => ({})); // a proxy may answer with a page
  if (status.details?.[0]?.reason === 'ETAG_MISMATCH') throw new Refusal(response.status, CONFLICT);
  throw new Refusal(response.status, status.message ?? `The answer was HTTP ${response.status}.`);
}

/** @param {string} path @param {Query} query */
export const read = async (path, query = {}) => (await request(path + queryText(query))).json();

/** Reads all pages of a list. @param {string} path @param {string} field @param {Query} query */
export async function list(path, field, query = {}) {
  const pages = [await read(path, query)];
  while (pages.at(-1).nextPageToken) pages.push(await read(path, { ...query, pageToken: pages.at(-1).nextPageToken }));
  return pages.flatMap(page => page[field]);
}

/** @param {string} method @param {string} path @param {object} body */
export async function send(method, path, body) {
  const headers = { 'Content-Type': 'application/json' };
  return (await request(path, { method, body: JSON.stringify(body), headers })).json();
}

/**
 * Delivers the messages of a watch until it ends, falls silent or is aborted. EventSource could not send the token.
 * @param {Query} query @param {AbortController} control @param {(message: Message<'WatchResponse'>) => void} deliver
 */
export async function watch(query, control, deliver) {
  const abortLater = () => setTimeout(() => control.abort(), TIMEOUT_MS);
  let silence = abortLater();
  const { body } = await request(inCluster('watch') + queryText(query),
    { signal: control.signal, headers: { Accept: 'application/x-ndjson' } });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let piece = await reader?.read(); piece?.value; piece = await reader?.read()) {
    clearTimeout(silence);
    silence = abortLater();
    const lines = (rest + piece.value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines.filter(Boolean)) deliver(JSON.parse(line));
  }
}
