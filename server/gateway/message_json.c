#include "server/gateway/message_json.h"

#include "base/check.h"
#include "base/message.h"
#include "google/rpc/error_details.json.h"
#include "google/rpc/status.json.h"
#include "json/message.h"
#include "json/well_known.h"
#include "quark/version/v1/version_tracker.json.h"
#include "rpc/wire/details.h"

static const json_type_list DETAILS[] = {google_rpc_error_details_json_types, google_protobuf_json_types, NULL};

void message_json_init_writer(struct json_writer *writer, struct buf *out)
{
    json_writer_init(writer, out);
    writer->types = DETAILS;
    writer->emit_empty = true;
}

ProtobufCMessage *message_json_decode(const struct json_message_type *type, qvt_slice message, struct arena *memory)
{
    ProtobufCAllocator allocator = message_allocator(memory);
    return protobuf_c_message_unpack(type->descriptor, &allocator, message.len, message.data);
}

qvt_status message_json_write_value(struct json_writer *writer, const struct json_message_type *type, qvt_slice message,
                                    struct arena *memory)
{
    arena_reset(memory);
    ProtobufCMessage *decoded = message_json_decode(type, message, memory);
    if (decoded == NULL) {
        return QVT_NO_MEMORY;
    }
    json_message_write(writer, type, decoded);
    return QVT_OK;
}

qvt_status message_json_write(struct buf *out, const struct json_message_type *type, qvt_slice message)
{
    struct json_writer writer;
    struct arena memory;
    arena_init(&memory, SIZE_MAX);
    message_json_init_writer(&writer, out);
    qvt_status status = message_json_write_value(&writer, type, message, &memory);
    arena_deinit(&memory);
    QVT_TRY(status);
    return writer.status == QVT_OK ? buf_append_byte(out, '\n') : writer.status;
}

qvt_status message_json_write_error(struct buf *out, const qvt_error *error)
{
    struct buf wire = BUF_INIT;
    qvt_status status = details_write(&wire, error);
    if (status == QVT_OK) {
        status = message_json_write(out, &google_rpc_status_json_type, buf_slice(&wire));
    }
    buf_deinit(&wire);
    return status;
}

static qvt_status write_line(qvt_slice response, const struct position *position, struct buf *out)
{
    (void)position;
    return message_json_write(out, &quark_version_v1_watch_response_json_type, response);
}

static qvt_status write_event(qvt_slice response, const struct position *position, struct buf *out)
{
    if (position != NULL) {
        char id[POSITION_TEXT_MAX];
        (void)position_format(id, position->revision, position->token);
        QVT_TRY(buf_printf(out, "id: %s\n", id));
    }
    QVT_TRY(buf_append_text(out, "data: "));
    QVT_TRY(write_line(response, position, out));
    return buf_append_byte(out, '\n');
}

const struct watch_format message_json_sse = {write_event};
const struct watch_format message_json_lines = {write_line};
