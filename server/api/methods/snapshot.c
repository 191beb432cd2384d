/* GetSnapshot and RestoreSnapshot. A snapshot has what operators decided: policies, settings, the states of actor
 * types, the standing of builds, and the silos that are cordoned, staged or draining.
 *
 * GetSnapshot first picks these silos from all silos. It then searches the history for who changed each of them and
 * why. Last it encodes the silos and appends the other records. With many silos, this takes several turns.
 *
 * It fails without memory, if a record of the history cannot be read, and with SNAPSHOT_TOO_LARGE. */
#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/silo.fields.h"
#include "quark/version/v1/upgrade.fields.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "qvt/rpc/server.h"
#include "rules/message_size.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/rollouts/lineup.h"
#include "server/mirror/many.h"
#include "server/mirror/mirror.h"
#include "server/mirror/rollouts/service.h"
#include "server/record/silo_view.h"
#include "server/record/table.h"
#include "server/api/handlers.h"
#include "server/api/read.h"
#include "server/api/write.h"

/* ---- who cordoned, staged or drained a silo, and why ---- */

/* The tables named `reasons` hold these, by silo id. */
struct reason {
    const struct silo_view *silo;
    struct change *change; /* NULL: the silo had another scheduling, or the change is not known */
};

/* Whether operators have cordoned or staged the silo, or it drains. Only such silos belong to a snapshot. */
static bool silo_reasons_concern(const struct silo_view *silo)
{
    bool drains = silo->scheduling == SCHEDULING_DRAINING && silo->status != SILO_STATUS_DEAD;
    return drains || silo->operator_scheduling != SCHEDULING_UNSPECIFIED;
}

static bool is_reason_of(const void *item, const void *key)
{
    return qvt_slice_equal(((const struct reason *)item)->silo->id, *(const qvt_slice *)key);
}

static struct reason *find_reason(const struct table *reasons, qvt_slice silo_id)
{
    return table_find(reasons, table_hash(silo_id, 0), is_reason_of, &silo_id);
}

/* Asks for the reason of the silo, which must stay in memory as long as the table. NO_MEMORY. */
static qvt_status silo_reasons_add(struct table *reasons, const struct silo_view *silo)
{
    QVT_TRY(table_reserve(reasons, 1));
    struct reason *reason = malloc(sizeof *reason);
    if (reason == NULL) {
        return QVT_NO_MEMORY;
    }

    *reason = (struct reason){silo, NULL};
    table_add(reasons, table_hash(silo->id, 0), reason);
    return QVT_OK;
}

/* Whether an operator made the change. Registrations and changes of the tracker itself keep what operators set. */
static bool is_by_operator(const struct change *change)
{
    return change->event == CHANGE_EVENT_SILO_UPDATED || change->event == CHANGE_EVENT_SNAPSHOT_RESTORED;
}

static qvt_status update_reason(struct table *reasons, struct change *change, struct image *image)
{
    struct reason *reason = find_reason(reasons, image_key(image));
    if (reason == NULL) {
        return QVT_OK;
    }
    const struct silo_view *then = image_silo(image);
    if (then == NULL) {
        return QVT_DATA_LOSS;
    }

    if (then->scheduling != reason->silo->scheduling ||
        then->operator_scheduling != reason->silo->operator_scheduling) {
        change_unref(reason->change);
        reason->change = NULL;
    } else if (reason->change == NULL && is_by_operator(change)) {
        reason->change = change_ref(change);
    }
    return QVT_OK;
}

/* Reads the history once, up to the change with the revision `last`. DATA_LOSS. */
static qvt_status silo_reasons_read(struct table *reasons, const struct mirror *mirror, uint64_t last)
{
    if (reasons->count == 0) {
        return QVT_OK;
    }

    for (uint64_t revision = mirror_history_first(mirror); revision <= last; revision++) {
        struct change *change = mirror_change(mirror, revision);
        for (size_t i = 0; change != NULL && i < change->put_count; i++) {
            if (image_kind(change->puts[i]) == RECORD_KIND_SILO) {
                QVT_TRY(update_reason(reasons, change, change->puts[i]));
            }
        }
    }
    return QVT_OK;
}

static void free_reason(void *item)
{
    struct reason *reason = item;
    change_unref(reason->change);
    free(reason);
}

/* The change that gave the silo its scheduling, or NULL if the history no longer has it. Borrowed. */
static const struct change *silo_reasons_find(const struct table *reasons, qvt_slice silo_id)
{
    const struct reason *reason = find_reason(reasons, silo_id);
    return reason == NULL ? NULL : reason->change;
}

