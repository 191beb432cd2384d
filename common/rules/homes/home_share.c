#include "rules/homes/home_share.h"

/* The target gets so many slots of its share without waiting, because the guard needs its calls. */
#define AT_ONCE 32u

/* In the order in which slots get into the share. */
enum claim { CLAIM_IS_THERE, CLAIM_MUST_MOVE, CLAIM_NONE, CLAIMS };

/* A slot in the share of another build is beyond that share, because the slots within it were chosen first. A slot of a
 * build without a share moves too. If it went to the current build, that one would get more than its share. */
static enum claim claim_of(const struct home_plan_input *input, const struct home_slot *slot, enum home_rank rank)
{
    const struct home_silo *silo = home_plan_find_silo(input, slot->target != 0 ? slot->target : slot->holder);
    if (silo != NULL && silo->rank == rank) {
        return CLAIM_IS_THERE;
    }
    bool must_move = silo == NULL || silo->role == HOME_LEAVES || silo->role == HOME_GONE || silo->rank >= HOME_TARGET;
    return must_move ? CLAIM_MUST_MOVE : CLAIM_NONE;
}

/* How many slots the silos of this rank that are waiting (rules/homes/home_joins.h) can expect from the next silos that
 * leave. */
static uint32_t count_slots_of_waiting_silos(const struct home_plan_input *input, enum home_rank rank)
{
    uint32_t waiting = 0, serving = 0;
    for (const struct home_silo *silo = input->silos; silo < input->silos + input->silo_count; silo++) {
        waiting += silo->role == HOME_TAKES && silo->is_waiting && silo->rank == rank;
        serving += silo->role == HOME_TAKES && !silo->is_waiting;
    }
    return serving == 0 ? 0 : waiting * (HOME_SLOTS / serving + 1);
}

void home_share_choose(const struct home_plan_input *input, const struct home_slot slots[HOME_SLOTS],
                       enum home_rank wanted[HOME_SLOTS])
{
    uint16_t order[HOME_SLOTS];
    uint32_t chosen[HOME_SHARES] = {0};
    for (uint16_t slot = 0; slot < HOME_SLOTS; slot++) {
        order[rollout_rank(input->rollout, slot)] = slot;
        wanted[slot] = HOME_CURRENT;
    }

    for (enum claim claim = 0; claim < CLAIMS; claim++) {
        for (unsigned share = 0; share < HOME_SHARES; share++) {
            const enum home_rank rank = HOME_TARGET + share;
            const uint32_t size = input->shares[share];
            const uint32_t kept_free = claim == CLAIM_NONE && size > 0 ? count_slots_of_waiting_silos(input, rank) : 0;
            for (uint32_t i = 0; i < HOME_SLOTS && chosen[share] + (chosen[share] < AT_ONCE ? 0 : kept_free) < size;
                 i++) {
                if (wanted[order[i]] == HOME_CURRENT && claim_of(input, &slots[order[i]], rank) == claim) {
                    wanted[order[i]] = rank;
                    chosen[share]++;
                }
            }
        }
    }
}
