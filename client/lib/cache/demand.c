/* Reports the finds and the queries of this process on a watch.
 *
 * The tracker does not see the finds that the cache answers. So a report says how often each query was asked. The
 * feed's timer sends a report every 10 s, and a new query is reported within a second.
 *
 * An idle process may ask again at any time. So the client remembers its queries (remembered.h), whether the cache or
 * the tracker answered them. This file repeats them as idle every 20 s, and whenever a watch begins again. A lost
 * report therefore loses some counts, but no query.
 *
 * Each report also has the silos that are silent (silence.h). A new silence is reported within a second.
 *
 * Reports travel on the cache's watch. If the cache has none, this file opens a watch that delivers no silos. */
#include "client/lib/cache/demand.h"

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

    if (demand->own_watch == NULL && !demand->is_refused && !cache->is_refused &&
        !remembered_is_empty(&demand->remembered)) {
        open_own_watch(demand);
    }
    return demand->own_watch;
}

/* ---- reports ---- */

struct report {
    struct stream *stream;
    struct buf counts;
    struct silo_names names;
    bool has_idle_queries;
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

static void add_remembered(void *data, struct cached_query *query)
{
    struct report *report = data;
    if (report->has_idle_queries || query->extra > 0) {
        add_count(report, query);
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

    struct report report = {.stream = &watch->stream, .counts = BUF_INIT, .has_idle_queries = demand->is_repeat_due};
    facts_read_silo_names(&client->facts, &report.names);
    remembered_visit(&demand->remembered, add_remembered, &report);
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
    remembered_expire(&demand->remembered, monotonic_us());
    demand->is_repeat_due = true;
    client_demand_report(demand);
}

void client_demand_report_soon(struct client_demand *demand)
{
    if (!remembered_is_empty(&demand->remembered) && !demand->client->is_leaving &&
        !uv_is_active((uv_handle_t *)&demand->soon)) {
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

    struct cached_query *remembered = remembered_note(&demand->remembered, query, monotonic_us());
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
    remembered_init(&demand->remembered);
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
    remembered_deinit(&demand->remembered);
}
