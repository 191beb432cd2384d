#include "server/mirror/rollouts/ended_pins.h"

#include "server/mirror/rollouts/rollout.h"
#include "server/mirror/rollouts/service.h"
#include "server/mirror/state.h"

/* A move to the control may cost users their login. Slow calls are not worth that, because the sums do not time the
 * calls of these users. */
static bool needs_users_for_control(const rollout_message *rollout)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        if (rollout_read_comparison(rollout->actor_types[i]->suspicion).verdict == COMPARISON_SLOWER) {
            return false;
        }
    }
    return rollout_control_basis_points(rollout) > 0;
}

bool registry_rollout_ends_pins(const struct registry *registry, const struct registry_silo *silo)
{
    const struct version_set *set = silo_find_set(registry, silo);
    if (set == NULL || set_build(registry, set) == NULL) {
        return false;
    }

    const struct registry_service *service = build_service(set_build(registry, set));
    const struct image *image = registry_last_rollout(registry, owner_service(service->name));
    if (image == NULL || !rollout_has_moved_users(image_message(image))) {
        return false;
    }

    const rollout_message *rollout = image_message(image);
    const uint64_t target_key = rollout->target_build->key;
    if (rollout_is_open(rollout_state_of(image))) {
        return set->build_key != target_key || needs_users_for_control(rollout);
    }
    return set->build_key != target_key && service->message->builds[0]->key == target_key;
}
