/* The rules about upgrades: rollouts, drains, and what is said of versions and silos (tests/simulation/README.md). */
#ifndef QVT_TESTS_SIMULATION_UPGRADE_JUDGE_H
#define QVT_TESTS_SIMULATION_UPGRADE_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/caching_caller.h"

struct world;
struct tracker;

#define WORLD_MINORS 12u  /* versions are 1.0.0 to 1.11.0 */
#define WORLD_MAX_LOAD 2u /* no policy sets another one */

#define UPGRADE_JUDGE_TRACKERS 3u
#define UPGRADE_JUDGE_SILOS 8u
#define UPGRADE_JUDGE_TYPES 2u
#define UPGRADE_JUDGE_STATES 1024u
#define UPGRADE_JUDGE_ROLLOUTS 256u
#define UPGRADE_JUDGE_REQUESTS 65536u

/* A query that callers ask: an actor type, with the version 1.MINOR.0 or without one. */
struct upgrade_query {
    /* When a replica answered it last, and first since it started. 0: never. */
    int64_t last_us[UPGRADE_JUDGE_TRACKERS];
    int64_t forward_steps_us[UPGRADE_JUDGE_TRACKERS]; /* of the store's clock, at last_us */
    int64_t first_us[UPGRADE_JUDGE_TRACKERS];
};

/* The last drain of a silo. */
struct upgrade_drain {
    uint64_t incarnation;
    int phase;
    uint64_t announced_revision;
    int64_t announced_us;
    int64_t unreachable_us;
};

/* What finds were to know of an actor type from this revision on. */
struct upgrade_state {
    uint64_t revision;
    uint64_t rollout;
    uint64_t grows_since; /* the revision at which the rollout began, or its share last fell */
    uint32_t basis_points;
    char target[16];
};

/* An actor in a rollout. */
struct upgrade_actor {
    uint64_t grows_since;
    uint64_t target_revision; /* the first at which it was with the target version; 0: never */
    uint64_t other_revision;  /* the last at which it was not */
};

struct upgrade_judge {
    struct world *world;
    struct upgrade_query queries[UPGRADE_JUDGE_TYPES][WORLD_MINORS + 1];
    int64_t forgot_us; /* when the cluster's records were last lost or deleted */
    struct upgrade_drain drains[UPGRADE_JUDGE_SILOS];
    struct upgrade_state states[UPGRADE_JUDGE_TYPES][UPGRADE_JUDGE_STATES];
    size_t state_count[UPGRADE_JUDGE_TYPES];
    struct upgrade_actor actors[UPGRADE_JUDGE_TYPES][CALLER_ACTORS];
    int64_t step_began_us[UPGRADE_JUDGE_ROLLOUTS]; /* by number */
    int64_t careful_us[UPGRADE_JUDGE_REQUESTS];    /* when each request was first sent; 0: it is no careful drain */
    int64_t stepped_us;                            /* when the store's clock was set last; 0: never */
    int64_t silo_put_us;                           /* when the record of a silo last changed */
    uint64_t epoch;                                /* of the judge, in which all this was learnt */
    /* What the run came to. */
    uint64_t steps;
    uint64_t drained;
    uint64_t called;
    uint64_t retirable;
};

/* Whether the change brings back records that the store has lost. */
bool change_restores(const struct change *change);

void upgrade_judge_init(struct upgrade_judge *judge, struct world *world);

/* How many eligible silos of this version the store has now. */
uint32_t upgrade_judge_eligible(const struct upgrade_judge *judge, const char *actor_type, const char *version);

/* An operator is about to ask for this. */
void upgrade_judge_asked(struct upgrade_judge *judge, const struct call_args *args);

/* The primary is about to make this change. */
void upgrade_judge_append(struct upgrade_judge *judge, const struct change *change);

/* The replica's process is gone, and with it what it had not told the others. */
void upgrade_judge_tracker_gone(struct upgrade_judge *judge, const struct tracker *tracker);

/* A caller was answered by this process of a replica. */
void upgrade_judge_found(struct upgrade_judge *judge, const struct call_args *args, unsigned tracker, uint64_t process,
                         const struct reply *reply, const Quark__Version__V1__FindCompatibleSilosResponse *answer);

/* A caller calls the silo that it found. */
void upgrade_judge_called(struct upgrade_judge *judge, const char *caller, const struct cached_location *place);

/* An operator was told which versions are needed. */
void upgrade_judge_versions(struct upgrade_judge *judge, unsigned tracker, const struct reply *reply);

#endif
