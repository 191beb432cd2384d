/* Private to server/gateway: encoded messages as the JSON text that HTTP clients get. */
#ifndef QVT_SERVER_GATEWAY_MESSAGE_JSON_H
#define QVT_SERVER_GATEWAY_MESSAGE_JSON_H

#include "base/arena.h"
#include "base/buf.h"
#include "json/writer.h"
#include "qvt/error.h"
#include "server/service/watch.h"

/* Appends the message as one line. NO_MEMORY; INVALID_ARGUMENT for a value that JSON cannot express. */
QVT_MUST_CHECK qvt_status message_json_write(struct buf *out, const struct json_message_type *type, qvt_slice message);

/* A writer of JSON as HTTP clients get it. */
void message_json_init_writer(struct json_writer *writer, struct buf *out);

/* Decodes a message that this process has encoded, into the arena. NULL: out of memory. */
ProtobufCMessage *message_json_decode(const struct json_message_type *type, qvt_slice message, struct arena *memory);

/* Writes an encoded message as the writer's next value. The arena is reset, and holds the decoded message until the next call.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status message_json_write_value(struct json_writer *writer, const struct json_message_type *type,
                                                   qvt_slice message, struct arena *memory);

/* Appends the error as google.rpc.Status: {"code":…,"message":…,"details":[…]}, its details as Any with @type.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status message_json_write_error(struct buf *out, const qvt_error *error);

/* Each message of a watch is a Server-Sent Event (WHATWG HTML §9.2), whose id is the position, except within a walk. */
extern const struct watch_format message_json_sse;

/* Each message of a watch is a line. */
extern const struct watch_format message_json_lines;

#endif
