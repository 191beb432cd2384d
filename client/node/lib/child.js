// Starts `qvtctl route local` for a program that has no wrapper. The child ends when its stdin ends, and the kernel
// ends that pipe however the program ends.
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { basename } from 'node:path';

import { SetupError } from './errors.js';

/** @import { ChildProcessWithoutNullStreams } from 'node:child_process' */
/** @import { Socket } from 'node:net' */

const BINARY_PACKAGE = `@qvt/qvtctl-${process.platform}-${process.arch}`;
const MESSAGE_MAX_LENGTH = 2000;

const MISSING =
  'qvtctl is missing. On Linux, install the tarball qvt-qvtctl-linux-*.tgz beside this package, or put qvtctl on ' +
  'PATH. To run without qvtctl, give each service an address, as in QVT_FIXED=pricing=localhost:8080';

function findProgram() {
  try {
    return createRequire(import.meta.url).resolve(`${BINARY_PACKAGE}/qvtctl`);
  } catch {
    return 'qvtctl';
  }
}

/** The tracker lists the program as a caller under this name. It must not look like a flag. */
function callerName() {
  const script = basename(process.argv[1] ?? '');
  return /^\w[\w.-]{0,63}$/.test(script) ? script : 'node';
}

/** @param {NodeJS.ErrnoException} error */
function explainSpawnError(error) {
  const message = error.code === 'ENOENT' ? MISSING : `qvtctl did not start: ${error.message}`;
  return new SetupError(message, { cause: error });
}

/**
 * Resolves with the line that the child prints, or with undefined if a signal kills the child first.
 *
 * @param {ChildProcessWithoutNullStreams} child
 * @returns {Promise<string | undefined>}
 */
function readAddress(child) {
  return new Promise((resolve, reject) => {
    let address = '';
    let message = '';

    /** @param {string} text */
    const keepMessage = (text) => (message = (message + text).slice(-MESSAGE_MAX_LENGTH));
    child.stderr.setEncoding('utf8').on('data', keepMessage);

    child.stdout.setEncoding('latin1').on('data', (text) => {
      address += text;
      if (!address.endsWith('\n')) return;

      // Later messages, such as a warning that no tracker answers, go to the program's stderr.
      child.stderr.off('data', keepMessage).on('data', (text) => console.error(text.trimEnd()));
      if (message) console.error(message.trimEnd());
      resolve(address.trimEnd());
    });

    child.on('close', (code, signal) => {
      if (signal) return resolve(undefined);
      reject(new SetupError(`qvtctl did not start: ${message.trim() || `it ended with code ${code}`}`));
    });
  });
}

/**
 * Resolves with the address of the child's socket and a function that ends the child, or with undefined if a signal
 * kills the child first. Rejects with SetupError if the child cannot start.
 */
export async function startChild() {
  // In a session of its own, the child gets no Ctrl-C, and so serves the program's last calls.
  const child = spawn(findProgram(), ['route', 'local', callerName()], { detached: true, windowsHide: true });
  await new Promise((resolve, reject) => {
    child.on('spawn', resolve).on('error', (error) => reject(explainSpawnError(error)));
  });

  child.unref();
  for (const pipe of [child.stdin, child.stdout, child.stderr]) {
    /** @type {Socket} */ (pipe).unref();
  }

  const address = await readAddress(child);
  return address ? { address, end: () => child.stdin.destroy() } : undefined;
}
