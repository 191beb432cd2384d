/* Writes the record of a service when a rollout changes, when a lost rollout is put back, and when a snapshot is
 * restored. service.c writes it when silos change.
 *
 * An older record never removes a rejection that it knows nothing about. A snapshot is refused if its record is
 * invalid, or if it would change the standings while a rollout is open. */
#include <inttypes.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "server/propose/request_check.h"
#include "server/propose/rollouts/owner.h"

/* ---- a rollout changes ---- */

/* Whether the slots may get a new order. They may not while an unproven build has slots, because a new order would give
 * it other actors. */
static bool may_reorder(const service_message *service)
{
    for (size_t i = 0; i < service->n_builds; i++) {
        if ((int)service->builds[i]->standing != STANDING_PROVEN && service->builds[i]->slots > 0) {
            return false;
        }
    }
    return true;
}

static qvt_status service_apply_rollout(struct draft *draft, const rollout_message *rollout,
                                        const struct transition *transition, enum lineup_put when)
{
    const service_message *record = draft_service(draft, transition->owner.name);
    Google__Protobuf__Timestamp now = timestamp_of(draft->now_us), *times[SERVICE_REPLACEMENTS_KEPT];
    struct lineup_edit edit;
    if (record == NULL || rollout->service_deleted) {
        return QVT_OK;
    }

    lineup_edit_service(&edit, draft, record);
    const bool begins = rollout_is_open((enum proto_rollout_state)rollout->state) && record->rollout != rollout->number;
    if (begins && edit.open != NULL && rollout->automatic) {
        size_t kept = min_size(record->n_replaced_at, SERVICE_REPLACEMENTS_KEPT - 1);
        for (size_t i = 0; i < kept; i++) {
            times[i] = record->replaced_at[record->n_replaced_at - kept + i];
        }
        times[kept] = &now;
        edit.service.replaced_at = times;
        edit.service.n_replaced_at = kept + 1;
    }
    if (begins && rollout->skipped) {
        edit.service.skip = NULL;
    }
    if (begins && may_reorder(record)) {
        edit.service.slot_order = rollout->number;
    }

    struct build *target = lineup_find(&edit.lineup, transition->target);
    if (target == NULL) {
        target = lineup_add(&edit.lineup, transition->target, qvt_slice_text(rollout->target_build->build_id));
        if (target == NULL) {
            return QVT_OK;
        }
        target->record = rollout->target_build;
    }

    if (rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_COMPLETED && target->sample != NULL) {
        QVT_TRY(draft_record_schemas(draft, target->sample, true));
    }
    lineup_edit_apply_rollout(&edit, rollout, transition);

    /* After a loss of data, a rejection may come back to a record that has no other proven build. */
    if (lineup_find_current(&edit.lineup) == NULL) {
        return QVT_OK;
    }
    return lineup_edit_put(&edit, when);
}

/* ---- a lost rollout comes back ---- */

struct build_list {
    build_message *builds[LINEUP_BUILDS_MAX];
    build_message added[LINEUP_BUILDS_MAX];
};

/* Adds the builds that the stored record rejects and that the older one lacks, without slots. `older` then borrows from
 * the list. `stored` may be NULL. */
static void keep_rejected_builds(service_message *older, const service_message *stored, struct build_list *list)
{
    for (size_t i = 0; i < older->n_builds && i < LINEUP_BUILDS_MAX; i++) {
        list->builds[i] = older->builds[i];
    }

    for (size_t i = 0; stored != NULL && i < stored->n_builds && older->n_builds < LINEUP_BUILDS_MAX; i++) {
        if ((int)stored->builds[i]->standing == STANDING_REJECTED &&
            service_find_build(older, stored->builds[i]->key) == NULL) {
            build_message *build = &list->added[older->n_builds];
            *build = *stored->builds[i];
            build->first_rank = build->slots = 0;
            list->builds[older->n_builds++] = build;
            older->builds = list->builds;
        }
    }
}

/* Puts the record of the rollout's service. That is the known record, if the rollout is still the last one of the
 * service. Otherwise the store's record learns only that the rollout has ended. */
