/* Converts between a qvt_error and an encoded google.rpc.Status.
 *
 * The reason and the facts travel as ErrorInfo, the field as BadRequest, and the delay as RetryInfo. Reading skips
 * unknown details, and cuts texts that do not fit. Bytes that are not a Status are INTERNAL. Writing fails only for
 * lack of memory. */
#include "rpc/wire/details.h"

#include <limits.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "google/protobuf/any.fields.h"
#include "google/rpc/error_details.fields.h"
#include "google/rpc/status.fields.h"
#include "map_entry.fields.h"

#define DETAILS_TYPE_PREFIX "type.googleapis.com/"
#define DETAILS_ERROR_INFO "google.rpc.ErrorInfo"
#define DETAILS_BAD_REQUEST "google.rpc.BadRequest"
#define DETAILS_RETRY_INFO "google.rpc.RetryInfo"

bool details_are_needed(const qvt_error *error)
{
    return error->reason != NULL || error->field[0] != '\0' || error->retry_delay_ms > 0 || error->fact_count > 0;
}

static qvt_status put_text(struct buf *out, uint32_t field, const char *text)
{
    return wire_put_bytes(out, field, qvt_slice_text(text));
}

static qvt_status put_error_info(struct buf *out, const qvt_error *error)
{
    if (error->reason != NULL) {
        QVT_TRY(put_text(out, ERROR_INFO_FIELD_REASON, error->reason));
    }
    QVT_TRY(put_text(out, ERROR_INFO_FIELD_DOMAIN, QVT_ERROR_DOMAIN));

    for (size_t i = 0; i < error->fact_count; i++) {
        size_t offset = 0;
        QVT_TRY(wire_open(out, ERROR_INFO_FIELD_METADATA, &offset));
        QVT_TRY(put_text(out, MAP_ENTRY_FIELD_KEY, error->facts[i].name));
        QVT_TRY(put_text(out, MAP_ENTRY_FIELD_VALUE, error->facts[i].value));
        QVT_TRY(wire_close(out, offset));
    }
    return QVT_OK;
}

static qvt_status put_bad_request(struct buf *out, const qvt_error *error)
{
    size_t offset = 0;
    QVT_TRY(wire_open(out, BAD_REQUEST_FIELD_FIELD_VIOLATIONS, &offset));
    QVT_TRY(put_text(out, BAD_REQUEST_FIELD_VIOLATION_FIELD_FIELD, error->field));
    QVT_TRY(put_text(out, BAD_REQUEST_FIELD_VIOLATION_FIELD_DESCRIPTION, error->message));
    return wire_close(out, offset);
}

static qvt_status put_retry_info(struct buf *out, const qvt_error *error)
{
    return wire_put_time_us(out, RETRY_INFO_FIELD_RETRY_DELAY, (int64_t)error->retry_delay_ms * 1000);
}

static qvt_status put_any(struct buf *out, const char *type_url, qvt_status (*put)(struct buf *, const qvt_error *),
                          const qvt_error *error)
{
    size_t any = 0;
    size_t value = 0;
    QVT_TRY(wire_open(out, STATUS_FIELD_DETAILS, &any));
    QVT_TRY(put_text(out, ANY_FIELD_TYPE_URL, type_url));
    QVT_TRY(wire_open(out, ANY_FIELD_VALUE, &value));
    QVT_TRY(put(out, error));
    QVT_TRY(wire_close(out, value));
    return wire_close(out, any);
}

qvt_status details_write_status(struct buf *out, const qvt_error *error)
{
    QVT_TRY(wire_put_varint(out, STATUS_FIELD_CODE, (uint64_t)qvt_status_to_grpc(error->status)));
    return put_text(out, STATUS_FIELD_MESSAGE, error->message);
}

qvt_status details_write_any(struct buf *out, const char *type_url, qvt_slice value)
{
    size_t any = 0;
    QVT_TRY(wire_open(out, STATUS_FIELD_DETAILS, &any));
    QVT_TRY(put_text(out, ANY_FIELD_TYPE_URL, type_url));
    QVT_TRY(wire_put_bytes(out, ANY_FIELD_VALUE, value));
    return wire_close(out, any);
}

static qvt_status put_status(struct buf *out, const qvt_error *error)
{
    QVT_TRY(details_write_status(out, error));
    if (error->reason != NULL || error->fact_count > 0) {
        QVT_TRY(put_any(out, DETAILS_TYPE_PREFIX DETAILS_ERROR_INFO, put_error_info, error));
    }
    if (error->field[0] != '\0') {
        QVT_TRY(put_any(out, DETAILS_TYPE_PREFIX DETAILS_BAD_REQUEST, put_bad_request, error));
    }
    if (error->retry_delay_ms > 0) {
        QVT_TRY(put_any(out, DETAILS_TYPE_PREFIX DETAILS_RETRY_INFO, put_retry_info, error));
    }
    return QVT_OK;
}

