/* Checks an encoded message before assemble.c builds its structs.
 *
 * One pass without recursion checks the syntax, the depth, the wire types and the strings, and adds up the memory
 * that the message will take. The first fault ends the pass, and the error has the path of the field. A valid
 * message with groups, or with a singular message that occurs twice, is irregular. normalize_run rewrites it, and
 * the result is checked again. */
#include "rpc/codec/precheck.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "rpc/codec/field.h"

/* ---- checking ---- */

enum { SEEN_WORDS = 2 };

struct frame {
    const ProtobufCMessageDescriptor *type;
    const ProtobufCFieldDescriptor *field; /* the member being judged */
    const uint8_t *start;
    const uint8_t *member_start;
    qvt_slice rest;
    uint64_t seen[SEEN_WORDS];
};

/* Invariant: 1 <= depth <= WIRE_DEPTH_MAX while there is something left to read. */
struct check {
    struct frame frames[WIRE_DEPTH_MAX];
    size_t depth;
    size_t budget;
    struct precheck result;
    qvt_error *error;
};

/* Whether all eight bytes are 0x01 to 0x7f; not always true when they are. */
static bool is_plain(const uint8_t *bytes)
{
    const uint64_t high = UINT64_C(0x8080808080808080);
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t word = 0;
    memcpy(&word, bytes, sizeof(word));
    return ((word | (word - ones)) & high) == 0;
}

/* The length of a prefix in which every byte is 0x01 to 0x7f; not always the longest. */
static size_t plain_prefix(qvt_slice text)
{
    size_t at = 0;
    for (; text.len - at >= sizeof(uint64_t); at += sizeof(uint64_t)) {
        if (!is_plain(text.data + at)) {
            return at;
        }
    }

    if (at > 0 && at < text.len) {
        return is_plain(text.data + text.len - sizeof(uint64_t)) ? text.len : at;
    }
    while (at < text.len && text.data[at] != 0 && text.data[at] < 0x80) {
        at++;
    }
    return at;
}

/* The rule that a string breaks, such as "is not UTF-8"; NULL: none. C code will read it, so it must not hold a NUL. */
static const char *find_text_fault(qvt_slice text)
{
    size_t plain = plain_prefix(text);
    if (plain == text.len) {
        return NULL;
    }

    qvt_slice rest = qvt_slice_make(text.data + plain, text.len - plain);
    if (memchr(rest.data, '\0', rest.len) != NULL) {
        return "holds a NUL character";
    }
    return utf8_is_valid(rest) ? NULL : "is not UTF-8";
}

static size_t count_occurrences(qvt_slice bytes, uint32_t number)
{
    size_t count = 0;
    struct wire_field member;
    while (wire_next_or_group(&bytes, &member) == WIRE_OK) {
        if (member.number == number) {
            count++;
        }
    }
    return count;
}

/* Writes the path of the member being judged, such as "a.b[3].c", cut to size. */
static void write_path(const struct check *check, char *out, size_t size)
{
    out[0] = '\0';
    for (size_t i = 0; i < check->depth && check->frames[i].field != NULL; i++) {
        const struct frame *frame = &check->frames[i];
        const char *dot = i == 0 ? "" : ".";
        qvt_slice before = qvt_slice_make(frame->start, (size_t)(frame->member_start - frame->start));

        int len;
        if (frame->field->label == PROTOBUF_C_LABEL_REPEATED) {
            len =
                snprintf(out, size, "%s%s[%zu]", dot, frame->field->name, count_occurrences(before, frame->field->id));
        } else {
            len = snprintf(out, size, "%s%s", dot, frame->field->name);
        }
        if (len < 0 || (size_t)len >= size) {
            return;
        }

        out += len;
        size -= (size_t)len;
    }
}

static qvt_status refuse(const struct check *check, qvt_status status, const char *rule)
{
    char path[QVT_ERROR_FIELD_MAX];
    if (check->error == NULL) {
        return status;
    }

    write_path(check, path, sizeof(path));
    if (path[0] == '\0') {
        return qvt_error_set(check->error, status, NULL, "%s %s", check->frames[0].type->name, rule);
    }
    (void)qvt_error_field(check->error, path, "%s %s", path, rule);
    check->error->status = status;
    return status;
}

