/* A human operator who sends random commands for upgrades, without a plan. The operator starts, pauses, resumes,
 * advances and rolls back rollouts, and drains silos. It also asks whether a silo may stop, and which versions are
 * still needed. */
#ifndef QVT_TESTS_SIMULATION_UPGRADE_OPERATOR_H
#define QVT_TESTS_SIMULATION_UPGRADE_OPERATOR_H

#include "tests/simulation/call.h"

struct upgrade_operator {
    struct world *world;
    unsigned endpoint; /* The index of the tracker that the operator calls. */
    struct call_args args;
    bool has_open_request; /* The request in `args` is in flight or waits for a retry. */
    struct call *call;
    int64_t gives_up_us; /* When the operator stops retrying the request. */
    struct event next;
};

/* Initializes an operator, which then sends requests by itself until world->is_ending is set. */
void upgrade_operator_init(struct upgrade_operator *upgrader, struct world *world);

#endif
