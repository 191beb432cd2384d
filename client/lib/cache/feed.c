/* A feed is a watch that fills a cached cluster for the cache. Everything here runs on the loop thread.
 *
 * cache_start opens a feed for all wanted types. The feed puts the records of its walk into a new cached cluster. At
 * the end of the walk, the cache shows this cached cluster and closes the previous feed. From then on each change
 * updates the cached cluster, and the cache publishes it.
 *
 * If the tracker is silent or cannot reach its store, the snapshot stays, and a timer renews its age. If the tracker
 * has a new store, the cache shows it at once, and adds the silos that it lacks. After one lease time, another walk
 * removes those that have not registered again. If memory runs out, the feed walks again too. If the tracker refuses
 * the watch, the cache withdraws its snapshot, and all finds go to the tracker. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "client/lib/cache/cache.h"
#include "client/lib/core/client.h"
#include "client/lib/core/watch.h"

/* The lease time, when this client has no silo. */
#define TTL_DEFAULT_MS 15000u

/* While answers age, their age is renewed each second. */
#define TICK_FAST_MS 1000u

static void free_feed(struct feed *feed)
{
    if (feed->cached != feed->cache->cached) {
        cached_cluster_free(feed->cached);
    }
    free(feed);
}

/* An empty cached cluster of the types in the table. NULL: out of memory. */
static struct cached_cluster *new_cached_cluster(const struct cache *cache, const struct table *types,
                                                 table_name_of name_of)
{
    struct cached_cluster *cached = calloc(1, sizeof *cached);
    if (cached == NULL) {
        return NULL;
    }

    cached_cluster_init(cached);
    cached->is_local = qvt_client_is_local(cache->client);

    /* The types come in the order of their hashes. In a smaller table, many of them would collide. */
    (void)!table_reserve(&cached->types, types->count);
    const void *type;
    for (size_t cursor = 0; (type = table_next(types, &cursor)) != NULL;) {
        if (cached_cluster_add_type(cached, name_of(type)) != QVT_OK) {
            cached_cluster_free(cached);
            return NULL;
        }
    }
    return cached;
}

static void walk_again(struct feed *feed)
{
    watch_stream_walk_again(feed->watch);
}

static void break_on_error(struct feed *feed, qvt_status status)
{
    if (status != QVT_OK && !feed->is_broken) {
        feed->is_broken = true;
        feed->cached->is_damaged = true;
        walk_again(feed);
    }
}

static uint32_t ttl_ms(const struct cache *cache)
{
    uint32_t ttl = cache->client->registration.shown.lease_ttl_ms;
    return ttl > 0 ? ttl : TTL_DEFAULT_MS;
}

/* The feed's cached cluster is about to replace the cache's. After a loss of data it takes over the silos that it
 * lacks, because they need up to a lease time to register again. */
static void keep_lost_silos(struct feed *feed)
{
    struct cache *cache = feed->cache;
    const int64_t now_us = monotonic_us();
    const struct snapshot *snapshot = atomic_load_explicit(&cache->snapshot, memory_order_relaxed);
    const char *store_id = snapshot == NULL ? "" : snapshot->answer.position.store_id;
    if (store_id[0] != '\0' && strcmp(store_id, feed->position.store_id) != 0) {
        cache->loss_us = now_us;
        cache->lost_until_us = now_us + (int64_t)ttl_ms(cache) * 1000;
    }

    if (cache->cached != NULL && now_us < cache->lost_until_us) {
        cached_cluster_take_lost(feed->cached, cache->cached);
    }
    if (!feed->cached->has_lost_records) {
        cache->lost_until_us = 0;
    }
}

static void on_tick(uv_timer_t *timer);

static void keep_ticking(struct cache *cache)
{
    bool is_aging = cache->is_interrupted || cache->lost_until_us != 0;
    if (is_aging != cache->ticks_fast || !uv_is_active((uv_handle_t *)&cache->tick)) {
        uint64_t period_ms = cache->tick_ms;
        if (is_aging) {
            period_ms = min_u64(period_ms, TICK_FAST_MS);
        }
        cache->ticks_fast = is_aging;
        uv_timer_start(&cache->tick, on_tick, period_ms, period_ms);
    }
}

