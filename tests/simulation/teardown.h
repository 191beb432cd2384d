/* A model of the last phase of `qvtctl release`, which removes replaced and rejected builds. With plain processes, it
 * drains and stops these builds. On Kubernetes, it undoes the deployment of a rejected build. The command runs
 * repeatedly, and any run may be interrupted. */
#ifndef QVT_TESTS_SIMULATION_TEARDOWN_H
#define QVT_TESTS_SIMULATION_TEARDOWN_H

#include "tests/simulation/team.h"

struct teardown {
    struct team *team;
    bool is_script;       /* This run is a user's script, which reads no needs and relies on the tracker's refusal. */
    struct call *poll;    /* The ListServices call in flight, or NULL. */
    int64_t next_poll_us; /* When the next ListServices call is due. */

    /* Statistics for the summary that main.c prints. */
    uint64_t left;    /* How often a run kept a build running because callers needed it. */
    uint64_t refused; /* How many drains trackers have refused with BUILD_NEEDED. */
};

/* Initializes the teardown for the team's service. Its first run begins after 1 to 15 s. */
void teardown_init(struct teardown *teardown, struct team *team);

/* Polls a tracker if that is due. The answer triggers the next step. Call it several times a second. */
void teardown_turn(struct teardown *teardown);

#endif
