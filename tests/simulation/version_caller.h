/* A caller that names the version that it needs. It is an outside program, or a silo of the service `front`. It asks
 * any tracker again and again, and may be quiet for minutes in between. */
#ifndef QVT_TESTS_SIMULATION_VERSION_CALLER_H
#define QVT_TESTS_SIMULATION_VERSION_CALLER_H

#include "tests/simulation/team.h"

#define VERSION_CALLER_PROGRAMS 3u

/* The programs, and one for each pod of `front`. */
#define VERSION_CALLERS (VERSION_CALLER_PROGRAMS + DEPLOYMENT_PODS)

/* A caller asks for the actor type of this team, in the version 1.MINOR.0. */
struct version_query {
    const struct team *team; /* NULL: the caller asks nothing now */
    unsigned minor;
    bool is_strict; /* else BACKWARD */
};

struct version_caller {
    struct world *world;
    char name[8];
    const struct pod *pod; /* whose process asks; NULL: it is an outside program */
    struct version_query query;
    int64_t since_us;   /* it has had this query since then */
    int64_t changes_us; /* a program gets its next query then */
    int64_t pause_us;   /* the longest time between two finds */
    int64_t asks_us;
    struct call *call;             /* NULL: none is under way */
    const struct tracker *tracker; /* that it asked last */
    uint64_t process;              /* of that tracker */
};

struct version_callers {
    struct world *world;
    struct version_caller list[VERSION_CALLERS];
    struct version_query queries[TEAM_BUILDS]; /* what the silos of each build of `front` ask */
    unsigned builds;                           /* so many builds have their query */
};

void version_callers_init(struct version_callers *callers, struct world *world);

/* Does what is due. Call it several times a second. */
void version_callers_turn(struct version_callers *callers);

/* Whether the build of the query's team has a version that the caller takes. */
bool version_query_accepts(const struct version_query *query, unsigned build);

#endif
