#include "client/cache/cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/core/client.h"
#include "client/core/watch.h"
#include "client/codec/watch_message.h"
#include "rules/validate.h"

/* A type to watch. */
struct want {
    struct text_node node;
    char name[];
};

static void free_want(struct text_node *node)
{
    free(LIST_ENTRY(node, struct want, node));
}

/* A question that nobody asked for so many reports is forgotten. */
#define IDLE_TICKS_MAX 6u

/* Demand is counted in buckets of 10 s: every second tick reports. */
#define TICK_MS 5000
#define REPORT_US 9000000

void cache_init(struct cache *cache, qvt_client *client, bool is_on)
{
    *cache = (struct cache){.client = client, .is_on = is_on, .tick_ms = TICK_MS, .report_us = REPORT_US};
    atomic_init(&cache->snapshot, NULL);
    atomic_init(&cache->telling, 0);
    list_init(&cache->questions);
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &cache->pace) == 0);
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &cache->tick) == 0);
    cache->pace.data = cache;
    cache->tick.data = cache;
}

qvt_status cache_want(struct cache *cache, const char *actor_type)
{
    if (text_map_find(&cache->wanted, actor_type) != NULL || cache->wanted.count == CACHE_TYPES_MAX) {
        return QVT_OK;
    }
    size_t size = strlen(actor_type) + 1;
    struct want *want = malloc(sizeof *want + size);
    if (want == NULL) {
        return QVT_NO_MEMORY;
    }
    memcpy(want->name, actor_type, size);
    if (text_map_add(&cache->wanted, &want->node, want->name) != QVT_OK) {
        free(want);
        return QVT_NO_MEMORY;
    }
    return QVT_OK;
}

void cache_close(struct cache *cache)
{
    uv_close((uv_handle_t *)&cache->pace, NULL);
    uv_close((uv_handle_t *)&cache->tick, NULL);
}

/* No thread finds any more. Only what holds still have outlives the cache. */
void cache_deinit(struct cache *cache)
{
    cache_unpublish(cache);
    while (!list_is_empty(&cache->questions)) {
        struct question *question = LIST_ENTRY(cache->questions.next, struct question, node);
        list_remove(&question->node);
        reader_counter_give(question->counter);
        free(question);
    }
    text_map_deinit(&cache->wanted, free_want);
    retire_abandon(&cache->retired);
}

/* ---- questions ---- */

static struct question *find_same(const struct cache *cache, const struct question *question)
{
    for (struct list *node = cache->questions.next; node != &cache->questions; node = node->next) {
        struct question *each = LIST_ENTRY(node, struct question, node);
        if (each->hash == question->hash && question_is(each, &question->request, question->request.actor_id != NULL)) {
            return each;
        }
    }
    return NULL;
}

/* False: the cache does not keep the question. Finds for which no counter is left are answered from the table each time. */
static bool keep(struct cache *cache, struct question *question)
{
    struct question *same = find_same(cache, question);
    if (same != NULL) {
        same->extra += question->extra;
    }
    if (same != NULL || !reader_counter_take(&question->counter)) {
        return false;
    }
    question->counted = reader_counter_sum(question->counter);
    list_push_back(&cache->questions, &question->node);
    cache->question_count++;
    if (cache->mirror != NULL) {
        cache_publish(cache);
    }
    return true;
}

void cache_note(struct question *question)
{
    struct cache *cache = question->cache;
    const char *actor_type = question->request.actor_type;
    bool is_wanted =
        validate_actor_type(qvt_slice_text(actor_type), "actor_type", NULL) == QVT_OK && !cache->client->is_leaving;
    if (is_wanted && cache_want(cache, actor_type) == QVT_OK) {
        cache_start(cache);
    }
    if (!is_wanted || !keep(cache, question)) {
        free(question);
    }
}

/* How often the question was asked since the last time. */
static uint32_t take_count(struct question *question)
{
    uint32_t sum = reader_counter_sum(question->counter);
    uint32_t finds = sum - question->counted + question->extra;
    question->counted = sum;
    question->extra = 0;
    return finds;
}

static bool is_idle(struct question *question)
{
    bool was_asked = atomic_exchange_explicit(&question->is_asked, false, memory_order_relaxed);
    question->idle_ticks = was_asked ? 0 : question->idle_ticks + 1;
    return question->idle_ticks > IDLE_TICKS_MAX;
}

/* Without memory, the finds of this question are reported the next time. */
static void add_count(struct buf *counts, struct question *question, const char *silo_id)
{
    const size_t len = counts->len;
    const uint32_t finds = take_count(question);
    if (finds > 0 &&
        watch_encode_count(counts, &question->request, find_caller(&question->request, silo_id), finds) != QVT_OK) {
        counts->len = len;
        question->extra += finds;
    }
}

void cache_report(struct cache *cache)
{
    struct buf counts = BUF_INIT;
    qvt_watch *watch = cache->shown == NULL ? NULL : cache->shown->watch;
    const struct silo_copy *silo = cache->client->registration.silo;
    bool is_open = watch != NULL && stream_is_open(&watch->stream);
    struct list *next;
    for (struct list *node = cache->questions.next; node != &cache->questions; node = next) {
        struct question *question = LIST_ENTRY(node, struct question, node);
        next = node->next;
        if (is_open) {
            add_count(&counts, question, silo == NULL ? NULL : silo->options.silo_id);
        }
        if (is_idle(question)) {
            cache_forget(cache, question);
        }
    }
    if (counts.len > 0) {
        /* Lost only with the stream, or for want of memory. */
        (void)!stream_send(&watch->stream, buf_slice(&counts));
    }
    buf_deinit(&counts);
}
