#include "tests/simulation/operator_writes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/wire.h"
#include "quark/version/v1/policy.fields.h"
#include "server/mirror/audit.h"
#include "server/mirror/drains/drain.h"
#include "server/record/message_time.h"
#include "server/record/silo_view.h"
#include "tests/simulation/world.h"

/* ---- what a record says; each record may be NULL ---- */

/* A hash of the policy, without the fields that change when a tracker puts it back. */
static uint64_t hash_policy(const struct image *policy)
{
    qvt_slice rest = policy == NULL ? qvt_slice_make(NULL, 0) : image_value(policy);
    uint64_t hash = policy != NULL;
    struct wire_field field;
    while (wire_next(&rest, &field)) {
        if (field.number != POLICY_FIELD_MOD_REVISION && field.number != POLICY_FIELD_ETAG) {
            hash = table_hash(field.raw, hash);
        }
    }
    return hash;
}

static uint64_t end_of_skip(const struct image *image)
{
    const service_message *service = image == NULL ? NULL : image_message(image);
    return service == NULL || service->skip == NULL ? 0 : (uint64_t)timestamp_us(service->skip->ends_at);
}

static bool is_cordoned(struct image *image)
{
    struct silo_view silo;
    return image != NULL && silo_view_parse(&silo, image) == QVT_OK && silo.operator_scheduling == SCHEDULING_CORDONED;
}

static bool is_stopped(const struct image *rollout)
{
    return rollout != NULL &&
           (rollout_state_of(rollout) == ROLLOUT_STATE_PAUSED || rollout_state_of(rollout) == ROLLOUT_STATE_FROZEN);
}

static uint64_t step_of(const struct image *rollout)
{
    if (rollout == NULL || !rollout_is_open(rollout_state_of(rollout))) {
        return UINT64_MAX;
    }
    return ((const rollout_message *)image_message(rollout))->step;
}

/* A rollout may come back under another number, so its subject is its identity. */
static qvt_slice name_rollout(char out[DECISION_SUBJECT_MAX], const struct image *rollout)
{
    (void)snprintf(out, DECISION_SUBJECT_MAX, "%016" PRIx64, audit_rollout_identity(image_value(rollout)));
    return qvt_slice_text(out);
}

/* ---- the store ---- */

static struct image *find_stored(const struct decision_judge *judge, uint32_t kind, qvt_slice key)
{
    return store_model_find_record(&judge->world->store, kind, key);
}

static const struct image *find_stored_rollout(const struct decision_judge *judge, qvt_slice subject)
{
    const struct store_node *node = &judge->world->store.primary;
    char name[DECISION_SUBJECT_MAX];
    for (size_t i = 0; i < node->record_count; i++) {
        if (image_kind(node->records[i]) == RECORD_KIND_ROLLOUT &&
            qvt_slice_equal(name_rollout(name, node->records[i]), subject)) {
            return node->records[i];
        }
    }
    return NULL;
}

bool operator_write_is_stored(const struct decision_judge *judge, const struct decision *decision)
{
    const qvt_slice subject = qvt_slice_text(decision->subject);
    switch (decision->kind) {
    case DECISION_POLICY: return hash_policy(find_stored(judge, RECORD_KIND_POLICY, subject)) == decision->value;
    case DECISION_RESUME: return !is_stopped(find_stored_rollout(judge, subject));
    case DECISION_ADVANCE: return step_of(find_stored_rollout(judge, subject)) >= decision->value;
    case DECISION_UNCORDON: return !is_cordoned(find_stored(judge, RECORD_KIND_SILO, subject));
    case DECISION_SKIP: return end_of_skip(find_stored(judge, RECORD_KIND_SERVICE, subject)) == decision->value;
    default: break;
    }

    const struct mirror_drain drain = drain_view(find_stored(judge, RECORD_KIND_DRAIN, subject));
    return !drain_is_open(drain.phase) || (uint64_t)drain.started_at_us != decision->value;
}

/* ---- changes ---- */

/* The record as the change leaves it. */
static struct image *find_record_after(const struct decision_judge *judge, const struct change *change, uint32_t kind,
                                       qvt_slice key)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == kind && qvt_slice_equal(image_key(change->puts[i]), key)) {
            return change->puts[i];
        }
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        if (change->deletes[i].kind == kind && qvt_slice_equal(change->deletes[i].key, key)) {
            return NULL;
        }
    }
    return find_stored(judge, kind, key);
}

