#include "server/control/guard/fallback.h"

#include "server/mirror/rollouts/lineup.h"

/* So few fresh calls of the target can confirm a suspicion. They must replace its older calls, or a target that has
 * just begun to fail would still look better than the fallback. */
#define FRESH_TARGET_CALLS_MIN COMPARISON_BAD_MIN

/* The fallback of a service is its most trusted build with silos, the target aside. */
static struct traffic_key find_fallback_key(const struct traffic *traffic, const rollout_message *rollout,
                                            const rollout_type_message *type)
{
    const struct mirror_service *service =
        mirror_service(replica_mirror(traffic->context.replica), qvt_slice_text(rollout->service));

    rollout_message from_fallback = *rollout;
    for (size_t i = 0; service != NULL && i < service->message->n_builds; i++) {
        build_message *build = service->message->builds[i];
        if (build->silos > 0 && !build->lacks_states && build->key != rollout->target_build->key) {
            from_fallback.from_build = build;
            break;
        }
    }

    return traffic_key_of_side(&from_fallback, type, SIDE_CURRENT);
}

/* Both sums end with the build's last call, so the smaller sum is newer. `other` replaces `calls` if it is newer and
 * has `enough` calls. */
static void prefer_newer_calls(struct comparison_calls *calls, const struct comparison_calls *other, uint64_t enough)
{
    if (comparison_count(other) >= enough && comparison_count(other) < comparison_count(calls)) {
        *calls = *other;
    }
}

static void replace_too_few_calls(struct comparison_calls *calls, const struct comparison_calls *other)
{
    if (comparison_count(calls) < FALLBACK_CALLS_MIN && comparison_count(other) > comparison_count(calls)) {
        *calls = *other;
    }
}

struct fallback_type fallback_read_type(const struct traffic *traffic, const rollout_message *rollout,
                                        const rollout_type_message *type, const struct verdict_counts *counts,
                                        const struct comparison_past *compared)
{
    const struct traffic_entry *fallback = traffic_find(traffic, find_fallback_key(traffic, rollout, type));
    const struct traffic_entry *target = traffic_find(traffic, traffic_key_of_side(rollout, type, SIDE_TARGET));
    const struct comparison_past past = rollout_read_past(type, UINT32_MAX).past;
    const struct traffic_period then = traffic_last_called(fallback);
    struct fallback_type out = {
        .weight = (double)(1 + comparison_count(&counts->step.target) + comparison_count(&counts->step.current) +
                           comparison_count(&past.steps.target) + comparison_count(&past.steps.current)),
        .fallback = traffic_sum(fallback, then),
        .target_then = traffic_sum(target, then),
        .target = traffic_sum(target, traffic_last_called(target)),
    };

    /* A tracker that has just started has an empty table. It takes the newest step with calls, or the baseline. */
    for (size_t i = type->n_steps + 1; i-- > 0;) {
        const struct comparison_sides step = i == type->n_steps ? counts->step : rollout_read_step(type->steps[i]);
        replace_too_few_calls(&out.fallback, &step.current);
        replace_too_few_calls(&out.target, &step.target);
    }
    if (comparison_count(&out.fallback) == 0) {
        out.fallback = past.baseline;
    }

    if (counts->step.current.left_out > 0 && comparison_count(&counts->step.current) >= FALLBACK_CALLS_MIN) {
        out.fallback = counts->step.current; /* the table has the calls of earlier users too */
    }
    if (counts->omits_silos) {
        out.fallback = counts->step.current; /* the table has the calls of those silos too */
        replace_too_few_calls(&out.fallback, &compared->steps.current);
        replace_too_few_calls(&out.fallback, &compared->baseline);
    }

    prefer_newer_calls(&out.fallback, &counts->step.current, COMPARISON_CALLS_MIN);
    prefer_newer_calls(&out.target, &counts->step.target, COMPARISON_CALLS_MIN);
    prefer_newer_calls(&out.fallback, &counts->fresh.current, FALLBACK_CALLS_MIN);
    prefer_newer_calls(&out.target, &counts->fresh.target, FRESH_TARGET_CALLS_MIN);
    return out;
}
