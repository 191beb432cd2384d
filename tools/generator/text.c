#include "tools/generator/text.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"

static _Noreturn void exit_out_of_memory(void)
{
    fputs("protoc-gen-qvt: out of memory\n", stderr);
    exit(1);
}

void text_require(qvt_status status)
{
    if (status != QVT_OK) {
        exit_out_of_memory();
    }
}

void *text_alloc(struct arena *arena, size_t size)
{
    void *memory = arena_alloc(arena, max_size(size, 1));
    if (memory == NULL) {
        exit_out_of_memory();
    }

    memset(memory, 0, size);
    return memory;
}

static char *move_to_arena(struct arena *arena, struct buf *text)
{
    char *copy = text_alloc(arena, text->len + 1);
    if (text->len > 0) {
        memcpy(copy, text->data, text->len);
    }
    buf_deinit(text);
    return copy;
}

char *text_format(struct arena *arena, const char *format, ...)
{
    va_list list, again;
    va_start(list, format);
    va_copy(again, list);
    int len = vsnprintf(NULL, 0, format, list);
    va_end(list);
    if (len < 0) {
        exit_out_of_memory();
    }

    char *text = text_alloc(arena, (size_t)len + 1);
    (void)vsnprintf(text, (size_t)len + 1, format, again);
    va_end(again);
    return text;
}

void text_reserve(struct buf *out, size_t extra)
{
    text_require(buf_reserve(out, extra));
}

void text_raw(struct buf *out, const char *text)
{
    text_require(buf_append_text(out, text));
}

void text_c_literal(struct buf *out, const char *text)
{
    text_raw(out, "\"");
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\') {
            text_add(out, "\\%c", *at);
        } else if (*at == '\n') {
            text_raw(out, "\\n");
        } else if (*at < 0x20 || *at > 0x7e || *at == '?') {
            text_add(out, "\\%03o", *at);
        } else {
            text_add(out, "%c", *at);
        }
    }
    text_raw(out, "\"");
}

void text_json_literal(struct buf *out, const char *text)
{
    text_raw(out, "\"");
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\') {
            text_add(out, "\\%c", *at);
        } else if (*at == '\n') {
            text_raw(out, "\\n");
        } else if ((unsigned char)*at < 0x20 || *at == 0x7f) {
            text_add(out, "\\u%04x", (unsigned)*at);
        } else {
            text_add(out, "%c", *at);
        }
    }
    text_raw(out, "\"");
}

char *text_c_quoted(struct arena *arena, const char *text)
{
    struct buf literal = BUF_INIT;
    text_c_literal(&literal, text);
    return move_to_arena(arena, &literal);
}

char *text_c_quoted_member(struct arena *arena, const char *text)
{
    struct buf json = BUF_INIT;
    text_raw(&json, ",");
    text_json_literal(&json, text);
    text_add(&json, ":%c", '\0');

    struct buf literal = BUF_INIT;
    text_c_literal(&literal, (const char *)json.data);
    buf_deinit(&json);
    return move_to_arena(arena, &literal);
}

/* Puts a blank between a star and a slash, so that the text cannot end or begin a C comment. */
static void add_comment_line(struct buf *out, const char *line, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        text_add(out, "%c", line[i]);
        if (i + 1 < len && ((line[i] == '*' && line[i + 1] == '/') || (line[i] == '/' && line[i + 1] == '*'))) {
            text_raw(out, " ");
        }
    }
}

void text_c_comment(struct buf *out, const char *indent, const char *text)
{
    if (*text == '\0') {
        return;
    }

    text_add(out, "%s/* ", indent);
    const char *line = text;
    for (const char *end = strchr(line, '\n'); end != NULL; end = strchr(line, '\n')) {
        add_comment_line(out, line, (size_t)(end - line));
        line = end + 1;
        text_add(out, "\n%s *%s", indent, *line == '\n' ? "" : " ");
    }

    add_comment_line(out, line, strlen(line));
    text_raw(out, " */\n");
}
