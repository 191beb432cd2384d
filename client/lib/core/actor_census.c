#include "client/lib/core/actor_census.h"

#include <string.h>

#include "base/minmax.h"

/* Flajolet, Fusy, Gandouet and Meunier, "HyperLogLog", figure 3: the constant for 256 cells, and the count below which
 * the empty cells give the better estimate. */
#define ALPHA 0.7183
#define SMALL_COUNT (2.5 * CENSUS_CELLS)

void census_advance(struct census *census, int64_t now_ms)
{
    const int64_t period = now_ms / CENSUS_PERIOD_MS;
    for (int64_t i = 1; i <= CENSUS_PERIODS && census->period + i <= period; i++) {
        memset(census->cells[(census->period + i) % CENSUS_PERIODS], 0, CENSUS_CELLS);
    }
    census->period = later_of(period, census->period);
}

static uint8_t take_cell(_Atomic(uint8_t) *cell)
{
    if (atomic_load_explicit(cell, memory_order_relaxed) == 0) {
        return 0;
    }
    return atomic_exchange(cell, 0);
}

void census_move(struct census_sketch *to, struct census_sketch *from)
{
    for (size_t i = 0; i < CENSUS_CELLS; i++) {
        census_raise(&to->cells[i], take_cell(&from->cells[i]));
    }
}

void census_take(struct census *census, struct census_sketch *sketch)
{
    uint8_t *cells = census->cells[census->period % CENSUS_PERIODS];
    for (size_t i = 0; i < CENSUS_CELLS; i++) {
        const uint8_t rank = take_cell(&sketch->cells[i]);
        if (rank > cells[i]) {
            cells[i] = rank;
        }
    }
}

/* The number of actors that leaves so many cells empty on average. */
static uint32_t count_by_empty_cells(unsigned empty)
{
    uint32_t actors = 0;
    double expected = CENSUS_CELLS;
    while (expected > empty + 0.5) {
        expected -= expected / CENSUS_CELLS;
        actors++;
    }
    return actors;
}

uint32_t census_estimate(const struct census *census)
{
    double sum = 0;
    unsigned empty = 0;
    for (size_t i = 0; i < CENSUS_CELLS; i++) {
        uint8_t rank = 0;
        for (size_t period = 0; period < CENSUS_PERIODS; period++) {
            if (census->cells[period][i] > rank) {
                rank = census->cells[period][i];
            }
        }
        sum += 1 / (double)(UINT64_C(1) << rank);
        empty += rank == 0;
    }

    const double actors = ALPHA * CENSUS_CELLS * CENSUS_CELLS / sum;
    if (actors <= SMALL_COUNT && empty > 0) {
        return count_by_empty_cells(empty);
    }
    return actors < UINT32_MAX ? (uint32_t)actors : UINT32_MAX;
}
