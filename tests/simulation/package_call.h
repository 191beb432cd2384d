/* A call that follows rules/attempts.h, as the calls of the packages for Python and Node do, and its judge. The judge
 * counts for itself, and does not read the product's state. */
#ifndef QVT_TESTS_SIMULATION_PACKAGE_CALL_H
#define QVT_TESTS_SIMULATION_PACKAGE_CALL_H

#include "rules/attempts.h"

struct world;

/* The calls of one caller to one service. It makes them one after the other. Start from all zero. */
struct package_call {
    bool is_open;
    bool is_safe;
    struct attempts attempts;
    struct attempts_history history;
    /* What the judge knows of the open call: */
    unsigned all_attempts;
    unsigned lost_attempts;
    uint32_t paused_ms;
    /* What it knows of all calls: */
    uint64_t calls;
    uint64_t repeats;
    bool is_repeat_due; /* The last attempt was lost, so the next one is a repeat. */
};

/* Begins a call, unless one is open. Every second call is safe to repeat. */
void package_call_begin(struct package_call *call, const struct world *world);

/* Returns whether the call has tried the silo in this round. */
bool package_call_has_tried(const struct package_call *call, uint64_t incarnation);

/* Decides the next step. `incarnation` is the silo of the pick, or 0. ATTEMPTS_GIVE_UP ends the call. */
enum attempts_step package_call_decide(struct package_call *call, struct world *world, uint64_t incarnation,
                                       uint32_t *pause_ms);

/* Records an attempt without an answer. That may end the call. */
void package_call_fail(struct package_call *call, enum attempt_outcome outcome);

#endif
