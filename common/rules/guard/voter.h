/* What a proxy makes of each answered request: a vote, and its part in the sums of calls. Pure.
 * Nothing here allocates memory, so sizeof (struct voter) is the limit. */
#ifndef QVT_RULES_GUARD_VOTER_H
#define QVT_RULES_GUARD_VOTER_H

#include "rules/guard/votes.h"

enum { VOTER_PATHS = 32768, VOTER_CLASSES = COMPARISON_BUCKETS / 2 + 2 };

/* The votes for one endpoint and build since the last report. */
struct voter_batch {
    uint64_t calls;
    size_t count;
    struct vote votes[VOTES_REPORTED_MAX];
    uint8_t voted[VOTES_SLOTS / 8];
};

/* How many calls of one class each slot has added to a build's sums. Private. */
struct voter_class {
    uint64_t sum;
    uint32_t slots; /* how many slots have added a call */
    uint32_t counts[VOTES_SLOTS];
};

/* Start from all zero. Arrays of two are by is_target. */
struct voter {
    struct endpoint_table table;
    struct voter_batch batches[ENDPOINT_COUNT][2];
    struct endpoint_list tolerated; /* borrowed; the owner sets it */
    uint64_t rollout;

    /* Private. */
    uint32_t basis_points;
    uint8_t served[2][VOTER_PATHS]; /* how often the build has served the endpoints with this hash */
    uint32_t served_paths[2];       /* how many of these numbers are not 0 */
    struct voter_class classes[2][VOTER_CLASSES];
    uint8_t last_class[2][VOTES_SLOTS];
    uint32_t now_s;
    uint32_t busy_until_s[VOTES_SLOTS];
    bool has_many_users;
};

/* Call it about once a second, and when the rollout or its share changes. now_s may be of any steady clock.
 * rollout: the number of the service's open rollout; 0: it has none. */
void voter_update(struct voter *voter, uint64_t rollout, uint32_t basis_points, uint32_t now_s);

/* A request that the guard compares. Without a rollout, all count as answered by the current build. */
struct voter_request {
    qvt_slice method;
    qvt_slice path;
    struct vote vote; /* the slot is below VOTES_SLOTS */
    bool has_id;      /* the client has sent the id that chose the slot */
    bool has_token;   /* it has no id, and the vote's slot is a hash of its credentials. This only adds the vote */
    bool is_target;
};

/* How the request counts in the sums of calls. */
enum voter_use { VOTER_TIMED, VOTER_UNTIMED, VOTER_EXCUSED };

enum voter_use voter_count_request(struct voter *voter, const struct voter_request *request);

/* Empties the batches, after they have gone into a report. */
void voter_clear_batches(struct voter *voter);

#endif
