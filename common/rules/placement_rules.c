#include "rules/placement_rules.h"

static void inherit(struct placement_rules *rules, const struct placement_rules *from)
{
    if (rules->mode == COMPATIBILITY_MODE_UNSPECIFIED) {
        bool ranged = rules->range.len > 0 || (from->mode == COMPATIBILITY_MODE_UNSPECIFIED && from->range.len > 0);
        rules->mode = ranged ? COMPATIBILITY_MODE_RANGE : from->mode;
    }
    if (rules->selector == SELECTOR_UNSPECIFIED) {
        rules->selector = from->selector;
    }
    if (rules->range.len == 0) {
        rules->range = from->range;
    }

    if (!rules->has_min_ready) {
        rules->min_ready = from->min_ready;
        rules->has_min_ready = from->has_min_ready;
    }
    if (!rules->has_no_older) {
        rules->no_older = from->no_older;
        rules->has_no_older = from->has_no_older;
    }

    if (rules->ramp_target.len == 0) {
        rules->ramp_target = from->ramp_target;
        rules->ramp_basis_points = from->ramp_basis_points;
    }
}

struct placement_rules placement_rules_in_force(const struct placement_rules *own,
                                                const struct placement_rules *cluster_default)
{
    static const struct placement_rules built_in = {
        .mode = COMPATIBILITY_MODE_STRICT,
        .selector = SELECTOR_ALL,
        .min_ready = PLACEMENT_MIN_READY_DEFAULT,
        .has_min_ready = true,
        .has_no_older = true,
    };

    struct placement_rules rules = {.mode = COMPATIBILITY_MODE_UNSPECIFIED};
    if (own != NULL) {
        inherit(&rules, own);
    }
    if (cluster_default != NULL) {
        inherit(&rules, cluster_default);
    }
    inherit(&rules, &built_in);
    return rules;
}
