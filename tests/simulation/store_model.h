/* The model of the store that replicas share: what its script does, atomically, on one primary with a standby behind it
 * (tests/simulation/README.md). It knows nothing of networks. */
#ifndef QVT_TESTS_SIMULATION_STORE_MODEL_H
#define QVT_TESTS_SIMULATION_STORE_MODEL_H

#include "base/list.h"
#include "server/record/history.h"
#include "server/store/published.h"

#define STORE_MODEL_RECORDS 1024u
#define STORE_MODEL_LEASES 256u
#define STORE_MODEL_TURN_US INT64_C(20000)
#define STORE_MODEL_TICK_GAP_US INT64_C(2000000)

struct model_lease {
    uint64_t incarnation;
    int64_t end_us; /* by the server's clock */
    uint32_t ttl_ms;
};

/* What one Redis has in its memory. */
struct store_node {
    struct position head;
    struct image *records[STORE_MODEL_RECORDS];
    size_t record_count;
    struct history history;
    struct change **closed; /* of histories that a reset ended */
    size_t closed_count;
    struct model_lease leases[STORE_MODEL_LEASES];
    size_t lease_count;
    int64_t tick_us; /* of the last tick; 0: none yet */
};

/* Who lost an append last and may go first. */
struct append_turn {
    unsigned tracker;
    unsigned conflicts; /* 0: nobody's turn */
    int64_t until_us;
};

struct store_model {
    struct store_node primary;
    struct store_node standby;
    struct list unreplicated; /* writes that the standby has not made yet */
    struct append_turn turn;
    struct published_values published; /* by the timeline */
    int64_t clock_offset_us;           /* its clock is the timeline plus this */
    int64_t forward_steps_us;          /* all steps of that clock forward */
    int64_t lag_us;                    /* of the standby */
    int64_t lost_us;                   /* when it last failed over or was emptied, by the timeline */
    bool stepped;                      /* its clock was set and nobody has ticked since */
    bool up;
    void (*on_changed)(void *data);                       /* something was appended, or the data is another one */
    bool (*on_append)(void *data, struct change *change); /* before it is made; false: it must not be */
    void (*on_new_store_id)(void *data);                  /* the head has another store_id */
    void (*on_cluster_deleted)(void *data);               /* a deleted cluster */
    void *data;
};

void store_model_init(struct store_model *store);
void store_model_deinit(struct store_model *store);

/* The server's clock at this moment of the timeline. */
int64_t store_model_now_us(const struct store_model *store, int64_t timeline_us);

struct append_result {
    enum store_append_outcome outcome;
    bool out_of_turn;       /* a conflict without a change: try again soon */
    int64_t turn_left_us;   /* of any conflict: how long it is another's turn */
    struct change **missed; /* references; the caller's */
    size_t missed_count;
};

/* One run of the append script for a replica that has lost so many times in a row. */
void store_model_append(struct store_model *store, const struct store_append *append, unsigned tracker,
                        unsigned conflicts, int64_t now_us, int64_t timeline_us, struct append_result *answer);

/* The changes after the position, or none when it is not in the kept history. References; the caller's. */
size_t store_model_changes_after(const struct store_model *store, const struct position *position,
                                 struct change ***out);

/* ZADD XX: what is left after it; 0: there is no such lease. */
uint32_t store_model_renew_lease(struct store_model *store, const struct store_lease *lease, int64_t now_us,
                                 int64_t timeline_us);

/* Until when the lease runs, by the server's clock. A silo that lives by the head `seen` and has none gets a full one, if
 * that is the head. 0: there is none. */
int64_t store_model_read_lease_end(struct store_model *store, const struct position *seen,
                                   const struct store_lease *lease, int64_t now_us, int64_t timeline_us);

/* Ends leases that are over, and with the head `seen` running ones too. */
void store_model_drop_leases(struct store_model *store, const struct position *seen, const uint64_t *incarnations,
                             size_t count, int64_t now_us, int64_t timeline_us);

/* Leases whose end has passed, longest first. Returns how many. */
size_t store_model_list_lapsed(struct store_model *store, int64_t now_us, uint64_t *out, size_t max);

/* A replica's tick: a gap or a step back begins all leases anew. */
void store_model_tick(struct store_model *store, int64_t now_us);

/* The standby takes over with what it has. */
void store_model_fail_over(struct store_model *store, int64_t timeline_us);

/* All data is gone. */
void store_model_empty(struct store_model *store);

/* All data is gone if the head is still the one that was seen. */
void store_model_delete_cluster(struct store_model *store, const struct position *seen);

/* The head gets another store_id if it is still the one that was seen; the history ends. */
void store_model_change_id(struct store_model *store, const struct position *seen, const char *store_id);

/* The record, borrowed, or NULL. */
struct image *store_model_record(const struct store_model *store, uint32_t kind, qvt_slice key);

#endif