static void note_rollout_entry(struct decision_judge *judge, const struct change *change,
                               const struct audit_view *entry, const struct image *rollout)
{
    char room[DECISION_SUBJECT_MAX];
    const qvt_slice subject = name_rollout(room, rollout);
    const bool is_advance = entry->event == CHANGE_EVENT_ROLLOUT_STEPPED && change->request_id.len > 0;

    if (is_stopped(rollout)) {
        decision_judge_remove(judge, DECISION_RESUME, subject);
    } else if (is_stopped(find_stored(judge, RECORD_KIND_ROLLOUT, entry->key))) {
        decision_judge_add(judge, DECISION_RESUME, subject, 0);
    }
    if (is_advance) {
        decision_judge_add(judge, DECISION_ADVANCE, subject, step_of(rollout));
    }
}

/* A write that changes nothing has only its audit entry. So the entry says what was written, and the record its value. */
static void note_entry(struct decision_judge *judge, const struct change *change, const struct audit_view *entry)
{
    struct image *record = find_record_after(judge, change, entry->kind, entry->key);
    if (entry->kind == RECORD_KIND_POLICY) {
        decision_judge_add(judge, DECISION_POLICY, entry->key, hash_policy(record));
    } else if (entry->kind == RECORD_KIND_ROLLOUT && record != NULL) {
        note_rollout_entry(judge, change, entry, record);
    } else if (entry->kind == RECORD_KIND_SERVICE && audit_is_about_skip(entry)) {
        decision_judge_add(judge, DECISION_SKIP, entry->key, end_of_skip(record));
    } else if (entry->event == CHANGE_EVENT_SILO_UPDATED && is_cordoned(record)) {
        decision_judge_remove(judge, DECISION_UNCORDON, entry->key);
    } else if (entry->event == CHANGE_EVENT_SILO_UPDATED && is_cordoned(find_stored(judge, entry->kind, entry->key))) {
        decision_judge_add(judge, DECISION_UNCORDON, entry->key, 0);
    } else if (entry->kind == RECORD_KIND_DRAIN && drain_view(record).phase == DRAIN_PHASE_CANCELLED) {
        decision_judge_add(judge, DECISION_CANCEL, entry->key, (uint64_t)drain_view(record).started_at_us);
    } else if (entry->kind == RECORD_KIND_DRAIN) {
        decision_judge_remove(judge, DECISION_CANCEL, entry->key);
    }
}

/* Some decisions also end without an entry. */
static void note_record(struct decision_judge *judge, const struct change *change, struct image *record)
{
    char room[DECISION_SUBJECT_MAX];
    const qvt_slice key = image_key(record);
    struct image *before = find_stored(judge, image_kind(record), key);

    if (image_kind(record) == RECORD_KIND_ROLLOUT && is_stopped(record)) {
        /* A stop that is put back returns to its own step. */
        decision_judge_remove(judge, DECISION_ADVANCE, name_rollout(room, record));
    } else if (change_restores_records(change)) {
        return;
    } else if (image_kind(record) == RECORD_KIND_SERVICE && end_of_skip(record) != end_of_skip(before)) {
        /* The rollout of its build has used the skip. */
        decision_judge_remove(judge, DECISION_SKIP, key);
    } else if (image_kind(record) == RECORD_KIND_SILO && is_cordoned(record) && !is_cordoned(before)) {
        /* A silo may cordon itself. */
        decision_judge_remove(judge, DECISION_UNCORDON, key);
    }
}

/* A tracker that deletes the record of a dead silo forgets what operators have decided about it. */
static void note_purged_silo(struct decision_judge *judge, qvt_slice silo_id)
{
    decision_judge_remove(judge, DECISION_CANCEL, silo_id);
    decision_judge_remove(judge, DECISION_UNCORDON, silo_id);
}

void operator_writes_note_change(struct decision_judge *judge, const struct change *change)
{
    /* A tracker that misses the deletion of the cluster may put back what an admin has deleted with it. */
    if (judge->world->deletes) {
        return;
    }

    for (size_t i = 0; change->event == CHANGE_EVENT_SILO_PURGED && i < change->delete_count; i++) {
        note_purged_silo(judge, change->deletes[i].key);
    }
    for (size_t i = 0; i < change->put_count; i++) {
        note_record(judge, change, change->puts[i]);
    }
    for (size_t i = 0; i < change->put_count && !change_restores_records(change); i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_AUDIT) {
            const struct audit_view entry = audit_view(change->puts[i]);
            note_entry(judge, change, &entry);
        }
    }
}

void operator_writes_note_policy(struct decision_judge *judge, qvt_slice key)
{
    if (!judge->world->deletes) {
        decision_judge_add(judge, DECISION_POLICY, key, hash_policy(find_stored(judge, RECORD_KIND_POLICY, key)));
        decision_judge_check_store(judge);
    }
}
