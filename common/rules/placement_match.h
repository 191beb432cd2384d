/* Whether the version of a silo may serve a question, whatever the silo's status. */
#ifndef QVT_RULES_PLACEMENT_MATCH_H
#define QVT_RULES_PLACEMENT_MATCH_H

#include "rules/placement.h"

/* The mode that decides; UNSPECIFIED: every version serves. */
enum placement_mode placement_match_mode(const struct placement_question *question);

/* By version, pre-release, fingerprint and state schema, in this order; UNSPECIFIED: it may serve. mode: that of
 * placement_match_mode. */
enum placement_drop placement_match(const struct placement_question *question, enum placement_mode mode,
                                    const struct placement_candidate *candidate);

#endif
