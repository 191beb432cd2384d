#include "server/control/callers/find_share.h"

#include "base/minmax.h"
#include "rules/rollouts/rollout.h"

static void add_finds(struct find_fraction *fraction, uint64_t finds, bool is_in_group)
{
    fraction->whole += finds;
    if (is_in_group) {
        fraction->part += finds;
    }
}

void find_share_add_part(struct find_share *share, const struct demand_caller *caller, double part, bool is_in_group,
                         int64_t wall_us)
{
    const uint64_t all = demand_finds(caller, wall_us);
    const uint64_t finds = max_u64(part < 1 ? (uint64_t)((double)all * part) : all, 1);
    add_finds(&share->of_all, finds, is_in_group);
    if (!caller->who.is_reader) {
        add_finds(&share->without_readers, finds, is_in_group);
    }
}

void find_share_add(struct find_share *share, const struct demand_caller *caller, bool is_in_group, int64_t wall_us)
{
    find_share_add_part(share, caller, 1, is_in_group, wall_us);
}

/* Callers report their own numbers, so a product of integers could overflow. */
static uint32_t basis_points_of(struct find_fraction fraction)
{
    if (fraction.part >= fraction.whole) {
        return fraction.part == 0 ? 0 : ROLLOUT_BASIS_POINTS_ALL;
    }

    const double exact = (double)fraction.part * ROLLOUT_BASIS_POINTS_ALL / (double)fraction.whole;
    const uint32_t rounded_down = (uint32_t)exact;
    return exact > rounded_down ? rounded_down + 1 : rounded_down;
}

uint32_t find_share_basis_points(const struct find_share *share)
{
    return max_u32(basis_points_of(share->of_all), basis_points_of(share->without_readers));
}
