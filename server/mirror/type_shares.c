#include "server/mirror/type_state.h"

#include "server/mirror/rollout.h"

static qvt_slice find_left_version(const struct registry *registry, qvt_slice actor_type)
{
    const struct image *last = registry_last_rollout(registry, actor_type);
    const rollout_type_message *type = last == NULL ? NULL : rollout_find_type(image_message(last), actor_type);
    return qvt_slice_text(type == NULL ? "" : type->from_version);
}

struct type_helpers type_helpers_of(const struct registry *registry, const struct registry_type_state *state)
{
    struct version_facts current = registry_version_facts(registry, state->actor_type, state->placement.current);
    return (struct type_helpers){registry, state, current.schema, find_left_version(registry, state->actor_type)};
}

/* Actors must be able to come back, and nobody gets a pre-release by accident. */
bool type_may_help(const void *type_helpers, const struct semver *version)
{
    const struct type_helpers *helpers = type_helpers;
    const struct semver *current = helpers->state->placement.current;
    struct semver left;
    const char *why;
    if (semver_compare(version, current) <= 0 || registry_type_was_rolled_back(helpers->state, version) ||
        (semver_is_prerelease(version) && !semver_is_prerelease(current)) ||
        (semver_parse(&left, helpers->left, &why) == QVT_OK && semver_compare(version, &left) == 0)) {
        return false;
    }
    struct version_facts facts = registry_version_facts(helpers->registry, helpers->state->actor_type, version);
    return version_schema_reads(&helpers->schema, facts.schema.writes);
}

struct type_shares type_shares_make(const struct registry *registry, const struct registry_type_state *state,
                                    bool may_overflow)
{
    struct type_shares shares = {.size = registry_type_size(registry, state)};
    if (!may_overflow || shares.size == 0 || placement_has_rollout(&state->placement)) {
        return shares;
    }
    struct version_facts current = registry_version_facts(registry, state->actor_type, state->placement.current);
    if (shares_overflow(shares.size, current.silos.offered, current.others.offered) == 0) {
        return shares;
    }
    const struct type_helpers helpers = type_helpers_of(registry, state);
    qvt_slice text =
        registry_pick_version(registry, state->actor_type, REGISTRY_PICK_MOST_OFFERED, type_may_help, &helpers);
    struct semver version;
    const char *why;
    if (semver_parse(&version, text, &why) == QVT_OK) {
        uint32_t later = registry_version_facts(registry, state->actor_type, &version).silos.offered;
        shares.overflow_version = text;
        shares.overflow_basis_points = shares_overflow(shares.size, current.silos.offered, later);
    }
    return shares;
}

bool type_shares_are_news(const struct type_shares *shares, const struct registry_type_state *state)
{
    struct semver version;
    const char *why;
    if (shares->size != state->size || placement_has_rollout(&state->placement)) {
        return shares->size != state->size;
    }
    if (semver_parse(&version, shares->overflow_version, &why) != QVT_OK) {
        return state->placement.rollout != 0;
    }
    return !placement_is(state->placement.target, &version) ||
           shares->overflow_basis_points != state->placement.basis_points;
}

struct type_need type_need_of_current(const struct registry *registry, const struct registry_type_state *state)
{
    const struct placement_state *placement = &state->placement;
    uint32_t share = ROLLOUT_BASIS_POINTS_ALL - (placement_has_rollout(placement) ? placement->basis_points : 0);
    uint32_t size = registry_type_size(registry, state);
    uint32_t offered = registry_version_facts(registry, state->actor_type, placement->current).silos.offered;
    return (struct type_need){offered, shares_needed(size, share), shares_is_short(size, share, offered)};
}
