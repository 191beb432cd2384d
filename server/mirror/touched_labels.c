/* A silo concerns the finds whose labels fit its old or its new record. It concerns other finds in three cases:
 *
 * - An empty answer has a reason, which says whether any silo has a compatible version, and whether all are dead.
 * - The limit of rules/group_load.h depends on how many silos an old build has lost to a new one, whatever their labels
 *   are. That number has no effect once it reaches the number of silos with the find's labels.
 * - That limit is dropped if too many builds can serve the find.
 *
 * The limit needs labeled silos of two builds.
 *
 * The records of services and actor types count their silos, so they change with each new silo. They concern all finds
 * only if something has changed that placement reads. */
#include "server/mirror/touched_labels.h"

#include "base/minmax.h"
#include "server/mirror/rollouts/service.h"
#include "server/mirror/state.h"

/* ---- the Bloom filter ---- */

static void add_hash(struct touched_labels *touched, uint64_t hash)
{
    for (int shift = 0; shift < 64; shift += 32) {
        const uint64_t bit = (hash >> shift) % TOUCHED_LABELS_BITS;
        touched->bits[bit / 8] |= (uint8_t)(1u << bit % 8);
    }
    touched->has_labels = true;
}

static bool has_hash(const struct touched_labels *touched, uint64_t hash)
{
    for (int shift = 0; shift < 64; shift += 32) {
        const uint64_t bit = (hash >> shift) % TOUCHED_LABELS_BITS;
        if ((touched->bits[bit / 8] >> bit % 8 & 1) == 0) {
            return false;
        }
    }
    return true;
}

static bool has_each_label(const struct touched_labels *touched, const struct label_filter *labels)
{
    bool has_all = touched->has_labels;
    qvt_slice label;
    for (size_t offset = 0; has_all && label_filter_next(label_filter_text(labels), &offset, &label);) {
        has_all = has_hash(touched, label_hash(label));
    }
    return has_all;
}

/* ---- silos ---- */

void touched_labels_begin(struct touched_labels *touched)
{
    if (touched->has_labels) {
        memset(touched->bits, 0, sizeof touched->bits);
    }
    touched->has_all = touched->has_labels = touched->has_edge = touched->has_old_silo = false;
    touched->lost = UINT32_MAX;
}

void touched_labels_add_all(struct touched_labels *touched)
{
    touched->has_all = true;
}

static void add_labels(struct touched_labels *touched, const struct silo_entry *silo)
{
    uint64_t hashes[LABEL_HASHES];
    for (qvt_slice rest = silo->view.traits.labels.encoded; label_next_hashes(&rest, hashes);) {
        add_hash(touched, hashes[0]);
        add_hash(touched, hashes[1]);
    }
}

/* The build is about to get this size, or to gain or lose one silo. */
static void add_build(struct mirror *mirror, const struct placement_build *build, uint64_t key, uint32_t size)
{
    if (!placement_build_is_old(build) || (build->size == 0 && size == 0) ||
        !mirror_service_has_other_builds(mirror, build_service(build))) {
        return;
    }

    struct touched_labels *touched = &mirror->touched_labels;
    const uint32_t least_size = min_u32(build->size, size);
    const uint32_t most_silos = mirror_sum_build_silos(mirror, key).running + 1;
    touched->has_old_silo = true;
    touched->lost = min_u32(touched->lost, least_size - min_u32(least_size, most_silos));
}

/* A silo enters or leaves the set, or begins or ceases to take its calls. */
static void add_set(struct mirror *mirror, const struct version_set *set)
{
    mirror->touched_labels.has_edge |= set->silos.eligible <= 1;

    const struct placement_build *build = set_build(mirror, set);
    if (build != NULL) {
        add_build(mirror, build, set->build_key, build->size);
    }
}

static bool takes_same_calls(const struct silo_entry *one, const struct silo_entry *other)
{
    return one->set == other->set && one->view.status == other->view.status &&
           one->view.scheduling == other->view.scheduling && one->view.suspect == other->view.suspect;
}

