/* The part of `qvtctl release` that gets rid of the builds that have lost. Among plain processes, it drains and stops
 * them. On Kubernetes, it undoes the deployment of a rejected build. It runs again and again, and a run may be
 * interrupted. */
#ifndef QVT_TESTS_SIMULATION_TEARDOWN_H
#define QVT_TESTS_SIMULATION_TEARDOWN_H

#include "tests/simulation/team.h"

struct pipeline {
    struct team *team;
    bool is_earlier;   /* this run is that of an earlier qvtctl, which does not read the needs */
    struct call *look; /* NULL: none is under way */
    int64_t looks_us;  /* its next look */
    /* What the run came to. */
    uint64_t left;    /* how often a run left a needed build alone */
    uint64_t refused; /* drains that got BUILD_NEEDED */
};

void pipeline_init(struct pipeline *pipeline, struct team *team);

/* Does what is due. Call it several times a second. */
void pipeline_turn(struct pipeline *pipeline);

#endif
