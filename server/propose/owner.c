#include "server/propose/owner.h"

#include "base/check.h"

qvt_status owner_check_builds(build_message *const *builds, size_t count, const char *field, qvt_error *error)
{
    QVT_TRY(validate_count(count, LINEUP_BUILDS_MAX, "builds", field, error));
    for (size_t i = 0; i < count; i++) {
        QVT_TRY(validate_build_id(qvt_slice_text(builds[i]->build_id), field, error));
        QVT_TRY(validate_build_id(qvt_slice_text(builds[i]->version), field, error));
        if ((int)builds[i]->standing < STANDING_UNTRIED || (int)builds[i]->standing > STANDING_REJECTED) {
            return qvt_error_field(error, field, "standing %d: UNTRIED, PROVEN or REJECTED", (int)builds[i]->standing);
        }
    }
    return QVT_OK;
}

qvt_status owners_follow_rollout(struct draft *draft, const rollout_message *rollout, enum lineup_put when)
{
    for (size_t i = 0; !rollout_has_service(rollout) && i < rollout->n_actor_types; i++) {
        QVT_TRY(type_follow_rollout(draft, rollout, rollout->actor_types[i], when));
    }
    return rollout_has_service(rollout) ? service_follow_rollout(draft, rollout, when) : QVT_OK;
}
