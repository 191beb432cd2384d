#include "client/host/activity.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/core/options.h"
#include "client/core/text_map.h"

#define LINE_BYTES 64u
#define BUCKETS_MAX ((size_t)1 << 24)

qvt_status qvt_activity_new(qvt_activity **out, const qvt_activity_options *given)
{
    qvt_activity_options options = QVT_ACTIVITY_OPTIONS_INIT;
    size_t buckets = 64;
    QVT_TRY(options_read(&options, sizeof options, given, "qvt_activity_options", NULL));
    while (buckets < options.expected_actors && buckets < BUCKETS_MAX) {
        buckets *= 2;
    }
    qvt_activity *activity = calloc(1, sizeof *activity + buckets * sizeof activity->buckets[0]);
    if (activity == NULL) {
        return QVT_NO_MEMORY;
    }
    activity->bucket_count = buckets;
    activity_init_hooks(activity);
    *out = activity;
    return QVT_OK;
}

void qvt_activity_free(qvt_activity *activity)
{
    if (activity == NULL) {
        return;
    }
    for (size_t i = 0; i < activity->bucket_count; i++) {
        qvt_actor *actor = atomic_load(&activity->buckets[i]);
        while (actor != NULL) {
            qvt_actor *next = atomic_load(&actor->next);
            QVT_ASSERT((atomic_load(&actor->handles) & ACTOR_OUT) == 0);
            free(actor);
            actor = next;
        }
    }
    retire_abandon(&activity->retired);
    call_counts_deinit(&activity->counts);
    free(activity);
}

/* A handle on an actor that is not gone. */
static bool take(qvt_actor *actor)
{
    uint64_t handles = atomic_load_explicit(&actor->handles, memory_order_relaxed);
    while ((handles & ACTOR_GONE) == 0) {
        if (atomic_compare_exchange_weak(&actor->handles, &handles, handles + ACTOR_TAKEN)) {
            return true;
        }
    }
    return false;
}

struct actor_key {
    const char *type, *id;
    size_t type_size, id_size;
    uint64_t hash;
    struct call_type *counts; /* for a new actor, as the next one */
    qvt_activity *activity;
};

/* Takes the actor with this key between two places of a chain. */
static qvt_actor *find_between(qvt_actor *actor, const qvt_actor *end, const struct actor_key *key)
{
    for (; actor != end && actor != NULL; actor = atomic_load(&actor->next)) {
        if (actor->hash == key->hash && strcmp(actor->type, key->type) == 0 && strcmp(actor_id(actor), key->id) == 0 &&
            take(actor)) {
            return actor;
        }
    }
    return NULL;
}

