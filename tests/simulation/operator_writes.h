/* The decisions that set one value, or that end an earlier decision: policies, resumes, advances, uncordons, cancelled
 * drains and waiting skips. This file says when such a decision begins and ends, and whether the store has it.
 * decision_judge.c checks that it comes back after a loss. */
#ifndef QVT_TESTS_SIMULATION_OPERATOR_WRITES_H
#define QVT_TESTS_SIMULATION_OPERATOR_WRITES_H

#include "tests/simulation/decision_judge.h"

/* Call it before the store's primary applies the change. */
void operator_writes_note_change(struct decision_judge *judge, const struct change *change);

/* Call it when a write of this policy has been answered from the store's present head. The write counts even if it has
 * changed nothing. */
void operator_writes_note_policy(struct decision_judge *judge, qvt_slice key);

bool operator_write_is_stored(const struct decision_judge *judge, const struct decision *decision);

#endif
