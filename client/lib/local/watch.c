/* Makes the messages of a watch on the local tracker, one at a time and with the lock held.
 *
 * A watch waits until its cluster has a first change. If the history still has the position that the watch resumes
 * after, it sends the changes from there. Otherwise it walks: it sends a reset, each silo that matches its filter, the
 * homes if it wants them, and the end of the walk. Then it sends each new change that matches, and a message of
 * progress when its stream asks for one.
 *
 * If the next change has left the history, the watch walks again. An invalid filter is refused at the start. After
 * NO_MEMORY a message is lost, so the caller must end the watch. */
#include "client/lib/local/watch.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/wire.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/pack.h"
#include "client/lib/codec/field_tables.h"
#include "client/lib/local/call.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "rules/watch_names.h"

/*   WAITING --first change--> RESET --> RECORDS --> LIVE
 *   WAITING --its position is kept--> LIVE       LIVE --its next change is not kept--> RESET */
enum stage { WAITING, RESET, RECORDS, LIVE };

struct local_watch {
    struct local_cluster *cluster;
    struct arena arena; /* holds the names */
    struct watch_names names[WATCH_NAME_KINDS];
    enum stage stage;
    qvt_position seen; /* LIVE: the last change that was sent; before: where to resume (revision 0: nowhere) */
    bool is_due;       /* a message of progress is due */
    /* The walk: every silo at one moment, in order of its last change. */
    struct local_silo **silos;
    size_t silo_count, silo_at;
    /* Then the homes. If they get another holder, the watch walks again. */
    bool wants_homes;
    size_t homes_at;
    uint64_t holder;
};

/* ---- the filter: there are only silos here, no policies and no settings ---- */

static qvt_status read_request(struct local_watch *watch, qvt_slice wire, qvt_error *error)
{
    struct decode_list lists[WATCH_NAME_KINDS] = {{.count = 0}};
    const char *store_id = "";
    quark_version_v1_WatchRequest request = quark_version_v1_WatchRequest_init_zero;
    request.actor_types = decode_texts(&lists[WATCH_TYPES]);
    request.silo_ids = decode_texts(&lists[WATCH_SILOS]);
    request.actor_type_prefixes = decode_texts(&lists[WATCH_TYPE_PREFIXES]);
    request.silo_id_prefixes = decode_texts(&lists[WATCH_SILO_PREFIXES]);
    request.resume_after.store_id = decode_text(&store_id);
    QVT_TRY(local_decode(wire, &watch->arena, quark_version_v1_WatchRequest_fields, &request, error));

    decode_position(&request.resume_after, store_id, &watch->seen);
    watch->wants_homes = request.answers_finds;
    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        void *entries;
        QVT_TRY(decode_list_flatten(&lists[kind], &watch->arena, sizeof(qvt_slice), &entries));
        watch->names[kind] = (struct watch_names){entries, lists[kind].count};
        watch_names_sort(&watch->names[kind]);
    }
    return watch_names_check(watch->names, error);
}

/* Returns false if silo is NULL. */
static bool has_wanted_type(const struct local_watch *watch, const struct local_silo *silo)
{
    for (size_t i = 0; silo != NULL && i < silo->info.version_count; i++) {
        if (watch_names_type(watch->names, qvt_slice_text(silo->info.versions[i].actor_type))) {
            return true;
        }
    }
    return false;
}

static enum watch_report classify_put(const struct local_watch *watch, const struct local_put *put)
{
    qvt_slice id = qvt_slice_text((put->after != NULL ? put->after : put->before)->info.silo_id);
    bool has_type = has_wanted_type(watch, put->after), had_type = has_wanted_type(watch, put->before);
    return watch_names_report(watch->names, &(struct watch_silo){id, put->after != NULL, has_type, had_type});
}

/* ---- the watch ---- */

qvt_status local_watch_new(struct local_watch **out, struct local_cluster *cluster, qvt_slice request, qvt_error *error)
{
    struct local_watch *watch = calloc(1, sizeof *watch);
    if (watch == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for the watch");
    }

    watch->cluster = cluster;
    arena_init(&watch->arena, DECODE_MEMORY_MAX);
    qvt_status status = read_request(watch, request, error);
    if (status != QVT_OK) {
        local_watch_free(watch);
        if (status == QVT_NO_MEMORY) {
            return qvt_error_set(error, status, NULL, "out of memory for the watch");
        }
        return status;
    }

    *out = watch;
    return QVT_OK;
}

