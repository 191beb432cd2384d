'use strict';
// Calls 100 actors in turn over HTTP, and prints what became of each call.
//
// usage: caller.js TRACKER-URL[,TRACKER-URL...] ACTOR-TYPE VERSION [MODE [LABEL[,LABEL...] [PREFERRED-ZONE]]]
//
// MODE is a compatibility mode, such as backward. Without it, the tracker's policy decides.
// A LABEL is `key` or `key=value`. Only silos that have all labels get calls.
// Among equally good silos, those of PREFERRED-ZONE come first.
// To leave out MODE or the labels before a later argument, write "".
//
// QVT_TOKEN_FILE names a file whose first line is the token. QVT_TOKEN has the token itself.
// QVT_CLIENT_TLS_CA names the file of the authority that signed the trackers' certificates.
// QVT_CLUSTER names the cluster.
//
// To use this file in your program, import Caller, and replace send() with your own RPC. docs/tasks/caller.md explains the
// rules. The file needs Node.js 26, and the package xxhash-wasm.
//
// A Caller runs two loops. One asks a tracker for the routes, and the other reports the silos that do not answer.
// Each loop turns to the next tracker when its tracker fails. Calls use the last routes, so they go on without a tracker.

const { X509Certificate, randomInt } = require('node:crypto');
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const http = require('node:http');
const https = require('node:https');
const net = require('node:net');
const { text } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');
const xxhash = require('xxhash-wasm');

const CONNECT_MS = 1000; // for a connection to a silo
const ANSWER_MS = 2000; // for a silo's whole answer; set this well above the time of your slowest call
const REFUSED = 421; // the HTTP status with which a silo says that it has not run the call
const AVOID_MS = 10000; // a silo that has not answered comes last for this time
const MOVE_MS = 1000; // a call waits so long for its actor to move, and then tries the old home
const LOOK_AGAIN_MS = 50; // a call that no silo has taken looks at the routes again after this time
const PATIENCE_MS = 10000; // for a call that no silo takes; longer than WAIT_MS + TRACKER_MS, so that it outlasts a hung tracker

const WAIT_MS = 3000; // a tracker answers after this time, even if the routes have not changed
const TRACKER_MS = 2000; // a tracker whose answer is this late counts as hung
const PAUSE_MS = 1000; // after all trackers have failed
const LEASE_MS = 15000; // the default lease: each running silo registers again within this time
const BEHIND_MAX = 5; // after so many refusals with the reason BEHIND, we assume that the store has lost our position
const REPORT_MS = 1000; // between two reports
const REPORTED_MAX = 64; // the tracker takes so many silos in each list of a report
const SLOTS = 1024;

/** @typedef {{status: number, body: string}} Answer */
/** @typedef {{siloId: string, address: string, port: number, incarnation: string}} Silo */
/** @typedef {{silos: Silo[], isMoving: boolean, emptyReason: string}} Route The best silo is first. With homes, there is one. */
/** @typedef {{slots: Route[], digest: string, storeId: string, position: string}} Routes */

/** An argument or an environment variable is wrong. */
class SetupError extends Error {}

/** No silo has begun the call, so you may repeat it. */
class NotRun extends Error {}

/** A silo may have run the call, or may still run it. */
class OutcomeUnknown extends Error {}

// ---- HTTP

/**
 * Sends the request, and reads its whole answer.
 * @param {http.ClientRequest} request
 * @param {string | undefined} body
 * @param {number} timeoutMs
 * @returns {Promise<Answer>}
 */
async function exchange(request, body, timeoutMs) {
  /** @type {PromiseWithResolvers<Answer>} */
  const { promise, resolve, reject } = Promise.withResolvers();
  const timer = setTimeout(() => reject(new Error('timed out')), timeoutMs);

  request.on('error', reject);
  request.on('response', (response) => {
    text(response).then((answer) => resolve({ status: response.statusCode ?? 0, body: answer }), reject);
  });
  request.end(body);

  try {
    return await promise;
  } finally {
    clearTimeout(timer);
    request.destroy();
  }
}

