/* The builds and the groups of queries in a struct needs. Private to this folder. invariants.c lists what holds for
 * them. */
#ifndef QVT_SERVER_CONTROL_CALLERS_NEEDS_STATE_H
#define QVT_SERVER_CONTROL_CALLERS_NEEDS_STATE_H

#include "server/control/callers/needs.h"

/* A build of a service that has silos which are not DEAD. */
struct running_build {
    struct running_build *next;
    const struct placement_build *build;
    uint64_t key;
    uint32_t open;                        /* silos that callers can get */
    uint32_t reserve;                     /* silos that callers could get if the drains of a release were cancelled */
    bool is_sound;                        /* a silo takes all callers, and is not suspect */
    bool drains;                          /* a silo drains, and is not empty yet */
    bool has_rivals;                      /* callers may need a build of this build's service (needs_may_exist) */
    const struct query_group *last_asked; /* the last group that has listed the build as a caller */
    /* The rest are the results for the service that was judged last. */
    bool stays;                     /* the build has a share */
    bool is_winner;                 /* the build gets the actors of the judged service */
    bool calls_anyway;              /* the build counts as a caller, even if it has no share and is not needed */
    enum need_cause cause;          /* why the build was kept */
    struct needing_callers callers; /* only for a build of the judged service */
    struct readiness_need finds;    /* the finds of `callers`, among all finds of the judged service */
};

struct group_member {
    const struct group_member *next;
    const struct asked_query *asked_query;
    /* If the query kept only its keys: those of its label sets that belong to the group, and their part of all its
     * sets. */
    struct label_sets values;
    double part;
};

struct group_caller {
    const struct group_caller *next;
    const struct running_build *build;
};

/* The queries that the same builds can serve. */
struct query_group {
    struct query_group *next;
    enum need_cause cause; /* NEED_CALLERS, or why the queries are only assumed */
    const struct group_member *members;
    const struct group_caller *callers;
    bool has_outside_caller;      /* some caller belongs to no build */
    struct running_build *choice; /* the build that this round would keep */
    bool is_forced;               /* no other build could be kept */
    uint32_t build_count;
    struct running_build *builds[];
};

#endif
