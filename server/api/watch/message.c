#include "server/api/watch/message.h"

#include <stdlib.h>

#include "base/check.h"
#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/api/answer.h"

void watch_message_reset(struct encoder *encoder, const struct position *position)
{
    size_t offset = encode_begin(encoder);
    answer_position(encoder, WATCH_RESET_FIELD_POSITION, position);
    encode_end(encoder, WATCH_RESPONSE_FIELD_RESET, offset);
}

void watch_message_walk_end(struct encoder *encoder, const struct position *position)
{
    answer_position(encoder, WATCH_RESPONSE_FIELD_POSITION, position);
    encode_message(encoder, WATCH_RESPONSE_FIELD_WALK_END, qvt_slice_make(NULL, 0));
}

void watch_message_progress(struct encoder *encoder, const struct position *position, uint32_t age_ms)
{
    answer_position(encoder, WATCH_RESPONSE_FIELD_POSITION, position);
    size_t offset = encode_begin(encoder);
    if (age_ms > 0) {
        encode_time_us(encoder, WATCH_PROGRESS_FIELD_AGE, (int64_t)age_ms * 1000);
    }
    encode_end(encoder, WATCH_RESPONSE_FIELD_PROGRESS, offset);
}

static void put_record(struct encoder *encoder, const struct image *image)
{
    size_t offset = encode_begin(encoder);
    encode_record_status(encoder, change_encode_record(image, encoder->out));
    encode_end(encoder, WATCH_RESPONSE_FIELD_RECORD, offset);
}

static void put_removed_key(struct encoder *encoder, uint32_t kind, qvt_slice key)
{
    size_t offset = encode_begin(encoder);
    encode_uint(encoder, RECORD_KEY_FIELD_KIND, kind);
    encode_bytes(encoder, RECORD_KEY_FIELD_KEY, key);
    encode_end(encoder, WATCH_RESPONSE_FIELD_REMOVED, offset);
}

/* A silo that is gone, or that changed during the walk and does not match, may have been sent before. */
void watch_message_step(struct encoder *encoder, const struct watch_filter *filter, const struct mirror_step *step,
                        uint64_t began)
{
    const struct image *image = step->image;
    uint32_t kind = image == NULL ? step->removed_kind : image_kind(image);
    qvt_slice key = image == NULL ? step->removed_key : image_key(image);
    bool may_be_known = image == NULL || image_origin(image).revision > began;

    switch (watch_filter_report(filter, kind, key, image, may_be_known)) {
    case WATCH_REPORTS_NOTHING: break;
    case WATCH_REPORTS_PUT: put_record(encoder, image); break;
    case WATCH_REPORTS_DELETE: put_removed_key(encoder, kind, key); break;
    }
}

static void select_record(const struct watch_filter *filter, struct change_key key, struct image *image, bool had_type,
                          struct change *part)
{
    switch (watch_filter_report(filter, key.kind, key.key, image, had_type)) {
    case WATCH_REPORTS_NOTHING: break;
    case WATCH_REPORTS_PUT: part->puts[part->put_count++] = image; break;
    case WATCH_REPORTS_DELETE: part->deletes[part->delete_count++] = key; break;
    }
}

/* Copies the records that match into the part, which has room for all. */
static void select_records(const struct watch_filter *filter, const struct change *change, struct change *part)
{
    bool had_type = watch_filter_matches_any_type(filter, change->previous_types, change->previous_type_count);
    part->put_count = part->delete_count = 0;

    for (size_t i = 0; i < change->put_count; i++) {
        struct image *image = change->puts[i];
        /* A silo that registers may displace another one, which keeps its types. */
        bool is_displaced = i > 0 && change->event == CHANGE_EVENT_SILO_REGISTERED;
        select_record(filter, (struct change_key){image_kind(image), image_key(image)}, image,
                      had_type && !is_displaced, part);
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        select_record(filter, change->deletes[i], NULL, had_type, part);
    }
}

/* Encodes the part of the change that matches, or nothing. A watch without a filter gets every change, even one whose
 * records it does not know. */
static void put_part(struct encoder *encoder, const struct watch_filter *filter, const struct change *change)
{
    struct change part = *change;
    size_t count = change->put_count + change->delete_count;
    part.request_hash = 0;
    part.puts = malloc((count + 1) * sizeof(*part.puts));
    part.deletes = malloc((count + 1) * sizeof(*part.deletes));
    if (part.puts == NULL || part.deletes == NULL) {
        encode_record_status(encoder, QVT_NO_MEMORY);
    } else {
        select_records(filter, change, &part);
    }

    if (encoder->status == QVT_OK && (part.put_count + part.delete_count > 0 || watch_names_nothing(filter->names))) {
        answer_position(encoder, WATCH_RESPONSE_FIELD_POSITION, &change->position);
        size_t offset = encode_begin(encoder);
        encode_record_status(encoder, change_encode(&part, CHANGE_FOR_CALLERS, encoder->out));
        encode_end(encoder, WATCH_RESPONSE_FIELD_CHANGE, offset);
    }

    free(part.puts);
    free(part.deletes);
}

/* The encoding of the whole change is shared by all filters. */
static void put_whole(struct encoder *encoder, struct change *change)
{
    qvt_blob *encoded = NULL;
    qvt_status status = change_encoded(change, &encoded);
    encode_record_status(encoder, status);
    if (status == QVT_OK) {
        answer_position(encoder, WATCH_RESPONSE_FIELD_POSITION, &change->position);
        encode_message(encoder, WATCH_RESPONSE_FIELD_CHANGE, qvt_blob_slice(encoded));
    }
}

/* *out NULL: nothing matches. */
static qvt_status make_message(const struct watch_filter *filter, struct change *change,
                               const struct watch_format *format, struct buf *wire, struct buf *text, qvt_blob **out)
{
    struct encoder encoder = {.out = wire};
    *out = NULL;
    if (watch_filter_matches_whole(filter, change)) {
        put_whole(&encoder, change);
    } else {
        put_part(&encoder, filter, change);
    }
    if (encoder.status != QVT_OK || wire->len == 0) {
        return encoder.status;
    }

    if (format == NULL) {
        return qvt_blob_copy(out, buf_slice(wire));
    }
    QVT_TRY(format->write(buf_slice(wire), &change->position, text));
    return qvt_blob_copy(out, buf_slice(text));
}

qvt_status watch_message_change(struct watch_filter *filter, struct change *change, const struct watch_format *format,
                                qvt_blob **out)
{
    for (size_t i = 0; i < WATCH_FILTER_FORMATS; i++) {
        const struct watch_filter_message *known = &filter->messages[i];
        if (known->change == change && known->token == change->position.token && known->format == format) {
            *out = known->message;
            return QVT_OK;
        }
    }

    struct buf wire = BUF_INIT;
    struct buf text = BUF_INIT;
    qvt_status status = make_message(filter, change, format, &wire, &text, out);
    buf_deinit(&wire);
    buf_deinit(&text);
    QVT_TRY(status);

    struct watch_filter_message *slot = &filter->messages[filter->next_message++ % WATCH_FILTER_FORMATS];
    qvt_blob_unref(slot->message);
    *slot = (struct watch_filter_message){format, change, change->position.token, *out};
    return QVT_OK;
}
