/* The rules that hold at every step, whatever fails: what the log takes, what mirrors show, what clients are told. */
#ifndef QVT_TESTS_SIMULATION_LOG_JUDGE_H
#define QVT_TESTS_SIMULATION_LOG_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/call.h"

struct world;
struct tracker;

#define LOG_JUDGE_STORES 64u
#define LOG_JUDGE_LOG 8192u
#define LOG_JUDGE_LOST LOG_JUDGE_LOG
#define LOG_JUDGE_LEASES 2048u
#define LOG_JUDGE_CONDITIONS 64u
#define LOG_JUDGE_REQUESTS 65536u
#define LOG_JUDGE_POLICIES 32u

/* One store_id's history: tokens by revision, as the primary has them. */
struct token_log {
    char store_id[STORE_ID_LEN + 1u];
    uint64_t head;
    uint64_t tokens[LOG_JUDGE_LOG];
};

/* A change that a fail-over dropped. */
struct lost_change {
    struct position position;
    bool acknowledged;
    unsigned seen_by; /* a bit a replica whose mirror had it then */
    uint64_t processes[8];
};

/* A renewal that a silo was told of. */
struct confirmed_lease {
    uint64_t incarnation;
    int64_t until_us; /* of the timeline, at the least */
};

/* A policy that the store lost, and the replicas that knew it then. */
struct lost_policy {
    char key[16];
    unsigned known_by; /* a bit a replica */
    uint64_t processes[8];
};

/* A write that holds only while a record is as its sender saw it. */
struct condition {
    char request_id[24];
    char if_match[POSITION_TEXT_MAX];
};

struct log_judge {
    struct world *world;
    struct token_log logs[LOG_JUDGE_STORES];
    size_t log_count;
    struct lost_change lost[LOG_JUDGE_LOST];
    size_t lost_count;
    struct lost_policy policies[LOG_JUDGE_POLICIES];
    size_t policy_count;
    struct confirmed_lease confirmed[LOG_JUDGE_LEASES];
    size_t confirmed_count;
    struct condition conditions[LOG_JUDGE_CONDITIONS];
    size_t condition_next;
    uint64_t request_tokens[LOG_JUDGE_REQUESTS]; /* the token of the change that was made for each request; 0: none */
    int64_t appended_us;                         /* when the log grew last */
    uint64_t epoch;                              /* counts what happened to the store's data from outside */
    /* What the run came to. */
    uint64_t changes;
    uint64_t acknowledged;
    uint64_t refused;
    uint64_t uncertain;
    uint64_t expired;
    uint64_t watched;
    uint64_t resets;
    uint64_t reads;
};

/* The store as a call found it when it was sent. */
struct store_state {
    struct position head;
    struct image *record; /* a reference; NULL: none */
    uint64_t epoch;
};

void store_state_init(struct store_state *at_send, struct world *world, const struct call_args *args);
void store_state_deinit(struct store_state *at_send);

void log_judge_init(struct log_judge *judge, struct world *world);

/* A conditional write is about to be sent. */
void log_judge_conditional_write(struct log_judge *judge, const struct call_args *args);

/* The primary is about to make this change. */
void log_judge_append(struct log_judge *judge, const struct change *change);

/* A client was answered, or waited in vain. */
void log_judge_reply(struct log_judge *judge, const struct call_args *args, const struct reply *reply,
                     const struct store_state *at_send);

/* A replica's mirror moved. `before` is at revision 0 when it is a new process's. */
void log_judge_mirror(struct log_judge *judge, const struct tracker *tracker, const struct position *before,
                      const struct position *after);

/* Somebody showed this position: it must be a change of that history. */
void log_judge_position(struct log_judge *judge, const char *who, const struct position *position);

/* The store is about to lose everything: the replicas still know its policies. */
void log_judge_before_emptying(struct log_judge *judge);

/* The primary's data is another one now: what it lost is remembered. */
void log_judge_after_data_loss(struct log_judge *judge);

/* The primary's history was closed: it goes on under another store_id. */
void log_judge_new_store_id(struct log_judge *judge);

/* The store has forgotten a deleted cluster. */
void log_judge_cluster_deleted(struct log_judge *judge);

/* Nothing is wrong any more, and everything has settled. */
void log_judge_end(struct log_judge *judge);

#endif