/**
 * Node's error has no message if several addresses of a host have failed.
 * @param {any} error
 * @returns {string}
 */
function describe(error) {
  return error.message.trim() || error.code;
}

// ---- the trackers

/** A tracker has refused a request, or has given no usable answer. */
class TrackerError extends Error {
  /**
   * @param {string} message
   * @param {object} [facts]
   * @param {number} [facts.status] Of HTTP; 0 if the refusal does not come from a tracker.
   * @param {string} [facts.reason] See docs/reference/errors.md.
   * @param {boolean} [facts.isStale] The tracker is cut off from its store.
   * @param {boolean} [facts.isUntrusted] We have refused the tracker's certificate.
   */
  constructor(message, { status = 0, reason = '', isStale = false, isUntrusted = false } = {}) {
    super(message);
    this.reason = reason;
    this.isStale = isStale;
    this.blamesSetup = isUntrusted || [400, 401, 403, 404].includes(status);
  }
}

/**
 * Returns the JSON of a tracker's answer. Throws a TrackerError for a refusal, or for the page of a load balancer.
 * @param {Answer} answer
 * @returns {any}
 */
function parseAnswer({ status, body }) {
  let json;
  try {
    json = JSON.parse(body);
  } catch {
    json = undefined;
  }

  if (status === 200 && json?.position) {
    return json;
  }
  if (typeof json?.message !== 'string' || !Array.isArray(json.details)) {
    throw new TrackerError(`the answer (HTTP ${status}) does not come from a tracker`);
  }
  const [details] = json.details;
  throw new TrackerError(json.message, { status, reason: details?.reason, isStale: Boolean(details?.metadata?.age_ms) });
}

/**
 * Returns '' if no token is set. No error quotes a variable, because it may hold the token by mistake.
 * @returns {string}
 */
function readToken() {
  const variable = process.env.QVT_TOKEN_FILE ? 'QVT_TOKEN_FILE' : 'QVT_TOKEN';
  let token = process.env[variable];
  if (!token) {
    return '';
  }

  if (variable === 'QVT_TOKEN_FILE') {
    try {
      token = readFileSync(token, 'utf8').split('\n')[0];
    } catch (/** @type {any} */ error) {
      throw new SetupError(`cannot read the file that QVT_TOKEN_FILE names: ${error.code}`);
    }
  }

  if (!/^[!-~]+$/.test(token.trim())) {
    throw new SetupError(`${variable} gives no token: a token is one word that begins with qvt_`);
  }
  return token.trim();
}

/** @returns {string | undefined} undefined: Node's own authorities count. */
function readAuthority() {
  if (!process.env.QVT_CLIENT_TLS_CA) {
    return undefined;
  }

  try {
    const certificates = readFileSync(process.env.QVT_CLIENT_TLS_CA, 'utf8');
    new X509Certificate(certificates); // https.request would silently ignore a file without a certificate
    return certificates;
  } catch (error) {
    throw new SetupError(`cannot read a certificate from the file that QVT_CLIENT_TLS_CA names: ${describe(error)}`);
  }
}

/**
 * The error does not quote the URL, because it may have a password.
 * @param {string} given
 * @param {number} number
 * @returns {string} The URL without a slash at its end.
 */
