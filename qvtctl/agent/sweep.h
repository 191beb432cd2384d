/* Compares the tracker's silos with the containers, and unregisters the agent's silos whose containers have vanished.
 * Times are those of session_now_ms. */
#ifndef QVT_QVTCTL_AGENT_SWEEP_H
#define QVT_QVTCTL_AGENT_SWEEP_H

#include "qvtctl/agent/feed.h"
#include "rules/validate.h"

/* A silo of this agent whose container is not known. */
struct orphan {
    char id[SILO_ID_MAX + 1];
    uint64_t incarnation;
};

/* Set `feed`, which is borrowed, prepare `call`, and leave the others zero. */
struct sweep {
    struct feed *feed;
    struct async_call call;
    size_t service; /* the service whose silos are being listed */
    struct orphan orphans[CONTAINERS_MAX];
    size_t orphan_count;
    int64_t found_ms;        /* when the last orphan was found */
    int64_t due_ms;          /* when the next round begins */
    bool has_finished_round; /* a round has listed all services, or has failed */
    bool has_logged_failure;
};

/* Takes the steps that are due. The feed must have had a list of the containers. */
void sweep_advance(struct sweep *sweep, int64_t now_ms);

#endif
