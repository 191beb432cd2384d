/* Takes away what editors, shells and env files leave around a value: blanks, line ends, byte-order marks, quotes. */
#ifndef QVT_BASE_TRIM_H
#define QVT_BASE_TRIM_H

#include <stdbool.h>
#include <stddef.h>

#include "qvt/slice.h"

/* Whether the byte is printable ASCII and not a blank. */
static inline bool trim_is_visible(uint8_t byte)
{
    return byte > ' ' && byte < 0x7f;
}

/* The slow path of trim_blanks. */
qvt_slice trim_blanks_of(qvt_slice text);

/* The text without the blanks, line ends and invisible characters at its ends. Nearly all texts have none. */
static inline qvt_slice trim_blanks(qvt_slice text)
{
    bool has_none = text.len == 0 || (trim_is_visible(text.data[0]) && trim_is_visible(text.data[text.len - 1]));
    if (has_none) {
        return text;
    }
    return trim_blanks_of(text);
}

/* The same in place, and then also without the quotes (" or ') around the value. A quote at only one end stays. Returns
 * where in the text the value begins. */
char *trim_value(char *text);

/* Reads true, yes, on or 1 as true, and false, no, off or 0 as false, in upper or lower case. Returns false for any
 * other text. */
bool trim_read_switch(const char *text, bool *out);

/* Cuts a list at commas, semicolons and blanks, in place; empty entries do not count. Fills at most max of them and
 * returns how many it filled. A text of n bytes has at most n / 2 + 1 entries. */
size_t trim_list(char *text, const char **out, size_t max);

/* Returns the word that begins with qvt_, as in `Bearer qvt_…` and `QVT_TOKEN="qvt_…"`. If the text has no such word,
 * or if another word follows it, returns the text without the blanks at its ends. Borrowed. */
qvt_slice trim_token(const char *text);

#endif