/* ---- the records ---- */

static void encode_silo(struct encoder *encoder, const struct silo_view *silo)
{
    encode_uint(encoder, RECORD_FIELD_KIND, RECORD_KIND_SILO);
    encode_bytes(encoder, RECORD_FIELD_KEY, silo->id);

    size_t offset = encode_begin(encoder);
    encode_bytes(encoder, SILO_INFO_FIELD_SILO_ID, silo->id);
    encode_uint(encoder, SILO_INFO_FIELD_INCARNATION, silo->incarnation);
    encode_uint(encoder, SILO_INFO_FIELD_SCHEDULING, (uint64_t)silo->scheduling);
    encode_uint(encoder, SILO_INFO_FIELD_SCHEDULING_AFTER_DRAIN,
                silo->scheduling == SCHEDULING_DRAINING ? (uint64_t)silo->operator_scheduling : 0);
    encode_end(encoder, RECORD_FIELD_SILO, offset);
}

/* Leaves out the fields of an open rollout and of an overflow, because they are true only for the silos that run
 * now. */
static void encode_type(struct encoder *encoder, const struct image *image)
{
    encode_uint(encoder, RECORD_FIELD_KIND, RECORD_KIND_ACTOR_TYPE);
    encode_bytes(encoder, RECORD_FIELD_KEY, image_key(image));

    size_t offset = encode_begin(encoder);
    encode_bytes(encoder, ACTOR_TYPE_STATE_FIELD_ACTOR_TYPE, image_key(image));
    encode_text(encoder, ACTOR_TYPE_STATE_FIELD_CURRENT_VERSION, type_state_current(image_message(image)));
    ENCODE_EXCEPT(encoder, image_value(image), ACTOR_TYPE_STATE_FIELD_ACTOR_TYPE,
                  ACTOR_TYPE_STATE_FIELD_CURRENT_VERSION, ACTOR_TYPE_STATE_FIELD_ROLLOUT,
                  ACTOR_TYPE_STATE_FIELD_TARGET_VERSION, ACTOR_TYPE_STATE_FIELD_BASIS_POINTS,
                  ACTOR_TYPE_STATE_FIELD_SIZE, ACTOR_TYPE_STATE_FIELD_SHORT_VERSION, ACTOR_TYPE_STATE_FIELD_OVERFLOWS);
    encode_end(encoder, RECORD_FIELD_ACTOR_TYPE, offset);
}

/* A snapshot keeps all fields of a service from this number on. */
enum { ALWAYS_COPIED_FROM = 64 };

/* Encodes only what lasts longer than the silos and the open rollout. */
static void encode_service(struct encoder *encoder, const struct mirror *mirror, const struct image *image)
{
    const service_message *service = image_message(image);
    qvt_slice rest = image_value(image);
    struct wire_field field;
    encode_uint(encoder, RECORD_FIELD_KIND, RECORD_KIND_SERVICE);
    encode_bytes(encoder, RECORD_FIELD_KEY, image_key(image));

    size_t offset = encode_begin(encoder);
    for (qvt_slice all = rest; wire_next(&all, &field);) {
        if (field.number == SERVICE_FIELD_NAME || field.number == SERVICE_FIELD_TEAM ||
            field.number == SERVICE_FIELD_CREATED_AT || field.number >= ALWAYS_COPIED_FROM) {
            encode_raw(encoder, field.raw);
        }
    }

    for (size_t i = 0; wire_next(&rest, &field);) {
        if (field.number == SERVICE_FIELD_BUILDS) {
            size_t build = encode_begin(encoder);
            ENCODE_EXCEPT(encoder, field.bytes, BUILD_FIELD_STANDING, BUILD_FIELD_FIRST_RANK, BUILD_FIELD_SLOTS,
                          BUILD_FIELD_SILOS, BUILD_FIELD_SIZE, BUILD_FIELD_STANDBY_SILOS, BUILD_FIELD_LACKS_STATES);
            encode_uint(encoder, BUILD_FIELD_STANDING, service_lasting_standing(mirror, service, service->builds[i++]));
            encode_end(encoder, SERVICE_FIELD_BUILDS, build);
        }
    }
    encode_end(encoder, RECORD_FIELD_SERVICE, offset);
}

