/* Somebody who upgrades the cluster: starts, pauses, resumes, advances and rolls back rollouts, drains silos, and asks whether
 * silos may stop and which versions are still needed. */
#ifndef QVT_TESTS_SIMULATION_UPGRADE_OPERATOR_H
#define QVT_TESTS_SIMULATION_UPGRADE_OPERATOR_H

#include "tests/simulation/call.h"

struct operator
{
    struct world *world;
    unsigned endpoint;
    struct ask ask;
    bool is_asking; /* the ask is not answered yet */
    struct call *call;
    int64_t gives_up_us;
    struct event next;
};

void operator_init(struct operator* operator, struct world * world);

#endif
