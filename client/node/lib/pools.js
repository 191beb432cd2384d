// The connections to silos. The agents are our own, so neither proxy variables nor the global dispatcher apply.
import { Agent, buildConnector, errors } from 'undici';

import { startTimer } from './timer.js';

/** @import { Socket } from 'node:net' */

const CONNECT_TIMEOUT_MS = 1000;

// gunicorn closes an idle connection after 2 s. A call that met this close would be lost.
const IDLE_TIMEOUT_MS = 1000;

/** @type {Map<string | undefined, Agent>} */
const agents = new Map();

/**
 * undici's own timeout is up to half a second late.
 *
 * @param {buildConnector.connector} connector
 * @returns {buildConnector.connector}
 */
function withTimeout(connector) {
  return (options, callback) => {
    /** @type {unknown} */
    const socket = connector(options, (...result) => {
      stopTimer();
      callback(...result);
    });

    const stopTimer = startTimer(CONNECT_TIMEOUT_MS, () => {
      const error = new errors.ConnectTimeoutError(`no connection to ${options.host} within 1 s`);
      /** @type {Socket} */ (socket).destroy(error);
    });
  };
}

/**
 * Each host name has its own agent, so a connection whose certificate was checked for one name serves no other.
 * An agent forgets a silo when its last connection has closed.
 *
 * @param {string | undefined} host
 */
export function agentFor(host) {
  return agents.getOrInsertComputed(host, () => {
    // Over HTTP/2, undici would repeat some requests by itself.
    const connector = buildConnector({ timeout: 0, allowH2: false });

    return new Agent({
      connect: withTimeout(connector),
      allowH2: false,
      keepAliveTimeout: IDLE_TIMEOUT_MS,
      keepAliveMaxTimeout: IDLE_TIMEOUT_MS,
      keepAliveTimeoutThreshold: IDLE_TIMEOUT_MS,
    });
  });
}