static void end_walk(struct local_watch *watch)
{
    for (size_t i = watch->silo_at; i < watch->silo_count; i++) {
        local_silo_unref(watch->silos[i]);
    }
    free(watch->silos);
    watch->silos = NULL;
    watch->silo_count = watch->silo_at = 0;
}

void local_watch_free(struct local_watch *watch)
{
    if (watch != NULL) {
        end_walk(watch);
        arena_deinit(&watch->arena);
        free(watch);
    }
}

void local_watch_tick(struct local_watch *watch)
{
    watch->is_due = watch->stage == LIVE;
}

static int compare_silos(const void *a, const void *b)
{
    const struct local_silo *const *left = a, *const *right = b;
    return (*left)->info.mod_revision < (*right)->info.mod_revision ? -1 : 1;
}

static qvt_status begin_walk(struct local_watch *watch)
{
    const struct local_cluster *cluster = watch->cluster;
    struct local_silo **silos = malloc((cluster->entry_count + 1) * sizeof(struct local_silo *));
    if (silos == NULL) {
        return QVT_NO_MEMORY;
    }

    end_walk(watch);
    for (size_t i = 0; i < cluster->entry_count; i++) {
        if (classify_put(watch, &(struct local_put){.after = cluster->entries[i].silo}) == WATCH_REPORTS_PUT) {
            silos[watch->silo_count++] = local_silo_ref(cluster->entries[i].silo);
        }
    }
    qsort(silos, watch->silo_count, sizeof(struct local_silo *), compare_silos);

    watch->silos = silos;
    watch->seen = cluster->head;
    watch->homes_at = 0;
    watch->holder = cluster->holder;
    watch->stage = RECORDS;
    return QVT_OK;
}

/* ---- its messages ---- */

static qvt_status emit_reset(struct local_watch *watch, struct buf *out)
{
    quark_version_v1_WatchReset reset = quark_version_v1_WatchReset_init_zero;
    QVT_TRY(begin_walk(watch));
    reset.has_position = true;
    reset.position = pack_position(&watch->seen);
    return pack_field(out, quark_version_v1_WatchResponse_reset_tag, quark_version_v1_WatchReset_fields, &reset);
}

/* Appends a Record as the field with this number. */
static qvt_status write_record(struct buf *out, uint32_t number, const qvt_silo_info *silo)
{
    size_t record;
    QVT_TRY(wire_open(out, number, &record));
    QVT_TRY(wire_put_uint(out, quark_version_v1_Record_kind_tag, QVT_RECORD_SILO));
    QVT_TRY(wire_put_text(out, quark_version_v1_Record_key_tag, qvt_slice_text(silo->silo_id)));
    QVT_TRY(binder_append(out, quark_version_v1_Record_silo_tag, &silo_fields, silo, NULL));
    return wire_close(out, record);
}

static qvt_status emit_record(struct local_watch *watch, struct buf *out)
{
    struct local_silo *silo = watch->silos[watch->silo_at++];
    qvt_status status = write_record(out, quark_version_v1_WatchResponse_record_tag, &silo->info);
    local_silo_unref(silo);
    return status;
}

static qvt_status write_position(const struct local_watch *watch, struct buf *out)
{
    const quark_version_v1_Position position = pack_position(&watch->seen);
    return pack_field(out, quark_version_v1_WatchResponse_position_tag, quark_version_v1_Position_fields, &position);
}

/* Appends the position and an event without content: the end of the walk, or progress. */
static qvt_status emit_empty_event(const struct local_watch *watch, uint32_t event, struct buf *out)
{
    const quark_version_v1_WatchProgress nothing = quark_version_v1_WatchProgress_init_zero;
    QVT_TRY(write_position(watch, out));
    return pack_field(out, event, quark_version_v1_WatchProgress_fields, &nothing);
}

static qvt_status emit_walk_end(struct local_watch *watch, struct buf *out)
{
    end_walk(watch);
    watch->stage = LIVE;
    return emit_empty_event(watch, quark_version_v1_WatchResponse_walk_end_tag, out);
}

static qvt_status write_homes(const struct watched_state *watched, struct buf *out)
{
    size_t record, field;
    QVT_TRY(wire_open(out, quark_version_v1_WatchResponse_record_tag, &record));
    QVT_TRY(wire_put_uint(out, quark_version_v1_Record_kind_tag, QVT_RECORD_HOMES));

    QVT_TRY(wire_open(out, quark_version_v1_Record_key_tag, &field));
    QVT_TRY(home_key_write(out, qvt_slice_text(watched->actor_type), watched->block));
    QVT_TRY(wire_close(out, field));

    QVT_TRY(wire_open(out, quark_version_v1_Record_homes_tag, &field));
    QVT_TRY(home_block_write(out, watched->slots));
    QVT_TRY(wire_close(out, field));
    return wire_close(out, record);
}

