/* If-Match and If-None-Match.
 *
 * The headers are first turned into a condition of rules/etag.h. A write gets the condition as its `if_match`, and
 * server/propose checks it. A read is checked here, against the etag in its encoded answer.
 *
 * A malformed header is INVALID_ARGUMENT. A condition that is not met is ETAG_MISMATCH, which request.c answers with
 * 412. A read whose record the client has already gets 304. */
#include "server/gateway/precondition.h"

#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/wire.h"
#include "rules/etag.h"

static const char MATCH[] = MHD_HTTP_HEADER_IF_MATCH;
static const char NONE_MATCH[] = MHD_HTTP_HEADER_IF_NONE_MATCH;

/* ---- the headers as conditions of rules/etag.h ---- */

struct header_joiner {
    const char *header;
    struct buf condition;
    size_t count;
    qvt_status status;
};

/* Reads `"etag"`, `W/"etag"`, or an etag without quotes. A weak one never matches If-Match, which compares strongly. */
static qvt_status add_etag(struct header_joiner *joiner, const char **at)
{
    bool is_weak = strncmp(*at, "W/\"", 3) == 0;
    if (is_weak) {
        *at += strlen("W/");
    }
    bool is_quoted = **at == '"';
    if (is_quoted) {
        (*at)++;
    }

    size_t len = strcspn(*at, is_quoted ? "\"" : ", \t\"");
    if (len == 0 || ((*at)[len] == '"') != is_quoted) {
        return QVT_INVALID_ARGUMENT;
    }

    if (joiner->count++ != 0) {
        QVT_TRY(buf_append_byte(&joiner->condition, ','));
    }
    if (is_weak && joiner->header == MATCH) {
        QVT_TRY(buf_append_text(&joiner->condition, "W/"));
    }

    bool is_any = !is_quoted && len == 1 && **at == '*';
    for (size_t i = 0; i < len; i++) {
        /* No etag of the tracker has these characters, and a condition would take them for its own syntax. */
        bool has_meaning = !is_any && strchr(", !*", (*at)[i]) != NULL;
        QVT_TRY(buf_append_byte(&joiner->condition, (uint8_t)(has_meaning ? '?' : (*at)[i])));
    }

    *at += len;
    if (is_quoted) {
        (*at)++;
    }
    return QVT_OK;
}

static enum MHD_Result add_line(void *data, enum MHD_ValueKind kind, const char *name, const char *value)
{
    static const char BETWEEN[] = ", \t";
    struct header_joiner *joiner = data;
    (void)kind;
    if (strcasecmp(name, joiner->header) != 0) {
        return MHD_YES;
    }

    for (const char *at = value + strspn(value, BETWEEN); *at != '\0'; at += strspn(at, BETWEEN)) {
        joiner->status = add_etag(joiner, &at);
        if (joiner->status != QVT_OK) {
            return MHD_NO;
        }
    }

    if (joiner->count == 0) {
        joiner->status = QVT_INVALID_ARGUMENT;
        return MHD_NO;
    }
    return MHD_YES;
}

/* Joins all lines of the header into one condition, which begins with `prefix`. *out is NULL without the header. */
static qvt_status read_header(struct request *request, const char *header, const char *prefix, char **out,
                              qvt_error *error)
{
    struct header_joiner joiner = {.header = header, .condition = BUF_INIT};
    *out = NULL;
    joiner.status = buf_append_text(&joiner.condition, prefix);
    if (joiner.status == QVT_OK) {
        (void)MHD_get_connection_values(request->connection, MHD_HEADER_KIND, add_line, &joiner);
    }

    if (joiner.status == QVT_OK && joiner.count > 0) {
        joiner.status = buf_append_byte(&joiner.condition, '\0');
        if (joiner.status == QVT_OK) {
            *out = arena_alloc(&request->memory, joiner.condition.len);
        }
        if (*out != NULL) {
            memcpy(*out, joiner.condition.data, joiner.condition.len);
        } else {
            joiner.status = QVT_NO_MEMORY;
        }
    }
    buf_deinit(&joiner.condition);

    if (joiner.status == QVT_INVALID_ARGUMENT) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s must be * or etags, such as \"7.672d5148f21e0960\"",
                             header);
    }
    if (joiner.status != QVT_OK) {
        return qvt_error_set(error, joiner.status, NULL, "out of memory");
    }
    return QVT_OK;
}

/* ---- writes ---- */

