/* Somebody who upgrades the cluster: starts, pauses, resumes, advances and rolls back rollouts, drains silos, and asks whether
 * silos may stop and which versions are still needed. */
#ifndef QVT_TESTS_SIMULATION_UPGRADE_OPERATOR_H
#define QVT_TESTS_SIMULATION_UPGRADE_OPERATOR_H

#include "tests/simulation/call.h"

struct upgrade_operator {
    struct world *world;
    unsigned endpoint;
    struct call_args args;
    bool has_open_request; /* the ask is not answered yet */
    struct call *call;
    int64_t gives_up_us;
    struct event next;
};

void upgrade_operator_init(struct upgrade_operator *upgrader, struct world *world);

#endif
