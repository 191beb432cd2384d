/* Writes texts as words of a POSIX shell, for commands that people paste. */
#ifndef QVT_BASE_SHELL_WORD_H
#define QVT_BASE_SHELL_WORD_H

#include <string.h>

#include "base/buf.h"
#include "base/check.h"

/* Appends a blank and the word. A word with special characters gets single quotes. Unlike UTF8_WORD, this never
 * shortens the word. NO_MEMORY. */
QVT_MUST_CHECK static inline qvt_status shell_word_append(struct buf *out, qvt_slice word)
{
    static const char PLAIN[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,/:@%";
    const char *quote = word.len == 0 ? "'" : "";
    for (size_t i = 0; i < word.len; i++) {
        if (memchr(PLAIN, word.data[i], sizeof PLAIN - 1) == NULL) {
            quote = "'";
        }
    }

    QVT_TRY(buf_printf(out, " %s", quote));
    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] == '\'') {
            QVT_TRY(buf_append_text(out, "'\\''"));
        } else {
            QVT_TRY(buf_append_byte(out, word.data[i]));
        }
    }
    return buf_append_text(out, quote);
}

#endif
