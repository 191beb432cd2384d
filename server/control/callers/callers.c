#include "server/control/callers/callers.h"

#include "base/minmax.h"
#include "server/mirror/label_counts.h"

/* Callers also end by the passing of time, so the needs are computed again after so long. */
#define NEEDS_KEPT_US INT64_C(1000000)

void callers_init(struct callers *callers, struct control_context context, struct demand *demand, int64_t started_us)
{
    *callers = (struct callers){.context = context, .demand = demand, .started_us = started_us, .has_changed = true};
    needs_init(&callers->needs);
}

void callers_deinit(struct callers *callers)
{
    needs_deinit(&callers->needs);
}

/* A silo that is older than this tracker shows that the tracker has restarted. If all silos are younger, each of their
 * callers has found them through a tracker that still knows it. So a new cluster waits for nothing. */
static void look_for_restart(struct callers *callers, const struct silo_view *silo)
{
    if (silo_lives(silo) && silo->started_at_us < callers->started_us) {
        callers->started_us = 0;
        callers->gap_us = demand_now_us(callers->demand);
    }
}

/* Open rollouts write down their progress often, and the needs do not depend on that. */
static bool concerns_needs(const struct change *change)
{
    bool concerns = change == NULL || change->delete_count > 0;
    for (size_t i = 0; !concerns && i < change->put_count; i++) {
        concerns = image_kind(change->puts[i]) != RECORD_KIND_ROLLOUT;
    }
    return concerns;
}

void callers_on_change(struct callers *callers, const struct change *change)
{
    callers->has_changed |= concerns_needs(change);
    if (change != NULL) {
        for (size_t i = 0; i < change->put_count; i++) {
            look_for_restart(callers, image_silo(change->puts[i]));
        }
        return;
    }

    const struct silo_view *silo = mirror_silo_after(replica_mirror(callers->context.replica), qvt_slice_make(NULL, 0));
    for (; silo != NULL && callers->started_us != 0; silo = mirror_silo_next(silo)) {
        look_for_restart(callers, silo);
    }
}

/* The needs borrow from the label counts. */
void callers_turn(struct callers *callers)
{
    callers->has_changed |= label_counts_trim(mirror_label_counts(replica_mirror(callers->context.replica)));
}

void callers_on_loss(struct callers *callers)
{
    callers->gap_us = demand_now_us(callers->demand);
}

const char *callers_doubt(struct callers *callers)
{
    const int64_t now_us = demand_now_us(callers->demand);
    if (!exchange_knows_others(&callers->demand->exchange)) {
        return "the other trackers cannot be asked for their callers";
    }

    const int64_t age_us = now_us - later_of(callers->gap_us, demand_lost_us(callers->demand));
    if (age_us > -CALLERS_RETURN_US && age_us < CALLERS_RETURN_US) {
        return "the tracker has just started or lost data, and waits 30 s for quiet callers";
    }
    return NULL;
}

struct needs *callers_needs(struct callers *callers)
{
    const struct needs_input *before = &callers->needs.input;
    const struct needs_input input = {.mirror = replica_mirror(callers->context.replica),
                                      .demand = callers->demand,
                                      .wall_us = demand_now_us(callers->demand),
                                      .doubt = callers_doubt(callers)};
    const bool is_fresh = input.wall_us >= before->wall_us && input.wall_us - before->wall_us < NEEDS_KEPT_US;

    if (callers->has_changed || callers->generation != callers->demand->generation || !is_fresh ||
        input.mirror != before->mirror || input.doubt != before->doubt) {
        callers->has_changed = false;
        callers->generation = callers->demand->generation;
        needs_begin(&callers->needs, &input);
    }
    return &callers->needs;
}
