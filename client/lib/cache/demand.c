/* Reports the finds and the queries of this process on a watch.
 *
 * The tracker does not see the finds that the cache answers. So a report says how often each query was asked. The
 * feed's timer sends a report every 10 s, and a new query is reported within a second.
 *
 * A quiet process may ask again at any time. So this file remembers the newest queries of each type, whoever has
 * answered them. It repeats them as idle every 20 s, and whenever a watch begins again. A lost report therefore loses
 * some counts, but no query.
 *
 * Each report also has the silos that are silent (silence.h). A new silence is reported within a second.
 *
 * Reports travel on the cache's watch. If the cache has none, this file opens a watch that delivers no silos. */
#include "client/lib/cache/demand.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/lib/codec/watch_message.h"
#include "client/lib/core/client.h"
#include "client/lib/core/watch.h"

/* The queries of this time share one report. */
#define SOON_MS 250u

/* After a loss of its counts, a tracker waits 30 s for its callers. */
#define REPEAT_MS 20000u

/* A longer report is sent in several messages, because the tracker limits their size. */
#define MESSAGE_BYTES 16384u

/* The filter of own_watch. An empty filter would deliver all silos. */
#define NO_SILO "qvt-no-silo"

/* The newest queries about an actor type. Each is a copy of the cached_query that was answered last. */
struct asked_type {
    struct cached_query *queries[DEMAND_QUERIES_MAX]; /* the newest first */
    uint32_t count;                                   /* at least 1 */
};

/* ---- the queries ---- */

static const char *name_of_type(const void *item)
{
    const struct asked_type *type = item;
    return type->queries[0]->request.actor_type;
}

static void free_type(void *item)
{
    struct asked_type *type = item;
    for (uint32_t i = 0; i < type->count; i++) {
        free(type->queries[i]);
    }
    free(type);
}

/* Returns type->count if the type does not have the query. */
static uint32_t index_of(const struct asked_type *type, const struct cached_query *query)
{
    uint32_t i = 0;
    while (i < type->count && !find_is_same_query(&type->queries[i]->request, &query->request)) {
        i++;
    }
    return i;
}

/* NULL: there are too many types, or no memory. */
static struct cached_query *add_type(struct client_demand *demand, const struct cached_query *query)
{
    if (demand->types.count == CACHE_TYPES_MAX) {
        return NULL;
    }

    struct asked_type *type = malloc(sizeof *type);
    struct cached_query *remembered = cached_query_new(&query->request, query->kind);
    if (type == NULL || remembered == NULL ||
        table_add_named(&demand->types, query->request.actor_type, type) != QVT_OK) {
        free(type);
        free(remembered);
        return NULL;
    }

    *type = (struct asked_type){{remembered}, 1};
    return remembered;
}

/* Puts the query first. If the type is full, a new query replaces the oldest one. NULL: out of memory. */
static struct cached_query *put_first(struct asked_type *type, const struct cached_query *query)
{
    uint32_t i = index_of(type, query);
    struct cached_query *before = i < type->count ? type->queries[i] : NULL;
    struct cached_query *remembered = before;
    if (before == NULL || !cached_query_is(before, &query->request, query->kind)) {
        remembered = cached_query_new(&query->request, query->kind);
    }
    if (remembered == NULL) {
        return NULL;
    }

    if (i == DEMAND_QUERIES_MAX) {
        free(type->queries[--i]);
    } else if (before == NULL) {
        type->count++;
    } else if (remembered != before) {
        remembered->extra = before->extra;
        free(before);
    }

    memmove(type->queries + 1, type->queries, i * sizeof(struct cached_query *));
    type->queries[0] = remembered;
    return remembered;
}

/* Returns the remembered query, or NULL. */
static struct cached_query *remember(struct client_demand *demand, const struct cached_query *query)
{
    struct asked_type *type = table_find_named(&demand->types, name_of_type, query->request.actor_type);
    if (type == NULL) {
        return add_type(demand, query);
    }
    return put_first(type, query);
}

