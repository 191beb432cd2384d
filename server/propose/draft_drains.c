/* Every drain has a record, however it began: by DrainSilo, by an update that sets DRAINING, or by a silo that stops itself.
 * The record follows the silo within the same change. */
#include "base/check.h"
#include "server/propose/batch_state.h"
#include "server/record/message_time.h"

void draft_enter_phase(struct draft *draft, struct registry_drain *drain, enum drain_phase phase)
{
    drain->phase = phase;
    drain->changed_at_us = draft->now_us;
    drain->awaited_until_us = 0;
    if (phase == DRAIN_ANNOUNCED) {
        drain->announced_at_us = draft->now_us;
        drain->announced_revision = draft->change.position.revision;
        draft->change.ack_wanted = true;
    }
}

qvt_status draft_put_drain(struct draft *draft, const struct registry_drain *drain)
{
    Google__Protobuf__Timestamp started_at = timestamp_of(drain->started_at_us);
    Google__Protobuf__Timestamp changed_at = timestamp_of(drain->changed_at_us);
    Google__Protobuf__Timestamp announced_at = timestamp_of(drain->announced_at_us);
    Google__Protobuf__Timestamp awaited_until = timestamp_of(drain->awaited_until_us);
    Google__Protobuf__Duration timeout = duration_of(drain->timeout_us);
    Quark__Version__V1__Drain message;
    quark__version__v1__drain__init(&message);
    message.silo_id = draft_text(draft, drain->silo_id);
    message.incarnation = drain->incarnation;
    message.phase = (Quark__Version__V1__DrainPhase)drain->phase;
    message.started_at = &started_at;
    message.changed_at = &changed_at;
    message.timeout = &timeout;
    message.forced = drain->forced;
    message.needed = drain->needed;
    message.announced_revision = drain->announced_revision;
    message.announced_at = drain->announced_at_us == 0 ? NULL : &announced_at;
    message.put_back = drain->was_put_back;
    message.instance_id =
        (ProtobufCBinaryData){drain->instance_id.len, (uint8_t *)draft_text(draft, drain->instance_id)};
    message.awaited_until = drain->awaited_until_us == 0 ? NULL : &awaited_until;
    if (message.silo_id == NULL || message.instance_id.data == NULL) {
        return QVT_NO_MEMORY;
    }
    return draft_put_message(draft, RECORD_DRAIN, RECORD_FIELD_DRAIN, drain->silo_id, &message.base);
}

/* How the open drain of the silo goes on. */
static enum drain_phase phase_after(const struct registry_drain *drain, const struct registry_silo *now, uint32_t event)
{
    if (now->status == PLACEMENT_DEAD || now->incarnation != drain->incarnation) {
        return event == CHANGE_SILO_LEFT ? DRAIN_EMPTY : DRAIN_LOST;
    }
    bool drains = registry_silo_drains(now);
    if (drain->phase == DRAIN_QUEUED) {
        return drains ? DRAIN_ANNOUNCED : DRAIN_QUEUED;
    }
    return drains ? drain->phase : DRAIN_CANCELLED;
}

/* The silo registers with the draft's first put, and takes over the drain that waited for it. */
static qvt_status resume(struct draft *draft, const struct registry_silo *now, struct registry_drain drain)
{
    const struct silo_patch patch = {.fields = SILO_PATCH_SCHEDULING, .scheduling = PLACEMENT_DRAINING};
    const struct registry_silo silo = *now;
    bool waits = drain.phase == DRAIN_QUEUED && !registry_silo_drains(&silo);
    drain.incarnation = silo.incarnation;
    draft_enter_phase(draft, &drain, waits ? DRAIN_QUEUED : DRAIN_ANNOUNCED);
    if (!waits) {
        QVT_TRY(draft_patch_silo(draft, &silo, &patch));
        struct image **puts = draft->change.puts;
        size_t last = draft->change.put_count - 1;
        puts[0] = puts[last];
        puts[last] = silo.image;
        draft_take_back(draft, last);
    }
    return draft_put_drain(draft, &drain);
}

static qvt_status follow(struct draft *draft, const struct registry_silo *now, uint32_t event)
{
    const struct registry_silo *before = batch_silo(draft->batch, now->id);
    struct registry_drain drain = drain_view(batch_image(draft->batch, RECORD_DRAIN, now->id));
    bool goes_on = before != NULL && before->incarnation == now->incarnation && now->status != PLACEMENT_DEAD;
    bool drains = registry_silo_drains(now);
    if (drain.awaited_until_us != 0) {
        if (event != CHANGE_SILO_REGISTERED || now->image != draft->change.puts[0]) {
            return QVT_OK;
        }
        if (!drain_is_of_another(&drain, now)) {
            return resume(draft, now, drain);
        }
    } else if (goes_on ? registry_silo_drains(before) == drains : before == NULL && !drains) {
        return QVT_OK;
    }
    enum drain_phase phase = drain_is_open(drain.phase) ? phase_after(&drain, now, event) : drain.phase;
    if (drains && !drain_runs(phase)) {
        drain = (struct registry_drain){
            .silo_id = now->id,
            .incarnation = now->incarnation,
            .started_at_us = draft->now_us,
            .timeout_us = DRAIN_TIMEOUT_US,
        };
        phase = DRAIN_ANNOUNCED;
    }
    if (phase == drain.phase) {
        return QVT_OK;
    }
    draft_enter_phase(draft, &drain, phase);
    return draft_put_drain(draft, &drain);
}

/* The record of a drain is kept as long as that of its silo. */
static qvt_status forget(struct draft *draft)
{
    size_t count = draft->change.delete_count;
    for (size_t i = 0; i < count; i++) {
        const struct change_key gone = draft->change.deletes[i];
        if (gone.kind == RECORD_SILO && batch_image(draft->batch, RECORD_DRAIN, gone.key) != NULL) {
            QVT_TRY(draft_delete(draft, RECORD_DRAIN, gone.key));
        }
    }
    return QVT_OK;
}

qvt_status draft_follow_drains(struct draft *draft, uint32_t event)
{
    size_t count = draft->change.put_count;
    if (event == CHANGE_SILO_PURGED) {
        return forget(draft);
    }
    bool is_settled = event == CHANGE_DRAIN_CHANGED || event == CHANGE_DECISIONS_PUT_BACK ||
                      event == CHANGE_SILO_SUSPECT || event == CHANGE_SILO_HEALTH;
    if (is_settled || !draft_may_put_upgrades(draft)) {
        return QVT_OK; /* the first two events put the records themselves, the others change nothing about drains */
    }
    for (size_t i = 0; i < count; i++) {
        struct image *image = draft->change.puts[i];
        if (image_kind(image) == RECORD_SILO) {
            const struct registry_silo *now = image_silo(image);
            if (draft->batch->has_drains || registry_silo_drains(now)) {
                QVT_TRY(follow(draft, now, event));
            }
        }
    }
    return QVT_OK;
}