/* Only the library's own watches want homes, and they ignore the types that they do not need. */
static qvt_status emit_homes_or_end(struct local_watch *watch, struct buf *out)
{
    struct home_slot slots[HOME_BLOCK_SLOTS];
    struct watched_state watched;
    if (watch->wants_homes) {
        const size_t index = watch->homes_at++;
        if (local_homes_record(watch->cluster, index, slots, &watched)) {
            return write_homes(&watched, out);
        }
    }
    return emit_walk_end(watch, out);
}

/* Appends the fields of a Change, with the puts and deletes that the watch wants. */
static qvt_status write_change(const struct local_watch *watch, const struct local_change *change, struct buf *out)
{
    quark_version_v1_Change message = quark_version_v1_Change_init_zero;
    message.has_position = true;
    message.position = pack_position(&change->position);
    message.previous_token = change->previous_token;
    message.event = (quark_version_v1_ChangeEvent)change->event;
    message.has_time = true;
    message.time = pack_time(change->time_us);
    QVT_TRY(pack_message(out, quark_version_v1_Change_fields, &message));

    for (size_t i = 0; i < change->put_count; i++) {
        const struct local_put *put = &change->puts[i];
        const enum watch_report report = classify_put(watch, put);
        if (report == WATCH_REPORTS_PUT) {
            QVT_TRY(write_record(out, quark_version_v1_Change_puts_tag, &put->after->info));
        } else if (report == WATCH_REPORTS_DELETE) {
            const qvt_record_key key = {QVT_RECORD_SILO, put->before->info.silo_id};
            QVT_TRY(binder_append(out, quark_version_v1_Change_deletes_tag, &record_key_fields, &key, NULL));
        }
    }
    return QVT_OK;
}

static bool is_wanted(const struct local_watch *watch, const struct local_change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (classify_put(watch, &change->puts[i]) != WATCH_REPORTS_NOTHING) {
            return true;
        }
    }
    return false;
}

/* Skips a change that does not match the filter. The next message of progress has its position. */
static qvt_status emit_change(struct local_watch *watch, struct buf *out)
{
    size_t field;
    const struct local_change *change = local_cluster_change(watch->cluster, watch->seen.revision + 1);
    if (change == NULL) {
        return emit_reset(watch, out);
    }

    watch->seen = change->position;
    if (!is_wanted(watch, change)) {
        return QVT_OK;
    }

    QVT_TRY(write_position(watch, out));
    QVT_TRY(wire_open(out, quark_version_v1_WatchResponse_change_tag, &field));
    QVT_TRY(write_change(watch, change, out));
    return wire_close(out, field);
}

static qvt_status emit_live(struct local_watch *watch, struct buf *out)
{
    while (out->len == 0 && watch->stage == LIVE && watch->seen.revision < watch->cluster->head.revision) {
        QVT_TRY(emit_change(watch, out));
    }
    if (out->len > 0 || !watch->is_due) {
        return QVT_OK;
    }

    watch->is_due = false;
    return emit_empty_event(watch, quark_version_v1_WatchResponse_progress_tag, out);
}

/* If nothing happened since the position that the watch resumes after, its first message says so. */
static void start(struct local_watch *watch)
{
    if (watch->cluster->head.revision > 0) {
        bool is_kept = watch->seen.revision > 0 && local_cluster_resume(watch->cluster, &watch->seen) == RESUME_LIVE;
        watch->stage = is_kept ? LIVE : RESET;
        watch->is_due = is_kept;
    }
}

qvt_status local_watch_next(struct local_watch *watch, struct buf *out)
{
    if (watch->stage == WAITING) {
        start(watch);
    }

    switch (watch->stage) {
    case WAITING: return QVT_OK;
    case RESET: return emit_reset(watch, out);
    case RECORDS:
        if (watch->silo_at < watch->silo_count) {
            return emit_record(watch, out);
        }
        return emit_homes_or_end(watch, out);
    case LIVE: break;
    }

    if (watch->wants_homes && watch->holder != watch->cluster->holder) {
        return emit_reset(watch, out);
    }
    return emit_live(watch, out);
}