/* ---- the watch ---- */

static void ignore_state(void *data, const struct watched_state *state)
{
    (void)data;
    (void)state;
}

static void on_own_watch_closed(void *data, const qvt_error *error)
{
    struct client_demand *demand = data;
    if (error->status == QVT_OK) {
        return;
    }

    if (error->status != QVT_CANCELLED) {
        qvt_watch_close(demand->own_watch);
    }
    demand->own_watch = NULL;
    demand->is_refused = true;
}

static void open_own_watch(struct client_demand *demand)
{
    static const char *const silo_ids[] = {NO_SILO};
    qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
    options.silo_ids = silo_ids;
    options.silo_id_count = 1;
    options.silence_ms = CACHE_SILENCE_MS;
    options.on_closed = on_own_watch_closed;
    options.data = demand;

    /* Without memory, the next report tries again. */
    (void)!watch_open_for_finds(&demand->own_watch, demand->client, &options, ignore_state);
}

/* Returns the watch for reports, or NULL. Opens own_watch if it is needed, and closes it if not. */
static qvt_watch *choose_watch(struct client_demand *demand)
{
    const struct cache *cache = &demand->client->cache;
    const struct feed *feed = cache->shown != NULL ? cache->shown : cache->next;
    if (feed != NULL) {
        qvt_watch_close(demand->own_watch);
        demand->own_watch = NULL;
        return feed->watch;
    }

    if (demand->own_watch == NULL && !demand->is_refused && !cache->is_refused && demand->types.count > 0) {
        open_own_watch(demand);
    }
    return demand->own_watch;
}

/* ---- reports ---- */

struct report {
    struct stream *stream;
    struct buf counts;
    struct silo_names names;
};

/* This fails only if memory is out. The counts are then lost. */
static void send_counts(struct report *report)
{
    if (report->counts.len > 0) {
        (void)!stream_send(report->stream, buf_slice(&report->counts));
        buf_clear(&report->counts);
    }
}

/* Adds the query with the finds that the tracker lacks, or else as idle. Without memory, the finds wait for the next
 * report. */
static void add_count(struct report *report, struct cached_query *query)
{
    const size_t len = report->counts.len;
    const struct watch_count count = {
        .request = &query->request,
        .caller = find_caller(&query->request, &report->names),
        .silo_id = find_silo_id(&query->request, &report->names),
        .finds = query->extra,
        .is_without_actor = query->kind == QUERY_SILOS,
    };
    if (watch_encode_count(&report->counts, &count) != QVT_OK) {
        report->counts.len = len;
        return;
    }

    query->extra = 0;
    if (report->counts.len >= MESSAGE_BYTES) {
        send_counts(report);
    }
}

static void add_remembered(struct report *report, const struct client_demand *demand)
{
    const struct asked_type *type;
    for (size_t cursor = 0; (type = table_next(&demand->types, &cursor)) != NULL;) {
        for (uint32_t i = 0; i < type->count; i++) {
            if (demand->is_repeat_due || type->queries[i]->extra > 0) {
                add_count(report, type->queries[i]);
            }
        }
    }
}

static void add_queries(struct report *report, const struct cache *cache)
{
    for (struct list *node = cache->queries.next; node != &cache->queries; node = node->next) {
        struct cached_query *query = LIST_ENTRY(node, struct cached_query, node);
        if (query->extra > 0) {
            add_count(report, query);
        }
    }
}

/* The tracker judges the silences together, so they share one message. Without memory, they are left out. */
static void add_silences(struct report *report, struct silences *silences)
{
    const size_t len = report->counts.len;
    if (silence_encode(silences, &report->counts) != QVT_OK) {
        report->counts.len = len;
    }
}