function parseUrl(given, number) {
  const url = URL.parse(given);
  const hasExtras = /[^!-~]|[@?#]/.test(given);
  if (!url || !/^https?:\/\//i.test(given) || url.port === '0' || hasExtras) {
    throw new SetupError(`the URL of tracker ${number} must look like http://HOST:7080 or https://HOST:7080`);
  }
  return url.href.replace(/\/+$/, '');
}

/** Sends requests to one tracker of a list. They follow no redirect and use no proxy, so only these trackers see the token. */
class Trackers {
  #turns = 0;
  #token;
  #authority;

  /** @param {string[]} urls */
  constructor(urls) {
    this.urls = urls.map((url, index) => parseUrl(url.trim(), index + 1));
    if (this.urls.length === 0) {
      throw new SetupError('the list of trackers is empty');
    }
    this.#token = readToken();

    if (process.env.QVT_CLIENT_TLS_CA && this.urls.some((url) => url.startsWith('http:'))) {
      throw new SetupError("QVT_CLIENT_TLS_CA is set, so each tracker's URL must begin with https://");
    }
    this.#authority = readAuthority();
  }

  get url() {
    return this.urls[this.#turns % this.urls.length];
  }

  turn() {
    this.#turns++;
  }

  /**
   * Sends a GET, or with a body a POST. Returns the JSON of the answer, or throws a TrackerError.
   * @param {string} path
   * @param {number} timeoutMs
   * @param {object} [body]
   * @returns {Promise<any>}
   */
  async ask(path, timeoutMs, body) {
    const protocol = this.url.startsWith('https:') ? https : http;
    const request = protocol.request(this.url + path, {
      method: body ? 'POST' : 'GET',
      headers: this.#headers(),
      ca: this.#authority,
      agent: false, // the global agent may use a proxy
    });

    const answer = await exchange(request, JSON.stringify(body), timeoutMs).catch((error) => {
      const socket = /** @type {import('node:tls').TLSSocket | null} */ (request.socket);
      throw new TrackerError(describe(error), { isUntrusted: Boolean(socket?.authorizationError) });
    });
    return parseAnswer(answer);
  }

  /** @returns {Record<string, string>} */
  #headers() {
    try {
      this.#token = readToken(); // somebody may have replaced the file
    } catch (error) {
      console.error(`the last token stays in use: ${describe(error)}`);
    }

    /** @type {Record<string, string>} */
    const headers = { 'Content-Type': 'application/json' };
    if (this.#token) {
      headers.Authorization = `Bearer ${this.#token}`;
    }
    return headers;
  }
}

// ---- the routes

/**
 * @param {any} body
 * @returns {Routes}
 */
function parseRoutes(body) {
  /** @type {(index: number) => Silo} */
  const siloAt = (index) => {
    const { siloId, address, port = 0, incarnation } = body.silos[index];
    return { siloId, address, port, incarnation };
  };

  try {
    const slots = [];
    for (let number = 0; number < SLOTS; number++) {
      const { silos, moving = false, emptyReason = '' } = body.slots[number];
      slots.push({ silos: silos.map(siloAt), isMoving: moving, emptyReason });
    }
    return { slots, digest: body.digest, storeId: body.position.storeId ?? '', position: body.position.text ?? '' };
  } catch {
    throw new TrackerError('the answer has no routes');
  }
}

/** Keeps the routes of one actor type up to date. */
class Router {
  #trackers;
  #actorType;
  #query;
  #hash;
  /** @type {Routes | undefined} The next answer must not be older than these routes. */
  #known;
  #behindRefusals = 0;
  /** @type {Routes | undefined} */
  #routes;
  /** @type {Set<Routes>} Routes from before a loss of data. */
  #kept = new Set();

  /**
   * @param {Trackers} trackers
   * @param {string} actorType
   * @param {URLSearchParams} query
   * @param {(text: string) => bigint} hash XXH64
   */
  constructor(trackers, actorType, query, hash) {
    this.#trackers = trackers;
    this.#actorType = actorType;
    this.#query = query;
    this.#hash = hash;
  }

  /**
   * @param {string} actorId
   * @returns {Route}
   */
  lookUp(actorId) {
    if (!this.#routes) {
      return { silos: [], isMoving: false, emptyReason: 'no tracker has answered yet' };
    }

    const slot = Number(this.#hash(`${this.#actorType}\0${actorId}`) % BigInt(SLOTS));
    const keptSilos = this.#kept.values().flatMap((routes) => routes.slots[slot].silos);
    const route = this.#routes.slots[slot];
    return { ...route, silos: [...keptSilos, ...route.silos] };
  }

  /** Asks the trackers in turn, until one gives routes. If none does, a refusal throws a SetupError. */
  async fetchFirst() {
    const errors = [];
    for (const url of this.#trackers.urls) {
      const error = await this.#poll();
      if (this.#routes || !error) {
        return;
      }
      if (error.blamesSetup) {
        errors.push(`${url}: ${error.message}`);
      }
    }

    if (errors.length > 0) {
      throw new SetupError(errors[0]);
    }
  }

  /** @param {AbortSignal} closed */
  async follow(closed) {
    let failures = 0;
    while (!closed.aborted) {
      failures = (await this.#poll()) ? failures + 1 : 0;
      if (failures === this.#trackers.urls.length) {
        failures = 0;
        await sleep(PAUSE_MS);
      }
    }
  }

  /**
   * Asks one tracker for the routes. If that fails, it turns to the next tracker, and returns the error.
   * @returns {Promise<TrackerError | undefined>}
   */
  async #poll() {
    try {
      const body = await this.#ask();
      this.#accept(parseRoutes(body));
      if (body.age) {
        throw new TrackerError('the tracker is cut off from its store', { isStale: true });
      }
      return undefined;
    } catch (/** @type {any} */ error) {
      console.error(`no new routes from ${this.#trackers.url}: ${error.message}`);
      this.#noticeLostData(error);
      this.#trackers.turn();
      return error;
    }
  }

  /** @returns {Promise<any>} */
  #ask() {
    const query = new URLSearchParams(this.#query);
    let timeoutMs = TRACKER_MS; // without known routes, the tracker answers at once
    if (this.#known) {
      query.set('wait', `${WAIT_MS / 1000}s`);
      query.set('knownDigest', this.#known.digest);
      query.set('minPosition.storeId', this.#known.storeId);
      query.set('minPosition.text', this.#known.position);
      timeoutMs += WAIT_MS;
    }

    return this.#trackers.ask(`/v1/actor-types/${encodeURIComponent(this.#actorType)}/routes?${query}`, timeoutMs);
  }

  /**
   * After a loss of data, the new routes lack the silos that have not registered again. So we keep the old ones too.
   * @param {Routes} routes
   */
  #accept(routes) {
    const earlier = this.#routes;
    if (earlier && (!this.#known || routes.storeId !== earlier.storeId)) {
      this.#kept.add(earlier);
      setTimeout(() => this.#kept.delete(earlier), LEASE_MS).unref();
    }

    this.#routes = routes;
    this.#known = routes;
    this.#behindRefusals = 0;
  }

  /**
   * A tracker that is cut off from its store is behind for that reason, so its refusals do not count.
   * @param {TrackerError} error
   */
  #noticeLostData(error) {
    if (error.reason === 'BEHIND' && !error.isStale) {
      this.#behindRefusals++;
    }
    if (error.reason === 'HISTORY_LOST' || this.#behindRefusals >= BEHIND_MAX) {
      this.#known = undefined;
    }
  }
}

// ---- the silos that do not answer

/**
 * @param {Set<string>} incarnations A Set keeps the order in which its members were added.
 * @param {Silo} silo
 */
function addLatest(incarnations, silo) {
  incarnations.delete(silo.incarnation);
  incarnations.add(silo.incarnation);
  if (incarnations.size > REPORTED_MAX) {
    const [oldest] = incarnations;
    incarnations.delete(oldest);
  }
}

/** Remembers which silos have not answered, and reports them to a tracker. Its sets name silos by their incarnations. */
class Silences {
  #trackers;
  #cluster;
  #callerId = randomInt(1, 2 ** 48);
  #reportNumber = 0;
  /** @type {Set<string>} */
  #avoided = new Set();
  /** @type {Set<string>} Since the last report. */
  #silent = new Set();
  /** @type {Set<string>} Since the last report. */
  #answered = new Set();

  /**
   * @param {Trackers} trackers
   * @param {string} cluster
   */
  constructor(trackers, cluster) {
    this.#trackers = trackers;
    this.#cluster = cluster;
  }

  /** @param {Silo} silo */
  noteAnswer(silo) {
    addLatest(this.#answered, silo);
  }

  /** @param {Silo} silo */
  noteSilence(silo) {
    addLatest(this.#silent, silo);
    if (!this.isAvoided(silo)) {
      this.#avoided.add(silo.incarnation);
      setTimeout(() => this.#avoided.delete(silo.incarnation), AVOID_MS).unref();
    }
  }

  /**
   * @param {Silo} silo
   * @returns {boolean}
   */
  isAvoided(silo) {
    return this.#avoided.has(silo.incarnation);
  }

  /** @param {AbortSignal} closed */
  async keepReporting(closed) {
    while (!closed.aborted) {
      if (this.#silent.size > 0) {
        await this.#report();
      }
      await sleep(REPORT_MS);
    }
  }

  /** Never repeats a report. If the silo stays silent, a later report names it again. */
  async #report() {
    this.#reportNumber++;
    const report = {
      cluster: this.#cluster,
      callerId: String(this.#callerId),
      report: this.#reportNumber,
      silent: [...this.#silent],
      answered: [...this.#answered],
    };
    this.#silent.clear();
    this.#answered.clear();

    try {
      const answer = await this.#trackers.ask('/v1/silences', TRACKER_MS, report);
      if (answer.age) {
        throw new TrackerError('the tracker is cut off from its store', { isStale: true });
      }
    } catch (/** @type {any} */ error) {
      console.error(`report lost at ${this.#trackers.url}: ${error.message}`);
      this.#trackers.turn();
    }
  }
}

// ---- the calls

/**
 * Stands for your own RPC. It must fail if no whole answer comes within ANSWER_MS.
 * @param {net.Socket} socket
 * @param {Silo} silo
 * @param {string} actorId
 * @param {string} message
 * @returns {Promise<Answer>}
 */
function send(socket, silo, actorId, message) {
  const request = http.request({
    createConnection: () => socket,
    host: silo.address,
    port: silo.port,
    method: 'POST',
    path: `/${encodeURIComponent(actorId)}`,
  });
  return exchange(request, message, ANSWER_MS);
}

/** Calls the actors of one type. Make one for each type with Caller.start, and keep it. */
class Caller {
  #router;
  #silences;
  #closing = new AbortController();

  /**
   * Waits for the first routes, or until each tracker has failed once. Throws a SetupError.
   * @param {object} options
   * @param {string[]} options.trackerUrls
   * @param {string} options.actorType
   * @param {string} options.version
   * @param {string | undefined} options.mode A compatibility mode, such as 'backward'. undefined: the tracker's policy decides.
   * @param {string} options.name The tracker tells operators this name when it keeps a version for this caller.
   * @param {string[]} [options.labels] Only silos that have all of these get calls. Each is 'key' or 'key=value'.
   * @param {string} [options.preferredZone] Among equally good silos, those of this zone come first.
   * @returns {Promise<Caller>}
   */
  static async start({ trackerUrls, actorType, version, mode, name, labels = [], preferredZone }) {
    if (Number.parseInt(process.versions.node) < 26) {
      throw new SetupError(`this file needs Node.js 26, and not ${process.versions.node}`);
    }
    if (!actorType || !version) {
      throw new SetupError('the actor type and the version must not be empty');
    }
    if (!Array.isArray(labels)) {
      throw new SetupError("the labels must be an array, such as ['gpu']");
    }

    const cluster = process.env.QVT_CLUSTER ?? '';
    const query = new URLSearchParams({
      cluster,
      version,
      caller: process.env.QVT_SILO_ID || name, // `qvtctl silo run` sets this variable
    });
    if (mode) {
      query.set('mode', mode);
    }
    for (const label of labels) {
      query.append('labels', label);
    }
    if (preferredZone) {
      query.set('preferredZoneId', preferredZone);
    }

    const { h64 } = await xxhash();
    const router = new Router(new Trackers(trackerUrls), actorType, query, h64);
    const silences = new Silences(new Trackers(trackerUrls), cluster);
    await router.fetchFirst();
    return new Caller(router, silences);
  }

  /**
   * @param {Router} router
   * @param {Silences} silences
   */
  constructor(router, silences) {
    this.#router = router;
    this.#silences = silences;
    router.follow(this.#closing.signal);
    silences.keepReporting(this.#closing.signal);
  }

  /** Lets the two loops end after their current requests. Until then, they keep the process running. */
  close() {
    this.#closing.abort();
  }

  /**
   * Runs a call at most once, unless it is safe to repeat. Throws NotRun or OutcomeUnknown.
   * @param {string} actorId
   * @param {string} message
   * @param {{isSafeToRepeat?: boolean}} [options]
   * @returns {Promise<Answer>}
   */
  async call(actorId, message, { isSafeToRepeat = false } = {}) {
    const began = performance.now();
    let route;
    let unanswered;

    do {
      route = this.#router.lookUp(actorId);
      const waitsForMove = route.isMoving && performance.now() < began + MOVE_MS;
      const silos = waitsForMove ? [] : this.#withAvoidedLast(route.silos);

      for (const silo of silos) {
        try {
          const answer = await this.#trySilo(silo, actorId, message);
          if (answer) {
            return answer;
          }
        } catch (error) {
          if (!isSafeToRepeat) {
            throw error;
          }
          unanswered = error;
        }
      }
      await sleep(LOOK_AGAIN_MS);
    } while (performance.now() < began + PATIENCE_MS);

    if (unanswered) {
      throw unanswered;
    }
    throw new NotRun(route.silos.length > 0 ? 'no silo took the call' : `no silo took the call: ${route.emptyReason}`);
  }

  /**
   * @param {Silo[]} silos
   * @returns {Silo[]}
   */
  #withAvoidedLast(silos) {
    return silos.toSorted((a, b) => Number(this.#silences.isAvoided(a)) - Number(this.#silences.isAvoided(b)));
  }

  /**
   * Each call gets a new connection. If a reused connection broke, we could not tell whether the call had begun.
   * @param {Silo} silo
   * @param {string} actorId
   * @param {string} message
   * @returns {Promise<Answer | undefined>} undefined: the call has not begun.
   */
  async #trySilo(silo, actorId, message) {
    const socket = new net.Socket();
    try {
      socket.connect(silo.port, silo.address);
      await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS) });
    } catch {
      socket.destroy();
      this.#silences.noteSilence(silo);
      return undefined;
    }

    try {
      const answer = await send(socket, silo, actorId, message);
      this.#silences.noteAnswer(silo);
      return answer.status === REFUSED ? undefined : answer;
    } catch (error) {
      this.#silences.noteSilence(silo);
      throw new OutcomeUnknown(`${silo.siloId} gave no answer, but may have run the call`, { cause: error });
    } finally {
      socket.destroy();
    }
  }
}

// ---- the example program

/** @param {string[]} words */
async function main(words) {
  if (words.length < 3 || words.length > 6) {
    console.error('usage: caller.js TRACKER-URL[,TRACKER-URL...] ACTOR-TYPE VERSION [MODE [LABEL[,LABEL...] [PREFERRED-ZONE]]]');
    process.exit(2);
  }

  const [urls, actorType, version, mode, labelText, preferredZone] = words;
  const labels = labelText ? labelText.split(',') : [];
  let caller;
  try {
    caller = await Caller.start({ trackerUrls: urls.split(','), actorType, version, mode, name: 'checkout', labels, preferredZone });
  } catch (error) {
    console.error(`cannot start: ${describe(error)}`);
    process.exit(1);
  }

  for (let number = 0; ; number++) {
    const actorId = `order-${number % 100}`;
    caller.call(actorId, `call ${number}`).then(
      (answer) => console.log(`call ${number} of ${actorId}: answered ${answer.status}: ${answer.body}`),
      (error) => console.log(`call ${number} of ${actorId}: lost: ${error.message}`),
    );
    await sleep(20);
  }
}

module.exports = { Caller, NotRun, OutcomeUnknown, SetupError };

if (require.main === module) {
  main(process.argv.slice(2));
}
