#include "server/service/rollout_metrics.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "server/propose/rollout_edit.h"
#include "server/mirror/type_shares.h"
#include "server/service/service_impl.h"

/* ---- rollouts ---- */

static uint32_t read_share(const struct registry *registry, enum rollout_state state, const char *actor_type)
{
    if (!rollout_is_open(state)) {
        return state == ROLLOUT_COMPLETED ? ROLLOUT_BASIS_POINTS_ALL : 0;
    }
    const struct registry_type_state *type = registry_type_state(registry, qvt_slice_text(actor_type));
    return type == NULL ? 0 : type->placement.basis_points;
}

static unsigned read_findings(const rollout_message *rollout, const char *actor_type)
{
    unsigned findings = 0;
    for (enum comparison_verdict kind = COMPARISON_FAILS_MORE; kind <= COMPARISON_CRASHES; kind++) {
        findings |= rollout_has_accepted(rollout, actor_type, kind) ? 1u << kind : 0u;
    }
    return findings;
}

static struct rollout_side_metrics make_side(const char *version, const struct comparison_calls *calls,
                                             const Quark__Version__V1__Crashes *crashes)
{
    return (struct rollout_side_metrics){version, comparison_count(calls), calls->failed,
                                         rollout_read_crashes(crashes).count};
}

/* status NULL: the rollout is not measured, so its record has the newest numbers. */
static struct rollout_type_metrics make_type(const struct cluster *cluster, const struct image *image, size_t index,
                                             const struct rollout_status *status)
{
    const rollout_message *rollout = image_message(image);
    const rollout_type_message *type = rollout->actor_types[index];
    const struct rollout_past past = rollout_read_past(type, rollout->step);
    struct comparison_sides calls = past.past.steps;
    comparison_join_sides(&calls, status == NULL ? &past.step : &status->view.evidence->types[index].calls);
    return (struct rollout_type_metrics){
        .cluster = cluster->name,
        .actor_type = type->actor_type,
        .number = rollout->number,
        .state = rollout_state_of(image),
        .changed_us = timestamp_us(rollout->changed_at),
        .basis_points = read_share(replica_registry(cluster->replica), rollout_state_of(image), type->actor_type),
        .findings = read_findings(rollout, type->actor_type),
        .is_suspected = type->suspicion != NULL,
        .is_stalled = status != NULL && status->is_stalled,
        .sides = {make_side(rollout->target_version, &calls.target, rollout->crashes),
                  make_side(type->from_version, &calls.current, rollout->current_crashes)},
    };
}

static qvt_status add_types(struct rollout_metrics *metrics, const struct cluster *cluster, const struct image *image,
                            const struct rollout_status *status)
{
    const rollout_message *rollout = image_message(image);
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        struct rollout_type_metrics *types = array_grow(metrics->types, metrics->type_count, sizeof *types);
        if (types == NULL) {
            return QVT_NO_MEMORY;
        }
        metrics->types = types;
        types[metrics->type_count++] = make_type(cluster, image, i, status);
    }
    return QVT_OK;
}

static qvt_status add_rollouts(struct rollout_metrics *metrics, const struct cluster *cluster)
{
    const struct registry *registry = replica_registry(cluster->replica);
    const struct image *image = registry_record_after(registry, RECORD_ROLLOUT, qvt_slice_make(NULL, 0));
    for (; image != NULL && image_kind(image) == RECORD_ROLLOUT;
         image = registry_record_after(registry, RECORD_ROLLOUT, image_key(image))) {
        struct rollout_status status;
        qvt_status result = rollouts_status(upgrade_rollouts(cluster->upgrade), image_message(image), &status);
        if (result != QVT_NO_MEMORY) {
            result = add_types(metrics, cluster, image, result == QVT_OK ? &status : NULL);
        }
        rollout_view_deinit(&status.view);
        QVT_TRY(result);
    }
    return QVT_OK;
}

static int compare_names(const struct rollout_type_metrics *a, const struct rollout_type_metrics *b)
{
    int order = strcmp(a->cluster, b->cluster);
    return order != 0 ? order : strcmp(a->actor_type, b->actor_type);
}

static int compare_newest_first(const void *left, const void *right)
{
    const struct rollout_type_metrics *a = left, *b = right;
    int order = compare_names(a, b);
    return order != 0 ? order : (a->number < b->number) - (a->number > b->number);
}

/* Sorts once, because registry_last_rollout would read all rollouts again for each type. */
static void keep_last_rollouts(struct rollout_metrics *metrics)
{
    size_t kept = 1;
    if (metrics->type_count == 0) {
        return;
    }
    qsort(metrics->types, metrics->type_count, sizeof *metrics->types, compare_newest_first);
    for (size_t i = 1; i < metrics->type_count; i++) {
        if (compare_names(&metrics->types[kept - 1], &metrics->types[i]) != 0) {
            metrics->types[kept++] = metrics->types[i];
        }
    }
    metrics->type_count = kept;
}

/* ---- current versions ---- */

static qvt_status add_currents(struct rollout_metrics *metrics, const struct cluster *cluster)
{
    const struct registry *registry = replica_registry(cluster->replica);
    const struct image *image = registry_record_after(registry, RECORD_ACTOR_TYPE, qvt_slice_make(NULL, 0));
    for (; image != NULL && image_kind(image) == RECORD_ACTOR_TYPE;
         image = registry_record_after(registry, RECORD_ACTOR_TYPE, image_key(image))) {
        const struct registry_type_state *state = registry_type_state(registry, image_key(image));
        const type_state_message *record = image_message(image);
        if (state == NULL || state->placement.current == NULL) {
            continue;
        }
        struct current_version_metrics *all = array_grow(metrics->currents, metrics->current_count, sizeof *all);
        if (all == NULL) {
            return QVT_NO_MEMORY;
        }
        const struct type_need need = type_need_of_current(registry, state);
        metrics->currents = all;
        all[metrics->current_count++] = (struct current_version_metrics){
            .cluster = cluster->name,
            .actor_type = record->actor_type,
            .version = record->current_version,
            .silos_missing = need.is_short ? need.needed - need.offered : 0,
            .overflow_basis_points = record->rollout == PLACEMENT_OVERFLOW ? record->basis_points : 0,
        };
    }
    return QVT_OK;
}

qvt_status rollout_metrics_read(struct rollout_metrics *out, const struct service *service)
{
    *out = (struct rollout_metrics){.types = NULL};
    for (size_t i = 0; i < service->cluster_count; i++) {
        QVT_TRY(add_rollouts(out, service->clusters[i]));
        QVT_TRY(add_currents(out, service->clusters[i]));
    }
    keep_last_rollouts(out);
    return QVT_OK;
}

void rollout_metrics_deinit(struct rollout_metrics *metrics)
{
    free(metrics->types);
    free(metrics->currents);
}
