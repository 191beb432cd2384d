/* Checks the basic rules of consistency, in every kind of story. The judge keeps its own copy of the store's log. It
 * compares each append, each tracker's position and each reply with that copy, and reports violations with
 * world_report_broken_rule. */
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

/* The log of one store id. tokens[r] is the random token that identifies the change with revision r. */
struct token_log {
    char store_id[STORE_ID_LEN + 1u];
    uint64_t head;
    uint64_t tokens[LOG_JUDGE_LOG];
};

/* A change that the store has lost. */
struct lost_change {
    struct position position;
    bool acknowledged;
    unsigned seen_by;      /* A bit mask of the trackers that had seen the change. */
    uint64_t processes[8]; /* The process number of each tracker at the loss. */
};

/* A lease renewal that a tracker has confirmed to a silo. */
struct confirmed_lease {
    uint64_t incarnation;
    int64_t until_us; /* The lease must last at least until this time of the simulation. */
};

/* A policy that the store lost, and the trackers that knew it then. */
struct lost_policy {
    char key[16];
    unsigned known_by;     /* A bit mask of tracker indexes. */
    uint64_t processes[8]; /* The process number of each tracker at the loss. */
};

/* A conditional write, which may succeed only if the record still has the etag in if_match. */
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

    /* For each request number, the token of the change that it caused, or 0. */
    uint64_t request_tokens[LOG_JUDGE_REQUESTS];

    int64_t appended_us; /* The time of the last append. */
    uint64_t epoch;      /* Grows with each loss of data, new store id and deletion of the cluster. */

    /* Statistics for the summary that main.c prints. */
    uint64_t changes;
    uint64_t acknowledged;
    uint64_t refused;
    uint64_t uncertain; /* How many calls ended with a timeout or UNAVAILABLE. */
    uint64_t expired;   /* How many silos lost their leases. */
    uint64_t watched;   /* How many changes watches have received. */
    uint64_t resets;    /* How often a watch began to load all records. */
    uint64_t reads;
};

/* The state of the store at the moment when a client sent a call. */
struct store_state {
    struct position head;
    struct image *record; /* A counted reference to the record that the call is about, or NULL. */
    uint64_t epoch;
};

/* Captures the store's head and the call's record. store_state_deinit releases the record. */
void store_state_init(struct store_state *at_send, struct world *world, const struct call_args *args);
void store_state_deinit(struct store_state *at_send);

void log_judge_init(struct log_judge *judge, struct world *world);

/* Remembers the etag of a conditional write. Call it before the write is sent. */
void log_judge_note_conditional_write(struct log_judge *judge, const struct call_args *args);

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void log_judge_check_change(struct log_judge *judge, const struct change *change);

/* Checks the result of a call, which may be a timeout. */
void log_judge_check_reply(struct log_judge *judge, const struct call_args *args, const struct reply *reply,
                           const struct store_state *at_send);

/* Checks that a tracker has moved to a valid position, and not backwards. For a new process, `before` has revision
 * 0. */
void log_judge_check_mirror(struct log_judge *judge, const struct tracker *tracker, const struct position *before,
                            const struct position *after);

/* Checks that the position is in the log, or was there before a loss of data. `who` names its source in the report. */
void log_judge_check_position(struct log_judge *judge, const char *who, const struct position *position);

/* Notes which trackers know each policy, because they must restore it. Call it before the store is emptied. */
void log_judge_before_emptying(struct log_judge *judge);

/* Notes which changes the store has lost. Call it after a fail-over, and after the store was emptied. */
void log_judge_after_data_loss(struct log_judge *judge);

/* Starts a new copy of the log. Call it after the store has got a new store id. */
void log_judge_note_new_store_id(struct log_judge *judge);

/* Call it after the store has removed the data of a deleted cluster. */
void log_judge_note_cluster_deleted(struct log_judge *judge);

/* Checks that the cluster has recovered from each loss of data. Call it at the end of a story. */
void log_judge_check_end(struct log_judge *judge);

#endif
