#include "client/lib/cache/same_routes.h"

#include <string.h>

static bool are_same_rules(const struct placement_rules *a, const struct placement_rules *b)
{
    return a->mode == b->mode && a->selector == b->selector && a->no_older == b->no_older &&
           qvt_slice_equal(a->range, b->range) && qvt_slice_equal(a->ramp_target, b->ramp_target) &&
           a->ramp_basis_points == b->ramp_basis_points;
}

/* A cached silo is immutable, so equal pointers mean an equal address, status and health. The texts of the versions
 * must be equal, because results show them. */
static bool is_same_host(const struct type_host *a, const struct type_host *b)
{
    return a->silo == b->silo && strcmp(a->version, b->version) == 0;
}

/* Compares the members that is_same_host does not cover. */
static bool is_same_candidate(const struct placement_candidate *a, const struct placement_candidate *b,
                              const qvt_find_request *request)
{
    const bool has_same_fingerprint = a->has_fingerprint == b->has_fingerprint && a->fingerprint == b->fingerprint;
    if (request->has_contract_fingerprint && !has_same_fingerprint) {
        return false;
    }

    return a->build == b->build && a->has_schema == b->has_schema && a->schema.reads_min == b->schema.reads_min &&
           a->schema.reads_max == b->schema.reads_max && a->schema.writes == b->schema.writes;
}

static bool are_same_hosts(const struct host_list *a, const struct host_list *b, const qvt_find_request *request)
{
    if (a == b) {
        return true;
    }
    if (a->count != b->count) {
        return false;
    }

    for (uint32_t i = 0; i < a->count; i++) {
        if (!is_same_host(&a->entries[i], &b->entries[i]) ||
            !is_same_candidate(&a->candidates[i], &b->candidates[i], request)) {
            return false;
        }
    }
    return true;
}

/* Spares and groups need no comparison, because they follow from the candidates and the state. */
bool tables_have_same_routes(const struct type_table *a, const struct type_table *b, const qvt_find_request *request)
{
    return (a->slots != NULL) == (b->slots != NULL) && are_same_rules(&a->rules, &b->rules) &&
           placement_is_same_state(rollout_state_placement(a->state), rollout_state_placement(b->state)) &&
           are_same_hosts(a->hosts, b->hosts, request);
}
