/* A whole cluster in one process on virtual time, from one seed: the shared store, its replicas, silos, admins and
 * watchers, the network between them, and what goes wrong (tests/simulation/README.md). */
#ifndef QVT_TESTS_SIMULATION_WORLD_H
#define QVT_TESTS_SIMULATION_WORLD_H

#include "tests/simulation/auto_rollout_judge.h"
#include "tests/simulation/caching_caller.h"
#include "tests/simulation/decision_judge.h"
#include "tests/simulation/dice.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/homes_judge.h"
#include "tests/simulation/log_judge.h"
#include "tests/simulation/need_judge.h"
#include "tests/simulation/policy_admin.h"
#include "tests/simulation/reach_judge.h"
#include "tests/simulation/release.h"
#include "tests/simulation/release_judge.h"
#include "tests/simulation/retrying_caller.h"
#include "tests/simulation/service_judge.h"
#include "tests/simulation/silo.h"
#include "tests/simulation/teardown.h"
#include "tests/simulation/tracker.h"
#include "tests/simulation/upgrade_judge.h"
#include "tests/simulation/upgrade_operator.h"
#include "tests/simulation/watch_client.h"

#define WORLD_TRACKERS 3u
#define WORLD_SILOS 8u
#define WORLD_WATCHES 4u
#define WORLD_ADMINS 3u
#define WORLD_OPERATORS 2u
#define WORLD_CACHING_CALLERS 3u

enum story { STORY_PLAIN, STORY_HOMES, STORY_RELEASE, STORY_SERVICES, STORY_CALLERS };

struct world {
    struct timeline timeline;
    struct dice dice;       /* chance and mischance */
    struct dice fault_dice; /* the same faults then come at the same times, whatever the trackers do */
    struct dice tokens;     /* what the system under test draws */
    struct store_model store;
    struct log_judge log_judge;
    struct upgrade_judge upgrades;
    struct homes_judge homes;
    struct release_judge releases;
    struct decision_judge decisions;
    struct auto_rollout_judge auto_rollouts;
    struct service_judge services;
    struct reach_judge reach;
    struct need_judge needs;
    struct cluster_limits limits;
    unsigned tracker_count;
    unsigned silo_count;
    unsigned watch_count;
    unsigned admin_count;
    unsigned operator_count;
    unsigned caching_caller_count;
    struct tracker trackers[WORLD_TRACKERS];
    struct silo silos[WORLD_SILOS];
    struct homed_silo homed_silos[WORLD_WATCHES]; /* each has the follower of its index */
    struct watch_client watches[WORLD_WATCHES];
    struct policy_admin admins[WORLD_ADMINS];
    struct upgrade_operator operators[WORLD_OPERATORS];
    struct caching_caller caching_callers[WORLD_CACHING_CALLERS];
    struct release release;
    struct team teams[TEAMS];
    struct teardown teardowns[TEAMS];
    struct version_callers version_callers;
    struct retrying_callers retrying_callers;
    struct faults faults;
    int64_t begin_us;
    int64_t quiet_until_us;           /* silos and admins rest before */
    int64_t delay_us[WORLD_TRACKERS]; /* usual one-way delays of each replica */
    uint32_t loss_per_mille;
    uint32_t cache_ttl_ms; /* how long callers may keep an answer */
    unsigned newest_minor; /* silos may offer 1.0.0 to 1.NEWEST.0 */
    uint32_t time_scale;   /* how many times longer the story lasts; everybody takes as much more time */
    uint64_t requests;
    bool has_homes;            /* the story has homed_silos instead of silos */
    bool has_release;          /* it has the pods of a deployment instead of silos */
    bool has_teams;            /* it has the pods of two teams instead of silos */
    bool has_services;         /* their services share an actor type, and the story is about their builds */
    bool has_retrying_callers; /* senders make the calls of these services, and bad builds are unreachable */
    bool has_version_callers;  /* callers ask their services for versions */
    bool loses_data;           /* the store fails over and is emptied */
    bool deletes;              /* admins delete the cluster */
    bool faults_are_over;      /* nothing goes wrong any more */
    bool is_loss_unnoticed;    /* a fail-over lost changes, and the store still has its id */
    bool is_ending;            /* and admins begin nothing any more */
    bool tracing;
    char broken[512]; /* the first rule that did not hold; "": none */
};

/* Runs the whole story of the seed. The world may be anywhere; it is large. */
void world_run(struct world *world, uint64_t seed, enum story story, bool tracing);

/* The id of any silo. */
void world_pick_silo(struct world *world, char out[16]);

struct tracker *world_any_tracker(struct world *world);

/* A one-way delay now, of a message to or from the replica. */
int64_t world_delay_us(struct world *world, unsigned tracker);

/* Whether the message at hand is lost. */
bool world_loses_message(struct world *world);

/* A rule does not hold: the run ends. */
void world_broken(struct world *world, const char *format, ...) QVT_PRINTF(2, 3);
void world_trace(struct world *world, const char *format, ...) QVT_PRINTF(2, 3);

/* A replica's process is about to be gone: whoever is connected to it loses the connection. */
void world_tracker_gone(struct world *world, struct tracker *tracker);

/* The etag of a record's image; "" for none. */
void world_etag(struct world *world, const struct image *image, char etag[POSITION_TEXT_MAX]);

/* A request_id that nobody used yet. */
void world_request_id(struct world *world, char out[24]);

/* The number of such an id, from 1; 0: it is another, such as a tracker's own. */
uint64_t world_request_number(qvt_slice request_id);

#endif
