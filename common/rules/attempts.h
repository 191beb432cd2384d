/* The attempts of one call: whether the caller tries a silo, pauses, or gives up. Pure.
 *
 * A call tries the silos of its pick one after the other. That is a round. If no silo has taken the call, the caller
 * pauses and begins another round, until its patience ends. A call that a silo may have begun goes on only if it is
 * safe to repeat. Moments are milliseconds of a monotonic clock. */
#ifndef QVT_RULES_ATTEMPTS_H
#define QVT_RULES_ATTEMPTS_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/slice.h"
#include "rules/routes.h"

enum {
    ATTEMPTS_TRIED_MAX = 2 * ROUTE_SILOS_MAX, /* a route, and the silos of the old build that can replace it */
    ATTEMPTS_PATIENCE_MS = 5000,              /* a call that finds no silo ends within this time */
    ATTEMPTS_PAUSE_FIRST_MS = 10,
    ATTEMPTS_PAUSE_LONGEST_MS = 640,
    ATTEMPTS_MOVE_MS = 1000, /* a call waits this long for an actor that moves */
    ATTEMPTS_REPEATS_MAX = 3,
    /* All callers together may repeat so many calls, and one more for each ATTEMPTS_CALLS_PER_REPEAT calls. So their
     * repeats cannot overload a service that is failing. */
    ATTEMPTS_FREE_REPEATS = 10,
    ATTEMPTS_CALLS_PER_REPEAT = 5
};

/* How an attempt has ended without an answer. */
enum attempt_outcome {
    ATTEMPT_UNREACHED, /* it got no connection */
    ATTEMPT_REFUSED,   /* the silo has said that it does not begin the call */
    ATTEMPT_LOST,      /* its connection broke */
    ATTEMPT_TIMED_OUT
};

/* What is known of one call. */
struct attempts {
    int64_t began_ms;
    uint32_t patience_ms;
    uint32_t pause_ms; /* the last pause between two rounds; 0: this is the first round */
    uint32_t repeats;
    uint32_t tried_count;
    uint64_t tried[ATTEMPTS_TRIED_MAX]; /* the incarnations that this round has tried, the latest one last */
};

/* What all calls of one service share. Start from all zero. */
struct attempts_history {
    uint32_t debt;           /* a repeat raises it by ATTEMPTS_CALLS_PER_REPEAT, and each call lowers it by one */
    int64_t outage_since_ms; /* since then, calls have found no silo that takes them */
    int64_t outage_until_ms; /* the outage counts as over at this moment, unless another call fails */
};

struct attempts_call {
    bool is_safe;    /* attempts_is_safe */
    bool can_resend; /* the caller can send the body again */
};

/* The best silo that this round has not tried. */
struct attempts_pick {
    uint64_t incarnation; /* 0 if no such silo is left */
    bool has_home;
    bool is_moving;
};

enum attempts_step { ATTEMPTS_CALL, ATTEMPTS_PAUSE, ATTEMPTS_GIVE_UP };

/* Whether an HTTP request may run twice. has_key: it has the header Idempotency-Key. */
bool attempts_is_safe(qvt_slice method, bool has_key);

/* timeout_ms is the caller's own limit; 0: it has none. */
struct attempts attempts_begin(struct attempts_history *history, uint32_t timeout_ms, int64_t now_ms);

/* The incarnation that the caller must report as silent after this outcome of its last attempt, or 0. */
uint64_t attempts_find_silent(const struct attempts *attempts, enum attempt_outcome outcome);

/* Records the outcome of the last attempt. Returns NULL if the call may go on, or else a static reason why not. */
const char *attempts_record(struct attempts *attempts, struct attempts_history *history, struct attempts_call call,
                            enum attempt_outcome outcome);

/* Decides what the caller does now. With ATTEMPTS_PAUSE, it asks again after *pause_ms. */
enum attempts_step attempts_decide(struct attempts *attempts, struct attempts_history *history,
                                   struct attempts_pick pick, int64_t now_ms, uint32_t *pause_ms);

#endif
