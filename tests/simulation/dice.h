/* A deterministic generator of random numbers. The same seed always gives the same sequence. */
#ifndef QVT_TESTS_SIMULATION_DICE_H
#define QVT_TESTS_SIMULATION_DICE_H

#include <stdbool.h>

#include "base/entropy.h"

/* Do not copy or move the struct after dice_init, because `entropy` points to `state`. */
struct dice {
    uint64_t state;
    struct entropy entropy;
};

static inline void dice_init(struct dice *dice, uint64_t seed)
{
    dice->state = seed;
    dice->entropy = entropy_seeded(&dice->state);
}

/* Returns a number from 0 to sides - 1. `sides` must not be 0. */
static inline uint32_t dice_roll(struct dice *dice, uint32_t sides)
{
    return (uint32_t)(entropy_u64(&dice->entropy) % sides);
}

/* Returns a number from `least` to `most`, both included. */
static inline int64_t dice_between(struct dice *dice, int64_t least, int64_t most)
{
    return least + (int64_t)(entropy_u64(&dice->entropy) % (uint64_t)(most - least + 1));
}

/* Returns true with a probability of mille / 1000. */
static inline bool dice_per_mille(struct dice *dice, uint32_t mille)
{
    return dice_roll(dice, 1000) < mille;
}

#endif
