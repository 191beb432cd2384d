/* A model of the Redis that the trackers share. Each operation is atomic, as in the product's Lua script. A primary
 * executes the writes, and a standby copies them after a delay. store_link.h adds the network.
 *
 * The store has its own clock, which faults may step. Parameters named now_us are times of that clock, and parameters
 * named timeline_us are times of the simulation. The "head" is the position of the last change in the store's log. */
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
    int64_t end_us; /* When the lease expires, by the store's clock. */
    uint32_t ttl_ms;
};

/* The data of one Redis server, which is the primary or the standby. */
struct store_node {
    struct position head;
    struct image *records[STORE_MODEL_RECORDS];
    size_t record_count;
    struct history history;
    struct change **closed; /* The changes that were made under earlier store ids. */
    size_t closed_count;
    struct model_lease leases[STORE_MODEL_LEASES];
    size_t lease_count;
    int64_t tick_us; /* When store_model_tick last ran, or 0 if it has not run yet. */
};

/* After a conflict, a tracker gets a short turn in which only it may append. This prevents starvation. */
struct append_turn {
    unsigned tracker;
    unsigned conflicts; /* How many conflicts in a row the tracker has had. 0 means that nobody has a turn. */
    int64_t until_us;
};

struct store_model {
    struct store_node primary;
    struct store_node standby;
    struct list unreplicated; /* The writes that the standby has not applied yet. */
    struct append_turn turn;

    /* Values that trackers exchange outside the log. They expire by the simulation's clock. */
    struct published_values published;

    int64_t clock_offset_us;  /* The store's clock minus the simulation's clock. */
    int64_t forward_steps_us; /* The sum of all forward steps of the store's clock. */
    int64_t lag_us;           /* How long a write takes to reach the standby. */
    int64_t lost_us;          /* The simulation's time of the last fail-over or emptying, or 0. */
    int64_t emptied_us;       /* The same for the last emptying alone. */
    bool stepped;             /* A fault has stepped the clock since the last tick. */
    bool up;                  /* False while no tracker can reach the store. */

    /* Called after an append, a loss of data, a new store id, or the deletion of the cluster. */
    void (*on_changed)(void *data);

    /* Called before the primary applies a change. If it returns false, the primary skips the rest of the write. */
    bool (*on_append)(void *data, struct change *change);

    void (*on_new_store_id)(void *data);    /* Called after store_model_change_id has taken effect. */
    void (*on_cluster_deleted)(void *data); /* Called after store_model_delete_cluster has taken effect. */
    void *data;
};

/* Initializes an empty store. The caller must then set all four callbacks. */
void store_model_init(struct store_model *store);
void store_model_deinit(struct store_model *store);

/* Converts a time of the simulation to the store's clock. */
int64_t store_model_now_us(const struct store_model *store, int64_t timeline_us);

struct append_result {
    enum store_append_outcome outcome;
    bool out_of_turn;     /* The append was refused only because another tracker has the turn. */
    int64_t turn_left_us; /* After a conflict: how long the turn of another tracker still lasts. */

    /* The changes after the expected head. The caller must unref each change and free the array. */
    struct change **missed;

    size_t missed_count;
};

/* Appends the changes if the head is the expected one, no other tracker has the turn, and all leases in append->lapsed
 * have expired. `conflicts` says how many appends of this tracker in a row have had a conflict. If the tracker repeats
 * an append that has succeeded, the outcome is STORE_APPENDED again. */
void store_model_append(struct store_model *store, const struct store_append *append, unsigned tracker,
                        unsigned conflicts, int64_t now_us, int64_t timeline_us, struct append_result *answer);

/* Sets *out to the changes after `position`, and returns their number. Returns 0 if the history does not contain that
 * position. The caller must unref each change and free the array. */
size_t store_model_changes_after(const struct store_model *store, const struct position *position,
                                 struct change ***out);

/* Renews an existing lease, and returns its remaining time in milliseconds. Returns 0 if the lease does not exist. */
uint32_t store_model_renew_lease(struct store_model *store, const struct store_lease *lease, int64_t now_us,
                                 int64_t timeline_us);

/* Returns when the lease expires by the store's clock, or 0 if the lease does not exist.
 *
 * `seen` is the position at which the tracker saw the silo alive. If that position is still the head and the lease is
 * missing, the store first creates the lease with its full duration. */
int64_t store_model_read_lease_end(struct store_model *store, const struct position *seen,
                                   const struct store_lease *lease, int64_t now_us, int64_t timeline_us);

/* Deletes the leases of these incarnations. A lease that has not expired is deleted only if `seen` is still the
 * head. */
void store_model_drop_leases(struct store_model *store, const struct position *seen, const uint64_t *incarnations,
                             size_t count, int64_t now_us, int64_t timeline_us);

/* Writes the incarnations of up to `max` expired leases to `out`, earliest expiry first. Returns their number. */
size_t store_model_list_lapsed(struct store_model *store, int64_t now_us, uint64_t *out, size_t max);

/* Records a tick, which each tracker sends once a second. If the ticks had a long gap or the clock went back, the store
 * renews all leases, because silos may have had no chance to renew them. */
void store_model_tick(struct store_model *store, int64_t now_us);

/* Makes the standby the primary. The writes that had not reached the standby are lost. */
void store_model_fail_over(struct store_model *store, int64_t timeline_us);

/* Deletes all data of the primary and the standby, as a restart of Redis without persistence does. */
void store_model_lose_all_data(struct store_model *store);

/* Deletes the cluster's records, history and leases. Does nothing unless `seen` is still the head. */
void store_model_delete_cluster(struct store_model *store, const struct position *seen);

/* Starts a new history under `store_id`, and keeps the records. Does nothing unless `seen` is still the head. */
void store_model_change_id(struct store_model *store, const struct position *seen, const char *store_id);

/* Returns the primary's record, or NULL if there is none. The pointer is valid until the store changes. */
struct image *store_model_find_record(const struct store_model *store, uint32_t kind, qvt_slice key);

#endif
