/* Drains that somebody asks for, and the steps that the tracker takes by itself. server/upgrade/drain.c decides when a step
 * is due. */
#include <inttypes.h>

#include "base/check.h"
#include "rules/address.h"
#include "server/propose/audit.h"

#define TIMEOUT_MAX_S INT64_C(86400)

typedef Quark__Version__V1__DrainSiloRequest drain_request;
typedef Quark__Version__V1__CancelDrainRequest cancel_request;

static qvt_status read_timeout(const Google__Protobuf__Duration *asked, int64_t *timeout_us, qvt_error *error)
{
    *timeout_us = DRAIN_TIMEOUT_US;
    if (asked == NULL) {
        return QVT_OK;
    }
    bool is_in_range = asked->seconds >= 0 && asked->seconds <= TIMEOUT_MAX_S && asked->nanos >= 0 &&
                       asked->nanos <= 999999999 && (asked->seconds > 0 || asked->nanos >= 1000);
    if (!is_in_range) {
        return qvt_error_field(error, "timeout",
                               "%" PRId64 " s %" PRId32 " ns: at least 1000 ns, and at most %" PRId64 " s",
                               asked->seconds, asked->nanos, TIMEOUT_MAX_S);
    }
    *timeout_us = asked->seconds * 1000000 + asked->nanos / 1000;
    return QVT_OK;
}

/* ---- how many drain ---- */

struct tally {
    uint32_t running;
    uint32_t queued;
    bool begins; /* one of them begins by the present change */
};

static void count(struct tally *tally, struct image *image)
{
    const enum drain_phase phase = drain_view(image).phase;
    tally->running += drain_runs(phase) ? 1 : 0;
    tally->queued += phase == DRAIN_QUEUED ? 1 : 0;
}

