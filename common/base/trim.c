#include "base/trim.h"

#include <string.h>
#include <strings.h>

/* ASCII's blanks, the no-break space, the zero-width space, and the byte-order mark. */
static const char *const BLANKS[] = {" ", "\t", "\r", "\n", "\v", "\f", "\xc2\xa0", "\xe2\x80\x8b", "\xef\xbb\xbf"};

/* The length of the blank at this end of the text, or 0. */
static size_t blank_len(qvt_slice text, bool at_end)
{
    for (size_t i = 0; i < sizeof(BLANKS) / sizeof(BLANKS[0]); i++) {
        size_t len = strlen(BLANKS[i]);
        if (len <= text.len && memcmp(text.data + (at_end ? text.len - len : 0), BLANKS[i], len) == 0) {
            return len;
        }
    }
    return 0;
}

qvt_slice trim_blanks_of(qvt_slice text)
{
    size_t len;
    while ((len = blank_len(text, false)) > 0) {
        text = qvt_slice_make(text.data + len, text.len - len);
    }
    while ((len = blank_len(text, true)) > 0) {
        text.len -= len;
    }
    return text;
}

char *trim_value(char *text)
{
    qvt_slice value = trim_blanks(qvt_slice_text(text));
    /* The quotes of "a", "b" are not around the value. */
    if (value.len >= 2 && (value.data[0] == '"' || value.data[0] == '\'') &&
        memchr(value.data + 1, value.data[0], value.len - 1) == value.data + value.len - 1) {
        value = trim_blanks(qvt_slice_make(value.data + 1, value.len - 2));
    }
    char *begin = text + (value.data - (const uint8_t *)text);
    begin[value.len] = '\0';
    return begin;
}

bool trim_read_switch(const char *text, bool *out)
{
    static const char *const words[] = {"false", "true", "no", "yes", "off", "on", "0", "1"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcasecmp(text, words[i]) == 0) {
            *out = i % 2 == 1;
            return true;
        }
    }
    return false;
}

size_t trim_list(char *text, const char **out, size_t max)
{
    size_t count = 0;
    char *rest = trim_value(text), *each;
    while (count < max && (each = strtok_r(NULL, ",; \t\r\n", &rest)) != NULL) {
        out[count] = trim_value(each);
        if (*out[count] != '\0') {
            count++;
        }
    }
    return count;
}

qvt_slice trim_token(const char *text)
{
    qvt_slice all = trim_blanks(qvt_slice_text(text));
    const char *begin = strstr(text, "qvt_");
    if (begin == NULL || (begin > text && strchr(" \t\"'=:", begin[-1]) == NULL)) {
        return all;
    }

    size_t len = strcspn(begin, " \t\r\n\"'");
    const char *rest = begin + len + strspn(begin + len, " \t\r\n\"'");
    if (*rest != '\0' && *rest != '#') {
        return all;
    }
    return trim_blanks(qvt_slice_make(begin, len));
}
