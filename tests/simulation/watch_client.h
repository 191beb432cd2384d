/* A client that watches a cluster through one replica after the other, resumes where it stood, and keeps a view of the
 * records. */
#ifndef QVT_TESTS_SIMULATION_WATCH_CLIENT_H
#define QVT_TESTS_SIMULATION_WATCH_CLIENT_H

#include "base/list.h"
#include "qvt/blob.h"
#include "rules/position.h"
#include "server/api/watch/watch.h"
#include "tests/simulation/timeline.h"

#define WATCH_CLIENT_RECORDS 256u

struct world;
struct tracker;

/* A record as the watch told it. */
struct seen_record {
    uint32_t kind;
    char key[64];
    uint64_t mod_revision;
};

struct watch_client {
    struct world *world;
    char name[8];
    struct tracker *tracker; /* connected to; NULL: not */
    struct watcher *watcher; /* NULL: the server has not begun, or has ended it */
    uint64_t watch_number;   /* how many it has begun */
    struct list packets;     /* on their way, in order */
    size_t packet_count;
    int64_t last_arrival_us;
    bool is_loading;
    bool has_position;
    struct position position; /* applied up to here */
    struct seen_record records[WATCH_CLIENT_RECORDS];
    size_t record_count;
    int64_t stalled_until_us;         /* takes in nothing before */
    bool answers_finds;               /* from its view; drains wait for it */
    struct position acknowledged;     /* it tells the tracker that it has applied this */
    char store_id[STORE_ID_LEN + 1u]; /* of the records that arrive */
    /* Gets each record, also those of homes. May be NULL. */
    void (*on_record)(void *data, const char *store_id, const Quark__Version__V1__Record *record);
    void *data;
    struct event ack;
    struct event connect;
    struct event arrival;
};

void watch_client_init(struct watch_client *watch, struct world *world, unsigned index);
void watch_client_deinit(struct watch_client *watch);

/* The connection is gone; what was on its way too. It connects again by itself. */
void watch_client_disconnect(struct watch_client *watch);

/* Opens a new watch after the pause, which begins with all records. */
void watch_client_reload(struct watch_client *watch, int64_t pause_us);

/* Takes in nothing for a while. */
void watch_client_stall(struct watch_client *watch, int64_t until_us);

/* Rule: a view that has caught up is the store's records. */
void watch_client_check_view(struct watch_client *watch);

#endif
