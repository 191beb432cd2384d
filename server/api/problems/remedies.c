/* Decides which commands the status may advise for a silo. A user may run all commands of one status, so they must be
 * safe together, and none may undo another. */
#include <stdlib.h>

#include "base/minmax.h"
#include "rules/rollouts/rollout.h"
#include "server/api/find/demand.h"
#include "server/api/problems/problems.h"
#include "server/control/drains/stop_check.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/rollouts/type_state.h"
#include "server/record/silo_view.h"

/* One status makes at most so many stop checks. Further problems get their commands when the first ones have ended. */
#define STOP_CHECKS_MAX 8u

/* ---- marks ---- */

static uint64_t hash_address(const void *address)
{
    return table_hash(qvt_slice_make(&address, sizeof address), 0);
}

static bool is_same_address(const void *entry, const void *address)
{
    return entry == address;
}

bool problems_is_marked(const struct table *marks, const void *address)
{
    return marks->count > 0 && table_find(marks, hash_address(address), is_same_address, address) != NULL;
}

void problems_mark(struct problems *problems, struct table *marks, const void *address)
{
    if (problems_is_marked(marks, address)) {
        return;
    }

    const qvt_status status = table_reserve(marks, 1);
    if (status == QVT_OK) {
        table_add(marks, hash_address(address), (void *)(uintptr_t)address);
    }
    encode_record_status(problems->encoder, status);
}

void remedies_deinit(struct remedies *remedies)
{
    table_deinit(&remedies->unwanted);
    table_deinit(&remedies->originals);
    table_deinit(&remedies->missed);
    table_release_all(&remedies->culprits, free);
}

static bool is_service_marked(const struct problems *problems, const struct table *marks, const struct silo_view *silo)
{
    if (marks->count == 0) {
        return false;
    }

    const struct placement_build *build = mirror_silo_build(problems->mirror, silo);
    return build != NULL && problems_is_marked(marks, build->service);
}

static bool is_unwanted(const struct problems *problems, const struct silo_view *silo)
{
    const struct table *unwanted = &problems->remedies.unwanted;
    return problems_is_marked(unwanted, silo) || is_service_marked(problems, unwanted, silo);
}

bool remedies_has_overlap(const struct problems *problems, const struct silo_view *silo)
{
    return is_service_marked(problems, &problems->remedies.unwanted, silo) ||
           is_service_marked(problems, &problems->remedies.originals, silo);
}

/* ---- commands that give a silo calls ---- */

static bool has_proven_build(const struct mirror *mirror, const struct silo_view *silo)
{
    const struct placement_build *build = mirror_silo_build(mirror, silo);
    if (build != NULL) {
        return build->standing == STANDING_PROVEN;
    }

    qvt_slice versions = silo->versions, actor_type;
    while (silo_view_next_type(&versions, &actor_type)) {
        const struct mirror_type_state *state = mirror_type_state(mirror, actor_type);
        const struct semver *version = mirror_silo_semver(mirror, silo, actor_type);
        if (state == NULL || version == NULL) {
            continue;
        }

        const struct placement_state *placement = &state->placement;
        const bool is_target = placement_has_rollout(placement) && placement_is(placement->target, version);
        if (is_target || placement_was_rolled_back(placement, version)) {
            return false;
        }
    }
    return true;
}

bool remedies_may_offer(struct problems *problems, const struct silo_view *silo)
{
    const struct failing_silos *failing = &controller_calls(problems->cluster->controller)->failing;
    return !silo->suspect && silo->displaced_by.len == 0 && !is_unwanted(problems, silo) &&
           failing_silos_find(failing, silo) == NULL && has_proven_build(problems->mirror, silo);
}

bool remedies_may_cancel_drain(struct problems *problems, const struct silo_view *silo)
{
    return mirror_drain(problems->mirror, silo->id).pins != DRAIN_PINS_ENDED && remedies_may_offer(problems, silo);
}

/* ---- commands that take calls from a silo ---- */

