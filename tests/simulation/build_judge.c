#include "tests/simulation/build_judge.h"

#include <string.h>

#include "base/check.h"
#include "server/record/silo_view.h"
#include "tests/simulation/world.h"

#define BROKEN(judge, ...) world_broken((judge)->world, __VA_ARGS__)

static enum proto_rollout_state state_of(const rollout_message *rollout)
{
    return (enum proto_rollout_state)rollout->state;
}

static const rollout_message *stored_to(const struct build_judge *judge, const char *version)
{
    return release_rollout_to(&judge->world->release, release_minor(version));
}

/* Rule: a version gets one rollout. If that was replaced, only a silo's own change may start another. */
static void check_start(struct build_judge *judge, const struct change *change, const rollout_message *rollout)
{
    const rollout_message *earlier = stored_to(judge, rollout->target_version);
    const bool is_by_silo = image_kind(change->puts[0]) == RECORD_KIND_SILO;
    judge->started += rollout->automatic != 0;
    judge->allowed[release_minor(rollout->target_version)] = 0;
    if (earlier != NULL && !(state_of(earlier) == ROLLOUT_STATE_REPLACED && is_by_silo && !judge->replaced_frozen)) {
        BROKEN(judge, "a rollout to %s starts %s", rollout->target_version,
               state_of(earlier) == ROLLOUT_STATE_ROLLED_BACK ? "after its rollback" : "a second time");
    }
}

/* Rule: only a higher version replaces a rollout, and never a paused one. */
static void check_replacement(struct build_judge *judge, const rollout_message *before)
{
    judge->replaced++;
    judge->replaced_frozen = state_of(before) == ROLLOUT_STATE_FROZEN;
    if (state_of(before) == ROLLOUT_STATE_PAUSED || release_minor(before->target_version) == FIX_MINOR) {
        BROKEN(judge, "the rollout to %s is replaced in state %d", before->target_version, (int)before->state);
    }
}

/* Once a step has passed, the share may grow up to that of the next step. It stays if a crash begins the step again. */
static void note_share(struct build_judge *judge, const rollout_message *rollout)
{
    const step_state_message *step = rollout->step_state;
    bool grows = step != NULL && step->step == rollout->step && step->passed && rollout->step + 1 < rollout->n_steps;
    const uint32_t share = rollout->steps[rollout->step + grows]->basis_points;
    uint32_t *allowed = &judge->allowed[release_minor(rollout->target_version)];
    *allowed = share > *allowed ? share : *allowed;
}

void build_judge_append(struct build_judge *judge, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) != RECORD_KIND_ROLLOUT) {
            continue;
        }
        const rollout_message *rollout = image_message(change->puts[i]);
        if (release_starts_rollout(&judge->world->release, change, change->puts[i])) {
            check_start(judge, change, rollout);
        } else if (state_of(rollout) == ROLLOUT_STATE_REPLACED && !change_restores(change)) {
            check_replacement(judge, image_message(server_record(&judge->world->server, RECORD_KIND_ROLLOUT,
                                                                 image_key(change->puts[i]))));
        }
        note_share(judge, rollout);
    }
}

/* Rule: the change that starts a rollout closes the one that it replaces. */
void build_judge_changed(struct build_judge *judge)
{
    const struct truth *truth = &judge->world->server.primary;
    unsigned open = 0;
    for (size_t i = 0; i < truth->record_count; i++) {
        open += image_kind(truth->records[i]) == RECORD_KIND_ROLLOUT &&
                rollout_is_open(state_of(image_message(truth->records[i])));
    }
    if (open > 1) {
        BROKEN(judge, "%u rollouts of one actor type are open", open);
    }
}

/* ---- where actors go ---- */

/* The target of the last rollout that completed, or else the first version. */
static unsigned proven_minor(const struct build_judge *judge)
{
    for (unsigned minor = FIX_MINOR; minor > OLD_MINOR; minor--) {
        const rollout_message *rollout = release_rollout_to(&judge->world->release, minor);
        if (rollout != NULL && state_of(rollout) == ROLLOUT_STATE_COMPLETED) {
            return minor;
        }
    }
    return OLD_MINOR;
}

static bool has_fit_silo(const struct build_judge *judge, unsigned minor)
{
    const struct truth *truth = &judge->world->server.primary;
    struct registry_silo silo;
    struct silo_view_version offer;
    for (size_t i = 0; i < truth->record_count; i++) {
        if (image_kind(truth->records[i]) == RECORD_KIND_SILO && silo_view_parse(&silo, truth->records[i]) == QVT_OK &&
            silo.status == SILO_STATUS_ACTIVE && silo.scheduling == SCHEDULING_SCHEDULABLE && !silo.suspect &&
            silo_view_next_version(&silo.versions, &offer) && release_minor((const char *)offer.text.data) == minor) {
            return true;
        }
    }
    return false;
}

/* A version that was replaced may take the overflow of a current version that has too few silos. */
static bool helps_out(const struct build_judge *judge, const rollout_message *rollout)
{
    const Quark__Version__V1__ActorTypeState *state = release_type_state(&judge->world->release);
    return rollout != NULL && state_of(rollout) == ROLLOUT_STATE_REPLACED && state != NULL &&
           state->rollout == PLACEMENT_OVERFLOW;
}

/* Rule: while the proven version has a silo, a newer one gets only the actors within the share of its open rollout. */
static void check_actor(struct build_judge *judge, const struct ask *ask, const char *version)
{
    const rollout_message *rollout = stored_to(judge, version);
    const unsigned proven = proven_minor(judge);
    if (release_minor(version) <= proven || !has_fit_silo(judge, proven) || helps_out(judge, rollout)) {
        return;
    }
    const uint32_t slot = rollout_slot(qvt_slice_text(ask->key), qvt_slice_text(ask->actor_id));
    if (rollout == NULL || !rollout_is_open(state_of(rollout))) {
        BROKEN(judge, "actor %s goes to %s, which has no open rollout", ask->actor_id, version);
    } else if (!rollout_takes(rollout->number, judge->allowed[release_minor(version)], slot)) {
        BROKEN(judge, "actor %s goes to %s beyond the share of step %u", ask->actor_id, version, rollout->step);
    } else {
        judge->found++;
    }
}

/* The judge has only the store's newest records, so it leaves out answers about earlier ones. */
void build_judge_found(struct build_judge *judge, const struct ask *ask, const struct reply *reply)
{
    const struct world *world = judge->world;
    if (!position_equal(&reply->position, &world->server.primary.head) || !release_has_policy(&world->release)) {
        return;
    }
    Quark__Version__V1__FindCompatibleSilosResponse *answer =
        quark__version__v1__find_compatible_silos_response__unpack(NULL, reply->answer.len, reply->answer.data);
    QVT_ASSERT(answer != NULL);
    if (answer->n_silos > 0) {
        check_actor(judge, ask, answer->silos[0]->version);
    }
    quark__version__v1__find_compatible_silos_response__free_unpacked(answer, NULL);
}
