/* Checks the names, texts and numbers of requests.
 *
 * Each function checks one value, and changes nothing. The first rule that the value breaks gives INVALID_ARGUMENT.
 * The error names the field and the rule, and the flag of qvtd if one sets the limit. Long values are shortened in
 * the message. */
#include "rules/validate.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "rules/address.h"
#include "rules/semver.h"

#define ACTOR_TYPE_MAX 65536u /* --max-actor-type-bytes allows no more */

static bool is_dots(qvt_slice text)
{
    return qvt_slice_equal(text, qvt_slice_text(".")) || qvt_slice_equal(text, qvt_slice_text(".."));
}

static bool is_name_byte(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
           c == '-';
}

qvt_status validate_cluster(qvt_slice name, const char *field, qvt_error *error)
{
    bool valid = name.len >= 1 && name.len <= CLUSTER_NAME_MAX && !is_dots(name);
    for (size_t i = 0; valid && i < name.len; i++) {
        valid = is_name_byte(name.data[i]);
    }
    if (valid) {
        return QVT_OK;
    }
    return qvt_error_field(error, field, "%s: \"%s\": a cluster's name is 1 to %d of A-Z a-z 0-9 . _ -, not . or ..",
                           field, UTF8_SHORT(name), CLUSTER_NAME_MAX);
}

/* what: the kind of name, with its article. */
static qvt_status validate_name(qvt_slice name, const char *what, const char *field, qvt_error *error)
{
    if (name.len == 0) {
        return qvt_error_field(error, field, "%s: missing: %s is 1 to %u bytes", field, what, SILO_ID_MAX);
    }
    if (name.len > SILO_ID_MAX) {
        return qvt_error_field(error, field, "%s: \"%s\": %zu bytes, %s is 1 to %u", field, UTF8_SHORT(name), name.len,
                               what, SILO_ID_MAX);
    }
    if (is_dots(name) || !utf8_is_printable(name)) {
        return qvt_error_field(error, field, "%s: \"%s\": %s is printable UTF-8 and not . or ..", field,
                               UTF8_SHORT(name), what);
    }
    return QVT_OK;
}

qvt_status validate_silo_id(qvt_slice silo_id, const char *field, qvt_error *error)
{
    return validate_name(silo_id, "a silo id", field, error);
}

qvt_status validate_service(qvt_slice service, const char *field, qvt_error *error)
{
    return validate_name(service, "the name of a service", field, error);
}

qvt_status validate_build_id(qvt_slice build_id, const char *field, qvt_error *error)
{
    if (build_id.len > BUILD_ID_MAX || !utf8_is_printable(build_id)) {
        return qvt_error_field(error, field,
                               "%s: \"%s\": the build id of a service is at most %d bytes of printable UTF-8", field,
                               UTF8_SHORT(build_id), BUILD_ID_MAX);
    }
    return QVT_OK;
}

qvt_status validate_actor_type(qvt_slice actor_type, const char *field, qvt_error *error)
{
    if (actor_type.len == 0) {
        return qvt_error_field(error, field, "%s: missing: an actor type is 1 to %u bytes", field, ACTOR_TYPE_MAX);
    }
    if (actor_type.len > ACTOR_TYPE_MAX) {
        return qvt_error_field(error, field, "%s: \"%s\": %zu bytes, an actor type is 1 to %u", field,
                               UTF8_SHORT(actor_type), actor_type.len, ACTOR_TYPE_MAX);
    }
    if (!utf8_is_valid(actor_type)) {
        return qvt_error_field(error, field, "%s: \"%s\": an actor type is valid UTF-8", field, UTF8_SHORT(actor_type));
    }
    return QVT_OK;
}

qvt_status validate_actor_id(qvt_slice actor_id, const char *field, qvt_error *error)
{
    if (!actor_id_is_valid(actor_id)) {
        return qvt_error_field(error, field, "%s: \"%s\": %zu bytes, an actor id is 1 to %u of UTF-8", field,
                               UTF8_SHORT(actor_id), actor_id.len, ACTOR_ID_MAX);
    }
    return QVT_OK;
}