/* An earlier turn may have let a silo go that the mirror has forgotten since. Returns how many are left. */
static size_t list_removed_silos(const struct problems *problems, qvt_slice out[REMEDIES_REMOVED_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < problems->remedies.removed_count; i++) {
        const struct silo_view *silo = mirror_silo_with(problems->mirror, problems->remedies.removed[i]);
        if (silo != NULL) {
            out[count++] = silo->id;
        }
    }
    return count;
}

bool remedies_may_remove(struct problems *problems, const struct problem_silos *silos)
{
    struct remedies *remedies = &problems->remedies;
    const size_t count = min_u32(silos->count, ADVICE_ARGUMENTS_MAX);
    if (problems->lists == NULL || remedies->stop_checks == STOP_CHECKS_MAX ||
        remedies->removed_count + count > REMEDIES_REMOVED_MAX) {
        return false;
    }
    remedies->stop_checks++;

    qvt_slice silo_ids[REMEDIES_REMOVED_MAX];
    size_t silo_count = list_removed_silos(problems, silo_ids);
    for (size_t i = 0; i < count; i++) {
        silo_ids[silo_count++] = silos->ids[i];
    }

    struct demand *demand = finds_demand(problems->cluster);
    const struct stop_plan plan = {.mirror = problems->mirror,
                                   .demand = demand,
                                   .wall_us = demand_now_us(demand),
                                   .silo_ids = silo_ids,
                                   .silo_count = silo_count};
    struct stop_check check;
    const qvt_status status = stop_check(&check, &plan);
    if (status != QVT_OK) {
        encode_record_status(problems->encoder, status);
        return false;
    }

    const bool is_safe = check.result != STOP_BLOCKED;
    stop_check_deinit(&check);
    for (size_t i = 0; is_safe && i < count; i++) {
        remedies->removed[remedies->removed_count++] = mirror_silo(problems->mirror, silos->ids[i])->incarnation;
    }
    return is_safe;
}

bool remedies_may_unregister(struct problems *problems, const struct silo_view *silo)
{
    return mirror_alike_silos(silo).eligible > 0 ||
           remedies_may_remove(problems, &(struct problem_silos){1, {silo->id}});
}

/* Whether another build runs that would take actors if the silo's build had too few silos. */
static bool may_overflow(const struct mirror *mirror, const struct silo_view *silo)
{
    const struct placement_build *build = mirror_silo_build(mirror, silo);
    if (build != NULL) {
        return mirror_service_has_other_builds(mirror, build_service(build));
    }

    qvt_slice versions = silo->versions, actor_type;
    while (silo_view_next_type(&versions, &actor_type)) {
        if (mirror_type_state(mirror, actor_type) != NULL &&
            mirror_type_silos(mirror, actor_type).running > mirror_alike_silos(silo).running) {
            return true;
        }
    }
    return false;
}

bool remedies_may_relieve(struct problems *problems, const struct silo_view *silo)
{
    const struct build_silos alike = mirror_alike_silos(silo);
    return 2 * alike.healthy >= alike.running && !silo->suspect && !is_unwanted(problems, silo) &&
           !may_overflow(problems->mirror, silo);
}

/* How many silos like this one the earlier problems have allowed to go. */
static uint32_t count_removed_peers(const struct problems *problems, const struct silo_view *silo)
{
    uint32_t count = 0;
    for (size_t i = 0; i < problems->remedies.removed_count; i++) {
        const struct silo_view *removed = mirror_silo_with(problems->mirror, problems->remedies.removed[i]);
        count += removed != NULL && mirror_alike_set(removed) == mirror_alike_set(silo);
    }
    return count;
}

bool remedies_may_drain(struct problems *problems, const struct silo_view *silo)
{
    const struct build_silos alike = mirror_alike_silos(silo);
    const bool counts_as_healthy = !silo->unhealthy && silo->scheduling == SCHEDULING_SCHEDULABLE;
    const uint32_t leaving = count_removed_peers(problems, silo) + counts_as_healthy;
    const uint32_t left = alike.healthy - min_u32(leaving, alike.healthy);

    return 2 * left >= alike.running && remedies_may_relieve(problems, silo) &&
           remedies_may_remove(problems, &(struct problem_silos){1, {silo->id}});
}
