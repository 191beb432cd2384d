/* The part of `qvtctl release` that gets rid of the builds that have lost. Among plain processes, it drains and stops
 * them. On Kubernetes, it undoes the deployment of a rejected build. It runs again and again, and a run may be
 * interrupted. */
#ifndef QVT_TESTS_SIMULATION_TEARDOWN_H
#define QVT_TESTS_SIMULATION_TEARDOWN_H

#include "tests/simulation/team.h"

struct teardown {
    struct team *team;
    bool is_older_qvtctl; /* this run is that of an earlier qvtctl, which does not read the needs */
    struct call *poll;    /* NULL: none is under way */
    int64_t next_poll_us; /* its next look */
    /* What the run came to. */
    uint64_t left;    /* how often a run left a needed build alone */
    uint64_t refused; /* drains that got BUILD_NEEDED */
};

void teardown_init(struct teardown *teardown, struct team *team);

/* Does what is due. Call it several times a second. */
void teardown_turn(struct teardown *teardown);

#endif
