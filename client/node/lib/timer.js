const STEP_MS = 100;
const LONGEST_STEP_MS = 2 * STEP_MS;
const READING_TURNS = 16;

/**
 * Calls back when Node has had time to read what has arrived. A large response takes several turns of the event loop.
 *
 * @param {() => void} callback
 */
export function afterReading(callback, turnsLeft = READING_TURNS) {
  if (turnsLeft === 0) return callback();
  setTimeout(afterReading, 1, callback, turnsLeft - 1);
}

/**
 * Calls `onTimeout` after `timeoutMs`, not counting the time in which the event loop was blocked.
 * A plain timer would fire right after such a block, before Node reads what has arrived in the meantime.
 * The timer keeps the program alive.
 *
 * @param {number} timeoutMs
 * @param {() => void} onTimeout
 * @returns {() => void} A function that stops the timer.
 */
export function startTimer(timeoutMs, onTimeout) {
  let leftMs = timeoutMs;
  let stepBegan = performance.now();
  let step = setTimeout(onStep, STEP_MS);
  /** @type {NodeJS.Immediate | undefined} */
  let lastChance;

  function onStep() {
    const now = performance.now();
    leftMs -= Math.min(now - stepBegan, LONGEST_STEP_MS);
    stepBegan = now;

    if (leftMs > 0) {
      step = setTimeout(onStep, Math.min(leftMs, STEP_MS));
    } else {
      lastChance = setImmediate(onTimeout); // Node reads its sockets before it runs an immediate.
    }
  }

  return () => {
    clearTimeout(step);
    clearImmediate(lastChance);
  };
}
