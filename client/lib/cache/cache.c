/* Publishes the snapshots from which finds are answered, and keeps the queries that finds have asked. Between
 * cache_init and cache_deinit, only the loop thread calls these functions.
 *
 * When the cached cluster changes, cache_publish posts a job. The job makes new tables for the types that changed, and
 * prepares the answer to each query about them (answers.c). Then it swaps in a new snapshot. What the old snapshot
 * showed is freed when no reader uses it any more. After a slow publication the cache rests for a while. The feed's
 * timer calls cache_report, which tells the tracker how often each query was asked (demand.c).
 *
 * If memory runs out, the old snapshot stays, and the cache tries again after the rest. A cached cluster that has lost
 * a record is never published. */
#include "client/lib/cache/cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/text_hash.h"
#include "client/lib/cache/answers.h"
#include "client/lib/core/client.h"
#include "client/lib/core/watch.h"
#include "rules/validate.h"

/* How long an answer may be used, as with a tracker's default --cache-ttl. */
#define CACHE_TTL_MS 10000u

/* Publishing may take a fifth of the loop's time, so the cache rests four times as long as it published. */
#define REST_FACTOR 4
#define REST_LEAST_US 250

/* A query is forgotten if nobody asked it during this many reports. */
#define IDLE_TICKS_MAX 6u

/* The tracker counts demand in buckets of 10 s, so every second tick reports. */
#define TICK_MS 5000
#define REPORT_US 9000000

/* ---- snapshots ---- */

static void free_snapshot(struct retired_object *object)
{
    free(LIST_ENTRY(object, struct snapshot, retired_object));
}

static void free_retired_query(struct retired_object *object)
{
    struct cached_query *query = LIST_ENTRY(object, struct cached_query, retired_object);
    reader_counter_give(query->counter);
    free(query);
}

static void drop_cached_cluster(struct cache *cache)
{
    if (cache->cached == NULL) {
        return;
    }

    struct cached_type *type;
    for (size_t cursor = 0; (type = table_next(&cache->cached->types, &cursor)) != NULL;) {
        if (type->table != NULL) {
            type_table_retire(type->table, &cache->replaced);
            type->table = NULL;
        }
    }

    cached_cluster_free(cache->cached);
    cache->cached = NULL;
}

static struct type_table *table_of(const struct cache *cache, const struct cached_query *query)
{
    const struct cached_type *type = cached_cluster_type(cache->cached, query->request.actor_type);
    return type == NULL ? NULL : type->table;
}

/* Makes new tables for the dirty types, and prepares answers from them. False: out of memory; some types are still
 * dirty. */
static bool refresh(struct cache *cache)
{
    if (cached_cluster_refresh(cache->cached, &cache->replaced) != QVT_OK) {
        return false;
    }

    for (struct list *node = cache->queries.next; node != &cache->queries; node = node->next) {
        struct cached_query *query = LIST_ENTRY(node, struct cached_query, node);
        struct type_table *table = table_of(cache, query);
        if (table != NULL && query->kind != QUERY_ROUTES &&
            (query->silo_list == NULL || query->silo_list->table != table)) {
            answers_prepare(cache, query, table);
        }
    }
    return true;
}

static void describe_answer(const struct cache *cache, qvt_answer *out)
{
    int64_t now_us = monotonic_us();
    const struct snapshot *before = atomic_load_explicit(&cache->snapshot, memory_order_relaxed);

    out->cache_ttl_ms = CACHE_TTL_MS;
    out->is_stale = cache->cached->has_lost_records;
    out->is_aged = cache->is_interrupted || out->is_stale;
    int64_t since_us = out->is_stale ? cache->loss_us : cache->heard_us;
    out->age_ms = out->is_aged ? (uint32_t)((now_us - since_us) / 1000) : 0;

    if (cache->shown != NULL && cache->shown->cached == cache->cached) {
        out->position = cache->shown->position;
    } else if (before != NULL) {
        out->position = before->answer.position;
    }
}

/* Half of the slots stay empty, so that a look-up ends soon. */
static size_t slots_for(size_t count)
{
    size_t slots = 4;
    while (slots < count * 2) {
        slots *= 2;
    }
    return slots;
}

static qvt_status new_snapshot(struct snapshot **out, size_t queries, size_t types)
{
    size_t query_slots = slots_for(queries);
    size_t type_slots = slots_for(types);
    struct snapshot *snapshot = calloc(1, sizeof *snapshot + query_slots * sizeof(struct snapshot_query) +
                                              type_slots * sizeof(struct snapshot_type));
    if (snapshot == NULL) {
        return QVT_NO_MEMORY;
    }

    snapshot->queries = (struct snapshot_query *)(void *)(snapshot + 1);
    snapshot->types = (struct snapshot_type *)(void *)(snapshot->queries + query_slots);
    snapshot->query_slots = query_slots;
    snapshot->type_slots = type_slots;
    *out = snapshot;
    return QVT_OK;
}

