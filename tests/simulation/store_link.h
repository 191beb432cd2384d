/* One tracker's connection to the model of the store. It implements the product's store interface
 * (server/store/store.h) over a simulated network, which delays and loses messages. */
#ifndef QVT_TESTS_SIMULATION_STORE_LINK_H
#define QVT_TESTS_SIMULATION_STORE_LINK_H

#include "server/store/store_base.h"
#include "tests/simulation/store_model.h"
#include "tests/simulation/timeline.h"

struct world;
struct link_log;

/* The struct must not move while its store is open. */
struct store_link {
    struct store base; /* The store interface that the tracker uses. It must be the first member. */
    struct clock clock;
    struct world *world;
    unsigned tracker;
    int64_t offset_us;           /* The store's clock minus the simulation's clock, as of the last answer. */
    int64_t monotonic_offset_us; /* The tracker's monotonic clock minus the simulation's clock. */
    int64_t stopped_until_us;    /* The tracker's process is suspended until this time. */
    bool cut;                    /* A partition separates the tracker from the store. */
    bool dead;                   /* The tracker was killed, so each request fails at once. */
    unsigned conflicts;          /* How many appends in a row have had a conflict. */

    /* The open logs of the cluster. There may be two while the tracker closes one and opens the next. */
    struct list logs;

    struct list list_requests; /* Pending requests for the list of clusters, which belong to no log. */
};

/* Initializes the link for a new process of the tracker with this index. */
void store_link_init(struct store_link *link, struct world *world, unsigned tracker);

/* Makes all further requests fail, because the tracker's process ends. Next, call api_close and store_link_fail_all. */
void store_link_kill(struct store_link *link);

/* Fails all pending requests of the open logs. The tracker closes the logs itself. */
void store_link_fail_all(struct store_link *link);

/* Records that the link has just connected again, as it does after a fail-over. */
void store_link_note_reconnect(struct store_link *link);

/* Schedules the delivery of the store's new changes to the tracker, after a network delay. */
void store_link_schedule_notifications(struct store_link *link);

#endif
