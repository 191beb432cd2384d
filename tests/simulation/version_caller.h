/* Callers that depend on a certain version of a service, in a story of --callers. Each is an outside program, or a silo
 * of the service `front`. It repeats its find at random trackers, with pauses of up to minutes. Trackers must keep the
 * builds that these callers need. */
#ifndef QVT_TESTS_SIMULATION_VERSION_CALLER_H
#define QVT_TESTS_SIMULATION_VERSION_CALLER_H

#include "tests/simulation/team.h"

#define VERSION_CALLER_PROGRAMS 3u

/* There is one caller for each outside program, and one for each pod of `front`. */
#define VERSION_CALLERS (VERSION_CALLER_PROGRAMS + DEPLOYMENT_PODS)

/* What a caller asks trackers to find: silos of one team's service that offer a certain version. */
struct version_query {
    const struct team *team; /* The team whose service is called, or NULL while the caller has no query. */
    unsigned minor;          /* The caller asks for the version 1.MINOR.0. */
    /* If set, only that version fits (STRICT). Otherwise later ones fit too (BACKWARD). */
    bool is_strict;
    unsigned labels;  /* The silos must have these labels, as in call_args.labels. */
    const char *zone; /* The caller prefers this zone, or NULL. */
};

struct version_caller {
    struct world *world;
    char name[8];
    const struct pod *pod; /* The pod in which the caller runs, or NULL for an outside program. */
    struct version_query query;
    int64_t since_us;              /* When the caller got its current query. */
    int64_t changes_us;            /* When an outside program changes its query. */
    int64_t pause_us;              /* The longest time between two finds. */
    int64_t asks_us;               /* When the next find is due. */
    struct call *call;             /* The request in flight, or NULL. */
    const struct tracker *tracker; /* The tracker that the caller asked last. */
    uint64_t process;              /* The process number of that tracker at that time. */
};

struct version_callers {
    struct world *world;
    struct version_caller list[VERSION_CALLERS];
    struct version_query queries[TEAM_BUILDS]; /* For each build of `front`, the query that its silos send. */
    unsigned builds;                           /* How many entries of `queries` have been decided. */
};

/* Initializes the callers without queries. version_callers_turn assigns the queries later. */
void version_callers_init(struct version_callers *callers, struct world *world);

/* Updates the callers' queries, and sends the finds that are due. Call it several times a second. */
void version_callers_turn(struct version_callers *callers);

/* Gives the caller a new query, and a random pause between its finds. */
void version_caller_set_query(struct version_caller *caller, struct version_query query);

/* Sends the caller's next find, if it has a query and the find is due. */
void version_caller_find_if_due(struct version_caller *caller);

/* Returns the arguments with which a find or a request for routes asks for the query. */
struct call_args version_query_make_args(const struct version_query *query, enum call_kind kind);

/* Returns whether this build offers a version that satisfies the query. */
bool version_query_accepts(const struct version_query *query, unsigned build);

#endif
