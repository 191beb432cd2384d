/* Lineups for tests, written as text: "proven a: 6 silos, target b: 1 silo".
 *
 * A build is proven, untried, target, frozen (the target of a frozen rollout), rejected or absolutely rejected. Its name is one
 * letter, and that letter is also its key. "(lacks states)" or "(barred)" may follow its silos. */
#ifndef QVT_TESTS_UNIT_RULES_ROLLOUTS_LINEUPS_H
#define QVT_TESTS_UNIT_RULES_ROLLOUTS_LINEUPS_H

#include "rules/rollouts/builds.h"

#define GIVEN_GONE_US INT64_C(120)
#define GIVEN_LEFT_US INT64_C(1000)

/* The size is 10. Untried and rejected builds have left at GIVEN_LEFT_US. Each call returns the same lineup, made anew. */
struct lineup *given_lineup(const char *text);

/* The builds of the lineup in that form, without the words in parentheses. The text lasts until the next call. */
const char *lineup_text(const struct lineup *lineup);

#endif
