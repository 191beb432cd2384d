#include "rules/shares.h"

#include "rules/rollout.h"

uint32_t shares_size(uint32_t size_before, uint32_t current, uint32_t all)
{
    return size_before < current ? current : size_before > all ? all : size_before;
}

uint32_t shares_needed(uint32_t size, uint32_t basis_points)
{
    return (uint32_t)(((uint64_t)size * basis_points + ROLLOUT_BASIS_POINTS_ALL - 1) / ROLLOUT_BASIS_POINTS_ALL);
}

uint32_t shares_carried(uint32_t size, uint32_t silos)
{
    if (silos >= size) {
        return silos == 0 ? 0 : ROLLOUT_BASIS_POINTS_ALL;
    }
    return (uint32_t)((uint64_t)silos * ROLLOUT_BASIS_POINTS_ALL / size);
}

bool shares_is_short(uint32_t size, uint32_t basis_points, uint32_t silos)
{
    return (uint64_t)silos * 4 < (uint64_t)shares_needed(size, basis_points) * 3;
}

/* If both versions together have fewer silos than the size, each of their silos gets an equal part. */
uint32_t shares_overflow(uint32_t size, uint32_t current, uint32_t later)
{
    if (current == 0 || !shares_is_short(size, ROLLOUT_BASIS_POINTS_ALL, current)) {
        return 0;
    }
    uint32_t helping = later < size - current ? later : size - current;
    return shares_carried(current + helping, helping);
}
