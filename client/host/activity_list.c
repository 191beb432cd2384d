#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/check.h"
#include "client/host/activity.h"
#include "client/codec/silo_copy.h"
#include "client/core/client.h"

struct qvt_activity_list {
    struct arena arena; /* texts */
    struct buf actors;  /* of qvt_actor_activity */
    bool is_incomplete; /* memory was out */
};

typedef void visit_actor(void *data, const qvt_actor_activity *actor);

double qvt_activity_score(uint32_t queue_depth, uint32_t calls_in_flight, uint32_t streams, uint64_t idle_ms)
{
    double queue = queue_depth >= 4 ? 0.4 : queue_depth / 10.0;
    double calls = calls_in_flight >= 2 ? 0.3 : calls_in_flight / 5.0;
    double recent = idle_ms >= 60000 ? 0 : 0.1 * (1 - (double)idle_ms / 60000.0);
    double score = queue + calls + (streams > 0 ? 0.2 : 0) + recent;
    return score > 1 ? 1 : score;
}

static void describe(const qvt_actor *actor, int64_t now_ms, qvt_actor_activity *out)
{
    int64_t active_ms = atomic_load_explicit(&actor->active_ms, memory_order_relaxed);
    *out = (qvt_actor_activity){
        .actor_type = actor->type,
        .actor_id = actor_id(actor),
        .queue_depth = atomic_load_explicit(&actor->queue, memory_order_relaxed),
        .calls_in_flight = atomic_load_explicit(&actor->calls, memory_order_relaxed),
        .streams = atomic_load_explicit(&actor->streams, memory_order_relaxed),
        .idle_ms = now_ms > active_ms ? (uint64_t)(now_ms - active_ms) : 0,
        .data = qvt_actor_data(actor),
    };
    out->score = qvt_activity_score(out->queue_depth, out->calls_in_flight, out->streams, out->idle_ms);
    out->is_hot = out->score > 0.5 || out->calls_in_flight > 0 || out->queue_depth > 0;
}

/* Visits every actor of the table, also one that has ended. False: out of memory. */
static bool visit_table(qvt_activity *activity, void (*visit)(void *data, const qvt_actor *actor), void *data)
{
    struct reader *reader = reader_of_thread();
    if (reader == NULL) {
        return false;
    }
    reader_enter(reader);
    for (size_t i = 0; activity != NULL && i < activity->bucket_count; i++) {
        for (qvt_actor *actor = atomic_load(&activity->buckets[i]); actor != NULL; actor = atomic_load(&actor->next)) {
            visit(data, actor);
        }
    }
    reader_leave(reader);
    return true;
}

struct visitor {
    visit_actor *visit;
    void *data;
    int64_t now_ms;
};

static void visit_if_active(void *data, const qvt_actor *actor)
{
    const struct visitor *visitor = data;
    qvt_actor_activity now;
    if ((atomic_load_explicit(&actor->handles, memory_order_relaxed) & ACTOR_GONE) == 0) {
        describe(actor, visitor->now_ms, &now);
        visitor->visit(visitor->data, &now);
    }
}

/* Visits every actor that is not gone; texts are borrowed. False: out of memory. */
static bool visit_all(qvt_activity *activity, visit_actor *visit, void *data)
{
    return visit_table(activity, visit_if_active, &(struct visitor){visit, data, coarse_now_ms()});
}

static void keep(void *data, const qvt_actor_activity *actor)
{
    qvt_activity_list *list = data;
    qvt_actor_activity copy = *actor;
    const char **const texts[] = {&copy.actor_type, &copy.actor_id};
    list->is_incomplete = list->is_incomplete || copy_texts(&list->arena, texts, 2) != QVT_OK ||
                          buf_append(&list->actors, &copy, sizeof copy) != QVT_OK;
}

static int compare(const void *left, const void *right)
{
    const qvt_actor_activity *a = left, *b = right;
    if (a->score < b->score || a->score > b->score) {
        return a->score < b->score ? -1 : 1;
    }
    if (a->queue_depth != b->queue_depth) {
        return a->queue_depth < b->queue_depth ? -1 : 1;
    }
    if (a->calls_in_flight != b->calls_in_flight) {
        return a->calls_in_flight < b->calls_in_flight ? -1 : 1;
    }
    int order = strcmp(a->actor_type, b->actor_type);
    return order != 0 ? order : strcmp(a->actor_id, b->actor_id);
}