qvt_status details_write(struct buf *out, const qvt_error *error)
{
    size_t start = out->len;
    qvt_status status = put_status(out, error);
    if (status != QVT_OK) {
        out->len = start;
    }
    return status;
}

/* The last field with this number and type, or an empty one. */
static struct wire_field find_field(qvt_slice message, uint32_t number, enum wire_type type)
{
    struct wire_field found = {.number = 0};
    struct wire_field field;
    while (wire_next(&message, &field)) {
        if (field.number == number && field.type == type) {
            found = field;
        }
    }
    return found;
}

static void read_text(char *out, size_t size, qvt_slice message, uint32_t number)
{
    utf8_show(find_field(message, number, WIRE_BYTES).bytes, UTF8_ONE_LINE, out, size);
}

static void read_error_info(struct details *out, qvt_slice info)
{
    read_text(out->reason, sizeof(out->reason), info, ERROR_INFO_FIELD_REASON);
    out->error.reason = out->reason[0] == '\0' ? NULL : out->reason;

    struct wire_field field;
    while (out->error.fact_count < QVT_ERROR_FACT_MAX && wire_next(&info, &field)) {
        if (field.number == ERROR_INFO_FIELD_METADATA) {
            size_t i = out->error.fact_count++;
            read_text(out->fact_names[i], sizeof(out->fact_names[i]), field.bytes, MAP_ENTRY_FIELD_KEY);
            read_text(out->error.facts[i].value, sizeof(out->error.facts[i].value), field.bytes, MAP_ENTRY_FIELD_VALUE);
            out->error.facts[i].name = out->fact_names[i];
        }
    }
}

static void read_bad_request(struct details *out, qvt_slice request)
{
    struct wire_field field;
    while (out->error.field[0] == '\0' && wire_next(&request, &field)) {
        if (field.number == BAD_REQUEST_FIELD_FIELD_VIOLATIONS) {
            read_text(out->error.field, sizeof(out->error.field), field.bytes, BAD_REQUEST_FIELD_VIOLATION_FIELD_FIELD);
        }
    }
}

static void read_retry_info(struct details *out, qvt_slice info)
{
    int64_t delay_ms = wire_read_time_us(find_field(info, RETRY_INFO_FIELD_RETRY_DELAY, WIRE_BYTES).bytes) / 1000;
    out->error.retry_delay_ms = (uint32_t)shorter_of(longer_of(delay_ms, 0), UINT32_MAX);
}

static bool type_is(qvt_slice type_url, const char *type)
{
    qvt_slice name = qvt_slice_text(type);
    return type_url.len > name.len && type_url.data[type_url.len - name.len - 1] == '/' &&
           qvt_slice_equal(qvt_slice_make(type_url.data + type_url.len - name.len, name.len), name);
}

static void read_detail(struct details *out, qvt_slice any)
{
    qvt_slice type = find_field(any, ANY_FIELD_TYPE_URL, WIRE_BYTES).bytes;
    qvt_slice value = find_field(any, ANY_FIELD_VALUE, WIRE_BYTES).bytes;

    if (type_is(type, DETAILS_ERROR_INFO) && out->error.reason == NULL) {
        read_error_info(out, value);
    } else if (type_is(type, DETAILS_BAD_REQUEST)) {
        read_bad_request(out, value);
    } else if (type_is(type, DETAILS_RETRY_INFO) && out->error.retry_delay_ms == 0) {
        read_retry_info(out, value);
    }
}

qvt_status details_read(struct details *out, qvt_slice bytes)
{
    uint64_t code = find_field(bytes, STATUS_FIELD_CODE, WIRE_VARINT).value;
    qvt_error_clear(&out->error);
    out->error.status = qvt_status_from_grpc(code > INT_MAX ? -1 : (long)code);
    utf8_show(find_field(bytes, STATUS_FIELD_MESSAGE, WIRE_BYTES).bytes, UTF8_LINES, out->error.message,
              sizeof(out->error.message));

    struct wire_field field;
    while (wire_next(&bytes, &field)) {
        if (field.number == STATUS_FIELD_DETAILS) {
            read_detail(out, field.bytes);
        }
    }

    if (bytes.len > 0) {
        qvt_error_clear(&out->error);
        out->error.status = QVT_INTERNAL;
        return QVT_INTERNAL;
    }
    return QVT_OK;
}
