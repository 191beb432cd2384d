// The kinds of findings that stop a rollout. The type checker demands a row for each Verdict of the contract.

/**
 * @typedef {object} FindingKind
 * @property {string} [fault] what an actor type with this finding does
 * @property {'failed' | 'slow'} [badCalls] the calls whose number shows the finding
 * @property {boolean} [byCrashes] the rollout's crashes show the finding
 */

/** `null`: the verdict is no finding of the guard. @type {Record<NonNullable<Message<'Comparison'>['verdict']>, FindingKind | null>} */
export const FINDING_KINDS = {
  VERDICT_UNSPECIFIED: null,
  VERDICT_NOT_WORSE: null,
  VERDICT_FAILS_MORE: { fault: 'fails more often', badCalls: 'failed' },
  VERDICT_SLOWER: { fault: 'is slower', badCalls: 'slow' },
  VERDICT_CRASHES: { byCrashes: true },
  VERDICT_STOPPED: null,
  VERDICT_ANSWERS_DIFFER: { fault: 'gives other answers' },
  VERDICT_FINDS_NO_VERSION: { fault: 'asks for a version that no silo has' },
  VERDICT_UNREACHABLE: { fault: 'does not answer its callers' },
};

/** A verdict of a newer tracker is a finding without numbers. @param {Message<'Comparison'>['verdict']} verdict @returns {FindingKind | null} */
export const findingKindOf = (verdict = 'VERDICT_UNSPECIFIED') => verdict in FINDING_KINDS ? FINDING_KINDS[verdict] : { fault: 'does worse' };
