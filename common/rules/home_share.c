#include "rules/home_share.h"

/* The target gets so many slots of its share without waiting, because the guard needs its calls. */
#define AT_ONCE 32u

/* In the order in which slots get into the share. */
enum claim { CLAIM_IS_THERE, CLAIM_MUST_MOVE, CLAIM_NONE, CLAIMS };

static enum claim claim_of(const struct home_scene *scene, const struct home_slot *slot)
{
    const struct home_silo *silo = home_scene_find(scene, slot->target != 0 ? slot->target : slot->holder);
    if (silo != NULL && silo->rank == HOME_TARGET) {
        return CLAIM_IS_THERE;
    }
    return silo == NULL || silo->role == HOME_LEAVES || silo->role == HOME_GONE ? CLAIM_MUST_MOVE : CLAIM_NONE;
}

/* How many slots the target's silos that are waiting (rules/home_joins.h) can expect from the next silos that leave. */
static uint32_t count_expected(const struct home_scene *scene)
{
    uint32_t waiting = 0, serving = 0;
    for (const struct home_silo *silo = scene->silos; silo < scene->silos + scene->silo_count; silo++) {
        waiting += silo->role == HOME_TAKES && silo->is_waiting && silo->rank == HOME_TARGET;
        serving += silo->role == HOME_TAKES && !silo->is_waiting;
    }
    return serving == 0 ? 0 : waiting * (HOME_SLOTS / serving + 1);
}

void home_share_choose(const struct home_scene *scene, const struct home_slot slots[HOME_SLOTS],
                       bool wants_target[HOME_SLOTS])
{
    const uint32_t share = rollout_share(scene->basis_points);
    uint16_t order[HOME_SLOTS];
    uint32_t chosen = 0;
    memset(wants_target, 0, HOME_SLOTS * sizeof wants_target[0]);
    for (uint16_t slot = 0; share > 0 && slot < HOME_SLOTS; slot++) {
        order[rollout_rank(scene->rollout, slot)] = slot;
    }
    for (enum claim claim = 0; claim < CLAIMS; claim++) {
        const uint32_t kept_free = claim == CLAIM_NONE ? count_expected(scene) : 0;
        for (uint32_t i = 0; i < HOME_SLOTS && chosen + (chosen < AT_ONCE ? 0 : kept_free) < share; i++) {
            if (claim_of(scene, &slots[order[i]]) == claim) {
                wants_target[order[i]] = true;
                chosen++;
            }
        }
    }
}