static qvt_actor *new_actor(const struct actor_key *key)
{
    size_t size = sizeof(qvt_actor) + key->type_size + key->id_size;
    qvt_actor *actor = aligned_alloc(LINE_BYTES, (size + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES);
    if (actor == NULL || key->counts == NULL) {
        free(actor);
        return NULL;
    }
    memset(actor, 0, sizeof *actor);
    atomic_init(&actor->handles, ACTOR_TAKEN);
    atomic_init(&actor->active_ms, coarse_now_ms());
    actor->counts = key->counts;
    actor->hash = key->hash;
    actor->activity = key->activity;
    actor->type_size = (uint32_t)key->type_size;
    memcpy(actor->type, key->type, key->type_size);
    memcpy(actor->type + key->type_size, key->id, key->id_size);
    return actor;
}

/* If another thread has changed the head meanwhile, it may have added the same actor. */
static qvt_status add(qvt_actor **out, _Atomic(qvt_actor *) *head, qvt_actor *seen, const struct actor_key *key)
{
    qvt_actor *actor = new_actor(key);
    if (actor == NULL) {
        return QVT_NO_MEMORY;
    }
    qvt_actor *first = seen;
    atomic_store_explicit(&actor->next, first, memory_order_relaxed);
    while (!atomic_compare_exchange_strong(head, &first, actor)) {
        qvt_actor *found = find_between(first, seen, key);
        if (found != NULL) {
            free(actor);
            *out = found;
            return QVT_OK;
        }
        seen = first;
        atomic_store_explicit(&actor->next, first, memory_order_relaxed);
    }
    *out = actor;
    return QVT_OK;
}

qvt_status qvt_activity_actor(qvt_actor **out, qvt_activity *activity, const char *actor_type, const char *actor_id)
{
    *out = NULL;
    if (activity == NULL) {
        return QVT_OK;
    }
    if (actor_type == NULL || actor_id == NULL) {
        return QVT_INVALID_ARGUMENT;
    }
    struct actor_key key = {actor_type, actor_id, strlen(actor_type) + 1, strlen(actor_id) + 1, 0, NULL, activity};
    struct reader *reader = reader_of_thread();
    if (reader == NULL) {
        return QVT_NO_MEMORY;
    }
    key.hash = text_hash(actor_type, key.type_size) * 31 + text_hash(actor_id, key.id_size);
    key.hash ^= key.hash >> 29;
    _Atomic(qvt_actor *) *head = &activity->buckets[key.hash & (activity->bucket_count - 1)];
    qvt_status status = QVT_OK;
    reader_enter(reader);
    qvt_actor *first = atomic_load(head);
    *out = find_between(first, NULL, &key);
    if (*out == NULL) {
        key.counts = call_counts_type(&activity->counts, actor_type);
        status = add(out, head, first, &key);
    }
    reader_leave(reader);
    return status;
}

void qvt_actor_release(qvt_actor *actor)
{
    if (actor == NULL) {
        return;
    }
    const uint64_t before = atomic_fetch_sub_explicit(&actor->handles, 1, memory_order_release);
    if ((before & (ACTOR_GONE | ACTOR_OUT)) == (ACTOR_GONE | 1)) {
        activity_remove(actor);
    }
}

void qvt_actor_end(qvt_actor *actor)
{
    if (actor != NULL) {
        atomic_fetch_or(&actor->handles, ACTOR_GONE);
    }
}

void qvt_actor_set_data(qvt_actor *actor, void *data)
{
    if (actor != NULL) {
        atomic_store_explicit(&actor->data, data, memory_order_release);
    }
}

void *qvt_actor_data(const qvt_actor *actor)
{
    return actor == NULL ? NULL : atomic_load_explicit(&actor->data, memory_order_acquire);
}

static inline int64_t touch(qvt_actor *actor)
{
    const int64_t now_ms = coarse_now_ms();
    atomic_store_explicit(&actor->active_ms, now_ms, memory_order_relaxed);
    return now_ms;
}

static inline void increment(_Atomic(uint32_t) *counter)
{
    atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
}

static inline void decrement(_Atomic(uint32_t) *counter)
{
    uint32_t value = atomic_load_explicit(counter, memory_order_relaxed);
    while (value > 0 && !atomic_compare_exchange_weak_explicit(counter, &value, value - 1, memory_order_relaxed,
                                                               memory_order_relaxed)) {}
}

#define DEFINE_EVENT(name, change, counter)                                                                            \
    void qvt_actor_##name(qvt_actor *actor)                                                                            \
    {                                                                                                                  \
        if (actor != NULL) {                                                                                           \
            change(&actor->counter);                                                                                   \
            touch(actor);                                                                                              \
        }                                                                                                              \
    }

DEFINE_EVENT(enqueued, increment, queue)
DEFINE_EVENT(dequeued, decrement, queue)
DEFINE_EVENT(stream_opened, increment, streams)
DEFINE_EVENT(stream_closed, decrement, streams)

/* The moments are set before the counter, so that nobody sees a new call with the moments of an old one. */
void qvt_actor_call_began(qvt_actor *actor)
{
    if (actor == NULL) {
        return;
    }
    const uint32_t now_ms = (uint32_t)touch(actor);
    atomic_store_explicit(&actor->called_ms, now_ms, memory_order_relaxed);
    if (atomic_load_explicit(&actor->calls, memory_order_relaxed) == 0) {
        atomic_store_explicit(&actor->waiting_ms, now_ms, memory_order_relaxed);
    }
    atomic_fetch_add_explicit(&actor->calls, 1, memory_order_release);
    census_mark(&actor->counts->marks, actor->hash);
}

static inline int64_t end_call(qvt_actor *actor)
{
    const int64_t now_ms = touch(actor);
    atomic_store_explicit(&actor->waiting_ms, (uint32_t)now_ms, memory_order_relaxed);
    decrement(&actor->calls);
    return now_ms;
}

void qvt_actor_call_ended(qvt_actor *actor)
{
    if (actor != NULL) {
        (void)end_call(actor);
    }
}

int64_t activity_call_began(qvt_actor *actor)
{
    if (actor == NULL) {
        return 0;
    }
    qvt_actor_call_began(actor);
    return call_clock_begin(atomic_load_explicit(&actor->active_ms, memory_order_relaxed));
}

void activity_call_over(qvt_actor *actor, int64_t began_us, bool failed)
{
    if (actor == NULL) {
        return;
    }
    /* The coarse clock tells that a call hung, also if its latency is not measured. */
    const uint64_t took_ms = activity_since_ms(&actor->called_ms, end_call(actor));
    const bool has_hung = took_ms >= call_counts_hang_ms(actor->counts->owner);
    call_type_note(actor->counts, has_hung ? took_ms * 1000 : call_clock_latency_us(began_us), failed);
}

void qvt_actor_note_call(qvt_actor *actor, uint64_t latency_us, bool failed)
{
    if (actor != NULL) {
        census_mark(&actor->counts->marks, actor->hash);
        call_type_note(actor->counts, latency_us, failed);
    }
}
