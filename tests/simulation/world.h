/* The world holds all state of one simulated scenario, which is called a story. It contains the store, the trackers,
 * their clients, and the judges that check the rules. Everything runs in one thread on virtual time, and one random
 * seed decides all that happens. README.md has a map of the files. */
#ifndef QVT_TESTS_SIMULATION_WORLD_H
#define QVT_TESTS_SIMULATION_WORLD_H

#include "tests/simulation/auto_rollout_judge.h"
#include "tests/simulation/caching_caller.h"
#include "tests/simulation/decision_judge.h"
#include "tests/simulation/dice.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/group_judge.h"
#include "tests/simulation/group_release.h"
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

/* The kinds of stories. Each kind but the first has a flag on the command line. */
enum story { STORY_PLAIN, STORY_HOMES, STORY_RELEASE, STORY_SERVICES, STORY_CALLERS, STORY_GROUPS };

struct world {
    struct timeline timeline;
    struct dice dice; /* Random numbers for the clients and the network. */

    /* Random numbers for the times and kinds of faults. README.md says which generator to use when. */
    struct dice fault_dice;

    struct dice tokens; /* Random numbers for the trackers' own code. */
    struct store_model store;

    /* The judges, which check the rules. */
    struct log_judge log_judge;
    struct upgrade_judge upgrades;
    struct homes_judge homes;
    struct release_judge releases;
    struct decision_judge decisions;
    struct auto_rollout_judge auto_rollouts;
    struct service_judge services;
    struct reach_judge reach;
    struct need_judge needs;
    struct group_judge groups;

    struct cluster_limits limits;
    unsigned tracker_count;
    unsigned silo_count;
    unsigned watch_count;
    unsigned admin_count;
    unsigned operator_count;
    unsigned caching_caller_count;
    unsigned team_count;

    /* The participants. Each kind of story uses only some of them. */
    struct tracker trackers[WORLD_TRACKERS];
    struct silo silos[WORLD_SILOS];
    struct homed_silo homed_silos[WORLD_WATCHES]; /* homed_silos[i] gets its records from watches[i]. */
    struct watch_client watches[WORLD_WATCHES];
    struct policy_admin admins[WORLD_ADMINS];
    struct upgrade_operator operators[WORLD_OPERATORS];
    struct caching_caller caching_callers[WORLD_CACHING_CALLERS];
    struct release release;
    struct team teams[TEAMS];
    struct teardown teardowns[TEAMS];
    struct version_callers version_callers;
    struct retrying_callers retrying_callers;
    struct group_release group_release;
    struct group_caller group_callers[GROUPS];
    struct faults faults;

    int64_t begin_us;
    int64_t quiet_until_us;           /* Admins and operators begin no request before this time. */
    int64_t delay_us[WORLD_TRACKERS]; /* The typical one-way network delay of each tracker. */
    int64_t peer_delay_us;            /* The typical one-way network delay between two silos. */
    uint32_t loss_per_mille;          /* The network loses this many of 1,000 messages. */
    uint32_t cache_ttl_ms;            /* How long callers may cache an answer. */
    unsigned newest_minor;            /* The highest minor version that silos may offer so far. */
    uint32_t time_scale;              /* Multiplies the length of a plain story, and the pauses between actions. */
    uint64_t requests;                /* How many request ids have been given out. */

    bool has_homes;            /* The story uses `homed_silos` instead of `silos`. */
    bool has_release;          /* The story uses the pods of `release` instead of `silos`. */
    bool has_teams;            /* The story uses the pods of `teams` instead of `silos`. */
    bool has_services;         /* service_judge checks the teams' services. Two of them share an actor type. */
    bool has_retrying_callers; /* The story uses `retrying_callers`, and its bad builds are unreachable. */
    bool has_package_callers;  /* The `retrying_callers` retry as the packages for Python and Node do. */
    bool has_unreported_calls; /* The silos report none of the calls of `retrying_callers`. */
    bool has_version_callers;  /* The services' callers ask for different versions. */
    bool has_groups;           /* The story uses `group_release` and `group_callers`. */
    bool has_needs;            /* The story uses `version_callers` and `teardowns`, and need_judge checks them. */

    bool loses_data;        /* Faults may fail the store over, or empty it. */
    bool deletes;           /* Admins may delete the cluster. */
    bool faults_are_over;   /* faults_end has been called. */
    bool is_loss_unnoticed; /* A fail-over has lost changes, and no tracker has changed the store id yet. */
    bool is_ending;         /* Admins, operators and caching callers begin no more requests. */
    bool tracing;
    char broken[512]; /* Describes the first broken rule. It is empty while all rules hold. */
};

/* Initializes *world, runs the seed's story, and frees what the story has allocated. Afterwards, world->broken says
 * whether a rule was broken. The struct is too large for the stack. */
void world_run(struct world *world, uint64_t seed, enum story story, bool tracing);

/* Writes the id of a random silo to `out`. Do not call it in a story with pods, where silo_count is 0. */
void world_pick_silo(struct world *world, char out[16]);

/* Returns a random tracker, which may be down. */
struct tracker *world_pick_tracker(struct world *world);

/* Returns a random delay for one message to or from the tracker with this index. */
int64_t world_tracker_delay_us(struct world *world, unsigned tracker);

/* Returns a random delay for one message between two silos. */
int64_t world_peer_delay_us(struct world *world);

/* Decides at random whether the network loses one message. */
bool world_loses_message(struct world *world);

/* Reports a broken rule, which ends the story after the current event. Only the first report is kept. */
void world_report_broken_rule(struct world *world, const char *format, ...) QVT_PRINTF(2, 3);

/* Prints a line with the virtual time, if the program runs with --trace. */
void world_trace(struct world *world, const char *format, ...) QVT_PRINTF(2, 3);

/* Disconnects the tracker's watches and informs upgrade_judge. Call it before the tracker's process ends. */
void world_note_tracker_gone(struct world *world, struct tracker *tracker);

/* Copies the record's etag to `etag`. Writes "" if `image` is NULL or has no etag. */
void world_copy_etag(const struct image *image, char etag[POSITION_TEXT_MAX]);

/* Writes a new, unique request id to `out`. */
void world_make_request_id(struct world *world, char out[24]);

/* Returns the number in an id from world_make_request_id, counted from 1. Returns 0 for any other id. */
uint64_t world_request_number(qvt_slice request_id);

#endif
