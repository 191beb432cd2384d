/* Which share of the actors each build gets, and how many silos a share needs. Pure. */
#ifndef QVT_RULES_ROLLOUTS_SHARES_H
#define QVT_RULES_ROLLOUTS_SHARES_H

#include "rules/rollouts/builds.h"

/* How many silos a share of the actors needs: that share of the size, rounded up. */
uint32_t shares_needed(uint32_t size, uint32_t basis_points);

/* The share of the actors that so many silos can carry, rounded down: 0 to 10000. */
uint32_t shares_carried(uint32_t size, uint32_t silos);

/* Whether the silos are fewer than three quarters of those that the share needs. */
bool shares_is_short(uint32_t size, uint32_t basis_points, uint32_t silos);

/* Lets the size follow the silos. It changes only to stay within two bounds, so it follows an autoscaler: the eligible
 * silos of the largest build, and the offered silos of all builds. With keeps_current, it is the lower bound. A standby
 * does not count for the lower bound, and neither does an unproven build without actors. Also updates `size` and
 * `standby_silos` of the builds. */
void shares_update_size(struct lineup *lineup);

/* The size that a record keeps. If the target has more silos for a moment, the size does not stay so, because its later
 * steps would wait for silos that never come. The lineup has its shares. */
uint32_t shares_lasting_size(const struct lineup *lineup, uint32_t size_before);

/* Sets the share of each build. The shares add up to 10000, unless the lineup has neither a current build nor a
 * silo. */
void shares_give(struct lineup *lineup);

/* The same for silos without a service, whose callers know only two versions. The first one is the target, or the
 * current build if no rollout is open. Returns the second one, or NULL if no other build may get actors or none is
 * needed. */
const struct build *shares_give_to_two(struct lineup *lineup);

/* The ranks of a build's slots (rollout.h). */
struct shares_ranks {
    uint32_t first;
    uint32_t count;
};

/* Turns the shares into ranks: out[i] are those of build i. The last target has the first ranks, so a rollback gives it
 * no actor that it did not have. */
void shares_rank(const struct lineup *lineup, struct shares_ranks out[LINEUP_BUILDS_MAX]);

/* What each silo of the build gets, as a multiple of the even share. 0: it has no eligible silo. */
double shares_load(const struct lineup *lineup, const struct build *build);

/* The share that untried and rejected builds have beyond that of the step. */
uint32_t shares_unproven(const struct lineup *lineup);

/* How many more silos of proven builds would take that share. */
uint32_t shares_silos_missing(const struct lineup *lineup);

/* The size before, but at least `least` and at most `all`. */
uint32_t shares_size(uint32_t size_before, uint32_t least, uint32_t all);

/* For an actor type without steps: the share that a later version takes from a current one that has too few silos. */
uint32_t shares_overflow(uint32_t size, uint32_t current, uint32_t later);

#endif