qvt_status qvt_activity_list_new(qvt_activity_list **out, qvt_activity *activity)
{
    qvt_activity_list *list = calloc(1, sizeof *list);
    if (list == NULL) {
        return QVT_NO_MEMORY;
    }
    arena_init(&list->arena, SIZE_MAX / 2);
    if (!visit_all(activity, keep, list) || list->is_incomplete) {
        qvt_activity_list_free(list);
        return QVT_NO_MEMORY;
    }
    if (list->actors.len > 0) {
        qsort(list->actors.data, qvt_activity_list_count(list), sizeof(qvt_actor_activity), compare);
    }
    *out = list;
    return QVT_OK;
}

size_t qvt_activity_list_count(const qvt_activity_list *list)
{
    return list->actors.len / sizeof(qvt_actor_activity);
}

const qvt_actor_activity *qvt_activity_list_actor(const qvt_activity_list *list, size_t index)
{
    QVT_ASSERT(index < qvt_activity_list_count(list));
    return (const qvt_actor_activity *)(const void *)list->actors.data + index;
}

void qvt_activity_list_free(qvt_activity_list *list)
{
    if (list != NULL) {
        arena_deinit(&list->arena);
        buf_deinit(&list->actors);
        free(list);
    }
}

static void add(void *data, const qvt_actor_activity *actor)
{
    qvt_activity_totals *sums = data;
    sums->actors++;
    sums->hot_actors += actor->is_hot;
    sums->queue_depth += actor->queue_depth;
    sums->calls_in_flight += actor->calls_in_flight;
    sums->streams += actor->streams;
}

void qvt_activity_read_totals(qvt_activity *activity, qvt_activity_totals *out)
{
    *out = (qvt_activity_totals){0, 0, 0, 0, 0};
    (void)visit_all(activity, add, out);
}

/* --- what the client reports of it --- */

/* The application measures a call with another clock, and starts a little later. This margin makes sure that a call that was
 * seen hanging is also too long by the application's measure. */
#define HANG_MARGIN_MS 50

struct hang_search {
    struct call_counts *counts; /* of the client */
    int64_t before_ms;
    uint64_t hang_ms;
};

/* Counts only the calls that have certainly run for longer than the hang time. */
static void check_hanging(void *data, const qvt_actor *actor)
{
    const struct hang_search *search = data;
    const uint32_t calls = atomic_load_explicit(&actor->calls, memory_order_acquire);
    if (calls > 0 && activity_since_ms(&actor->called_ms, search->before_ms) >= search->hang_ms) {
        call_report_add_hanging(search->counts, actor->type, calls);
    } else if (calls > 0 && activity_since_ms(&actor->waiting_ms, search->before_ms) >= search->hang_ms) {
        call_report_add_hanging(search->counts, actor->type, 1);
    }
}

/* The ended calls are taken first. Otherwise a call that ends meanwhile would be seen twice in one report. If memory is out,
 * no call is seen hanging. */
static void add_to_report(struct hooks *hooks, struct call_counts *counts, int64_t now_ms)
{
    qvt_activity *activity = LIST_ENTRY(hooks, qvt_activity, hooks);
    struct hang_search search = {counts, now_ms - HANG_MARGIN_MS, call_counts_hang_ms(&activity->counts)};
    call_report_take(counts, &activity->counts, now_ms);
    (void)visit_table(activity, check_hanging, &search);
}

static void add_to_heartbeat(struct hooks *hooks, struct silo_load *load)
{
    (void)visit_all(LIST_ENTRY(hooks, qvt_activity, hooks), add, &load->totals);
}

void activity_init_hooks(qvt_activity *activity)
{
    activity->hooks = (struct hooks){
        .add_to_report = add_to_report,
        .add_to_heartbeat = add_to_heartbeat,
        .counts = &activity->counts,
    };
}

void qvt_client_set_activity(qvt_client *client, qvt_activity *activity)
{
    if (!client_is_foreign(client)) {
        facts_set_activity(&client->facts, activity == NULL ? NULL : &activity->hooks);
    }
}
