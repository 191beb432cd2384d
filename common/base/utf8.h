/* UTF-8 as RFC 3629 defines it: no surrogates, no overlong forms, nothing above U+10FFFF. */
#ifndef QVT_BASE_UTF8_H
#define QVT_BASE_UTF8_H

#include <stdarg.h>
#include <stdbool.h>

#include "qvt/slice.h"
#include "qvt/status.h"
#include "base/word.h"

bool utf8_is_valid(qvt_slice text);

/* Whether the text is ASCII, and so valid. For short texts, where the call of utf8_is_valid would cost more than the
 * test. */
static inline bool utf8_is_ascii(qvt_slice text)
{
    uint64_t seen = word_read(text.data, text.len);
    if (text.len >= WORD_BYTES) {
        seen |= word_read(text.data + text.len - WORD_BYTES, WORD_BYTES);
        for (size_t at = WORD_BYTES; at + WORD_BYTES < text.len; at += WORD_BYTES) {
            seen |= word_read(text.data + at, WORD_BYTES);
        }
    }
    return (seen & UINT64_C(0x8080808080808080)) == 0;
}

/* The length of the longest valid prefix. */
size_t utf8_valid_len(qvt_slice text);

/* Valid, and without C0 and C1 control characters, DEL, and U+2028 and U+2029: text that people can read in one
 * line. */
bool utf8_is_printable(qvt_slice text);

/* The length of the longest prefix of at most `max` bytes that does not cut a character. */
size_t utf8_cut(qvt_slice text, size_t max);

/* The length in bytes, 1 to 4, of the character at the start of the text when it is valid and printable; else 0, also
 * for the empty text. */
size_t utf8_printable_len(qvt_slice text);

/* Copies the text to `out`, each byte that is not part of a printable character as \xNN. Stops before the first
 * character that does not fit into `cap` bytes. Writes no NUL; returns the bytes written. */
size_t utf8_escape(qvt_slice text, char *out, size_t cap);

/* Whether line breaks and tabs stay as they are. */
enum utf8_lines { UTF8_ONE_LINE, UTF8_LINES };

/* As utf8_escape, with a NUL, in at most `size` bytes. A text that does not fit ends with "…". */
void utf8_show(qvt_slice text, enum utf8_lines lines, char *out, size_t size);

/* Use these instead of snprintf to write a message into a fixed buffer. A message that does not fit is cut between two
 * characters, and ends with "…". They return whether it fitted. `size` is at least 4. */
bool utf8_format(char *out, size_t size, const char *format, ...) QVT_PRINTF(3, 4);
bool utf8_vformat(char *out, size_t size, const char *format, va_list arguments) QVT_PRINTF(3, 0);

/* The same, behind the text that `out` has. */
bool utf8_append(char *out, size_t size, const char *format, ...) QVT_PRINTF(3, 4);

/* A text as messages show it: in one line of at most 160 bytes, and a longer text ends with "…". Use it for every text
 * of a user that may be long. The result lives as long as the block around the call. */
struct utf8_short {
    char text[161];
};
#define UTF8_SHORT(slice) utf8_shorten((slice), &(struct utf8_short){""})
#define UTF8_SHORT_TEXT(text) UTF8_SHORT(qvt_slice_text(text))
const char *utf8_shorten(qvt_slice text, struct utf8_short *room);

/* The same as one word of a shell, for a command that a message advises. A text with special characters gets single
 * quotes. */
struct utf8_word {
    char text[4 * sizeof(struct utf8_short) + 2];
};
#define UTF8_WORD(slice) utf8_quote((slice), &(struct utf8_word){""})
const char *utf8_quote(qvt_slice text, struct utf8_word *room);

#endif
