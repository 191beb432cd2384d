/* Decides when a stopping silo repeats the announcement of its drain, and when it gives the tracker up. Pure.
 *
 * No slot can move without a tracker. A silo that waited for moves then would be killed before it has saved its actors.
 * Heartbeats are too rare to show this in time, and a connection to a proxy or to a hanging tracker stays open. So the
 * silo repeats its announcement, which changes nothing at the tracker.
 *
 * A single failure does not end the wait, because a tracker that restarts refuses calls for a moment. */
#ifndef QVT_RULES_HOMES_ANNOUNCEMENT_H
#define QVT_RULES_HOMES_ANNOUNCEMENT_H

#include <stdbool.h>
#include <stdint.h>

enum { ANNOUNCEMENT_EVERY_MS = 500 };

/* Starts zeroed. Times are monotonic. */
struct announcement {
    int64_t next_ms;    /* when the next call is due */
    int64_t give_up_ms; /* when the silo gives the tracker up; 0: a tracker has confirmed the last call */
    bool is_under_way;
};

/* Whether the silo should send the announcement now. */
bool announcement_is_due(const struct announcement *announcement, int64_t now_ms);

/* Records that a call begins, and returns its timeout. The call must be due. All calls since the last confirmed one
 * share patience_ms. */
uint32_t announcement_begin(struct announcement *announcement, uint32_t patience_ms, int64_t now_ms);

/* Records that the call has ended. */
void announcement_end(struct announcement *announcement, bool is_confirmed);

/* Whether the silo has waited in vain for a tracker, so that it should save its actors now. */
bool announcement_has_failed(const struct announcement *announcement, int64_t now_ms);

#endif