qvt_status validate_ends(qvt_slice text, const char *field, qvt_error *error)
{
    if (trim_blanks(text).len == text.len) {
        return QVT_OK;
    }
    return qvt_error_field(error, field,
                           "\"%s\" begins or ends with a blank, a line end or another invisible character",
                           UTF8_SHORT(text));
}

qvt_status validate_bare(qvt_slice name, const char *field, qvt_error *error)
{
    QVT_TRY(validate_ends(name, field, error));

    bool is_quoted =
        name.len >= 2 && (name.data[0] == '"' || name.data[0] == '\'') && name.data[name.len - 1] == name.data[0];
    if (is_quoted) {
        return qvt_error_field(error, field, "%s is in quotes: leave them out", UTF8_SHORT(name));
    }
    return QVT_OK;
}

static qvt_status validate_length(qvt_slice text, size_t max, const char *field, qvt_error *error)
{
    if (text.len <= max) {
        return QVT_OK;
    }
    return qvt_error_field(error, field, "\"%s\": %zu bytes, at most %zu are allowed", UTF8_SHORT(text), text.len, max);
}

qvt_status validate_place(qvt_slice name, const char *field, qvt_error *error)
{
    QVT_TRY(validate_length(name, PLACE_NAME_MAX, field, error));
    return validate_bare(name, field, error);
}

qvt_status validate_description(qvt_slice text, const char *field, qvt_error *error)
{
    return validate_length(text, DESCRIPTION_MAX, field, error);
}

static void format_type_path(char path[QVT_ERROR_FIELD_MAX], const char *map, const char *actor_type, const char *field)
{
    char type[64];
    utf8_show(qvt_slice_text(actor_type), UTF8_ONE_LINE, type, sizeof type);
    utf8_format(path, QVT_ERROR_FIELD_MAX, "%s[%s].%s", map, type, field);
}

qvt_status validate_type_description(const char *actor_type, qvt_slice text, const char *map, const char *field,
                                     qvt_error *error)
{
    if (text.len <= DESCRIPTION_MAX) {
        return QVT_OK;
    }

    char path[QVT_ERROR_FIELD_MAX];
    format_type_path(path, map, actor_type, field);
    return validate_description(text, path, error);
}

bool validate_doubts_service(qvt_slice service, qvt_error *doubt)
{
    if (validate_bare(service, "service", NULL) == QVT_OK) {
        return false;
    }

    qvt_error_field(doubt, "service",
                    "the service \"%s\" has blanks or quotes at its ends, and they count as a part of its name",
                    UTF8_SHORT(service));
    return true;
}

qvt_status validate_address(qvt_slice address, const char *field, qvt_error *error)
{
    if (trim_blanks(address).len == 0) {
        return qvt_error_field(error, field, "missing: an address is 1 to %d bytes", ADDRESS_TEXT_MAX);
    }
    if (address.len > ADDRESS_TEXT_MAX || !utf8_is_printable(address)) {
        return qvt_error_field(error, field, "\"%s\": an address is 1 to %d bytes of printable UTF-8",
                               UTF8_SHORT(address), ADDRESS_TEXT_MAX);
    }

    QVT_TRY(validate_bare(address, field, error));
    const char *fault = address_fault(address);
    if (fault != NULL) {
        return qvt_error_field(error, field, "\"%s\" %s", UTF8_SHORT(address), fault);
    }
    return QVT_OK;
}

qvt_status validate_port(uint32_t port, const char *field, qvt_error *error)
{
    if (port >= 1 && port <= 65535) {
        return QVT_OK;
    }
    return qvt_error_field(error, field, "%" PRIu32 ": a port is 1 to 65535", port);
}

qvt_status validate_count(size_t count, uint32_t max, const char *things, const char *field, qvt_error *error)
{
    if (count <= max) {
        return QVT_OK;
    }
    return qvt_error_field(error, field, "%zu %s: at most %" PRIu32 " are allowed", count, things, max);
}

qvt_status validate_label_count(size_t count, const struct cluster_limits *limits, const char *field, qvt_error *error)
{
    return validate_count(count, limits->labels, "labels (--max-labels)", field, error);
}

qvt_status validate_type_count(size_t count, const struct cluster_limits *limits, const char *field, qvt_error *error)
{
    return validate_count(count, limits->silo_types, "actor types (--max-actor-types)", field, error);
}

