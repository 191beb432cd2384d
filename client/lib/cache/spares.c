#include "client/lib/cache/spares.h"

#include <stdlib.h>

#include "base/minmax.h"

/* What is known of the new builds that have actors. */
struct new_builds {
    bool exist;
    bool may_be_one_way;
    uint32_t lowest_schema, highest_schema; /* of the states that they save; the lowest is higher if they save none */
};

/* A build that was rolled back counts too, because it keeps the actors for which the old build has no room. */
static bool is_new(const struct placement_build *build)
{
    return build != NULL && (build->is_target || build->standing != STANDING_PROVEN);
}

static struct new_builds find_new_builds(const struct host_list *hosts)
{
    struct new_builds builds = {.lowest_schema = UINT32_MAX};
    for (uint32_t i = 0; i < hosts->count; i++) {
        const struct placement_candidate *silo = &hosts->candidates[i];
        if (!is_new(silo->build) || silo->build->slots == 0) {
            continue;
        }

        const struct cached_service *service = silo->build->service;
        builds.exist = true;
        builds.may_be_one_way |= service->may_be_one_way;
        if (silo->has_schema && silo->schema.writes > 0) {
            builds.lowest_schema = min_u32(builds.lowest_schema, silo->schema.writes);
            builds.highest_schema = max_u32(builds.highest_schema, silo->schema.writes);
        }
    }
    return builds;
}

static bool reads_states_of(const struct placement_candidate *silo, const struct new_builds *builds)
{
    if (!silo->has_schema || builds->lowest_schema > builds->highest_schema) {
        return true;
    }
    return state_schema_reads(&silo->schema, builds->lowest_schema) &&
           state_schema_reads(&silo->schema, builds->highest_schema);
}

qvt_status spares_add(struct host_list *hosts)
{
    const struct new_builds builds = find_new_builds(hosts);
    if (!builds.exist || builds.may_be_one_way) {
        return QVT_OK;
    }

    hosts->spares = malloc(hosts->count * sizeof *hosts->spares);
    if (hosts->spares == NULL) {
        return QVT_NO_MEMORY;
    }

    for (uint32_t i = 0; i < hosts->count; i++) {
        struct placement_candidate *silo = &hosts->spares[i];
        *silo = hosts->candidates[i];
        if (silo->status == SILO_STATUS_ACTIVE && (is_new(silo->build) || !reads_states_of(silo, &builds))) {
            silo->status = SILO_STATUS_UNSPECIFIED;
        }
    }
    return QVT_OK;
}