static qvt_status guard_write(struct request *request, ProtobufCMessage *message, char *condition, qvt_error *error)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, "if_match");
    if (field == NULL) {
        /* This method writes no record with an etag. If its target does not exist, the method reports that itself. */
        if (etag_meets(condition, qvt_slice_text("none"))) {
            return QVT_OK;
        }
        return qvt_error_set(error, QVT_ABORTED, "ETAG_MISMATCH",
                             "%s %s compares no etags, so the condition cannot be met", request->method,
                             request->target);
    }

    char **if_match = (char **)(void *)((char *)message + field->offset);
    if (**if_match != '\0' && strcmp(*if_match, condition) != 0) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "If-Match and if_match are two different etags");
    }
    *if_match = condition;
    return QVT_OK;
}

qvt_status precondition_read(struct request *request, ProtobufCMessage *message, bool is_write, qvt_error *error)
{
    char *match, *none_match;
    QVT_TRY(read_header(request, MATCH, "", &match, error));
    QVT_TRY(read_header(request, NONE_MATCH, "!", &none_match, error));

    if (!is_write) {
        request->read = message;
        request->if_match = match;
        request->if_none_match = none_match;
        return QVT_OK;
    }

    if (match != NULL && none_match != NULL) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "a write takes If-Match or If-None-Match, not both");
    }
    char *condition = match != NULL ? match : none_match;
    if (condition == NULL) {
        return QVT_OK;
    }
    return guard_write(request, message, condition, error);
}

/* ---- reads ---- */

static qvt_slice find_bytes(qvt_slice message, uint32_t number)
{
    struct wire_field field;
    qvt_slice found = {NULL, 0};
    while (wire_next(&message, &field)) {
        if (field.number == number && field.type == WIRE_BYTES) {
            found = field.bytes;
        }
    }
    return found;
}

static const ProtobufCFieldDescriptor *find_text_field(const ProtobufCMessageDescriptor *type, const char *name)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(type, name);
    return field == NULL || field->type != PROTOBUF_C_TYPE_STRING ? NULL : field;
}

/* An actor type without a policy of its own is shown the cluster's default, whose etag is no use for writing here. */
static bool is_of_path(const struct request *request, const ProtobufCMessageDescriptor *type, qvt_slice record)
{
    const ProtobufCFieldDescriptor *shown = find_text_field(type, "actor_type");
    const ProtobufCFieldDescriptor *asked = find_text_field(request->read->descriptor, "actor_type");
    if (shown == NULL || asked == NULL) {
        return true;
    }

    const char *text = *(char *const *)(const void *)((const char *)request->read + asked->offset);
    return qvt_slice_equal(find_bytes(record, shown->id), qvt_slice_text(text));
}

/* The etag of the one record that the answer shows; empty if it shows none, or a list. */
static qvt_slice find_etag(const struct request *request, qvt_slice answer)
{
    const ProtobufCMessageDescriptor *type = request->binding->response->descriptor;
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        if (field->type != PROTOBUF_C_TYPE_MESSAGE || field->label == PROTOBUF_C_LABEL_REPEATED) {
            continue;
        }

        const ProtobufCFieldDescriptor *etag = find_text_field(field->descriptor, "etag");
        if (etag != NULL) {
            qvt_slice record = find_bytes(answer, field->id);
            if (!is_of_path(request, field->descriptor, record)) {
                break;
            }
            return find_bytes(record, etag->id);
        }
    }
    return qvt_slice_text("");
}

qvt_status precondition_check(struct request *request, qvt_slice answer, bool *is_known, qvt_error *error)
{
    *is_known = false;
    if (request->read == NULL) {
        return QVT_OK;
    }

    qvt_slice etag = find_etag(request, answer);
    if (etag.len > 0 && etag.len < sizeof(request->etag)) {
        memcpy(request->etag, etag.data, etag.len);
        request->etag[etag.len] = '\0';
    }

    /* There is an answer, so `*` is met, with or without an etag. */
    qvt_slice compared = etag.len == 0 ? qvt_slice_text("none") : etag;
    if (request->if_match != NULL && !etag_meets(request->if_match, compared)) {
        (void)qvt_error_set(error, QVT_ABORTED, "ETAG_MISMATCH", "If-Match is \"%s\", the etag here is \"%s\"",
                            request->if_match, request->etag);
        qvt_error_fact(error, "etag", "%s", request->etag);
        return QVT_ABORTED;
    }

    *is_known = request->if_none_match != NULL && !etag_meets(request->if_none_match, compared);
    return QVT_OK;
}

bool precondition_failed(const struct request *request, const qvt_error *error)
{
    return error->reason != NULL && strcmp(error->reason, "ETAG_MISMATCH") == 0 &&
           (request_header(request, MATCH) != NULL || request_header(request, NONE_MATCH) != NULL);
}
