#include "qvtctl/local/line.h"

#include <string.h>

#include "base/check.h"
#include "base/hex.h"

enum { FIELDS_MAX = 11, HTTP_STATUS_MAX = 999 };

/* ---- fields ---- */

struct fields {
    qvt_slice list[FIELDS_MAX];
    size_t count;
};

/* Returns the byte that a backslash and this letter stand for, or -1. */
static int unescape(char letter)
{
    switch (letter) {
    case '\\': return '\\';
    case 't': return '\t';
    case 'n': return '\n';
    case '0': return '\0';
    default: return -1;
    }
}

/* Replaces the escapes in place, and ends the field with a NUL. */
static bool read_field(qvt_slice *out, char *begin, const char *end)
{
    char *written = begin;
    for (const char *next = begin; next < end; next++) {
        int byte = (unsigned char)*next;
        if (byte == '\\') {
            next++;
            byte = next < end ? unescape(*next) : -1;
        }
        if (byte < 0) {
            return false;
        }
        *written++ = (char)byte;
    }

    *written = '\0';
    *out = qvt_slice_make(begin, (size_t)(written - begin));
    return true;
}

static bool split_fields(struct fields *out, char *text, size_t len)
{
    char *const end = text + len;
    for (out->count = 0; out->count < FIELDS_MAX;) {
        char *tab = memchr(text, '\t', (size_t)(end - text));
        if (!read_field(&out->list[out->count++], text, tab != NULL ? tab : end)) {
            return false;
        }
        if (tab == NULL) {
            return true;
        }
        text = tab + 1;
    }
    return false;
}

static bool is_word(qvt_slice field, const char *word)
{
    return qvt_slice_equal(field, qvt_slice_text(word));
}

static bool has_letter(qvt_slice field, char letter)
{
    return memchr(field.data, letter, field.len) != NULL;
}

/* Reads up to 19 decimal digits, so the number cannot overflow. */
static bool read_number(uint64_t *out, qvt_slice field)
{
    *out = 0;
    for (size_t i = 0; i < field.len; i++) {
        if (i == 19 || field.data[i] < '0' || field.data[i] > '9') {
            return false;
        }
        *out = *out * 10 + (uint64_t)(field.data[i] - '0');
    }
    return field.len > 0;
}

/* ---- the state of a call ---- */

/* Only the program that has written a state reads it again, so the state is the used part of the struct in hex. */
static size_t state_size(uint32_t tried_count)
{
    return offsetof(struct attempts, tried) + tried_count * sizeof(uint64_t);
}

qvt_status line_write_state(struct buf *out, const struct attempts *attempts)
{
    const size_t size = state_size(attempts->tried_count);
    QVT_TRY(buf_reserve(out, 2 * size));
    (void)hex_write((char *)out->data + out->len, attempts, size);
    out->len += 2 * size;
    return QVT_OK;
}

static bool read_state(struct attempts *out, qvt_slice field)
{
    if (field.len < 2 * state_size(0) || field.len > 2 * sizeof *out || !hex_read(out, field.len / 2, field)) {
        return false;
    }
    return out->tried_count <= ATTEMPTS_TRIED_MAX && field.len == 2 * state_size(out->tried_count) &&
           out->began_ms >= 0 && out->began_ms < INT64_MAX / 2 && out->patience_ms <= ATTEMPTS_PATIENCE_MS &&
           out->pause_ms <= ATTEMPTS_PAUSE_LONGEST_MS;
}

/* ---- lines ---- */

static void read_service(struct line_service *out, const qvt_slice *fields)
{
    memcpy(out->fields, fields, sizeof out->fields);
}

static bool read_outcome(enum attempt_outcome *out, qvt_slice field)
{
    static const char *const words[] = {[ATTEMPT_UNREACHED] = "unreached",
                                        [ATTEMPT_REFUSED] = "refused",
                                        [ATTEMPT_LOST] = "lost",
                                        [ATTEMPT_TIMED_OUT] = "timeout"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (is_word(field, words[i])) {
            *out = (enum attempt_outcome)i;
            return true;
        }
    }
    return false;
}

