#include "tests/simulation/ready_judge.h"

#include "tests/simulation/world.h"

static struct pod *find_pod_in(struct deployment *deployment, qvt_slice silo_id)
{
    for (struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        if (pod->exists && qvt_slice_equal(qvt_slice_text(pod->silo.id), silo_id)) {
            return pod;
        }
    }
    return NULL;
}

/* Returns NULL if the pod is gone. */
static struct pod *find_pod(struct world *world, qvt_slice silo_id)
{
    if (world->has_release) {
        return find_pod_in(&world->release.deployment, silo_id);
    }

    struct pod *pod = NULL;
    for (unsigned i = 0; pod == NULL && i < TEAMS; i++) {
        pod = find_pod_in(&world->teams[i].deployment, silo_id);
    }
    return pod;
}

/* A team may go back to a proven build, whose pods are always ready. */
static bool is_unproven_target(const struct world *world, const struct pod *pod)
{
    if (world->has_release) {
        const rollout_message *rollout = release_find_last_rollout(&world->release);
        return rollout != NULL && rollout_is_open((enum proto_rollout_state)rollout->state) &&
               pod->silo.minor == release_parse_minor(rollout->target_version);
    }

    const struct team *team = team_of_service(world, qvt_slice_text(pod->silo.service));
    const rollout_message *rollout = team_find_open_rollout(team);
    return rollout != NULL && pod->silo.minor == build_number_of(rollout->target_build->build_id) &&
           team_build_standing(team_find_service(team), pod->silo.minor) != STANDING_PROVEN;
}

/* Rule: for a lease time after the store was emptied, no pod of an unproven target is admitted for the first time. */
static void check_admission(struct world *world, struct pod *pod)
{
    const int64_t since_us = world->timeline.now_us - world->store.emptied_us;
    const bool follows_loss = world->store.emptied_us != 0 && since_us < (int64_t)world->limits.lease_default_ms * 1000;
    if (follows_loss && !pod->was_admitted && is_unproven_target(world, pod)) {
        world_report_broken_rule(world, "pod %s of a target becomes ready %lld ms after the store was emptied",
                                 pod->silo.id, (long long)since_us / 1000);
    }
    pod->was_admitted = true;
}

void ready_judge_check_change(struct world *world, const struct change *change)
{
    for (size_t i = 0; change->event == CHANGE_EVENT_SILO_READY && i < change->put_count; i++) {
        struct pod *pod =
            image_kind(change->puts[i]) == RECORD_KIND_SILO ? find_pod(world, image_key(change->puts[i])) : NULL;
        if (pod != NULL) {
            check_admission(world, pod);
        }
    }
}
