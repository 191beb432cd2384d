/* A caller that asks a tracker which silo has an actor, and caches the answer for as long as the tracker allows. Plain
 * stories use it to check that drains wait for such caches. */
#ifndef QVT_TESTS_SIMULATION_CACHING_CALLER_H
#define QVT_TESTS_SIMULATION_CACHING_CALLER_H

#include "tests/simulation/call.h"

#define CALLER_ACTORS 6u

/* A cached answer that says which silo has an actor. */
struct cached_location {
    char silo_id[16]; /* Empty if no silo is known. */
    uint64_t incarnation;
    struct position position; /* The tracker's position when it answered. */
    int64_t asked_us;         /* When the caller sent the find. */
    int64_t until_us;         /* When the cached answer expires. */
};

struct caching_caller {
    struct world *world;
    char name[8];
    char type;        /* The actor type, 'A' or 'B'. */
    bool has_version; /* The caller asks for the version 1.MINOR.0 or a later one. */
    unsigned minor;
    int64_t stops_us; /* The caller makes no more calls after this time. */
    struct cached_location places[CALLER_ACTORS];
    unsigned actor;    /* The actor of the current call. */
    unsigned endpoint; /* The index of the tracker that the caller asked last. */
    uint64_t process;  /* The process number of the tracker that the caller asked last. */
    struct call *call;
    struct event next;
};

/* Initializes a caller with a random query. It then makes calls by itself, at most until world->is_ending is set. */
void caching_caller_init(struct caching_caller *caller, struct world *world, unsigned index);

#endif
