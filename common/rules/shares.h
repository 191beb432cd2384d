/* How many silos the actors of a type need, and which share of the actors some silos can carry. Pure. */
#ifndef QVT_RULES_SHARES_H
#define QVT_RULES_SHARES_H

#include <stdbool.h>
#include <stdint.h>

/* Some SCHEDULABLE silos. Each number counts a part of those before it. */
struct shares_silos {
    uint32_t living;   /* JOINING or ACTIVE */
    uint32_t offered;  /* ACTIVE */
    uint32_t eligible; /* not suspect */
    uint32_t healthy;  /* not unhealthy */
};

/* The size of a type is the number of silos that all its actors need. It changes only to stay within two bounds, so it follows
 * an autoscaler. current: the eligible silos of the current version. all: the offered silos of all versions. */
uint32_t shares_size(uint32_t size_before, uint32_t current, uint32_t all);

/* How many silos a share of the actors needs: that share of the size, rounded up. */
uint32_t shares_needed(uint32_t size, uint32_t basis_points);

/* The share of the actors that so many silos can carry, rounded down: 0 to 10000. */
uint32_t shares_carried(uint32_t size, uint32_t silos);

/* Whether the silos are fewer than three quarters of those that the share needs. */
bool shares_is_short(uint32_t size, uint32_t basis_points, uint32_t silos);

/* The share that overflows from the silos of the current version to those of a later one. It is 0 unless the current version is
 * short of silos. It is also 0 if the current version has no silo, because finds then offer all others. */
uint32_t shares_overflow(uint32_t size, uint32_t current, uint32_t later);

#endif