/* O(silos that ever drained): only for drains that can wait. */
static struct tally count_drains(const struct batch *batch)
{
    struct tally tally = {.running = 0};
    size_t cursor = 0;
    const struct overlay *overlay;
    const struct record *record = records_after(batch->registry, RECORD_DRAIN, qvt_slice_make(NULL, 0));
    for (; record != NULL && image_kind(record->image) == RECORD_DRAIN; record = record->next[0]) {
        if (!batch_has_overlay(batch, RECORD_DRAIN, image_key(record->image))) {
            count(&tally, record->image);
        }
    }
    while ((overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        if (overlay->name.kind == RECORD_DRAIN && overlay->image != NULL) {
            count(&tally, overlay->image);
        }
    }
    return tally;
}

static bool has_room(const struct draft *draft, struct tally tally)
{
    return tally.running < drain_most_at_once(draft->batch->living_silos);
}

/* Whether the drain has to wait for others, or for another stop check. */
static bool must_wait(const struct draft *draft, const struct drain_command *command)
{
    bool is_outdated = command->offers_revision != draft->batch->offers_revision && !command->request->force;
    struct tally tally = is_outdated ? (struct tally){.running = 0} : count_drains(draft->batch);
    return is_outdated || tally.queued > 0 || !has_room(draft, tally);
}

/* ---- one silo ---- */

/* Makes the silo DRAINING with this change. Its drain is put before, because it is the answer. */
static qvt_status announce(struct draft *draft, const struct registry_silo *silo, struct registry_drain *drain)
{
    struct silo_patch patch = {.fields = SILO_PATCH_SCHEDULING, .scheduling = PLACEMENT_DRAINING};
    draft_enter_phase(draft, drain, DRAIN_ANNOUNCED);
    QVT_TRY(draft_put_drain(draft, drain));
    if (registry_silo_drains(silo)) {
        return QVT_OK;
    }
    silo_end_displacement(silo, &patch, false);
    return draft_patch_silo(draft, silo, &patch);
}

/* Whether the request leaves the last drain as it is. */
static bool is_done(const struct registry_drain *last, const struct registry_silo *silo,
                    const struct drain_command *command)
{
    if (last->incarnation != silo->incarnation) {
        return false;
    }
    bool waits_on =
        last->phase == DRAIN_QUEUED && command->request->careful && (last->forced || !command->request->force);
    return waits_on || drain_runs(last->phase) || (last->phase == DRAIN_EMPTY && registry_silo_drains(silo));
}

static qvt_status drain_silo(struct draft *draft, const struct registry_silo *silo, const struct drain_command *command,
                             int64_t timeout_us, struct proposal *out)
{
    struct registry_drain drain = drain_view(batch_image(draft->batch, RECORD_DRAIN, silo->id));
    QVT_TRY(draft_match(draft, drain.etag));
    if (is_done(&drain, silo, command)) {
        draft_keep(draft, drain.image, out);
        return QVT_OK;
    }
    bool is_queued = drain.phase == DRAIN_QUEUED && drain.incarnation == silo->incarnation;
    if (!is_queued) {
        drain = (struct registry_drain){
            .silo_id = silo->id, .incarnation = silo->incarnation, .started_at_us = draft->now_us};
    }
    bool waits = command->request->careful && (is_queued || must_wait(draft, command));
    drain.forced = drain.forced || command->forced || (waits && command->request->force);
    draft->forced = drain.forced;
    drain.timeout_us = timeout_us;
    if (waits) {
        draft_enter_phase(draft, &drain, DRAIN_QUEUED);
        QVT_TRY(draft_put_drain(draft, &drain));
    } else {
        QVT_TRY(announce(draft, silo, &drain));
    }
    return draft_commit(draft, CHANGE_DRAIN_CHANGED, out);
}

qvt_status propose_drain(struct draft *draft, const struct command *command, struct proposal *out)
{
    const drain_request *request = command->drain_silo.request;
    const struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);
    int64_t timeout_us;
    QVT_TRY(validate_silo_id(silo_id, "silo_id", draft->error));
    QVT_TRY(read_timeout(request->timeout, &timeout_us, draft->error));
    QVT_TRY(draft_begin(draft, &meta, RECORD_DRAIN, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    const struct registry_silo *silo = batch_silo(draft->batch, silo_id);
    QVT_TRY(incarnation_check(registry_incarnation(silo), silo_id, request->incarnation, true, draft->error));
    draft->audit = audit_is_by_silo(&meta, request->incarnation) ? AUDIT_NOTHING : AUDIT_FIRST;
    return drain_silo(draft, silo, &command->drain_silo, timeout_us, out);
}

qvt_status propose_cancel_drain(struct draft *draft, const struct command *command, struct proposal *out)
{
    const cancel_request *request = command->cancel_drain;
    const struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);
    QVT_TRY(validate_silo_id(silo_id, "silo_id", draft->error));
    QVT_TRY(draft_begin(draft, &meta, RECORD_DRAIN, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    const struct registry_silo *silo = batch_silo(draft->batch, silo_id);
    struct registry_drain drain = drain_view(batch_image(draft->batch, RECORD_DRAIN, silo_id));
    if (drain.awaited_until_us == 0) {
        QVT_TRY(incarnation_check(registry_incarnation(silo), silo_id, 0, false, draft->error));
    }
    QVT_TRY(draft_match(draft, drain.etag));
    bool is_draining = registry_silo_drains(silo);
    if (!is_draining && !drain_is_open(drain.phase)) {
        draft_keep(draft, drain.image, out);
        return QVT_OK;
    }
    if (drain.image == NULL) { /* a tracker of before made the silo DRAINING */
        drain = (struct registry_drain){
            .silo_id = silo_id, .incarnation = silo->incarnation, .started_at_us = draft->now_us};
    }
    draft_enter_phase(draft, &drain, DRAIN_CANCELLED);
    QVT_TRY(draft_put_drain(draft, &drain));
    if (is_draining) {
        const struct silo_patch patch = {.fields = SILO_PATCH_SCHEDULING,
                                         .scheduling = address_scheduling_after(silo->mark)};
        QVT_TRY(draft_patch_silo(draft, silo, &patch));
    }
    draft->audit = AUDIT_FIRST;
    return draft_commit(draft, CHANGE_DRAIN_CHANGED, out);
}

/* ---- steps ---- */

/* tally: of the drains that run, with those that begin by this change. */
static qvt_status take_step(struct draft *draft, const struct drain_step *step, struct tally *tally)
{
    struct registry_drain drain = drain_view(batch_image(draft->batch, RECORD_DRAIN, step->silo_id));
    if (drain.incarnation != step->incarnation || drain.announced_revision != step->announced_revision ||
        drain.phase != step->from || drain.awaited_until_us != 0) {
        return QVT_OK;
    }
    if (step->to == DRAIN_QUEUED) {
        bool is_news = !drain.needed;
        drain.needed = true;
        return is_news ? draft_put_drain(draft, &drain) : QVT_OK;
    }
    if (step->to != DRAIN_ANNOUNCED) {
        draft_enter_phase(draft, &drain, step->to);
        return draft_put_drain(draft, &drain);
    }
    const struct registry_silo *silo = batch_silo(draft->batch, step->silo_id);
    bool is_outdated = step->offers_revision != draft->batch->offers_revision || tally->begins;
    if (silo == NULL || silo->incarnation != step->incarnation || silo->status == PLACEMENT_DEAD ||
        !has_room(draft, *tally) || (is_outdated && !drain.forced)) {
        return QVT_OK;
    }
    tally->running++;
    tally->begins = true;
    return announce(draft, silo, &drain);
}

qvt_status propose_drain_steps(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct drain_steps *steps = &command->drain_steps;
    struct tally tally = {.running = 0};
    bool is_counted = false;
    draft->change.who = qvt_slice_text("qvtd");
    for (size_t i = 0; i < steps->count; i++) {
        if (steps->steps[i].to == DRAIN_ANNOUNCED && !is_counted) {
            tally = count_drains(draft->batch);
            is_counted = true;
        }
        QVT_TRY(take_step(draft, &steps->steps[i], &tally));
    }
    return draft_commit(draft, CHANGE_DRAIN_CHANGED, out);
}

qvt_status propose_end_awaited_drains(struct draft *draft, const struct command *command, struct proposal *out)
{
    (void)command;
    const struct record *record = records_after(draft->batch->registry, RECORD_DRAIN, qvt_slice_make(NULL, 0));
    draft->change.who = qvt_slice_text("qvtd");
    draft->change.why = qvt_slice_text("the silo did not register again after the store had lost it");
    for (; record != NULL && image_kind(record->image) == RECORD_DRAIN; record = record->next[0]) {
        struct registry_drain drain = drain_view(batch_image(draft->batch, RECORD_DRAIN, image_key(record->image)));
        if (drain.awaited_until_us != 0 && drain.awaited_until_us <= draft->now_us) {
            draft_enter_phase(draft, &drain, DRAIN_LOST);
            QVT_TRY(draft_put_drain(draft, &drain));
        }
    }
    return draft_commit(draft, CHANGE_DRAIN_CHANGED, out);
}
