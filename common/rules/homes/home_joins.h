/* Lets a new silo wait for the slots of the next silo that leaves, while silos are replaced one by one. Pure.
 *
 * If the new silo took its share from all others at once, the next silo to leave would give its slots back to them.
 * Every slot would then move twice. Nobody tells the tracker of a replacement. It assumes one if a silo joins soon
 * after another one has left. */
#ifndef QVT_RULES_HOMES_HOME_JOINS_H
#define QVT_RULES_HOMES_HOME_JOINS_H

#include "rules/homes/home_plan.h"

/* The silos of one actor type. Start from {0}. */
struct home_joins {
    struct home_member *members; /* the silos that have begun to take slots and have not left, by incarnation */
    uint32_t count;
    bool is_replacing;
    int64_t left_us; /* while is_replacing: when the last silo left */
};

void home_joins_deinit(struct home_joins *joins);

/* Compares the silos with those of the last call, and sets is_waiting for those that wait. They wait for wait_us, and
 * for the lease of a silo that has ended. Lowers *due_us to the moment when time alone changes the result.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status home_joins_update(struct home_joins *joins, struct home_plan_input *input, int64_t wait_us,
                                            int64_t now_us, int64_t *due_us);

/* Whether the silo was waiting at the last home_joins_update. */
bool home_joins_is_waiting(const struct home_joins *joins, uint64_t incarnation);

#endif
