#include "client/codec/watch_message.h"

#include <string.h>

#include "base/check.h"
#include "client/codec/encode.h"
#include "client/cache/question.h"
#include "client/codec/record_decode.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"

static bool read_reset(pb_istream_t *stream, qvt_position *out)
{
    const char *store_id = "";
    quark_version_v1_WatchReset reset = quark_version_v1_WatchReset_init_zero;
    reset.position.store_id = decode_text(&store_id);
    if (!pb_decode(stream, quark_version_v1_WatchReset_fields, &reset)) {
        return false;
    }
    decode_position(&reset.position, store_id, out);
    return true;
}

static bool read_progress(pb_istream_t *stream, uint32_t *age_ms)
{
    quark_version_v1_WatchProgress progress = quark_version_v1_WatchProgress_init_zero;
    if (!pb_decode(stream, quark_version_v1_WatchProgress_fields, &progress)) {
        return false;
    }
    *age_ms = decode_duration_ms(&progress.age);
    return true;
}

struct event_reader {
    struct watch_message *message;
    struct decode_list states;
};

/* The events without content leave nothing to read. */
static bool read_event(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    struct event_reader *reader = *arg;
    struct watch_message *out = reader->message;
    switch (field->tag) {
    case quark_version_v1_WatchResponse_reset_tag: out->event = WATCH_RESET; return read_reset(stream, &out->reset);
    case quark_version_v1_WatchResponse_record_tag:
        out->event = WATCH_RECORD;
        return decode_record(stream, &out->record, &reader->states);
    case quark_version_v1_WatchResponse_removed_tag:
        out->event = WATCH_REMOVED;
        return decode_record_key(stream, &out->removed);
    case quark_version_v1_WatchResponse_change_tag:
        out->event = WATCH_CHANGE;
        return decode_change(stream, &out->change, &reader->states);
    case quark_version_v1_WatchResponse_walk_end_tag: out->event = WATCH_WALK_END; return true;
    case quark_version_v1_WatchResponse_progress_tag:
        out->event = WATCH_PROGRESS;
        return read_progress(stream, &out->age_ms);
    default: return true;
    }
}

qvt_status watch_message_decode(struct watch_message *out, qvt_slice wire, struct arena *arena, qvt_error *error)
{
    const char *store_id = "";
    struct event_reader reader = {.message = out};
    void *states;
    quark_version_v1_WatchResponse response = quark_version_v1_WatchResponse_init_zero;
    memset(out, 0, sizeof *out);
    response.position.store_id = decode_text(&store_id);
    response.cb_event = decode_each(read_event, &reader);
    QVT_TRY(decode_message(wire, arena, quark_version_v1_WatchResponse_fields, &response, error));
    if (decode_list_flatten(&reader.states, arena, sizeof(struct told_state), &states) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a message");
    }
    out->states = states;
    out->state_count = reader.states.count;
    out->has_position = response.has_position;
    decode_position(&response.position, store_id, &out->position);
    return QVT_OK;
}

struct texts {
    const char *const *items;
    size_t count;
};

static bool write_texts(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct texts *texts = *arg;
    for (size_t i = 0; i < texts->count; i++) {
        const char *text = texts->items[i] != NULL ? texts->items[i] : "";
        if (!pb_encode_tag_for_field(stream, field) ||
            !pb_encode_string(stream, (const pb_byte_t *)text, strlen(text))) {
            return false;
        }
    }
    return true;
}

static void set_texts(pb_callback_t *field, struct texts *texts)
{
    field->funcs.encode = write_texts;
    field->arg = texts;
}

qvt_status watch_encode_filter(struct buf *out, const char *cluster, const qvt_watch_options *options)
{
    struct texts types = {options->actor_types, options->actor_type_count};
    struct texts silos = {options->silo_ids, options->silo_id_count};
    struct texts type_prefixes = {options->actor_type_prefixes, options->actor_type_prefix_count};
    struct texts silo_prefixes = {options->silo_id_prefixes, options->silo_id_prefix_count};
    quark_version_v1_WatchRequest request = quark_version_v1_WatchRequest_init_zero;
    request.cluster = encode_text(cluster);
    set_texts(&request.actor_types, &types);
    set_texts(&request.silo_ids, &silos);
    set_texts(&request.actor_type_prefixes, &type_prefixes);
    set_texts(&request.silo_id_prefixes, &silo_prefixes);
    return encode_message(out, quark_version_v1_WatchRequest_fields, &request);
}

static bool write_kinds(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    (void)arg;
    return pb_encode_tag_for_field(stream, field) &&
           pb_encode_varint(stream, quark_version_v1_RecordKind_RECORD_KIND_ACTOR_TYPE) &&
           pb_encode_tag_for_field(stream, field) &&
           pb_encode_varint(stream, quark_version_v1_RecordKind_RECORD_KIND_HOMES);
}

qvt_status watch_encode_finds(struct buf *out)
{
    quark_version_v1_WatchRequest request = quark_version_v1_WatchRequest_init_zero;
    request.record_kinds.funcs.encode = write_kinds;
    request.answers_finds = true;
    return encode_message(out, quark_version_v1_WatchRequest_fields, &request);
}

qvt_status watch_encode_resume(struct buf *out, const qvt_position *position)
{
    const quark_version_v1_Position message = encode_position(position);
    return encode_field(out, quark_version_v1_WatchRequest_resume_after_tag, quark_version_v1_Position_fields,
                        &message);
}

qvt_status watch_encode_acknowledged(struct buf *out, const qvt_position *position)
{
    const quark_version_v1_Position message = encode_position(position);
    return encode_field(out, quark_version_v1_WatchRequest_acknowledged_tag, quark_version_v1_Position_fields,
                        &message);
}

qvt_status watch_encode_count(struct buf *out, const qvt_find_request *request, const char *silo_id, uint64_t finds)
{
    char version[SEMVER_TEXT_MAX + 1];
    quark_version_v1_DemandCount count = quark_version_v1_DemandCount_init_zero;
    count.actor_type = encode_text(request->actor_type);
    count.version = encode_text(encode_plain_version(request->version, version));
    count.finds = finds;
    count.range = encode_text(request->range);
    count.mode = (quark_version_v1_CompatibilityMode)request->mode;
    count.caller = encode_text(find_caller(request, silo_id));
    count.has_contract_fingerprint = request->has_contract_fingerprint;
    count.contract_fingerprint = request->contract_fingerprint;
    count.has_no_older = request->has_no_older;
    count.no_older = request->no_older;
    return encode_field(out, quark_version_v1_WatchRequest_counts_tag, quark_version_v1_DemandCount_fields, &count);
}
