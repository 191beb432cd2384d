#include "server/mirror/contracts.h"

#include <stdlib.h>

#include "server/mirror/rollouts/service.h"
#include "server/mirror/state.h"

static bool is_compared(const struct mirror *mirror, const struct type_set *set)
{
    if (!set->version->has_fingerprint || set->set->silos.running == 0) {
        return false;
    }
    const struct placement_build *build = mirror_silo_build(mirror, &set->set->members[0]->view);
    return build == NULL || placement_build_is_current(build);
}

/* Orders sets by their versions, and then by their fingerprints. */
static int compare_contents(const void *left, const void *right)
{
    const struct version_entry *a = ((const struct type_set *)left)->version;
    const struct version_entry *b = ((const struct type_set *)right)->version;
    if (a == b) {
        return 0;
    }

    const int order = semver_compare(&a->semver, &b->semver);
    if (order != 0) {
        return order;
    }
    return (a->fingerprint > b->fingerprint) - (a->fingerprint < b->fingerprint);
}

/* Finds the usual fingerprint among the sets of one version. They must be sorted by fingerprint. */
static struct contract_conflict judge_version(qvt_slice actor_type, const struct type_set *sets, size_t count)
{
    struct contract_conflict conflict = {
        .actor_type = actor_type, .version = sets[0].version->shown.text, .sets = sets, .set_count = count};

    struct build_silos same = {.living = 0};
    uint32_t most = 0;
    for (size_t i = 0; i < count; i++) {
        build_silos_add(&same, &sets[i].set->silos);
        if (i + 1 < count && sets[i + 1].version->fingerprint == sets[i].version->fingerprint) {
            continue;
        }

        if (conflict.usual_silos == 0 || same.living > most) {
            most = same.living;
            conflict.usual_fingerprint = sets[i].version->fingerprint;
            conflict.usual_silos = same.running;
            conflict.is_tie = false;
        } else if (same.living == most) {
            conflict.is_tie = true;
        }
        same = (struct build_silos){.living = 0};
    }
    return conflict;
}

/* Most types have one fingerprint or none, and need no sorting. */
static bool has_several_fingerprints(const struct actor_type *type)
{
    const struct version_entry *first = NULL;
    for (uint32_t i = 0; i < type->set_count; i++) {
        const struct version_entry *version = type->sets[i].version;
        if (version->has_fingerprint && type->sets[i].set->silos.running > 0) {
            if (first == NULL) {
                first = version;
            }
            if (version->fingerprint != first->fingerprint) {
                return true;
            }
        }
    }
    return false;
}

qvt_status mirror_visit_contract_conflicts(const struct mirror *mirror, qvt_slice actor_type,
                                           contract_conflict_visitor visit, void *data)
{
    const struct actor_type *type = version_index_type(&mirror->index, actor_type);
    if (type == NULL || !has_several_fingerprints(type)) {
        return QVT_OK;
    }

    struct type_set *sets = malloc((type->set_count + 1) * sizeof *sets);
    size_t count = 0;
    if (sets == NULL) {
        return QVT_NO_MEMORY;
    }

    for (uint32_t i = 0; i < type->set_count; i++) {
        if (is_compared(mirror, &type->sets[i])) {
            sets[count++] = type->sets[i];
        }
    }
    qsort(sets, count, sizeof *sets, compare_contents);

    for (size_t first = 0, last = 0; last < count; last++) {
        if (last + 1 < count && semver_compare(&sets[last + 1].version->semver, &sets[first].version->semver) == 0) {
            continue;
        }
        if (sets[first].version->fingerprint != sets[last].version->fingerprint) {
            const struct contract_conflict conflict = judge_version(actor_type, &sets[first], last + 1 - first);
            visit(data, &conflict);
        }
        first = last + 1;
    }

    free(sets);
    return QVT_OK;
}

void contract_conflict_visit_deviating_silos(const struct contract_conflict *conflict, silo_visitor visit, void *data)
{
    for (size_t i = 0; i < conflict->set_count; i++) {
        if (conflict->sets[i].version->fingerprint != conflict->usual_fingerprint) {
            version_set_visit_silos(conflict->sets[i].set, visit, data);
        }
    }
}