/* `change` is the last change of the record, or NULL if that is not known. */
static void end_item(struct encoder *encoder, size_t offset, const struct change *change)
{
    if (change != NULL) {
        encode_bytes(encoder, SNAPSHOT_RECORD_FIELD_WHO, change->who);
        encode_bytes(encoder, SNAPSHOT_RECORD_FIELD_WHY, change->why);
    }
    encode_end(encoder, SNAPSHOT_FIELD_RECORDS, offset);
}

static void encode_silo_item(struct encoder *encoder, const struct table *reasons, const struct silo_view *silo)
{
    const struct change *change = silo_reasons_find(reasons, silo->id);
    size_t item = encode_begin(encoder);
    size_t offset = encode_begin(encoder);
    encode_silo(encoder, silo);
    encode_end(encoder, SNAPSHOT_RECORD_FIELD_RECORD, offset);
    if (change != NULL) {
        encode_time_us(encoder, SNAPSHOT_RECORD_FIELD_TIME, change->time_us);
    }
    end_item(encoder, item, change);
}

static void encode_item(struct encoder *encoder, const struct mirror *mirror, const struct image *image)
{
    size_t item = encode_begin(encoder);
    size_t offset = encode_begin(encoder);
    if (image_kind(image) == RECORD_KIND_ACTOR_TYPE) {
        encode_type(encoder, image);
    } else if (image_kind(image) == RECORD_KIND_SERVICE) {
        encode_service(encoder, mirror, image);
    } else {
        encode_record_status(encoder, change_encode_record(image, encoder->out));
    }
    encode_end(encoder, SNAPSHOT_RECORD_FIELD_RECORD, offset);

    encode_time_us(encoder, SNAPSHOT_RECORD_FIELD_TIME, image_origin(image).time_us);
    end_item(encoder, item, mirror_change(mirror, image_origin(image).revision));
}

/* Encodes the records that are not silos. A pause of expiry, rollouts and drains are left out, because they are true
 * only for the silos that run now. So is a service whose current build is not known yet. */
static void encode_other_records(struct encoder *encoder, const struct mirror *mirror)
{
    static const uint32_t KINDS[] = {RECORD_KIND_POLICY, RECORD_KIND_SETTING, RECORD_KIND_ACTOR_TYPE,
                                     RECORD_KIND_SERVICE};

    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        const struct image *image = mirror_first_of_kind(mirror, KINDS[i]);
        for (; image != NULL; image = mirror_next_of_kind(mirror, image)) {
            const bool is_settling =
                KINDS[i] == RECORD_KIND_SERVICE && ((const service_message *)image_message(image))->settling;
            if (!mirror_is_pause(image) && !mirror_is_end_of_hold(image) && !is_settling) {
                encode_item(encoder, mirror, image);
            }
        }
    }
}

/* ---- the answer, in turns ---- */

/* A snapshot that is being encoded. */
struct snapshot {
    struct read_rest rest;
    const struct silo_view **silos;
    size_t count;
    size_t next;
    size_t found; /* the first so many of `silos` belong to the snapshot */
    bool is_encoding;
    struct table reasons;
    uint64_t revision;
    size_t offset;     /* where the answer's body begins */
    struct buf others; /* the records that come behind the silos */
};

/* The request of a restore adds the cluster's name, `who` and `why` to the snapshot. */
enum { RESTORE_OVERHEAD_BYTES = 4096, MIB = 1 << 20 };

/* The tracker that restores the snapshot may have this one's settings, or the default ones. */
static void warn_of_size(struct read *read, size_t bytes)
{
    const qvt_rpc_server_options defaults = QVT_RPC_SERVER_OPTIONS_INIT;
    const size_t needed = min_size(bytes + RESTORE_OVERHEAD_BYTES, MESSAGE_BYTES_MAX);
    if (needed <= min_size(read->api->options.message_bytes_max, defaults.max_message_bytes)) {
        return;
    }

    char warning[160];
    (void)utf8_format(
        warning, sizeof warning,
        "the snapshot is large, so the tracker that restores it needs at least --max-message-bytes=%zuMiB",
        (needed + MIB - 1) / MIB);
    encode_text(&read->encoder, GET_SNAPSHOT_RESPONSE_FIELD_WARNING, warning);
}

/* A backup must not fail for --max-message-bytes, because an operator can raise that flag for the restore. But no
 * tracker restores more than its highest value. */
