/* FieldMask: paths in lowerCamelCase, joined by commas. */
#include <string.h>

#include "base/check.h"
#include "json/value.h"
#include "json/well_known.h"

static const char rule[] = "field names joined by commas";

static bool is_lower(char c)
{
    return c >= 'a' && c <= 'z';
}

static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

static bool is_path_character(char c)
{
    return is_lower(c) || is_upper(c) || (c >= '0' && c <= '9') || c == '_' || c == '.';
}

static qvt_status write_path(struct buf *out, const char *path)
{
    for (const char *at = path; *at != '\0'; at++) {
        bool folds = *at == '_';
        if (!is_path_character(*at) || is_upper(*at) || (folds && !is_lower(at[1]))) {
            return QVT_INVALID_ARGUMENT;
        }
        at += folds ? 1 : 0;
        QVT_TRY(buf_append_byte(out, (uint8_t)(folds ? *at - 'a' + 'A' : *at)));
    }
    return QVT_OK;
}

/* A path that does not survive the way to camel case and back is INVALID_ARGUMENT. */
static qvt_status write_paths(struct buf *out, const Google__Protobuf__FieldMask *mask)
{
    for (size_t i = 0; i < mask->n_paths; i++) {
        QVT_TRY(i == 0 ? QVT_OK : buf_append_byte(out, ','));
        QVT_TRY(write_path(out, mask->paths[i]));
    }
    return buf_append_byte(out, '\0');
}

static void write_mask(struct json_writer *writer, const ProtobufCMessage *message)
{
    struct buf text = BUF_INIT;
    qvt_status status = write_paths(&text, (const Google__Protobuf__FieldMask *)message);
    if (status == QVT_OK) {
        json_writer_string(writer, (const char *)text.data);
    } else {
        json_writer_fail(writer, status);
    }
    buf_deinit(&text);
}

static qvt_status read_path(struct json_reader *reader, const char *text, size_t len, char **out)
{
    char *path = json_reader_alloc(reader, 2 * len + 1, 1);
    if (path == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    *out = path;
    for (size_t i = 0; i < len; i++) {
        if (!is_path_character(text[i])) {
            const struct json_value from = json_value_of_text(text);
            return json_value_refuse(reader, &from, rule);
        }
        if (is_upper(text[i])) {
            *path++ = '_';
        }
        *path++ = (char)(is_upper(text[i]) ? text[i] - 'A' + 'a' : text[i]);
    }
    return len == 0 ? json_reader_refuse(reader, "must be field names joined by commas: one is empty") : QVT_OK;
}

/* Paths may be in either spelling. */
static qvt_status read_mask(struct json_reader *reader, const struct json_value *from, ProtobufCMessage *message)
{
    Google__Protobuf__FieldMask *mask = (Google__Protobuf__FieldMask *)message;
    if (!json_value_is_text(from)) {
        return json_reader_refuse(reader, "must be a string of %s", rule);
    }
    size_t count = *from->text == '\0' ? 0 : 1;
    for (const char *at = from->text; *at != '\0'; at++) {
        count += *at == ',' ? 1 : 0;
    }
    if (count == 0) {
        return QVT_OK;
    }
    mask->paths = json_reader_alloc(reader, count, sizeof(*mask->paths));
    if (mask->paths == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    for (const char *text = from->text; mask->n_paths < count; mask->n_paths++) {
        size_t len = strcspn(text, ",");
        QVT_TRY(read_path(reader, text, len, &mask->paths[mask->n_paths]));
        text += len + 1;
    }
    return QVT_OK;
}

const struct json_message_type google_protobuf_field_mask_json_type = {&google__protobuf__field_mask__descriptor, NULL,
                                                                       false, write_mask, read_mask};
