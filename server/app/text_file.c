#include "server/app/text_file.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/text_source.h"
#include "base/utf8.h"

enum { NOT_UTF8 = 0xff }; /* a byte that no UTF-8 text has */

static qvt_status cannot_read(const char *path, const char *why, qvt_error *error)
{
    return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot read %s: %s", path, why);
}

/* Blanks and line ends do not count. The colour codes of a terminal do, for example. */
static bool has_control_character(const char *line, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)line[i];
        if (c < ' ' && strchr("\t\n\v\f\r", c) == NULL) {
            return true;
        }
    }
    return memchr(line, '\0', len) != NULL;
}

/* The first line that is not plain UTF-8 text, and what is wrong there; 0: all are. */
static unsigned find_bad_line(const char *text, size_t len, const char **rule)
{
    unsigned line = 1;
    for (size_t begin = 0; begin < len; line++) {
        const char *end = memchr(text + begin, '\n', len - begin);
        size_t line_len = end == NULL ? len - begin : (size_t)(end - (text + begin));
        bool is_utf8 = utf8_is_valid(qvt_slice_make(text + begin, line_len));
        if (!is_utf8 || has_control_character(text + begin, line_len)) {
            *rule = is_utf8 ? "a control character, such as NUL or ESC, is in the text" : "not UTF-8 text";
            return line;
        }
        begin += line_len + 1;
    }
    return 0;
}

static qvt_status read_whole_file(FILE *file, const char *path, size_t max, char *text, qvt_error *error)
{
    struct text_source source;
    size_t len = 0;
    int c;
    text_source_init(&source, file);
    while (len <= max && (c = text_source_next(&source)) != EOF) {
        text[len++] = (char)(c == TEXT_SOURCE_BROKEN ? NOT_UTF8 : c);
    }
    if (ferror(file)) {
        return cannot_read(path, strerror(errno), error);
    }
    if (len > max) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s:1: the file is over %zu bytes", path, max);
    }

    text[len] = '\0';
    const char *rule = NULL;
    unsigned line = find_bad_line(text, len, &rule);
    if (line != 0) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s:%u: %s", path, line, rule);
    }
    return QVT_OK;
}

qvt_status text_file_read(const char *path, size_t max, char **out, qvt_error *error)
{
    FILE *file = fopen(path, "rb");
    if (file == NULL) {
        return cannot_read(path, strerror(errno), error);
    }

    char *text = malloc(max + 1);
    if (text == NULL) {
        fclose(file);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }

    qvt_status status = read_whole_file(file, path, max, text, error);
    fclose(file);
    if (status != QVT_OK) {
        free(text);
        return status;
    }

    *out = text;
    return QVT_OK;
}