static void add_type(struct snapshot *snapshot, struct type_table *table)
{
    uint64_t hash = text_hash(table->actor_type, strlen(table->actor_type));
    size_t i = hash & (snapshot->type_slots - 1);
    while (snapshot->types[i].table != NULL) {
        i = (i + 1) & (snapshot->type_slots - 1);
    }
    snapshot->types[i] = (struct snapshot_type){hash, table};
}

static void add_query(struct snapshot *snapshot, struct cached_query *query)
{
    size_t i = query->hash & (snapshot->query_slots - 1);
    while (snapshot->queries[i].query != NULL) {
        i = (i + 1) & (snapshot->query_slots - 1);
    }
    snapshot->queries[i] = (struct snapshot_query){query->hash, query, query->silo_list, query->group_answers};
}

static qvt_status build_snapshot(struct cache *cache, struct snapshot **out)
{
    struct snapshot *snapshot;
    const struct table *types = &cache->cached->types;
    QVT_TRY(new_snapshot(&snapshot, cache->query_index.count, types->count));

    struct cached_type *type;
    for (size_t cursor = 0; (type = table_next(types, &cursor)) != NULL;) {
        add_type(snapshot, type->table);
    }
    for (struct list *node = cache->queries.next; node != &cache->queries; node = node->next) {
        add_query(snapshot, LIST_ENTRY(node, struct cached_query, node));
    }

    describe_answer(cache, &snapshot->answer);
    *out = snapshot;
    return QVT_OK;
}

/* Call this when the snapshot that showed the replaced objects has been swapped out. */
static void retire_replaced_objects(struct cache *cache)
{
    struct retired_object *object;
    while ((object = cache->replaced.first) != NULL) {
        cache->replaced.first = object->next;
        retire_push(&cache->retired, object, object->referenced_as, object->free);
    }
}

void cache_acknowledge(struct cache *cache, const qvt_position *position)
{
    if (cache->shown != NULL && cache->shown->cached == cache->cached) {
        watch_stream_acknowledge(cache->shown->watch, position);
    }
}

/* False: out of memory. The old snapshot then stays, with all that it shows. */
static bool publish(struct cache *cache)
{
    struct snapshot *snapshot;
    if (!refresh(cache) || build_snapshot(cache, &snapshot) != QVT_OK) {
        return false;
    }

    struct snapshot *before = atomic_exchange(&cache->snapshot, snapshot);
    if (before != NULL) {
        retire_push(&cache->retired, &before->retired_object, &before->answer, free_snapshot);
    }
    retire_replaced_objects(cache);

    const qvt_client_options *options = &cache->client->options;
    if (options->on_snapshot != NULL) {
        options->on_snapshot(options->data);
    } else {
        cache_acknowledge(cache, &snapshot->answer.position);
    }
    return true;
}

static void on_pace(uv_timer_t *timer);

static void publish_now(struct cache *cache)
{
    int64_t began_us = monotonic_us();
    bool is_done = true;
    if (cache->cached != NULL && !cache->cached->is_damaged) {
        is_done = publish(cache);
    }
    int64_t took_us = monotonic_us() - began_us;

    cache->is_publishing = !is_done || took_us > REST_LEAST_US;
    cache->is_due = !is_done;
    if (cache->is_publishing) {
        uv_timer_start(&cache->pace, on_pace, 1 + (uint64_t)took_us * REST_FACTOR / 1000, 0);
    }

    retire_sweep(&cache->retired);
}

/* The rest is over. */
static void on_pace(uv_timer_t *timer)
{
    struct cache *cache = timer->data;
    cache->is_publishing = false;
    if (cache->is_due) {
        publish_now(cache);
    }
}

static void on_publishing(struct job *job)
{
    struct cache *cache = LIST_ENTRY(job, struct cache, publishing);
    if (!uv_is_closing((uv_handle_t *)&cache->pace)) {
        publish_now(cache);
    }
}

/* Publishes at most once in each turn of the loop, however many messages arrived. */
void cache_publish(struct cache *cache)
{
    cache->is_due = true;
    if (!cache->is_publishing) {
        cache->is_publishing = true;
        cache->publishing.run = on_publishing;
        loop_post(&cache->client->loop, &cache->publishing);
    }
}

void cache_show(struct cache *cache, struct cached_cluster *cached)
{
    if (cache->cached != cached) {
        drop_cached_cluster(cache);
        cache->cached = cached;
    }
    cache_publish(cache);
}

/* The next snapshot is without the query. */
static void forget_query(struct cache *cache, struct cached_query *query)
{
    list_remove(&query->node);
    table_remove(&cache->query_index, find_hash_query(&query->request), query);
    answers_drop(cache, query);
    retire_push(&cache->replaced, &query->retired_object, NULL, free_retired_query);
    cache_publish(cache);
}

void cache_unpublish(struct cache *cache)
{
    struct snapshot *snapshot = atomic_exchange(&cache->snapshot, NULL);
    for (struct list *node = cache->queries.next; node != &cache->queries; node = node->next) {
        answers_drop(cache, LIST_ENTRY(node, struct cached_query, node));
    }
    if (snapshot != NULL) {
        retire_push(&cache->retired, &snapshot->retired_object, &snapshot->answer, free_snapshot);
    }
    drop_cached_cluster(cache);
    retire_replaced_objects(cache);
}

