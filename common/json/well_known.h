/* The google.protobuf types that JSON writes in a form of their own, with the names that generated code expects. */
#ifndef QVT_JSON_WELL_KNOWN_H
#define QVT_JSON_WELL_KNOWN_H

#include "google/protobuf/any.pb-c.h"
#include "google/protobuf/duration.pb-c.h"
#include "google/protobuf/empty.pb-c.h"
#include "google/protobuf/field_mask.pb-c.h"
#include "google/protobuf/timestamp.pb-c.h"
#include "google/protobuf/wrappers.pb-c.h"
#include "json/type.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Any needs the reader's and the writer's `types`. What it holds must have passed the same checks as the message around
 * it before it is written. */
extern const struct json_message_type google_protobuf_any_json_type;
extern const struct json_message_type google_protobuf_bool_value_json_type;
extern const struct json_message_type google_protobuf_bytes_value_json_type;
extern const struct json_message_type google_protobuf_double_value_json_type;
extern const struct json_message_type google_protobuf_duration_json_type;
extern const struct json_message_type google_protobuf_empty_json_type;
extern const struct json_message_type google_protobuf_field_mask_json_type;
extern const struct json_message_type google_protobuf_float_value_json_type;
extern const struct json_message_type google_protobuf_int32_value_json_type;
extern const struct json_message_type google_protobuf_int64_value_json_type;
extern const struct json_message_type google_protobuf_string_value_json_type;
extern const struct json_message_type google_protobuf_timestamp_json_type;
extern const struct json_message_type google_protobuf_u_int32_value_json_type;
extern const struct json_message_type google_protobuf_u_int64_value_json_type;

/* All of them, for json_type_find; ends with NULL. */
extern const struct json_message_type *const google_protobuf_json_types[];

#ifdef __cplusplus
}
#endif

#endif
