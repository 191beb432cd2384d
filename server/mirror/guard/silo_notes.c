#include "server/mirror/guard/silo_notes.h"

#include "server/mirror/rollouts/rollout.h"
#include "server/mirror/rollouts/service.h"

/* Whether the silo belongs to the rollout. A silo of another service does not, even if it offers the same types. */
static bool takes_part(const struct mirror *mirror, const rollout_message *rollout, const struct mirror_silo *silo)
{
    const struct placement_build *build = mirror_silo_build(mirror, silo);
    if (rollout_has_service(rollout)) {
        return build != NULL && qvt_slice_equal(build_service(build)->name, qvt_slice_text(rollout->service));
    }

    for (size_t i = 0; i < rollout->n_actor_types && (build == NULL || build->is_unnamed); i++) {
        if (mirror_silo_semver(mirror, silo, qvt_slice_text(rollout->actor_types[i]->actor_type)) != NULL) {
            return true;
        }
    }
    return false;
}

struct silo_note rollout_find_note(const struct mirror *mirror, const rollout_message *rollout, const char *label)
{
    const qvt_slice key = qvt_slice_text(label), none = qvt_slice_text("");
    for (const struct mirror_silo *silo = mirror_silo_after(mirror, none); silo != NULL;
         silo = mirror_silo_next(silo)) {
        qvt_slice text;
        if (silo_lives(silo) && mirror_silo_label(silo, key, &text) && takes_part(mirror, rollout, silo)) {
            return (struct silo_note){silo->id, text};
        }
    }
    return (struct silo_note){none, none};
}
