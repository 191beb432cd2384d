/* The silos and slots that rules/home_plan.h works on. */
#include "rules/home_plan.h"

static enum home_role role_of(const struct placement_candidate *silo, uint32_t state_floor)
{
    if (silo->status == PLACEMENT_DEAD) {
        return HOME_ENDED;
    }
    if (silo->status == PLACEMENT_SHUTTING_DOWN || silo->scheduling == PLACEMENT_DRAINING) {
        return HOME_LEAVES;
    }
    bool reads_states = state_floor == 0 || !silo->has_schema || state_schema_reads(&silo->schema, state_floor);
    bool is_offered = silo->status == PLACEMENT_ACTIVE && silo->scheduling <= PLACEMENT_SCHEDULABLE;
    return is_offered && reads_states && !silo->suspect ? HOME_TAKES : HOME_KEEPS;
}

static enum home_rank rank_of(const struct semver *version, const struct placement_state *state)
{
    if (placement_is(state->target, version)) {
        return HOME_TARGET;
    }
    if (placement_is(state->current, version)) {
        return HOME_CURRENT;
    }
    if (placement_was_rolled_back(state, version)) {
        return HOME_ROLLED_BACK;
    }
    return placement_has_rollout(state) ? HOME_THIRD : HOME_OTHER;
}

struct home_silo home_silo_make(uint64_t incarnation, const struct placement_candidate *candidate,
                                const struct placement_state *state)
{
    return (struct home_silo){
        .incarnation = incarnation,
        .role = role_of(candidate, state == NULL ? 0 : state->state_floor),
        .rank = state == NULL ? HOME_OTHER : rank_of(candidate->version, state),
        .schema = candidate->schema,
        .has_schema = candidate->has_schema,
    };
}

const struct home_silo *home_scene_find(const struct home_scene *scene, uint64_t incarnation)
{
    uint32_t low = 0, high = scene->silo_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (scene->silos[middle].incarnation < incarnation) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < scene->silo_count && scene->silos[low].incarnation == incarnation ? &scene->silos[low] : NULL;
}

void home_slot_hand_over(struct home_slot *slot)
{
    *slot = (struct home_slot){.holder = slot->target, .term = slot->target_term, .is_pinned = slot->is_pinned};
}

void home_slot_stay(struct home_slot *slot)
{
    *slot = (struct home_slot){.holder = slot->holder, .term = HOME_TERM_NEW};
}
