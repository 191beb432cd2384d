/* Estimates how many different actors were called in the last minute, in a fixed space (HyperLogLog). The estimate is
 * about 7 % off. Any thread notes actors, without locks. One thread reads. */
#ifndef QVT_CLIENT_LIB_CORE_ACTOR_CENSUS_H
#define QVT_CLIENT_LIB_CORE_ACTOR_CENSUS_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/text_hash.h"

enum { CENSUS_CELLS = 256, CENSUS_PERIODS = 4, CENSUS_PERIOD_MS = 20000 };

/* The actors that were called since the last census_take. An actor's hash chooses a cell and a rank. The cell keeps the
 * highest rank. Starts zeroed. */
struct census_sketch {
    _Atomic(uint8_t) cells[CENSUS_CELLS];
};

/* The sketches of the current period, and of the minute before it. Starts zeroed. */
struct census {
    int64_t period;
    uint8_t cells[CENSUS_PERIODS][CENSUS_CELLS];
};

/* Most calls only read. If two threads write one cell at once, the lower rank may win, which hardly changes the
 * estimate. */
static inline void census_raise(_Atomic(uint8_t) *cell, uint8_t rank)
{
    if (atomic_load_explicit(cell, memory_order_relaxed) < rank) {
        atomic_store_explicit(cell, rank, memory_order_relaxed);
    }
}

static inline void census_add(struct census_sketch *sketch, uint64_t actor_hash)
{
    const uint64_t bits = text_mix(actor_hash, 0);
    census_raise(&sketch->cells[bits >> 56], (uint8_t)(1 + __builtin_ctz((uint32_t)bits | UINT32_C(1) << 31)));
}

void census_move(struct census_sketch *to, struct census_sketch *from);

/* Forgets the periods that are too old. */
void census_advance(struct census *census, int64_t now_ms);

/* Moves the sketch into the current period. */
void census_take(struct census *census, struct census_sketch *sketch);

/* 0: no actor was added. */
uint32_t census_estimate(const struct census *census);

#endif
