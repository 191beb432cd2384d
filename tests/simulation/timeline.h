/* The virtual clock and its queue of events. Events run in the order of their times. Events with the same time run in
 * the order in which they were scheduled. */
#ifndef QVT_TESTS_SIMULATION_TIMELINE_H
#define QVT_TESTS_SIMULATION_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A timer that its owner embeds in its own struct. Initialize `index` with EVENT_NONE, which means "not scheduled". The
 * timeline removes the event before it calls `run`, so `run` may schedule or free the event. */
struct event {
    int64_t at_us;
    uint64_t order;
    size_t index; /* The event's place in the heap, or EVENT_NONE. */
    void (*run)(struct event *event);
    void (*drop)(struct event *event); /* Frees the event if the story ends before it runs. May be NULL. */
};

#define EVENT_NONE SIZE_MAX

/* The events form a binary min-heap. A zeroed struct is an empty timeline. */
struct timeline {
    int64_t now_us;
    uint64_t order;
    struct event **heap;
    size_t count;
    size_t capacity;
};

/* Schedules the event, or reschedules it. If at_us is in the past, the event gets the current time. */
void timeline_schedule(struct timeline *timeline, struct event *event, int64_t at_us);

/* Cancels the event. Does nothing if the event is not scheduled. */
void timeline_cancel(struct timeline *timeline, struct event *event);

/* Advances the clock to the earliest event, runs that event and returns true. If no event is due by until_us, advances
 * the clock to until_us and returns false. */
bool timeline_run_next_event(struct timeline *timeline, int64_t until_us);

/* Calls `drop` for each remaining event, and frees the heap. */
void timeline_deinit(struct timeline *timeline);

#endif
