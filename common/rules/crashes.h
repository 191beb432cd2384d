/* Whether the silos of a rollout's target crash too often. Pure. */
#ifndef QVT_RULES_CRASHES_H
#define QVT_RULES_CRASHES_H

#include <stdbool.h>
#include <stdint.h>

#define CRASHES_TO_STOP 3u

/* The crashes of one version in a rollout: the contract's Crashes. Start from all zero. */
struct crashes {
    uint32_t count;
    uint32_t processes;
    uint32_t silos;
    uint32_t accepted;
    int64_t same_until_us;
};

/* A process of the version has ended without leaving in order. silos: how many the version had with this one. lease_us: its
 * lease time if the lease expired; 0 if another process took its id. */
void crashes_add(struct crashes *crashes, uint32_t silos, int64_t lease_us, int64_t now_us);

/* Whether the crashes of the target stop the rollout. They do not if the current version crashed as often, silo for silo. */
bool crashes_are_too_many(const struct crashes *target, const struct crashes *current);

#endif