static qvt_status service_put_back(struct draft *draft, const struct lost_rollout *lost, const rollout_message *rollout,
                                   const struct transition *transition, bool is_followed)
{
    const qvt_slice name = transition->owner.name;
    const service_message *stored = draft_service(draft, name);
    const struct image *known = images_find(&lost->states, RECORD_KIND_SERVICE, name);
    if (known != NULL && !is_followed) {
        service_message service = *(const service_message *)image_message(known);
        struct build_list list;
        keep_rejected_builds(&service, stored, &list);
        if (service.rollout == 0) {
            return draft_put_service(draft, &service, NULL);
        }
        service.rollout = rollout->number;
        return draft_put_service(draft, &service, rollout);
    }

    const bool has_ended =
        stored != NULL && stored->rollout == rollout->number && !rollout_is_open(rollout_state_of(lost->image));
    if (!has_ended) {
        return QVT_OK;
    }
    return service_apply_rollout(draft, rollout, transition, LINEUP_PUT_ALWAYS);
}

/* ---- snapshots ---- */

static qvt_status check_service(const record_message *record, qvt_error *error)
{
    static const char BUILDS[] = "snapshot.records.record.service.builds";
    const service_message *service = record->service;
    QVT_TRY(validate_service(qvt_slice_text(record->key), "snapshot.records.record.key", error));
    QVT_TRY(validate_text(service->team, CREDENTIAL_NAME_MAX, "snapshot.records.record.service.team", error));
    QVT_TRY(owner_check_builds(service->builds, service->n_builds, BUILDS, error));

    if (service->n_builds == 0 || (int)service_current_build(service)->standing != STANDING_PROVEN) {
        return qvt_error_field(error, BUILDS, "the first build is the current one, so it must be PROVEN");
    }
    for (size_t i = 0; i < service->n_builds; i++) {
        const build_message *build = service->builds[i];
        if (build->key == 0 || service_find_build(service, build->key) != build) {
            return qvt_error_field(error, BUILDS, "key %" PRIu64 ": each build needs a key of its own", build->key);
        }
    }
    return QVT_OK;
}

/* Whether the service has the snapshot's team and current build, and agrees with the snapshot about each build that the
 * snapshot has proven or rejected. */
static bool is_as_asked(const struct mirror *mirror, const service_message *known, const service_message *asked)
{
    bool is_same = !known->settling && strcmp(known->team, asked->team) == 0 && known->n_builds > 0 &&
                   service_current_build(known)->key == service_current_build(asked)->key;
    for (size_t i = 1; is_same && i < asked->n_builds; i++) {
        const enum proto_standing standing = (enum proto_standing)asked->builds[i]->standing;
        const build_message *build = service_find_build(known, asked->builds[i]->key);
        is_same = standing == STANDING_UNTRIED ||
                  (build != NULL && service_lasting_standing(mirror, known, build) == standing);
    }
    return is_same;
}

/* Puts the service of the snapshot. A rejected build that the snapshot lacks stays rejected. `known` may be NULL. */
static qvt_status put_restored_service(struct draft *draft, const record_message *record, const service_message *known)
{
    const service_message *asked = record->service;
    struct build_list list;
    service_message service;
    struct lineup_edit edit;

    quark__version__v1__service__init(&service);
    service.name = record->key;
    service.team = asked->team;
    service.created_at = asked->created_at;
    service.slot_order = known == NULL ? 0 : known->slot_order;
    service.builds = asked->builds;
    service.n_builds = asked->n_builds;
    keep_rejected_builds(&service, known, &list);

    lineup_edit_service(&edit, draft, &service);
    return lineup_edit_put(&edit, LINEUP_PUT_ALWAYS);
}

static qvt_status service_restore(struct draft *draft, const record_message *record)
{
    QVT_TRY(check_service(record, draft->error));

    const service_message *known = draft_service(draft, qvt_slice_text(record->key));
    if (known != NULL && is_as_asked(draft->batch->mirror, known, record->service)) {
        return QVT_OK;
    }
    if (known != NULL && known->rollout != 0) {
        (void)qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "ROLLOUT_OPEN",
                            "the snapshot would change the builds of service \"%s\", which is in rollout %" PRIu64
                            ": let it end, or roll it back first",
                            UTF8_SHORT_TEXT(record->key), known->rollout);
        qvt_error_fact(draft->error, "rollout", "%" PRIu64, known->rollout);
        return QVT_FAILED_PRECONDITION;
    }

    return put_restored_service(draft, record, known);
}

const struct owner_writer SERVICE_WRITER = {
    .start = service_start_asked,
    .apply_rollout = service_apply_rollout,
    .put_back = service_put_back,
    .restore = service_restore,
};