/* Moves the new finds of each query from its counter to `extra`. */
static void collect_finds(struct client_demand *demand, const struct cache *cache)
{
    for (struct list *node = cache->queries.next; node != &cache->queries; node = node->next) {
        struct cached_query *query = LIST_ENTRY(node, struct cached_query, node);
        const uint32_t sum = reader_counter_sum(query->counter);
        if (sum != query->counted) {
            query->extra += sum - query->counted;
            query->counted = sum;
            client_demand_note(demand, query, 0);
        }
    }
}

void client_demand_report(struct client_demand *demand)
{
    qvt_client *client = demand->client;
    if (client->is_leaving) {
        return;
    }

    collect_finds(demand, &client->cache);
    qvt_watch *watch = choose_watch(demand);
    if (watch == NULL || !stream_is_open(&watch->stream) || !watch->has_received) {
        return;
    }

    struct report report = {.stream = &watch->stream, .counts = BUF_INIT};
    facts_read_silo_names(&client->facts, &report.names);
    add_remembered(&report, demand);
    add_queries(&report, &client->cache);
    add_silences(&report, &client->silences);
    send_counts(&report);
    buf_deinit(&report.counts);
    demand->is_repeat_due = false;
}

/* ---- the timers ---- */

static void on_soon(uv_timer_t *timer)
{
    client_demand_report(timer->data);
}

static void on_repeat(uv_timer_t *timer)
{
    struct client_demand *demand = timer->data;
    demand->is_repeat_due = true;
    client_demand_report(demand);
}

void client_demand_report_soon(struct client_demand *demand)
{
    if (demand->types.count > 0 && !demand->client->is_leaving && !uv_is_active((uv_handle_t *)&demand->soon)) {
        uv_timer_start(&demand->soon, on_soon, SOON_MS, 0);
    }
}

static void on_woken(uv_async_t *wake)
{
    client_demand_report_soon(wake->data);
}

void client_demand_wake(struct client_demand *demand)
{
    loop_wake(&demand->wake);
}

void client_demand_repeat_soon(struct client_demand *demand)
{
    demand->is_repeat_due = true;
    client_demand_report_soon(demand);
}

void client_demand_note(struct client_demand *demand, const struct cached_query *query, uint32_t finds)
{
    /* The tracker inside the process stops no silos. */
    if (demand->client->is_leaving || qvt_client_is_local(demand->client)) {
        return;
    }

    struct cached_query *remembered = remember(demand, query);
    if (remembered == NULL) {
        return;
    }
    remembered->extra += finds;

    const bool is_first = !uv_is_active((uv_handle_t *)&demand->repeat);
    if (is_first) {
        uv_timer_start(&demand->repeat, on_repeat, REPEAT_MS, REPEAT_MS);
    }
    if (is_first || finds > 0) {
        client_demand_report_soon(demand);
    }
}

/* Most processes end soon after their silo. If they reported without the id meanwhile, the tracker would take them for
 * other callers, and keep builds for them. So the last finds go now, and the next repeat has a whole pause. */
void client_demand_end_silo(struct client_demand *demand)
{
    client_demand_report(demand);
    if (uv_is_active((uv_handle_t *)&demand->repeat)) {
        uv_timer_start(&demand->repeat, on_repeat, REPEAT_MS, REPEAT_MS);
    }
}

/* ---- beginning and end ---- */

void client_demand_init(struct client_demand *demand, qvt_client *client)
{
    *demand = (struct client_demand){.client = client};
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &demand->soon) == 0);
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &demand->repeat) == 0);
    QVT_ASSERT(uv_async_init(&client->loop.uv, &demand->wake, on_woken) == 0);
    demand->wake.data = demand;
    demand->soon.data = demand;
    demand->repeat.data = demand;
}

void client_demand_close(struct client_demand *demand)
{
    uv_close((uv_handle_t *)&demand->soon, NULL);
    uv_close((uv_handle_t *)&demand->repeat, NULL);
    uv_close((uv_handle_t *)&demand->wake, NULL);
}

void client_demand_deinit(struct client_demand *demand)
{
    table_release_all(&demand->types, free_type);
}