void touched_labels_add_silo(struct mirror *mirror, const struct silo_entry *before, const struct silo_entry *now)
{
    const struct silo_entry *const records[] = {before, now};
    const bool stays_alike = before != NULL && now != NULL && takes_same_calls(before, now);

    for (size_t i = 0; i < sizeof records / sizeof records[0]; i++) {
        if (records[i] == NULL || records[i]->set == NULL) {
            continue;
        }

        add_labels(&mirror->touched_labels, records[i]);
        if (!stays_alike) {
            add_set(mirror, records[i]->set);
        }
    }
}

/* ---- services and actor types ---- */

static bool differ_only_in_size(const struct placement_build *a, const struct placement_build *b)
{
    return a->slot_order == b->slot_order && a->first_rank == b->first_rank && a->slots == b->slots &&
           a->trust == b->trust && a->max_load == b->max_load && a->standing == b->standing &&
           a->is_target == b->is_target && a->is_one_way == b->is_one_way && a->is_unnamed == b->is_unnamed &&
           a->lacks_states == b->lacks_states;
}

void touched_labels_add_service(struct mirror *mirror, const struct mirror_service *before,
                                const struct mirror_service *now)
{
    if (before == NULL || now == NULL || before->message->n_builds != now->message->n_builds) {
        mirror->touched_labels.has_all = true;
        return;
    }

    for (size_t i = 0; i < now->message->n_builds; i++) {
        const uint64_t key = now->message->builds[i]->key;
        if (before->message->builds[i]->key != key || !differ_only_in_size(&before->builds[i], &now->builds[i])) {
            mirror->touched_labels.has_all = true;
        } else if (before->builds[i].size != now->builds[i].size) {
            add_build(mirror, &before->builds[i], key, now->builds[i].size);
        }
    }
}

void touched_labels_add_state(struct mirror *mirror, const struct placement_state *before,
                              const struct placement_state *now)
{
    mirror->touched_labels.has_all |= before == NULL || now == NULL || !placement_is_same_state(before, now);
}

/* ---- one find ---- */

/* The living silos of a label set that belong to services. */
struct labeled_builds {
    uint32_t silos;
    bool are_several;
    bool has_new; /* one of the builds is not old */
};

static struct labeled_builds count_builds(const struct mirror *mirror, const struct label_set *set)
{
    struct labeled_builds builds = {.silos = 0};
    const struct placement_build *last = NULL;
    for (const struct silo_tally *tally = set->tallies; tally != NULL; tally = tally->next) {
        const struct placement_build *build = mirror_silo_build(mirror, tally->silo);
        if (build == NULL || !silo_lives(tally->silo)) {
            continue;
        }

        builds.silos += tally->count;
        builds.are_several |= last != NULL && last != build;
        builds.has_new |= !placement_build_is_old(build);
        last = build;
    }
    return builds;
}

bool touched_labels_concern(const struct mirror *mirror, qvt_slice actor_type, const struct label_filter *labels,
                            bool had_silos)
{
    const struct touched_labels *touched = &mirror->touched_labels;
    if (touched->has_all || has_each_label(touched, labels)) {
        return true;
    }
    if (!had_silos) {
        return touched->has_edge;
    }
    if (!touched->has_edge && !touched->has_old_silo) {
        return false;
    }

    const struct label_scope scope = label_counts_scope(mirror_label_counts(mirror), actor_type);
    const struct label_set *set = label_counts_find(&scope, label_filter_text(labels));
    if (set == NULL) {
        return true;
    }

    /* A build has a limit only if it has a silo, and its rival has more. */
    const struct labeled_builds builds = count_builds(mirror, set);
    const bool may_have_limit = builds.are_several && builds.silos >= 3;
    return may_have_limit && (touched->has_edge || (builds.has_new && touched->lost < builds.silos));
}