/* ---- queries ---- */

const char *cache_wanted_name(const void *item)
{
    return item;
}

qvt_status cache_want(struct cache *cache, const char *actor_type)
{
    if (table_find_named(&cache->wanted, cache_wanted_name, actor_type) != NULL ||
        cache->wanted.count == CACHE_TYPES_MAX) {
        return QVT_OK;
    }

    char *name = strdup(actor_type);
    if (name == NULL || table_add_named(&cache->wanted, name, name) != QVT_OK) {
        free(name);
        return QVT_NO_MEMORY;
    }
    return QVT_OK;
}

void cache_watch_anyway(struct cache *cache, const char *actor_type)
{
    cache->watches_anyway = true;
    if (cache_want(cache, actor_type) == QVT_OK) {
        cache_start(cache);
    }
}

static bool is_equal_query(const void *item, const void *key)
{
    const struct cached_query *kept = item;
    const struct cached_query *query = key;
    return kept->hash == query->hash && cached_query_is(kept, &query->request, query->kind);
}

/* False: no memory or no counter is left. Each such find is then answered from the table. */
static bool keep_query(struct cache *cache, struct cached_query *query)
{
    if (table_reserve(&cache->query_index, 1) != QVT_OK || !reader_counter_take(&query->counter)) {
        return false;
    }

    query->counted = reader_counter_sum(query->counter);
    list_push_back(&cache->queries, &query->node);
    table_add(&cache->query_index, find_hash_query(&query->request), query);
    if (cache->cached != NULL) {
        cache_publish(cache);
    }
    return true;
}

/* kept: the equal query that the cache keeps, or NULL. */
static void note_query_answered(struct cache *cache, const struct cached_query *query, struct cached_query *kept)
{
    if (kept == NULL) {
        client_demand_note(&cache->demand, query, query->extra);
        return;
    }

    client_demand_note(&cache->demand, query, 0);
    if (!kept->is_noted) {
        kept->is_noted = true;
        client_demand_report_soon(&cache->demand);
    }
}

void cache_add_query(struct cached_query *query)
{
    struct cache *cache = query->cache;
    const char *actor_type = query->request.actor_type;
    if (validate_actor_type(qvt_slice_text(actor_type), "actor_type", NULL) != QVT_OK || cache->client->is_leaving) {
        free(query);
        return;
    }
    if (cache_want(cache, actor_type) == QVT_OK) {
        cache_start(cache);
    }

    struct cached_query *kept =
        table_find(&cache->query_index, find_hash_query(&query->request), is_equal_query, query);
    if (kept != NULL) {
        kept->extra += query->extra;
    } else if (keep_query(cache, query)) {
        kept = query;
    }

    /* Only an answered query is surely valid. The tracker would end a watch that reports an invalid one. */
    if (query->extra > 0) {
        note_query_answered(cache, query, kept);
    }
    if (kept != query) {
        free(query);
    }
}

/* Counts one more report for the query. Returns whether it has been idle for so long that it can be forgotten. */
static bool age_query(struct cached_query *query)
{
    bool was_asked = atomic_exchange_explicit(&query->is_asked, false, memory_order_relaxed);
    query->idle_ticks = was_asked ? 0 : query->idle_ticks + 1;
    return query->idle_ticks > IDLE_TICKS_MAX;
}

void cache_report(struct cache *cache)
{
    client_demand_report(&cache->demand);

    struct list *next;
    for (struct list *node = cache->queries.next; node != &cache->queries; node = next) {
        struct cached_query *query = LIST_ENTRY(node, struct cached_query, node);
        next = node->next;
        if (age_query(query)) {
            forget_query(cache, query);
        }
    }
}

/* ---- the cache ---- */

void cache_init(struct cache *cache, qvt_client *client, bool is_on)
{
    *cache = (struct cache){.client = client, .is_on = is_on, .tick_ms = TICK_MS, .report_us = REPORT_US};
    atomic_init(&cache->snapshot, NULL);
    atomic_init(&cache->posted_queries, 0);
    list_init(&cache->queries);
    client_demand_init(&cache->demand, client);

    QVT_ASSERT(uv_timer_init(&client->loop.uv, &cache->pace) == 0);
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &cache->tick) == 0);
    cache->pace.data = cache;
    cache->tick.data = cache;
}

void cache_close(struct cache *cache)
{
    client_demand_close(&cache->demand);
    uv_close((uv_handle_t *)&cache->pace, NULL);
    uv_close((uv_handle_t *)&cache->tick, NULL);
}

/* No thread finds any more. Objects that results still hold are freed with the last of these results. */
void cache_deinit(struct cache *cache)
{
    cache_unpublish(cache);
    while (!list_is_empty(&cache->queries)) {
        struct cached_query *query = LIST_ENTRY(cache->queries.next, struct cached_query, node);
        list_remove(&query->node);
        reader_counter_give(query->counter);
        free(query);
    }

    table_deinit(&cache->query_index);
    client_demand_deinit(&cache->demand);
    table_release_all(&cache->wanted, free);
    retire_abandon(&cache->retired);
}
