/* Decides how long a tracker serves on after its stop signal, so that silos with homes (holders) can unregister. Pure.
 *
 * `docker compose down` signals trackers and silos together. If a holder ends without unregistering, the next tracker
 * cannot tell it from a silo behind a partition, and keeps its slots for minutes.
 *
 * A tracker that shares its store waits too, because it cannot know whether another tracker will stay. */
#ifndef QVT_RULES_HOMES_HOLDER_WAIT_H
#define QVT_RULES_HOMES_HOLDER_WAIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    HOLDER_WAIT_QUIET_MS = 1000, /* the next holder may get its signal so much later */
    HOLDER_WAIT_MAX_MS = 8000    /* Docker kills the tracker after 10 s */
};

struct holder_counts {
    size_t living;
    size_t leaving; /* the living holders that drain or shut down */
};

/* Starts zeroed. */
struct holder_wait {
    size_t living;           /* at the last look */
    uint64_t quiet_since_ms; /* when a holder was last seen leaving, counted from the signal */
};

/* Whether the tracker must serve on. Call it at the signal, and then several times a second. waited_ms is the time
 * since the signal. */
bool holder_wait_goes_on(struct holder_wait *wait, struct holder_counts holders, uint64_t waited_ms);

#endif