static qvt_status charge(struct check *check, size_t bytes)
{
    check->result.cost += precheck_round(bytes);
    if (check->result.cost <= check->budget) {
        return QVT_OK;
    }
    return qvt_error_set(check->error, QVT_RESOURCE_EXHAUSTED, NULL, "%s would take more than %zu bytes of memory",
                         check->frames[0].type->name, check->budget);
}

static qvt_status enter(struct check *check, const ProtobufCMessageDescriptor *type, qvt_slice bytes)
{
    if (check->depth == WIRE_DEPTH_MAX) {
        return refuse(check, QVT_INVALID_ARGUMENT, "nests more than 64 messages in each other");
    }

    struct frame *frame = &check->frames[check->depth++];
    *frame = (struct frame){
        .type = type,
        .start = bytes.data,
        .member_start = bytes.data,
        .rest = bytes,
    };
    return charge(check, type->sizeof_message);
}

/* Records that a singular message has occurred. A second occurrence needs the merge that protobuf-c gets wrong. */
static void record_singular(struct check *check, struct frame *frame)
{
    size_t index = (size_t)(frame->field - frame->type->fields);
    if (index >= SEEN_WORDS * 64u) {
        check->result.irregular = true;
        return;
    }

    uint64_t bit = UINT64_C(1) << (index % 64);
    check->result.irregular = check->result.irregular || (frame->seen[index / 64] & bit) != 0;
    frame->seen[index / 64] |= bit;
}

static qvt_status check_packed_field(struct check *check, const ProtobufCFieldDescriptor *field, qvt_slice payload)
{
    size_t count = 0;
    if (!field_count_packed(field, payload, &count)) {
        return refuse(check, QVT_INTERNAL, "is not a sequence of values of its type");
    }
    return charge(check, count * field_form(field)->size);
}

static qvt_status judge_text(struct check *check, qvt_slice text)
{
    const char *rule = find_text_fault(text);
    if (rule != NULL) {
        return refuse(check, QVT_INVALID_ARGUMENT, rule);
    }
    return charge(check, text.len + 1);
}

/* Rounds each element of a repeated field up, though assemble.c makes one array of them: the cost may be too high, but
 * never too low. */
static qvt_status check_known_field(struct check *check, struct frame *frame, const struct wire_field *member)
{
    const ProtobufCFieldDescriptor *field = frame->field;
    const struct field_form *form = field_form(field);
    bool repeated = field->label == PROTOBUF_C_LABEL_REPEATED;
    if (member->type != form->wire_type) {
        if (field_is_packed(field, member)) {
            return check_packed_field(check, field, member->bytes);
        }
        return refuse(check, QVT_INTERNAL, "has another wire type than its declaration");
    }

    if (repeated && charge(check, form->size) != QVT_OK) {
        return QVT_RESOURCE_EXHAUSTED;
    }

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING: return judge_text(check, member->bytes);
    case PROTOBUF_C_TYPE_BYTES: return charge(check, member->bytes.len);
    case PROTOBUF_C_TYPE_MESSAGE:
        if (!repeated) {
            record_singular(check, frame);
        }
        return enter(check, field->descriptor, member->bytes);
    default: return QVT_OK;
    }
}

static qvt_status check_unknown_field(struct check *check, const struct wire_field *member)
{
    if (member->type == WIRE_GROUP) {
        check->result.irregular = true;
        return QVT_OK;
    }
    if (charge(check, sizeof(ProtobufCMessageUnknownField)) != QVT_OK) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    return charge(check, member->raw.len);
}

static qvt_status judge_next(struct check *check, struct frame *frame)
{
    struct wire_field member;
    frame->member_start = frame->rest.data;
    enum wire_result result = wire_next_or_group(&frame->rest, &member);
    if (result != WIRE_OK) {
        check->depth--;
        if (result == WIRE_BROKEN) {
            return refuse(check, QVT_INTERNAL, "is not an encoded message");
        }
        return refuse(check, QVT_INVALID_ARGUMENT, "nests more than 64 groups in each other");
    }

    const ProtobufCFieldDescriptor *field = field_find(frame->type, frame->field, member.number);
    if (field == NULL) {
        return check_unknown_field(check, &member);
    }
    frame->field = field;
    return check_known_field(check, frame, &member);
}

