/* The timers of actors. */
#include <stdlib.h>

#include "base/utf8.h"
#include "client/host/homes/state.h"

void timer_remove(struct letter *timer)
{
    struct host *host = actor_host(timer->actor);
    deadlines_remove(&host->timers, &timer->due);
    list_remove(&timer->node);
    list_remove(&timer->in_timers);
    host->timer_count--;
    if (timer->actor->letter != timer) {
        free(timer);
    }
}

static struct letter *find_timer(const struct actor *actor, qvt_slice name)
{
    for (struct list *node = actor->timers.next; node != &actor->timers; node = node->next) {
        struct letter *timer = LIST_ENTRY(node, struct letter, in_timers);
        if (qvt_slice_equal(qvt_slice_make(timer->bytes, timer->len), name)) {
            return timer;
        }
    }
    return NULL;
}

static struct letter *add_timer(struct actor *actor, qvt_slice name)
{
    struct host *host = actor_host(actor);
    const bool has_room = deadlines_reserve(&host->timers, host->timer_count + 1) == QVT_OK;
    struct letter *timer = has_room ? letter_new(LETTER_TIMER, name) : NULL;
    if (timer != NULL) {
        timer->actor = actor;
        list_push_back(&actor->timers, &timer->in_timers);
        host->timer_count++;
    }
    return timer;
}

struct letter *timer_set(struct actor *actor, qvt_slice name, int64_t due_us, uint32_t period_ms)
{
    struct host *host = actor_host(actor);
    struct letter *timer = find_timer(actor, name);
    timer = timer != NULL ? timer : add_timer(actor, name);
    if (timer != NULL) {
        list_remove(&timer->node);
        timer->period_ms = period_ms;
        host_set_due(host, &host->timers, &timer->due, due_us);
    }
    return timer;
}

void timer_fire(struct letter *timer, struct list *position)
{
    deadlines_remove(&actor_host(timer->actor)->timers, &timer->due);
    list_insert_before(position, &timer->node);
}

/* A timer keeps its rhythm. Periods that the actor has missed are left out. */
void timer_repeat(struct letter *timer, int64_t now_us)
{
    struct host *host = actor_host(timer->actor);
    const int64_t period_us = (int64_t)timer->period_ms * 1000;
    if (period_us == 0) {
        timer_remove(timer);
    } else {
        host_set_due(host, &host->timers, &timer->due, now_us + period_us - (now_us - timer->due.due_us) % period_us);
    }
}

qvt_status qvt_homed_set_timer(qvt_homed_actor *shown, const char *name, uint32_t delay_ms, uint32_t period_ms)
{
    struct actor *actor = LIST_ENTRY(shown, struct actor, shown);
    struct host *host = actor_host(actor);
    const qvt_slice text = qvt_slice_text(name);
    if (text.len == 0 || !utf8_is_valid(text)) {
        return QVT_INVALID_ARGUMENT;
    }
    pthread_mutex_lock(&host->lock);
    const int64_t due_us = host_now_us(host) + (int64_t)delay_ms * 1000;
    const bool has_failed = !actor->must_end && timer_set(actor, text, due_us, period_ms) == NULL;
    pthread_mutex_unlock(&host->lock);
    return has_failed ? QVT_NO_MEMORY : QVT_OK;
}

void qvt_homed_cancel_timer(qvt_homed_actor *shown, const char *name)
{
    struct actor *actor = LIST_ENTRY(shown, struct actor, shown);
    struct host *host = actor_host(actor);
    pthread_mutex_lock(&host->lock);
    struct letter *timer = actor->must_end ? NULL : find_timer(actor, qvt_slice_text(name));
    if (timer != NULL) {
        timer_remove(timer);
    }
    pthread_mutex_unlock(&host->lock);
}