qvt_status validate_new_type(qvt_slice actor_type, uint32_t max, const char *field, qvt_error *error)
{
    if (actor_type.len > max) {
        return qvt_error_field(error, field,
                               "\"%s\": %zu bytes, an actor type has at most %" PRIu32 " (--max-actor-type-bytes)",
                               UTF8_SHORT(actor_type), actor_type.len, max);
    }
    return validate_bare(actor_type, field, error);
}

qvt_status validate_registration_size(size_t bytes, uint32_t max, qvt_error *error)
{
    if (bytes <= max) {
        return QVT_OK;
    }
    return qvt_error_field(error, "silo", "%zu bytes: a registration is at most %" PRIu32 " (--max-registration-bytes)",
                           bytes, max);
}

/* A document, such as JSON or several lines in an annotation of Kubernetes, may end with a line end. A single word must
 * not. */
static qvt_slice without_last_line_end(qvt_slice text)
{
    if (text.len < 2 || text.data[text.len - 1] != '\n') {
        return text;
    }
    qvt_slice rest = qvt_slice_make(text.data, text.len - 1);
    bool is_document = rest.data[0] == '{' || rest.data[0] == '[' || memchr(rest.data, ' ', rest.len) != NULL ||
                       memchr(rest.data, '\n', rest.len) != NULL;
    return is_document ? rest : text;
}

qvt_status validate_label(qvt_slice key, qvt_slice value, uint32_t max, const char *field, qvt_error *error)
{
    if (key.len == 0 || key.len > max || !utf8_is_valid(key)) {
        return qvt_error_field(error, field,
                               "\"%s\": a label's key is 1 to %" PRIu32 " bytes of UTF-8, not %zu (--max-label-bytes)",
                               UTF8_SHORT(key), max, key.len);
    }
    if (value.len > max || !utf8_is_valid(value)) {
        return qvt_error_field(error, field,
                               "\"%s\": the label's value is at most %" PRIu32
                               " bytes of UTF-8, not %zu (--max-label-bytes)",
                               UTF8_SHORT(key), max, value.len);
    }

    QVT_TRY(validate_ends(key, field, error));
    if (validate_ends(without_last_line_end(value), field, NULL) == QVT_OK) {
        return QVT_OK;
    }
    return qvt_error_field(
        error, field, "\"%s\": the value \"%s\" begins or ends with a blank, a line end or another invisible character",
        UTF8_SHORT(key), UTF8_SHORT(value));
}

qvt_status validate_version(const char *text, const char *field, qvt_error *error)
{
    struct semver version;
    const char *why;
    if (semver_parse(&version, qvt_slice_text(text), &why) == QVT_OK) {
        return QVT_OK;
    }
    return qvt_error_field(error, field, "\"%s\" is not a valid version: %s", UTF8_SHORT_TEXT(text), why);
}

static qvt_status refuse_version(const char *actor_type, qvt_slice text, const char *why, const char *field,
                                 qvt_error *error)
{
    char path[QVT_ERROR_FIELD_MAX];
    format_type_path(path, field, actor_type, "version");
    if (text.len == 0) {
        return qvt_error_field(error, path, "missing: every actor type needs a version");
    }
    return qvt_error_field(error, path, "\"%s\" is not a valid version: %s", UTF8_SHORT(text), why);
}

qvt_status validate_type_version(const char *actor_type, qvt_slice version, const char *field, qvt_error *error)
{
    struct semver parsed;
    const char *why = "";
    QVT_TRY(validate_actor_type(qvt_slice_text(actor_type), field, error));
    if (version.len == 0 || semver_parse(&parsed, version, &why) != QVT_OK) {
        return refuse_version(actor_type, version, why, field, error);
    }
    return QVT_OK;
}

qvt_status validate_text(const char *text, size_t max, const char *field, qvt_error *error)
{
    qvt_slice slice = qvt_slice_text(text);
    if (slice.len > 0 && (slice.len > max || !utf8_is_valid(slice))) {
        return qvt_error_field(error, field, "%zu bytes: at most %zu bytes of UTF-8 are allowed", slice.len, max);
    }
    return QVT_OK;
}