qvt_status precheck_run(struct precheck *out, const ProtobufCMessageDescriptor *type, qvt_slice wire, size_t budget,
                        qvt_error *error)
{
    struct check check;
    check.depth = 0;
    check.budget = budget;
    check.result = (struct precheck){0};
    check.error = error;
    check.frames[0].type = type;

    qvt_status status = enter(&check, type, wire);
    while (status == QVT_OK && check.depth > 0) {
        struct frame *frame = &check.frames[check.depth - 1];
        if (frame->rest.len == 0) {
            check.depth--;
        } else {
            status = judge_next(&check, frame);
        }
    }

    if (status == QVT_OK) {
        *out = check.result;
    }
    return status;
}

/* ---- rewriting an irregular message ---- */

/* The occurrences of one singular message. */
struct merged_message {
    struct buf bytes;
    bool present;
};

struct task {
    const ProtobufCMessageDescriptor *type;
    struct merged_message *fields; /* by index in the descriptor */
    struct buf *out;
};

/* Recursion is bounded by the depth that precheck_run allows. */
static qvt_status append_message(struct buf *out, const ProtobufCFieldDescriptor *field, qvt_slice payload)
{
    size_t offset = 0;
    QVT_TRY(wire_open(out, field->id, &offset));
    QVT_TRY(normalize_run(out, field->descriptor, payload));
    return wire_close(out, offset);
}

static bool is_oneof(const ProtobufCFieldDescriptor *field)
{
    return (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
}

/* A member of a oneof clears the others that came before it. */
static void clear_rivals(struct task *task, const ProtobufCFieldDescriptor *field)
{
    for (unsigned i = 0; i < task->type->n_fields; i++) {
        const ProtobufCFieldDescriptor *rival = &task->type->fields[i];
        if (rival != field && is_oneof(rival) && rival->quantifier_offset == field->quantifier_offset) {
            buf_clear(&task->fields[i].bytes);
            task->fields[i].present = false;
        }
    }
}

static qvt_status rewrite_member(struct task *task, const struct wire_field *member)
{
    if (member->type == WIRE_GROUP) {
        return QVT_OK;
    }

    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(task->type, member->number);
    if (field != NULL && is_oneof(field)) {
        clear_rivals(task, field);
    }

    if (field == NULL || field->type != PROTOBUF_C_TYPE_MESSAGE) {
        return buf_append_slice(task->out, member->raw);
    }
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return append_message(task->out, field, member->bytes);
    }

    struct merged_message *message = &task->fields[field - task->type->fields];
    message->present = true;
    return buf_append_slice(&message->bytes, member->bytes);
}

static qvt_status rewrite(struct task *task, qvt_slice wire)
{
    while (wire.len > 0) {
        struct wire_field member;
        QVT_ASSERT(wire_next_or_group(&wire, &member) == WIRE_OK);
        QVT_TRY(rewrite_member(task, &member));
    }

    for (unsigned i = 0; i < task->type->n_fields; i++) {
        if (task->fields[i].present) {
            QVT_TRY(append_message(task->out, &task->type->fields[i], buf_slice(&task->fields[i].bytes)));
        }
    }
    return QVT_OK;
}

qvt_status normalize_run(struct buf *out, const ProtobufCMessageDescriptor *type, qvt_slice wire)
{
    struct task task = {.type = type, .out = out};
    task.fields = calloc(max_size(type->n_fields, 1), sizeof(*task.fields));
    if (task.fields == NULL) {
        return QVT_NO_MEMORY;
    }

    qvt_status status = rewrite(&task, wire);
    for (unsigned i = 0; i < type->n_fields; i++) {
        buf_deinit(&task.fields[i].bytes);
    }
    free(task.fields);
    return status;
}
