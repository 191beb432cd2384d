#include <stdlib.h>

#include "base/check.h"
#include "base/list.h"
#include "client/host/activity.h"
#include "client/core/fork_count.h"

/* A sweep looks at all threads, so it waits for that many actors. */
#define SWEEP_LEAST 64u

static void free_actor(struct retired *retired)
{
    free(LIST_ENTRY(retired, struct qvt_actor, retired));
}

/* Cuts the actor out of its chain; only heads change under the cleaner, and only by growing. */
static void cut(_Atomic(qvt_actor *) *head, qvt_actor *actor)
{
    qvt_actor *first = actor;
    if (atomic_compare_exchange_strong(head, &first, atomic_load(&actor->next))) {
        return;
    }
    while (atomic_load(&first->next) != actor) {
        first = atomic_load(&first->next);
    }
    atomic_store(&first->next, atomic_load(&actor->next));
}

static void retire(qvt_activity *activity, qvt_actor *actor)
{
    cut(&activity->buckets[actor->hash & (activity->bucket_count - 1)], actor);
    retire_push(&activity->retired, &actor->retired, NULL, free_actor);
    activity->unswept++;
}

static void sweep(qvt_activity *activity)
{
    activity->unswept = 0;
    retire_sweep(&activity->retired);
}

bool activity_is_idle(const qvt_actor *actor, int64_t before_ms, uint64_t *seen)
{
    *seen = atomic_load(&actor->handles);
    return (*seen & (ACTOR_OUT | ACTOR_GONE)) == 0 && atomic_load(&actor->queue) == 0 &&
           atomic_load(&actor->calls) == 0 && atomic_load(&actor->streams) == 0 &&
           atomic_load(&actor->active_ms) <= before_ms;
}

bool activity_end(qvt_actor *actor, uint64_t seen)
{
    return atomic_compare_exchange_strong(&actor->handles, &seen, ACTOR_GONE);
}

static size_t clean_bucket(qvt_activity *activity, size_t bucket, int64_t before_ms)
{
    size_t count = 0;
    qvt_actor *actor = atomic_load(&activity->buckets[bucket]);
    while (actor != NULL) {
        uint64_t seen;
        qvt_actor *next = atomic_load(&actor->next);
        if (activity_is_idle(actor, before_ms, &seen) && activity_end(actor, seen)) {
            retire(activity, actor);
            count++;
        }
        actor = next;
    }
    return count;
}

/* False: somebody else cleans. A thread that was cleaning at the fork does not exist in this process, so it never
 * finishes. */
static bool begin_cleaning(qvt_activity *activity)
{
    uint32_t cleaner = atomic_load(&activity->cleaner);
    const uint32_t mine = fork_count() + 1;
    return cleaner != mine && atomic_compare_exchange_strong(&activity->cleaner, &cleaner, mine);
}

/* The thread that cleans looks at the list again when it is done. So it also removes actors that other threads ended
 * meanwhile. */
static void remove_ended(qvt_activity *activity)
{
    while (atomic_load(&activity->ended) != NULL && begin_cleaning(activity)) {
        struct retired *ended = atomic_exchange(&activity->ended, NULL);
        while (ended != NULL) {
            struct retired *next = ended->next;
            retire(activity, LIST_ENTRY(ended, struct qvt_actor, retired));
            ended = next;
        }
        if (activity->unswept >= SWEEP_LEAST) {
            sweep(activity);
        }
        atomic_store(&activity->cleaner, 0);
    }
}

void activity_remove(qvt_actor *actor)
{
    /* Sees what every other thread did before it released its handle. */
    QVT_ASSERT((atomic_load(&actor->handles) & ACTOR_OUT) == 0);
    qvt_activity *activity = actor->activity;
    struct retired *first = atomic_load(&activity->ended);
    do {
        actor->retired.next = first;
    } while (!atomic_compare_exchange_weak(&activity->ended, &first, &actor->retired));
    remove_ended(activity);
}

size_t qvt_activity_clean(qvt_activity *activity, uint64_t idle_ms)
{
    size_t count = 0;
    if (activity == NULL || !begin_cleaning(activity)) {
        return 0;
    }
    int64_t before_ms = coarse_now_ms() - (int64_t)(idle_ms > INT64_MAX ? INT64_MAX : idle_ms);
    for (size_t i = 0; i < activity->bucket_count; i++) {
        count += clean_bucket(activity, i, before_ms);
    }
    sweep(activity);
    atomic_store(&activity->cleaner, 0);
    remove_ended(activity);
    return count;
}