/* Records that the tracker has sent a message. The snapshot is then only as old as the tracker's own records. */
static void update_age(struct feed *feed)
{
    struct cache *cache = feed->cache;
    const uint32_t age_ms = feed->watch->age_ms;
    if (feed == cache->shown) {
        cache->heard_us = monotonic_us() - (int64_t)age_ms * 1000;
        if (cache->is_interrupted != (age_ms > 0)) {
            cache->is_interrupted = age_ms > 0;
            cache_publish(cache);
            keep_ticking(cache);
        }
    }
}

static void on_reset(void *data, const qvt_watch_reset *reset)
{
    struct feed *feed = data;
    struct cache *cache = feed->cache;
    struct cached_cluster *cached = new_cached_cluster(cache, &feed->cached->types, cached_type_name);
    (void)reset;
    feed->is_broken = cached == NULL;
    if (cached == NULL) {
        walk_again(feed);
        return;
    }

    if (feed->cached != cache->cached) {
        cached_cluster_free(feed->cached);
    }
    feed->cached = cached;
    keep_ticking(cache);
}

static void on_record(void *data, const qvt_record *record)
{
    struct feed *feed = data;
    if (!feed->is_broken) {
        break_on_error(feed, cached_cluster_put(feed->cached, record));
    }
}

static void on_state(void *data, const struct watched_state *state)
{
    struct feed *feed = data;
    if (!feed->is_broken) {
        break_on_error(feed, cached_cluster_put_state(feed->cached, state));
    }
}

static void on_removed(void *data, const qvt_record_key *key)
{
    struct feed *feed = data;
    cached_cluster_remove(feed->cached, key);
}

/* If the cache shows the feed's cached cluster, the cache owns it and frees it. */
static void retire_feed(struct feed *feed)
{
    if (feed->cached == feed->cache->cached) {
        feed->cached = NULL;
    }
    qvt_watch_close(feed->watch);
}

/* Shows the feed's cached cluster, whose walk is over. */
static void show(struct feed *feed)
{
    struct cache *cache = feed->cache;
    if (feed->cached != cache->cached) {
        keep_lost_silos(feed);
    }

    if (feed == cache->next) {
        cache->next = NULL;
        if (cache->shown != NULL) {
            retire_feed(cache->shown);
        }
        cache->shown = feed;
        cache->is_interrupted = false;
        cache->heard_us = monotonic_us();
        cache_start(cache);
        client_demand_repeat_soon(&cache->demand); /* the previous watch may have ended with a report on its way */
    }

    cache_show(cache, feed->cached);
    keep_ticking(cache);
}

static void on_walk_end(void *data, const qvt_position *position)
{
    struct feed *feed = data;
    if (feed->is_broken) {
        return;
    }

    feed->position = *position;
    version_pool_trim(&feed->cached->pool);
    update_age(feed);
    show(feed);
}

static void advance_position(struct feed *feed, const qvt_position *position)
{
    feed->position = *position;
    update_age(feed);
    if (feed->cached == feed->cache->cached) {
        cache_publish(feed->cache);
    }
}

static void on_change(void *data, const qvt_change *change)
{
    struct feed *feed = data;
    for (size_t i = 0; i < change->put_count && !feed->is_broken; i++) {
        break_on_error(feed, cached_cluster_put(feed->cached, &change->puts[i]));
        lease_on_silo_record(&feed->cache->client->registration.lease, change->puts[i].silo);
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        cached_cluster_remove(feed->cached, &change->deletes[i]);
    }

    if (!feed->is_broken) {
        advance_position(feed, &change->position);
    }
}

static void on_progress(void *data, const qvt_position *position)
{
    advance_position(data, position);
}

