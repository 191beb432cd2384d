/* The callers of a story of --groups. Each steadily asks for one group of silos. It sends the finds
 * of a version_caller, so that trackers know it. It also looks at its routes, and sends its calls along them. */
#ifndef QVT_TESTS_SIMULATION_GROUP_CALLER_H
#define QVT_TESTS_SIMULATION_GROUP_CALLER_H

#include "tests/simulation/version_caller.h"

/* The callers, named by what they ask for. */
enum { GROUP_PLAIN, GROUP_GPU, GROUP_TENANT, GROUP_ZONE, GROUP_GPU_IN_ZONE, GROUPS };

/* In group_routes.first, this value marks a slot without a silo. */
#define GROUP_NO_SILO UINT8_MAX

/* An answer of GetRoutes. */
struct group_routes {
    struct position position;
    uint32_t silo_count;
    struct routed_silo {
        char id[16];
        uint32_t slots; /* The silo gets the calls of so many slots. */
    } silos[DEPLOYMENT_PODS];
    uint8_t first[ROLLOUT_SLOTS]; /* For each slot, the index of the silo that gets its calls. */
};

struct group_caller {
    struct version_caller *finder; /* Has the name and the query. NULL if the story lacks this caller. */
    struct group_routes routes;    /* The last routes that named a silo. */
    struct call *call;             /* The request for routes in flight, or NULL. */
    int64_t looks_us;              /* When the next such request is due. */
};

/* Chooses which callers the story has. They use the first entries of world->version_callers. */
void group_callers_init(struct group_caller callers[GROUPS], struct team *team);

/* Sends the requests that are due. Call it several times a second. */
void group_callers_turn(struct group_caller callers[GROUPS]);

/* Lets the team's pods serve one turn's calls. */
void group_callers_send_calls(const struct group_caller callers[GROUPS], struct team *team);

#endif
