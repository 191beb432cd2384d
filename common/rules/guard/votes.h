/* The votes of one rollout: what each slot has got from each endpoint of each build. Pure.
 * Nothing here allocates memory, so sizeof (struct votes) is the limit. */
#ifndef QVT_RULES_GUARD_VOTES_H
#define QVT_RULES_GUARD_VOTES_H

#include "rules/guard/comparison.h"
#include "rules/guard/endpoint.h"
#include "rules/guard/side.h"

enum {
    VOTES_SLOTS = 1024,
    VOTES_REPORTED_MAX = 128 /* for one endpoint and build, in one report */
};

/* An endpoint can be unseen only if it has this share of the current build's calls. So no step waits for the votes of a
 * rare endpoint. */
#define VOTES_BUSY_SHARE 0.01

/* A busy endpoint with fewer votes of the target is unseen, because a fault may need this many to make a finding. */
enum { VOTES_ENOUGH = 15 };

/* With requireComparison, the last step below 100 % waits at most this long for unseen endpoints. So an endpoint that
 * gets no more users does not hold the rollout for ever. */
#define VOTES_WAIT_MAX_US INT64_C(1800000000)

/* The contract's Vote. */
struct vote {
    uint16_t slot;
    uint16_t status;
    uint32_t time_ms;
    enum proto_vote_kind kind;
    bool is_warming;
    bool may_lack_login;
};

/* The kind of an HTTP answer that has come whole. */
enum proto_vote_kind vote_kind_of(unsigned status, bool is_empty);

/* The kinds of answers that show that a build has the endpoint. */
#define VOTES_SERVED (1u << VOTE_KIND_GOOD | 1u << VOTE_KIND_REDIRECTED | 1u << VOTE_KIND_EMPTY)

static inline bool vote_is_served(enum proto_vote_kind kind)
{
    return (VOTES_SERVED >> kind & 1) != 0;
}

/* This bit of votes_slot.kinds stands for no kind. It says that the slot's time is from a process that warms up. */
#define VOTES_WARMING (1u << VOTE_KIND_UNSPECIFIED)

/* The answers of one slot. The layout is that of CountedVotes in exchange.proto. All zero: the slot has no vote. */
struct votes_slot {
    uint8_t step;  /* each round of a vote_suspicion counts as a further step */
    uint8_t kind;  /* the vote: the kind of the slot's first answer in that step */
    uint8_t time;  /* the class of its first time; 0: it has none */
    uint8_t kinds; /* 1 << kind for each of its answers in that step */
    union {
        uint8_t slowest; /* the class of its longest time */
        uint8_t changes; /* for earlier users: how often the vote has changed, so that trackers agree on the newest */
    };
};

/* A further bit of an earlier user's `kinds`: a lost login may explain the vote. */
#define VOTES_IN_DOUBT (1u << 7)

/* The shortest time of a class. */
uint64_t votes_least_ms(uint8_t time);

static inline enum side votes_other_side(enum side side)
{
    return side == SIDE_TARGET ? SIDE_CURRENT : SIDE_TARGET;
}

struct votes_side {
    uint64_t calls;
    struct votes_slot slots[VOTES_SLOTS];
};

struct votes_endpoint {
    uint32_t type;  /* the index among the rollout's types */
    bool is_method; /* silos vote for it, and no proxy */
    /* for each kind, the HTTP status of the target's last answer that changed a slot */
    uint16_t statuses[VOTE_KIND_ARRAY_SIZE];
    struct votes_side sides[SIDE_COUNT];
    struct votes_side earlier[SIDE_COUNT]; /* the same for the users of earlier_votes.h */
    struct vote regression; /* the last one that a proxy has reported to this tracker; the kind 0: none */
};

/* Start from all zero. */
struct votes {
    struct endpoint_table table;
    struct votes_endpoint endpoints[ENDPOINT_COUNT];
    bool has_earlier_users;
};

/* What a proxy or a silo reports of one endpoint. */
struct votes_report {
    const char *endpoint; /* endpoint_is_valid */
    uint32_t type;
    bool is_method;
    enum side side;
    bool is_cold; /* caches may be cold, so the times do not count */
    bool has_pins;
    bool is_further_round; /* a vote_suspicion has begun the round in `step` */
    bool is_of_earlier_users;
    uint8_t step;
    uint64_t calls;
    const struct vote *votes; /* one with an unknown slot or kind is left out */
    size_t count;
    struct vote regression; /* as in the contract's EndpointCalls; the kind 0: none */
};

/* A slot's first answer in a step replaces its vote from earlier steps. */
void votes_add(struct votes *votes, const struct votes_report *report);

/* Merges what another tracker knows of an endpoint. Doing so twice changes no vote. `remote` may have any content. */
void votes_merge(struct votes *votes, const char *name, const struct votes_endpoint *remote);

/* How many slots have got an answer of the kinds VOTES_SERVED. */
size_t votes_count_served(const struct votes_side *side);

/* After this many calls, an endpoint that the other build has never served counts as one of this build alone. So a new,
 * slow endpoint does not make the target slower. The current build needs more calls, because a target with a small
 * share may get its first call of an endpoint late. Test: only_endpoints_that_both_builds_serve_are_timed. */
enum { VOTES_ONE_SIDED_TARGET_MIN = 3, VOTES_ONE_SIDED_CURRENT_MIN = 200 };

static inline unsigned votes_one_sided_min(enum side side)
{
    return side == SIDE_TARGET ? VOTES_ONE_SIDED_TARGET_MIN : VOTES_ONE_SIDED_CURRENT_MIN;
}

/* Whether the other build has votes, but only this one serves the endpoint. The sums of calls then leave its times
 * out. */
bool votes_is_one_sided(const struct votes *votes, const char *name, enum side side);

#endif
