#include "rpc/net/timer.h"

#include <stddef.h>

#include "base/awake.h"
#include "base/minmax.h"

/* Each thread that runs loops has a clock of its own. */
static _Thread_local struct awake_clock awake_clock;
static _Thread_local bool stands_still;
static _Thread_local uint64_t resumed_ms; /* when the process last ran again, by the clock of net_timer_now_ms */

uint64_t net_timer_now_ms(void)
{
    int64_t now_ms = (int64_t)(uv_hrtime() / 1000000);
    if (!stands_still) {
        return (uint64_t)now_ms;
    }

    int64_t lost_ms = awake_clock.lost;
    uint64_t awake_ms = (uint64_t)awake_time(&awake_clock, now_ms, AWAKE_GAP_MS);
    if (awake_clock.lost != lost_ms) {
        resumed_ms = awake_ms;
    }
    return awake_ms;
}

/* The loop's time may be from before the process stood still. */
uint64_t net_timer_loop_ms(const uv_loop_t *loop)
{
    int64_t loop_ms = (int64_t)uv_now(loop) - awake_clock.lost;
    return (uint64_t)later_of(loop_ms, (int64_t)resumed_ms);
}

void net_timer_stand_still(void)
{
    stands_still = true;
}

static void set_next(struct net_timer *timer, struct net_timer *next)
{
    timer->next = next;
    if (next != NULL) {
        next->link = &timer->next;
    }
}

/* Joins two heaps; either may be NULL. The caller sets the result's link and next. */
static struct net_timer *meld(struct net_timer *a, struct net_timer *b)
{
    if (a == NULL || b == NULL) {
        return a == NULL ? b : a;
    }

    struct net_timer *first = b->due_ms < a->due_ms ? b : a;
    struct net_timer *second = first == a ? b : a;
    set_next(second, first->child);
    first->child = second;
    second->link = &first->child;
    return first;
}

/* Joins a list of siblings pair by pair, then all pairs from the last to the first. */
static struct net_timer *meld_siblings(struct net_timer *siblings)
{
    struct net_timer *pairs = NULL;
    while (siblings != NULL) {
        struct net_timer *a = siblings;
        struct net_timer *b = a->next;
        siblings = b == NULL ? NULL : b->next;
        a->next = NULL;
        if (b != NULL) {
            b->next = NULL;
        }
        struct net_timer *pair = meld(a, b);
        pair->next = pairs;
        pairs = pair;
    }

    struct net_timer *root = NULL;
    while (pairs != NULL) {
        struct net_timer *pair = pairs;
        pairs = pair->next;
        pair->next = NULL;
        root = meld(root, pair);
    }
    return root;
}

static void set_root(struct net_timers *timers, struct net_timer *root)
{
    timers->root = root;
    if (root != NULL) {
        root->next = NULL;
        root->link = &timers->root;
    }
}

static void unlink_timer(struct net_timers *timers, struct net_timer *timer)
{
    struct net_timer *children = meld_siblings(timer->child);
    *timer->link = timer->next;
    if (timer->next != NULL) {
        timer->next->link = timer->link;
    }

    timer->child = NULL;
    timer->next = NULL;
    timer->link = NULL;
    set_root(timers, meld(timers->root, children));
}

static void arm(struct net_timers *timers);

static void on_handle(uv_timer_t *handle)
{
    struct net_timers *timers = handle->data;
    uint64_t now_ms = net_timer_now_ms();
    timers->armed_ms = 0;
    while (timers->root != NULL && timers->root->due_ms <= now_ms) {
        struct net_timer *timer = timers->root;
        unlink_timer(timers, timer);
        timer->on_due(timer);
    }

    arm(timers);
}

/* If the handle is due before the first timer, it is left alone. It then fires and is set again, which costs less
 * than setting it for every timer that comes and goes. */
static void arm(struct net_timers *timers)
{
    if (timers->root == NULL) {
        timers->armed_ms = 0;
        uv_timer_stop(&timers->handle);
        return;
    }

    uint64_t due_ms = timers->root->due_ms;
    if (timers->armed_ms != 0 && timers->armed_ms <= due_ms) {
        return;
    }

    timers->armed_ms = due_ms;
    uint64_t loop_ms = net_timer_loop_ms(timers->handle.loop);
    uv_timer_start(&timers->handle, on_handle, due_ms > loop_ms ? due_ms - loop_ms : 0, 0);
}

void net_timers_init(struct net_timers *timers, uv_loop_t *loop)
{
    *timers = (struct net_timers){.root = NULL};
    uv_timer_init(loop, &timers->handle);
    timers->handle.data = timers;
}

void net_timer_start(struct net_timers *timers, struct net_timer *timer, uint64_t delay_ms)
{
    if (timer->link != NULL) {
        unlink_timer(timers, timer);
    }

    uint64_t now_ms = net_timer_now_ms();
    /* The clock's reading is cut to whole milliseconds: one more makes sure that the delay has passed. */
    timer->due_ms = delay_ms < UINT64_MAX - now_ms - 1 ? now_ms + delay_ms + 1 : UINT64_MAX;
    set_root(timers, meld(timers->root, timer));
    arm(timers);
}

void net_timer_stop(struct net_timers *timers, struct net_timer *timer)
{
    if (timer->link == NULL) {
        return;
    }
    unlink_timer(timers, timer);
    arm(timers);
}
