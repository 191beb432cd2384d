/* The model of the store that replicas share: what its script does, atomically, on one primary with a standby behind it
 * (tests/simulation/README.md). It knows nothing of networks. */
#ifndef QVT_TESTS_SIMULATION_STORE_MODEL_H
#define QVT_TESTS_SIMULATION_STORE_MODEL_H

#include "base/list.h"
#include "server/record/history.h"
#include "server/store/published.h"

#define SERVER_RECORDS 1024u
#define SERVER_LEASES 256u
#define SERVER_TURN_US INT64_C(20000)
#define SERVER_TICK_GAP_US INT64_C(2000000)

struct server_lease {
    uint64_t incarnation;
    int64_t end_us; /* by the server's clock */
    uint32_t ttl_ms;
};

/* What one Redis has in its memory. */
struct truth {
    struct position head;
    struct image *records[SERVER_RECORDS];
    size_t record_count;
    struct history history;
    struct change **closed; /* of histories that a reset ended */
    size_t closed_count;
    struct server_lease leases[SERVER_LEASES];
    size_t lease_count;
    int64_t tick_us; /* of the last tick; 0: none yet */
};

/* Who lost an append last and may go first. */
struct server_turn {
    unsigned replica;
    unsigned losses; /* 0: nobody's turn */
    int64_t until_us;
};

struct server {
    struct truth primary;
    struct truth standby;
    struct list behind; /* writes that the standby has not made yet */
    struct server_turn turn;
    struct published_values published; /* by the timeline */
    int64_t clock_us;                  /* its clock is the timeline plus this */
    int64_t hurried_us;                /* all steps of that clock forward */
    int64_t lag_us;                    /* of the standby */
    int64_t lost_us;                   /* when it last failed over or was emptied, by the timeline */
    bool stepped;                      /* its clock was set and nobody has ticked since */
    bool up;
    void (*on_changed)(void *data);                       /* something was appended, or the data is another one */
    bool (*on_append)(void *data, struct change *change); /* before it is made; false: it must not be */
    void (*on_reset)(void *data);                         /* the head has another store_id */
    void (*on_forgotten)(void *data);                     /* a deleted cluster */
    void *data;
};

void server_init(struct server *server);
void server_deinit(struct server *server);

/* The server's clock at this moment of the timeline. */
int64_t server_now_us(const struct server *server, int64_t timeline_us);

struct server_answer {
    enum store_append_outcome outcome;
    bool out_of_turn;       /* a conflict without a change: try again soon */
    int64_t turn_left_us;   /* of any conflict: how long it is another's turn */
    struct change **missed; /* references; the caller's */
    size_t missed_count;
};

/* One run of the append script for a replica that has lost so many times in a row. */
void server_append(struct server *server, const struct store_append *append, unsigned replica, unsigned losses,
                   int64_t now_us, int64_t timeline_us, struct server_answer *answer);

/* The changes after the position, or none when it is not in the kept history. References; the caller's. */
size_t server_changes_after(const struct server *server, const struct position *position, struct change ***out);

/* ZADD XX: what is left after it; 0: there is no such lease. */
uint32_t server_renew(struct server *server, const struct store_lease *lease, int64_t now_us, int64_t timeline_us);

/* Until when the lease runs, by the server's clock. A silo that lives by the head `seen` and has none gets a full one, if
 * that is the head. 0: there is none. */
int64_t server_look(struct server *server, const struct position *seen, const struct store_lease *lease, int64_t now_us,
                    int64_t timeline_us);

/* Ends leases that are over, and with the head `seen` running ones too. */
void server_drop(struct server *server, const struct position *seen, const uint64_t *incarnations, size_t count,
                 int64_t now_us, int64_t timeline_us);

/* Leases whose end has passed, longest first. Returns how many. */
size_t server_lapsed(struct server *server, int64_t now_us, uint64_t *out, size_t max);

/* A replica's tick: a gap or a step back begins all leases anew. */
void server_tick(struct server *server, int64_t now_us);

/* The standby takes over with what it has. */
void server_fail_over(struct server *server, int64_t timeline_us);

/* All data is gone. */
void server_empty(struct server *server);

/* All data is gone if the head is still the one that was seen. */
void server_forget(struct server *server, const struct position *seen);

/* The head gets another store_id if it is still the one that was seen; the history ends. */
void server_reset(struct server *server, const struct position *seen, const char *store_id);

/* The record, borrowed, or NULL. */
struct image *server_record(const struct server *server, uint32_t kind, qvt_slice key);

#endif
