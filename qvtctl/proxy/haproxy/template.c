#include "qvtctl/proxy/haproxy/template.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "qvtctl/cli/command.h"

struct template_value {
    struct template_value *next;
    const char *name;
    char text[];
};

static _Noreturn void abort_with_fault(const char *fault, qvt_slice subject)
{
    (void)fprintf(stderr, "qvtctl: a bug in HAProxy's templates: %s: %.*s\n", fault, (int)subject.len,
                  (const char *)subject.data);
    abort();
}

/* ---- values ---- */

void template_values_deinit(struct template_values *values)
{
    while (values->first != NULL) {
        struct template_value *value = values->first;
        values->first = value->next;
        free(value);
    }
}

static const char *find_value(const struct template_values *values, qvt_slice name)
{
    for (const struct template_value *value = values->first; value != NULL; value = value->next) {
        if (qvt_slice_equal(qvt_slice_text(value->name), name)) {
            return value->text;
        }
    }
    return NULL;
}

void template_set_format(struct template_values *values, const char *name, const char *format, ...)
{
    if (find_value(values, qvt_slice_text(name)) != NULL) {
        abort_with_fault("this placeholder has two values", qvt_slice_text(name));
    }

    va_list arguments;
    va_start(arguments, format);
    const int len = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    QVT_ASSERT(len >= 0);

    struct template_value *value = malloc(sizeof *value + (size_t)len + 1);
    if (value == NULL) {
        command_end_without_memory();
    }
    va_start(arguments, format);
    (void)vsnprintf(value->text, (size_t)len + 1, format, arguments);
    va_end(arguments);

    value->name = name;
    value->next = values->first;
    values->first = value;
}

void template_set(struct template_values *values, const char *name, const char *text)
{
    if (text != NULL) {
        template_set_format(values, name, "%s", text);
    }
}

/* ---- lines ---- */

/* Removes the first line from a text that is not empty. Returns that line with its line end. */
static qvt_slice take_line(qvt_slice *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->len);
    const qvt_slice line = qvt_slice_make(text->data, end != NULL ? (size_t)(end - text->data) + 1 : text->len);
    *text = qvt_slice_make(text->data + line.len, text->len - line.len);
    return line;
}

static bool begins_with(qvt_slice text, const char *start)
{
    return qvt_slice_starts_with(text, qvt_slice_text(start));
}

static bool is_note(qvt_slice line)
{
    return begins_with(line, "##") || begins_with(line, "---");
}

/* ---- pieces ---- */

#define HEADING_START "## ["

/* Returns the text up to the next heading, without the notes and empty lines that lead to that heading. */
static qvt_slice cut_before_heading(qvt_slice text)
{
    qvt_slice piece = qvt_slice_make(text.data, 0);
    while (text.len > 0 && !begins_with(text, HEADING_START)) {
        const qvt_slice line = take_line(&text);
        if (!is_note(line) && !begins_with(line, "\n")) {
            piece.len = (size_t)(text.data - piece.data);
        }
    }
    return piece;
}

qvt_slice template_find_piece(qvt_slice text, const char *name)
{
    char heading[128];
    snprintf(heading, sizeof heading, HEADING_START "%s]\n", name);

    qvt_slice piece = {NULL, 0};
    size_t count = 0;
    while (text.len > 0) {
        if (begins_with(take_line(&text), heading)) {
            piece = cut_before_heading(text);
            count++;
        }
    }

    if (count != 1) {
        abort_with_fault(count == 0 ? "no piece has this name" : "several pieces have this name", qvt_slice_text(name));
    }
    return piece;
}

/* ---- placeholders ---- */

static void append(struct buf *out, const void *bytes, size_t len)
{
    if (buf_append(out, bytes, len) != QVT_OK) {
        command_end_without_memory();
    }
}

/* Only an @ before a letter begins a placeholder. So the first @ of unix@@SOCKET@ is plain text. */
static void expand_line(struct buf *out, qvt_slice line, const struct template_values *values)
{
    const uint8_t *at = line.data, *const end = line.data + line.len;
    while (at < end) {
        if (at[0] != '@' || at + 1 == end || !isalpha(at[1])) {
            append(out, at++, 1);
            continue;
        }

        const uint8_t *name_end = memchr(at + 1, '@', (size_t)(end - at - 1));
        if (name_end == NULL) {
            abort_with_fault("a placeholder in this line lacks its closing @", line);
        }
        const qvt_slice name = qvt_slice_make(at + 1, (size_t)(name_end - at - 1));
        const char *value = find_value(values, name);
        if (value == NULL) {
            abort_with_fault("this placeholder has no value", name);
        }

        append(out, value, strlen(value));
        at = name_end + 1;
    }
}

void template_expand(struct buf *out, qvt_slice text, const struct template_values *values)
{
    while (text.len > 0) {
        const qvt_slice line = take_line(&text);
        if (!is_note(line)) {
            expand_line(out, line, values);
        }
    }
}
