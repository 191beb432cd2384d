/* Somebody who reads and sets policies through any replica, guarded by etags, and trusts what he was told last. */
#ifndef QVT_TESTS_SIMULATION_POLICY_ADMIN_H
#define QVT_TESTS_SIMULATION_POLICY_ADMIN_H

#include "tests/simulation/call.h"

struct policy_admin {
    struct world *world;
    unsigned endpoint;
    struct call_args args;
    struct call *call;
    struct position seen; /* the newest position he was told */
    char etags[2][POSITION_TEXT_MAX];
    int64_t gives_up_us;
    unsigned answered; /* calls that were answered OK */
    struct event next;
};

void policy_admin_init(struct policy_admin *admin, struct world *world);

/* The next write goes to this replica: for the end, when each must commit. */
void policy_admin_check_write(struct policy_admin *admin, unsigned tracker);

#endif
