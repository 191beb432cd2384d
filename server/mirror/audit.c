/* Reads entries of the audit log in their encoded form, without unpacking them.
 *
 * An entry has the record from before and from after a change. The audit_effect functions compare both, and say whether
 * the change has made a decision, has lifted one, or has done neither.
 *
 * A missing field reads as 0 or as empty. Only audit_index_new can fail, with NO_MEMORY. */
#include "server/mirror/audit.h"

#include "base/check.h"
#include "quark/version/v1/upgrade.fields.h"
#include "rules/drains/drain.h"
#include "rules/rollouts/rollout_plan.h"
#include "server/mirror/rollouts/lineup.h"
#include "server/mirror/state.h"
#include "server/record/silo_view.h"

/* The first field with this number; all zero: there is none. */
static struct wire_field field_of(qvt_slice message, uint32_t number)
{
    struct wire_field field;
    while (wire_next(&message, &field)) {
        if (field.number == number) {
            return field;
        }
    }
    return (struct wire_field){.number = 0};
}

/* Returns the record inside an AuditedRecord, which has only one field. */
static qvt_slice value_of(qvt_slice record)
{
    struct wire_field field;
    if (!wire_next(&record, &field) || field.type != WIRE_BYTES) {
        return qvt_slice_make(NULL, 0);
    }
    return field.bytes;
}

struct audit_view audit_view(const struct image *entry)
{
    struct wire_field fields[AUDIT_ENTRY_FIELD_REVISION + 1];
    (void)wire_read_fields(image_value(entry), fields, sizeof fields / sizeof fields[0]);
    struct audit_view view = {
        .number = fields[AUDIT_ENTRY_FIELD_NUMBER].value,
        .time_us = wire_read_time_us(fields[AUDIT_ENTRY_FIELD_TIME].bytes),
        .event = (uint32_t)fields[AUDIT_ENTRY_FIELD_EVENT].value,
        .kind = (uint32_t)fields[AUDIT_ENTRY_FIELD_KIND].value,
        .key = fields[AUDIT_ENTRY_FIELD_KEY].bytes,
        .who = fields[AUDIT_ENTRY_FIELD_WHO].bytes,
        .why = fields[AUDIT_ENTRY_FIELD_WHY].bytes,
        .before = value_of(fields[AUDIT_ENTRY_FIELD_BEFORE].bytes),
        .after = value_of(fields[AUDIT_ENTRY_FIELD_AFTER].bytes),
    };

    uint64_t change = table_hash(fields[AUDIT_ENTRY_FIELD_TIME].bytes, fields[AUDIT_ENTRY_FIELD_REVISION].value);
    view.identity = table_hash(view.key, change + view.kind);
    return view;
}

struct audit_summary audit_summarize(const struct image *entry)
{
    const struct audit_view view = audit_view(entry);
    struct audit_summary summary = {.event = view.event};
    qvt_slice rest = view.after, actor_type;
    if (view.kind != RECORD_KIND_ROLLOUT) {
        return summary;
    }

    summary.rollout = audit_rollout_identity(view.after);
    summary.names = table_hash(audit_rollout_service(view.after), 0);
    summary.lacks_types = field_of(view.after, ROLLOUT_FIELD_ACTOR_TYPES_LEFT_OUT).value > 0;
    while (audit_next_rollout_type(&rest, &actor_type)) {
        summary.names = table_hash(actor_type, summary.names);
    }
    return summary;
}

/* record may be NULL. */
static struct audit_cursor cursor_at(const struct record *record)
{
    if (record == NULL || record->kind != RECORD_KIND_AUDIT) {
        return (struct audit_cursor){.entry = NULL};
    }
    return (struct audit_cursor){record->image, record->audit, record};
}

struct audit_cursor audit_cursor_after(const struct mirror *mirror, qvt_slice key)
{
    return cursor_at(records_after(mirror, RECORD_KIND_AUDIT, key));
}

void audit_cursor_advance(struct audit_cursor *cursor)
{
    *cursor = cursor_at(cursor->record->next[0]);
}

struct audit_view audit_find_last(const struct mirror *mirror, uint32_t event, uint32_t kind, qvt_slice key)
{
    struct audit_view last = {.number = 0};
    struct audit_cursor cursor = audit_cursor_after(mirror, qvt_slice_make(NULL, 0));
    for (; cursor.entry != NULL; audit_cursor_advance(&cursor)) {
        if (cursor.summary.event != event) {
            continue;
        }

        const struct audit_view entry = audit_view(cursor.entry);
        /* An entry about other fields of a silo must not hide the last decision about its scheduling. */
        const bool is_detail = kind == RECORD_KIND_SILO && field_of(entry.after, SILO_INFO_FIELD_SCHEDULING).value == 0;
        /* An entry that was put back is older than the entries before it. */
        const bool is_outdated = entry.time_us < last.time_us && entry.time_us != image_origin(cursor.entry).time_us;
        if (entry.kind == kind && qvt_slice_equal(entry.key, key) && !is_detail && !is_outdated) {
            last = entry;
        }
    }
    return last;
}

qvt_status audit_index_new(struct table *index, const struct mirror *mirror)
{
    struct image *entry = mirror_first_of_kind(mirror, RECORD_KIND_AUDIT);
    while (entry != NULL) {
        QVT_TRY(table_reserve(index, 1));
        table_add(index, audit_view(entry).identity, entry);
        entry = mirror_next_of_kind(mirror, entry);
    }
    return QVT_OK;
}

static bool has_identity(const void *item, const void *identity)
{
    return audit_view(item).identity == *(const uint64_t *)identity;
}

const struct image *audit_index_find(const struct table *index, const struct audit_view *entry)
{
    return table_find(index, entry->identity, has_identity, &entry->identity);
}