static bool read_timeout(uint32_t *out, qvt_slice field)
{
    uint64_t timeout_ms = 0;
    if (field.len > 0 && !read_number(&timeout_ms, field)) {
        return false;
    }
    *out = timeout_ms < UINT32_MAX ? (uint32_t)timeout_ms : UINT32_MAX;
    return true;
}

static bool read_next(struct line_next *out, const qvt_slice *fields)
{
    enum { ACTOR = SERVICE_FIELDS, METHOD, TRAITS, OUTCOME, STATE };
    read_service(&out->service, fields);
    out->actor = fields[ACTOR];
    out->call.is_safe = attempts_is_safe(fields[METHOD], has_letter(fields[TRAITS], 'k'));
    out->call.can_resend = !has_letter(fields[TRAITS], 's');

    if (is_word(fields[OUTCOME], "first")) {
        out->progress = PROGRESS_NONE;
        return read_timeout(&out->timeout_ms, fields[STATE]);
    }
    if (is_word(fields[OUTCOME], "waited")) {
        out->progress = PROGRESS_PAUSE;
        return read_state(&out->attempts, fields[STATE]);
    }

    out->progress = PROGRESS_ATTEMPT;
    return read_outcome(&out->outcome, fields[OUTCOME]) && read_state(&out->attempts, fields[STATE]);
}

static bool read_begin(struct line_begin *out, const qvt_slice *fields)
{
    enum { ID, ACTOR, METHOD, PATH, USER_AGENT, SLOT };
    out->actor = fields[ACTOR];
    out->method = fields[METHOD];
    out->path = fields[PATH];
    out->user_agent = fields[USER_AGENT];
    out->is_proxied = fields[SLOT].len > 0;
    return read_number(&out->id, fields[ID]);
}

static bool read_result(struct line_end *out, qvt_slice field)
{
    static const char *const words[] = {[RESULT_FAILED] = "failed", [RESULT_LEFT] = "left", [RESULT_OPEN] = "open"};
    for (out->result = RESULT_FAILED; out->result <= RESULT_OPEN; out->result++) {
        if (is_word(field, words[out->result])) {
            return true;
        }
    }

    const qvt_slice prefix = qvt_slice_text("grpc:");
    out->result = RESULT_HTTP;
    if (qvt_slice_starts_with(field, prefix)) {
        out->result = RESULT_GRPC;
        field = qvt_slice_make(field.data + prefix.len, field.len - prefix.len);
    }

    uint64_t code;
    if (!read_number(&code, field) || code > HTTP_STATUS_MAX) {
        return false;
    }
    out->code = (uint32_t)code;
    return true;
}

static bool read_end(struct line_end *out, const qvt_slice *fields)
{
    enum { ID, RESULT, MICROSECONDS };
    out->latency_us = LINE_NO_LATENCY;
    if (fields[MICROSECONDS].len > 0 && !read_number(&out->latency_us, fields[MICROSECONDS])) {
        return false;
    }
    return read_number(&out->id, fields[ID]) && read_result(out, fields[RESULT]);
}

static bool read_kind(enum line_kind *out, const struct fields *fields)
{
    static const struct {
        const char *word;
        size_t field_count; /* after the word */
    } kinds[] = {
        [LINE_HELLO] = {"hello", 2},
        [LINE_NEED] = {"need", SERVICE_FIELDS},
        [LINE_NEXT] = {"next", SERVICE_FIELDS + 5},
        [LINE_BEGIN] = {"begin", 6},
        [LINE_END] = {"end", 3},
    };

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (fields->count == 1 + kinds[i].field_count && is_word(fields->list[0], kinds[i].word)) {
            *out = (enum line_kind)i;
            return true;
        }
    }
    return false;
}

bool line_read(struct line *out, char *text, size_t len)
{
    struct fields all;
    if (!split_fields(&all, text, len) || !read_kind(&out->kind, &all)) {
        return false;
    }

    const qvt_slice *fields = all.list + 1;
    switch (out->kind) {
    case LINE_HELLO: out->hello.secret = fields[1]; return read_number(&out->hello.protocol, fields[0]);
    case LINE_NEED: read_service(&out->need, fields); return true;
    case LINE_NEXT: return read_next(&out->next, fields);
    case LINE_BEGIN: return read_begin(&out->begin, fields);
    case LINE_END: return read_end(&out->end, fields);
    }
    return false;
}
