/* Finds the token in what people copy from a terminal, an env file or a header. */
#ifndef QVT_BASE_TOKEN_TEXT_H
#define QVT_BASE_TOKEN_TEXT_H

#include "qvt/slice.h"

/* Returns the word that begins with qvt_, as in `Bearer qvt_…` and `QVT_TOKEN="qvt_…"`. If the text has no such word, or if
 * another word follows it, returns the text without the blanks at its ends. Borrowed. */
qvt_slice token_text_find(const char *text);

#endif
