#include "json/well_known.h"

#include "json/time_text.h"
#include "json/value.h"

static void write_time(struct json_writer *writer, bool is_good, const char *text)
{
    if (is_good) {
        json_writer_string(writer, text);
    } else {
        json_writer_fail(writer, QVT_INVALID_ARGUMENT);
    }
}

static qvt_status read_time(struct json_reader *reader, const struct json_value *from, const char *rule,
                            bool (*read)(const char *text, int64_t *seconds, int32_t *nanos), int64_t *seconds,
                            int32_t *nanos)
{
    if (!json_value_is_text(from)) {
        return json_reader_refuse(reader, "must be %s", rule);
    }
    return read(from->text, seconds, nanos) ? QVT_OK : json_value_refuse(reader, from, rule);
}

static void write_timestamp(struct json_writer *writer, const ProtobufCMessage *message)
{
    const Google__Protobuf__Timestamp *time = (const Google__Protobuf__Timestamp *)message;
    char text[TIME_TEXT_MAX];
    write_time(writer, time_text_write_timestamp(time->seconds, time->nanos, text), text);
}

static qvt_status read_timestamp(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    Google__Protobuf__Timestamp *time = (Google__Protobuf__Timestamp *)message;
    return read_time(reader, from, "a time such as \"2006-01-02T15:04:05.123Z\", from year 1 to 9999",
                     time_text_read_timestamp, &time->seconds, &time->nanos);
}

static void write_duration(struct json_writer *writer, const ProtobufCMessage *message)
{
    const Google__Protobuf__Duration *time = (const Google__Protobuf__Duration *)message;
    char text[TIME_TEXT_MAX];
    write_time(writer, time_text_write_duration(time->seconds, time->nanos, text), text);
}

static qvt_status read_duration(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    Google__Protobuf__Duration *time = (Google__Protobuf__Duration *)message;
    return read_time(reader, from, "a duration such as \"1.5s\", at most 315576000000 s", time_text_read_duration,
                     &time->seconds, &time->nanos);
}

/* A wrapper is the value of its only field. */
static void write_wrapper(struct json_writer *writer, const ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[0];
    json_value_write(writer, field, (const char *)message + field->offset);
}

static qvt_status read_wrapper(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[0];
    return json_value_read(reader, from, field, (char *)message + field->offset);
}

/* lower: protobuf-c's spelling, which differs from ours where capitals follow each other. */
#define TYPE(name, lower, write, read)                                                                                 \
    const struct json_message_type google_protobuf_##name##_json_type = {&google__protobuf__##lower##__descriptor,     \
                                                                         NULL, false, write, read};

TYPE(bool_value, bool_value, write_wrapper, read_wrapper)
TYPE(bytes_value, bytes_value, write_wrapper, read_wrapper)
TYPE(double_value, double_value, write_wrapper, read_wrapper)
TYPE(duration, duration, write_duration, read_duration)
TYPE(empty, empty, NULL, NULL)
TYPE(float_value, float_value, write_wrapper, read_wrapper)
TYPE(int32_value, int32_value, write_wrapper, read_wrapper)
TYPE(int64_value, int64_value, write_wrapper, read_wrapper)
TYPE(string_value, string_value, write_wrapper, read_wrapper)
TYPE(timestamp, timestamp, write_timestamp, read_timestamp)
TYPE(u_int32_value, uint32_value, write_wrapper, read_wrapper)
TYPE(u_int64_value, uint64_value, write_wrapper, read_wrapper)

const struct json_message_type *const google_protobuf_json_types[] = {
    &google_protobuf_any_json_type,
    &google_protobuf_bool_value_json_type,
    &google_protobuf_bytes_value_json_type,
    &google_protobuf_double_value_json_type,
    &google_protobuf_duration_json_type,
    &google_protobuf_empty_json_type,
    &google_protobuf_field_mask_json_type,
    &google_protobuf_float_value_json_type,
    &google_protobuf_int32_value_json_type,
    &google_protobuf_int64_value_json_type,
    &google_protobuf_string_value_json_type,
    &google_protobuf_timestamp_json_type,
    &google_protobuf_u_int32_value_json_type,
    &google_protobuf_u_int64_value_json_type,
    NULL,
};