static qvt_status check_size(struct read *read, qvt_error *error)
{
    const size_t bytes = read->encoder.out->len;
    if (bytes > MESSAGE_BYTES_MAX) {
        return qvt_error_set(error, QVT_RESOURCE_EXHAUSTED, "SNAPSHOT_TOO_LARGE",
                             "the snapshot has %zu bytes, and no tracker restores more than %u", bytes,
                             MESSAGE_BYTES_MAX);
    }

    warn_of_size(read, bytes);
    return QVT_OK;
}

static qvt_status begin_encoding(struct snapshot *snapshot, const struct mirror *mirror)
{
    snapshot->is_encoding = true;
    snapshot->count = snapshot->found;
    snapshot->next = 0;
    return silo_reasons_read(&snapshot->reasons, mirror, snapshot->revision);
}

static qvt_status process_silo(struct snapshot *snapshot, struct encoder *encoder)
{
    const struct silo_view *silo = snapshot->silos[snapshot->next++];
    if (snapshot->is_encoding) {
        encode_silo_item(encoder, &snapshot->reasons, silo);
    } else if (silo_reasons_concern(silo)) {
        snapshot->silos[snapshot->found++] = silo;
        return silo_reasons_add(&snapshot->reasons, silo);
    }
    return QVT_OK;
}

static bool is_complete(const struct snapshot *snapshot)
{
    return snapshot->is_encoding && snapshot->next == snapshot->count;
}

static qvt_status process_silos(struct snapshot *snapshot, struct read *read)
{
    for (uint32_t i = 0; i < read->api->silos_a_turn && !is_complete(snapshot); i++) {
        if (snapshot->next < snapshot->count) {
            QVT_TRY(process_silo(snapshot, &read->encoder));
        } else {
            QVT_TRY(begin_encoding(snapshot, read->mirror));
        }
    }
    return QVT_OK;
}

static qvt_status encode_next_silos(struct read_rest *rest, struct read *read, bool *is_done, qvt_error *error)
{
    struct snapshot *snapshot = (struct snapshot *)rest;
    qvt_status status = process_silos(snapshot, read);
    if (status != QVT_OK) {
        return qvt_error_set(error, status, NULL, "the snapshot cannot be made: %s", qvt_status_text(status));
    }

    *is_done = is_complete(snapshot);
    if (!*is_done) {
        return QVT_OK;
    }

    encode_raw(&read->encoder, buf_slice(&snapshot->others));
    encode_end(&read->encoder, GET_SNAPSHOT_RESPONSE_FIELD_SNAPSHOT, snapshot->offset);
    return check_size(read, error);
}

static void free_snapshot(struct read_rest *rest)
{
    struct snapshot *snapshot = (struct snapshot *)rest;
    table_release_all(&snapshot->reasons, free_reason);
    buf_deinit(&snapshot->others);
    free(snapshot->silos);
    free(snapshot);
}

static void encode_head(struct read *read)
{
    struct encoder *encoder = &read->encoder;
    encode_text(encoder, SNAPSHOT_FIELD_CLUSTER, read->cluster_name);
    answer_position(encoder, SNAPSHOT_FIELD_POSITION, mirror_head(read->mirror));
    encode_time_us(encoder, SNAPSHOT_FIELD_TIME, store_wall_us(read->api->options.store));
}

static qvt_status get_snapshot(struct read *read, const void *message, qvt_error *error)
{
    struct snapshot *snapshot = calloc(1, sizeof(*snapshot));
    (void)message;
    if (snapshot == NULL ||
        mirror_all_silos(read->mirror, qvt_slice_text(""), &snapshot->silos, &snapshot->count) != QVT_OK) {
        free(snapshot);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for the snapshot");
    }

    snapshot->rest = (struct read_rest){encode_next_silos, free_snapshot};
    snapshot->revision = mirror_head(read->mirror)->revision;
    snapshot->offset = encode_begin(&read->encoder);
    encode_head(read);

    struct encoder others = {.out = &snapshot->others};
    encode_other_records(&others, read->mirror);
    encode_record_status(&read->encoder, others.status);

    return read_in_turns(read, &snapshot->rest, error);
}

API_HANDLER(handle_get_snapshot, GetSnapshot)
{
    read_serve(self, unary, &READ_PLAN(request, get_snapshot));
}

API_HANDLER(handle_restore_snapshot, RestoreSnapshot)
{
    const struct write_plan plan = {
        .cluster = request->cluster,
        .request_id = "",
        .command = {.kind = COMMAND_RESTORE_SNAPSHOT, .restore_snapshot = request},
    };
    write_serve(self, unary, &plan);
}