static void on_interrupted(void *data, const qvt_error *why)
{
    struct feed *feed = data;
    struct cache *cache = feed->cache;
    (void)why;
    if (feed == cache->shown && !cache->is_interrupted) {
        cache->is_interrupted = true;
        cache_publish(cache);
        keep_ticking(cache);
    }
}

/* If the tracker refuses the watch, it answers all finds itself. */
static void on_closed(void *data, const qvt_error *error)
{
    struct feed *feed = data;
    struct cache *cache = feed->cache;
    bool is_refused = error->status != QVT_OK && error->status != QVT_CANCELLED;
    if (is_refused) {
        cache->is_refused = true;
        qvt_watch_close(feed->watch);
    }

    if (cache->shown == feed) {
        cache->shown = NULL;
    }
    if (cache->next == feed) {
        cache->next = NULL;
    }

    free_feed(feed);
    if (is_refused && cache->shown == NULL) {
        cache_unpublish(cache);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct cache *cache = timer->data;
    int64_t now = monotonic_us();
    if (now - cache->reported_us >= cache->report_us) {
        cache->reported_us = now;
        cache_report(cache);
    }

    if (cache->shown != NULL && now - cache->heard_us > CACHE_SILENCE_MS * INT64_C(1000)) {
        cache->is_interrupted = true;
    }

    /* The lost silos have had a lease time to register again. A new walk removes those that have not. */
    if (cache->lost_until_us != 0 && cache->lost_until_us <= now && cache->shown != NULL && !cache->is_interrupted) {
        cache->lost_until_us = 0;
        walk_again(cache->shown);
    }

    if (cache->is_interrupted || cache->lost_until_us != 0) {
        cache_publish(cache);
    }
    keep_ticking(cache);
}

static qvt_status open_watch(struct feed *feed)
{
    const struct table *types = &feed->cached->types;
    qvt_watch_options options = QVT_WATCH_OPTIONS_INIT;
    const char **names = malloc(types->count * sizeof *names);
    if (names == NULL) {
        return QVT_NO_MEMORY;
    }

    struct cached_type *type;
    for (size_t cursor = 0; (type = table_next(types, &cursor)) != NULL;) {
        names[options.actor_type_count++] = type->name;
    }
    options.actor_types = names;

    /* With its own id in the filter, a silo learns of its drain at once, even if it does not watch its own types. */
    const struct silo_copy *silo = feed->cache->client->registration.silo;
    const char *const own_id = silo == NULL ? NULL : silo->options.silo_id;
    options.silo_ids = &own_id;
    options.silo_id_count = own_id != NULL;

    options.silence_ms = CACHE_SILENCE_MS;
    options.acknowledges_by_hand = true;
    options.on_reset = on_reset;
    options.on_record = on_record;
    options.on_removed = on_removed;
    options.on_walk_end = on_walk_end;
    options.on_change = on_change;
    options.on_progress = on_progress;
    options.on_interrupted = on_interrupted;
    options.on_closed = on_closed;
    options.data = feed;

    qvt_status status = watch_open_for_finds(&feed->watch, feed->cache->client, &options, on_state);
    free(names);
    return status;
}

/* Only one feed walks at a time. Types that are wanted meanwhile wait for the next feed. */
void cache_start(struct cache *cache)
{
    size_t watched = cache->shown == NULL ? 0 : cache->shown->type_count;
    if (!(cache->is_on || cache->watches_anyway) || cache->is_refused || cache->next != NULL ||
        cache->wanted.count == watched || cache->client->is_leaving) {
        return;
    }

    struct feed *feed = calloc(1, sizeof *feed);
    if (feed == NULL) {
        return;
    }

    feed->cache = cache;
    feed->type_count = cache->wanted.count;
    feed->cached = new_cached_cluster(cache, &cache->wanted, cache_wanted_name);
    if (feed->cached == NULL || open_watch(feed) != QVT_OK) {
        free_feed(feed);
        return;
    }

    cache->next = feed;
}
