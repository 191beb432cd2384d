#include "server/control/callers/labeled_silos.h"

#include "base/minmax.h"
#include "server/mirror/rollouts/owner.h"
#include "server/mirror/rollouts/rollout.h"

void labeled_silos_init(struct labeled_silos *silos, const struct mirror *mirror, const struct mirror_service *service,
                        uint64_t build_key)
{
    const struct image *image = mirror_last_rollout(mirror, owner_service(service->name));
    const rollout_message *last = image == NULL ? NULL : image_message(image);

    *silos = (struct labeled_silos){.mirror = mirror};
    if (last != NULL && last->from_labels != NULL && last->from_build->key == build_key && last->admitted > 0) {
        silos->rollout = last;
    }
}

void labeled_silos_deinit(struct labeled_silos *silos)
{
    type_offers_deinit(&silos->offers);
    table_deinit(&silos->label_sets);
    silo_set_deinit(&silos->running);
}

static uint32_t find_recorded_count(const label_counts_message *counts, qvt_slice label)
{
    for (size_t i = 0; i < counts->n_labels; i++) {
        if (qvt_slice_equal(qvt_slice_text(counts->labels[i]->label), label)) {
            return counts->labels[i]->silos;
        }
    }
    return counts->others;
}

/* How many fewer silos of both builds have the label than when the rollout began. */
static uint32_t count_lost(const struct labeled_silos *silos, qvt_slice label)
{
    const rollout_message *rollout = silos->rollout;
    const uint32_t recorded = find_recorded_count(rollout->from_labels, label);
    struct label_filter filter;
    if (label_filter_read(&filter, label, NULL) != QVT_OK) {
        return recorded;
    }

    uint32_t lost = recorded;
    const struct type_offers *offers = &silos->offers;
    for (const struct type_offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        if (offer->build_key != rollout->from_build->key && offer->build_key != rollout->target_build->key) {
            continue;
        }
        for (uint32_t cursor = 0; lost > 0 && type_offer_next_silo(offer, &filter, &cursor) != NULL;) {
            lost--;
        }
    }
    return lost;
}

/* At most so many silos had all these labels, and were replaced by silos without one of them. `running` still have them.
 * The record counts each label alone, so both numbers below are only upper bounds. */
static uint32_t count_gone(const struct labeled_silos *silos, qvt_slice labels, uint32_t running)
{
    uint32_t at_start = UINT32_MAX, most_lost = 0;
    qvt_slice label;
    for (size_t offset = 0; label_filter_next(labels, &offset, &label);) {
        at_start = min_u32(at_start, find_recorded_count(silos->rollout->from_labels, label));
    }
    if (at_start <= running) {
        return 0;
    }

    for (size_t offset = 0; label_filter_next(labels, &offset, &label);) {
        most_lost = max_u32(most_lost, count_lost(silos, label));
    }
    return min_u32(at_start - running, most_lost);
}

static bool has_target_the_version(const struct labeled_silos *silos, const struct placement_query *query)
{
    const struct type_offers *offers = &silos->offers;
    const struct placement_query any_labels = placement_without_labels(query);
    for (const struct type_offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        if (offer->build_key == silos->rollout->target_build->key && type_offer_serves(offers, offer, &any_labels)) {
            return true;
        }
    }
    return false;
}

static bool has_same_labels(const void *item, const void *key)
{
    const struct demand_query *one = item, *other = key;
    return qvt_slice_equal(one->labels, other->labels);
}

/* Many queries may have one label set, and many sets may be on one silo. Each silo counts once. */
static qvt_status add_label_set(struct labeled_silos *silos, const struct demand_query *query,
                                const struct label_filter *labels)
{
    const uint64_t hash = table_hash(query->labels, 0);
    if (table_find(&silos->label_sets, hash, has_same_labels, query) != NULL) {
        return QVT_OK;
    }

    uint32_t running = 0;
    const struct type_offers *offers = &silos->offers;
    for (const struct type_offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        const bool is_old = offer->build_key == silos->rollout->from_build->key;
        const struct silo_view *silo;
        for (uint32_t cursor = 0; is_old && (silo = type_offer_next_silo(offer, labels, &cursor)) != NULL; running++) {
            QVT_TRY(silo_set_add(&silos->running, silo));
        }
    }

    QVT_TRY(table_reserve(&silos->label_sets, 1));
    table_add(&silos->label_sets, hash, (void *)(uintptr_t)query);
    silos->gone += count_gone(silos, query->labels, running);
    return QVT_OK;
}

bool labeled_silos_add(struct labeled_silos *silos, const struct demand_query *query)
{
    struct parsed_query parsed_query;
    return silos->rollout != NULL && query->labels.len > 0 &&
           type_offers_read(&silos->offers, silos->mirror, query->actor_type) == QVT_OK &&
           query_parse(&parsed_query, query, &silos->offers) && has_target_the_version(silos, &parsed_query.query) &&
           add_label_set(silos, query, parsed_query.query.labels) == QVT_OK;
}

uint32_t labeled_silos_count(const struct labeled_silos *silos)
{
    return (uint32_t)silo_set_count(&silos->running) + silos->gone;
}
