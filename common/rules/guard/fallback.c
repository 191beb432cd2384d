#include "rules/guard/fallback.h"

#include <math.h>

/* A healthy fallback may have a few broken actors, which must not protect a bad target. So its share of failed calls
 * must exceed the target's by this difference and by this ratio. Test: small_difference_does_not_spare_the_target. */
#define DIFFERENCE_MIN 0.04
#define RATIO_MIN 1.25

/* A handful of good calls must not protect the target. But this is less evidence than a finding needs. So the guard
 * sees that the fallback is worse before a finding can roll a fix back.
 * Test: target_needs_calls_that_show_the_difference. */
#define EVIDENCE (COMPARISON_EVIDENCE / 3.0)

static bool fails_clearly_more(const struct comparison_calls *calls, const struct comparison_calls *other)
{
    const double share = comparison_share_failed(calls), other_share = comparison_share_failed(other);
    return share > other_share + DIFFERENCE_MIN && share >= RATIO_MIN * other_share;
}

void fallback_add_type(struct fallback_sum *sum, const struct fallback_type *type)
{
    if (comparison_count(&type->target) == 0) {
        return;
    }

    /* A known difference needs no new evidence. Otherwise a quiet moment would let a finding through. */
    const double evidence_min = sum->has_failed_more ? 0 : EVIDENCE + log((double)sum->types);
    const bool was_outage_shared = comparison_count(&type->target_then) >= FALLBACK_CALLS_MIN &&
                                   !fails_clearly_more(&type->fallback, &type->target_then);
    sum->has_worse_type |= !was_outage_shared && fails_clearly_more(&type->fallback, &type->target) &&
                           comparison_fails_more(&type->fallback, &type->target, evidence_min);

    sum->fallback_failed += type->weight * comparison_share_failed(&type->fallback);
    sum->target_failed += type->weight * comparison_share_failed(&type->target);
}

bool fallback_fails_more(const struct fallback_sum *sum)
{
    return sum->has_worse_type && sum->fallback_failed >= RATIO_MIN * sum->target_failed;
}
