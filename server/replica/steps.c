/* When steps wait. A shared store may have lost a decision that only another tracker knows. That tracker needs a moment to
 * notice the loss and to put the decision back. Until then no rollout goes on, and no queued drain begins. */
#include "server/replica/replica_state.h"

/* A tracker connects again within 2 s, and looks at the head within another second. */
#define STEPS_HELD_US INT64_C(3500000)

void replica_hold_steps(struct replica *replica)
{
    replica->steps_us = replica_now_us(replica) + STEPS_HELD_US;
}

/* A tracker that never saw the lost writes notices only this. Some of its first connections come up after the first load. */
static bool has_just_reconnected(const struct replica *replica)
{
    int64_t connected_us = store_connected_us(replica->log);
    bool is_first = connected_us <= replica->loaded_us + REPLICA_SILENCE_US;
    return !is_first && replica_now_us(replica) < connected_us + STEPS_HELD_US;
}

bool replica_may_step(const struct replica *replica)
{
    if (replica->phase != REPLICA_READY || !store_is_shared(replica->store)) {
        return replica->phase == REPLICA_READY;
    }
    return !replica_is_degraded(replica) && replica->lost.table.count == 0 &&
           !decisions_are_waiting(&replica->put_back.decisions) && replica->steps_us <= replica_now_us(replica) &&
           !has_just_reconnected(replica);
}

static bool begins_a_drain(const struct drain_steps *steps)
{
    for (size_t i = 0; i < steps->count; i++) {
        if (steps->steps[i].to == DRAIN_ANNOUNCED) {
            return true;
        }
    }
    return false;
}

static bool takes_a_step(const struct command *command)
{
    return command->kind == COMMAND_MOVE_ROLLOUT || command->kind == COMMAND_CHANGE_CURRENT ||
           command->kind == COMMAND_CHANGE_SHARES ||
           (command->kind == COMMAND_DRAIN_STEPS && begins_a_drain(&command->drain_steps));
}

qvt_status replica_check_step(const struct replica *replica, const struct command *command, qvt_error *error)
{
    if (!takes_a_step(command) || replica_may_step(replica)) {
        return QVT_OK;
    }
    replica_refusal(error, "STORE_UNAVAILABLE", "the store may have lost a decision, so steps wait for a moment");
    return QVT_UNAVAILABLE;
}
