/* Tells the tracker what this process asks for, so that no release stops the last silo that the process can get.
 * The reports also name the silos that do not answer. Only client_demand_wake may run outside the loop thread. */
#ifndef QVT_CLIENT_LIB_CACHE_DEMAND_H
#define QVT_CLIENT_LIB_CACHE_DEMAND_H

#include <stdbool.h>

#include <uv.h>

#include "qvt/watch.h"
#include "client/lib/cache/cached_query.h"
#include "client/lib/cache/remembered.h"

struct client_demand {
    qvt_client *client;
    struct remembered remembered;
    qvt_watch *own_watch; /* carries the reports while the cache has no watch; NULL: none */
    uv_timer_t soon;      /* runs while a report is about to be sent */
    uv_timer_t repeat;    /* runs from the first query on */
    uv_async_t wake;
    bool is_repeat_due; /* the next report has the idle queries too */
    bool is_refused;    /* the tracker has refused own_watch */
};

/* The client's loop must be ready. */
void client_demand_init(struct client_demand *demand, qvt_client *client);

/* Closes the handles. watch_close_all closes the watch. */
void client_demand_close(struct client_demand *demand);

/* Frees the queries, after the loop has ended. */
void client_demand_deinit(struct client_demand *demand);

/* Remembers a query that was answered, as the newest one of its type. finds: so many finds of it are
 * counted nowhere else. Without memory, the query is not remembered. */
void client_demand_note(struct client_demand *demand, const struct cached_query *query, uint32_t finds);

/* Takes the new finds from the counters of the cache's queries, and sends all counts that the tracker lacks. While no
 * watch is open, the counts wait. */
void client_demand_report(struct client_demand *demand);

/* Reports within a second. */
void client_demand_report_soon(struct client_demand *demand);

/* The same for any thread. Takes no lock. */
void client_demand_wake(struct client_demand *demand);

/* Repeats all queries within a second, because the tracker may not know them. */
void client_demand_repeat_soon(struct client_demand *demand);

/* Call this just before the client gives up its silo id. */
void client_demand_end_silo(struct client_demand *demand);

#endif