static bool is_paused_or_frozen(uint64_t state)
{
    return state == ROLLOUT_STATE_PAUSED || state == ROLLOUT_STATE_FROZEN;
}

bool audit_is_about_skip(const struct audit_view *entry)
{
    return entry->event == CHANGE_EVENT_SKIP_ORDERED || entry->event == CHANGE_EVENT_SKIP_WITHDRAWN;
}

bool audit_is_about_waiting(const struct audit_view *entry)
{
    return entry->event == CHANGE_EVENT_ROLLOUT_APPROVED || audit_is_about_skip(entry);
}

enum audit_effect audit_effect_on_rollout(const struct audit_view *entry)
{
    if (entry->kind != RECORD_KIND_ROLLOUT) {
        return AUDIT_LEAVES;
    }

    uint64_t after = field_of(entry->after, ROLLOUT_FIELD_STATE).value;
    if (entry->event == CHANGE_EVENT_ROLLOUT_STARTED || audit_is_about_waiting(entry) || is_paused_or_frozen(after) ||
        after == ROLLOUT_STATE_ROLLED_BACK) {
        return AUDIT_DECIDES;
    }
    return is_paused_or_frozen(field_of(entry->before, ROLLOUT_FIELD_STATE).value) ? AUDIT_LIFTS : AUDIT_LEAVES;
}

/* The scheduling that an operator gave a silo; 0: the entry is about something else. */
static uint64_t scheduling_set(const struct audit_view *entry)
{
    if (entry->kind != RECORD_KIND_SILO || entry->event == CHANGE_EVENT_SILO_LEFT) {
        return 0;
    }
    return field_of(entry->after, SILO_INFO_FIELD_SCHEDULING).value;
}

enum audit_effect audit_effect_on_scheduling(const struct audit_view *entry)
{
    switch (scheduling_set(entry)) {
    case SCHEDULING_STAGED:
    case SCHEDULING_CORDONED: return AUDIT_DECIDES;
    case SCHEDULING_SCHEDULABLE: return AUDIT_LIFTS;
    default: return AUDIT_LEAVES;
    }
}

enum audit_effect audit_effect_on_drain(const struct audit_view *entry)
{
    if (entry->kind == RECORD_KIND_DRAIN) {
        return field_of(entry->after, DRAIN_FIELD_PHASE).value == DRAIN_PHASE_CANCELLED ? AUDIT_LIFTS : AUDIT_DECIDES;
    }

    uint64_t scheduling = scheduling_set(entry);
    if (scheduling == SCHEDULING_DRAINING) {
        return AUDIT_DECIDES;
    }

    bool drained = scheduling != 0 && field_of(entry->before, SILO_INFO_FIELD_SCHEDULING).value == SCHEDULING_DRAINING;
    return drained || scheduling == SCHEDULING_SCHEDULABLE ? AUDIT_LIFTS : AUDIT_LEAVES;
}

uint64_t audit_rollout_identity(qvt_slice rollout)
{
    uint64_t hash = table_hash(field_of(rollout, ROLLOUT_FIELD_STARTED_AT).bytes, 0);
    hash = table_hash(field_of(rollout, ROLLOUT_FIELD_TARGET_VERSION).bytes, hash);
    hash = table_hash(audit_rollout_service(rollout), hash);
    return table_hash(field_of(field_of(rollout, ROLLOUT_FIELD_ACTOR_TYPES).bytes, ROLLOUT_TYPE_FIELD_ACTOR_TYPE).bytes,
                      hash);
}

qvt_slice audit_rollout_service(qvt_slice rollout)
{
    return field_of(rollout, ROLLOUT_FIELD_SERVICE).bytes;
}

bool audit_rollout_is_automatic(qvt_slice rollout)
{
    return field_of(rollout, ROLLOUT_FIELD_AUTOMATIC).value != 0;
}

/* The next RolloutType of an encoded Rollout; empty: no more. */
static qvt_slice next_type(qvt_slice *rest)
{
    struct wire_field field;
    while (wire_next(rest, &field)) {
        if (field.number == ROLLOUT_FIELD_ACTOR_TYPES) {
            return field.bytes;
        }
    }
    return qvt_slice_make(NULL, 0);
}

bool audit_next_rollout_type(qvt_slice *rest, qvt_slice *actor_type)
{
    const qvt_slice type = next_type(rest);
    *actor_type = field_of(type, ROLLOUT_TYPE_FIELD_ACTOR_TYPE).bytes;
    return type.len > 0;
}

struct audit_targets audit_targets_of(qvt_slice rollout)
{
    const uint64_t build = field_of(field_of(rollout, ROLLOUT_FIELD_TARGET_BUILD).bytes, BUILD_FIELD_KEY).value;
    return (struct audit_targets){
        .owner = {build != 0 ? &OWNER_SERVICE : &OWNER_TYPE, audit_rollout_service(rollout)},
        .key = build,
        .rest = rollout,
        .version = field_of(rollout, ROLLOUT_FIELD_TARGET_VERSION).bytes,
    };
}

bool audit_targets_next(struct audit_targets *targets)
{
    if (targets->owner.kind == &OWNER_SERVICE) {
        const bool is_first = targets->rest.len > 0;
        targets->rest.len = 0;
        return is_first;
    }

    const qvt_slice type = next_type(&targets->rest);
    const qvt_slice own_version = field_of(type, ROLLOUT_TYPE_FIELD_TARGET_VERSION).bytes;
    targets->owner.name = field_of(type, ROLLOUT_TYPE_FIELD_ACTOR_TYPE).bytes;
    targets->key = version_text_key(targets->owner.name, own_version.len > 0 ? own_version : targets->version);
    return type.len > 0;
}
