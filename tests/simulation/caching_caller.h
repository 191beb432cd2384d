/* A program that calls actors. It asks a replica where each of them is, keeps the answer for the cache time, and calls the
 * silo. */
#ifndef QVT_TESTS_SIMULATION_CACHING_CALLER_H
#define QVT_TESTS_SIMULATION_CACHING_CALLER_H

#include "tests/simulation/call.h"

#define CALLER_ACTORS 6u

/* The silo of an actor, as an answer said. */
struct cached_location {
    char silo_id[16]; /* "": not known */
    uint64_t incarnation;
    struct position position; /* of the answer */
    int64_t asked_us;
    int64_t until_us; /* the answer is kept until then */
};

struct caching_caller {
    struct world *world;
    char name[8];
    char type;
    bool has_version; /* it names the version 1.MINOR.0 */
    unsigned minor;
    int64_t stops_us; /* it asks nothing more then */
    struct cached_location places[CALLER_ACTORS];
    unsigned actor; /* that it asks for */
    unsigned endpoint;
    uint64_t process; /* of the replica that it asks */
    struct call *call;
    struct event next;
};

void caching_caller_init(struct caching_caller *caller, struct world *world, unsigned index);

#endif
