/* One label of a silo or of a find. */
#ifndef QVT_RULES_LABEL_H
#define QVT_RULES_LABEL_H

#include <stdbool.h>
#include <string.h>

#include "qvt/slice.h"

struct label {
    qvt_slice key;
    qvt_slice value;
    bool has_value; /* false: a find accepts every value */
};

/* Reads `key` or `key=value`. The result borrows from the text. */
static inline struct label label_split(qvt_slice text)
{
    const uint8_t *equals = text.len == 0 ? NULL : memchr(text.data, '=', text.len);
    if (equals == NULL) {
        return (struct label){.key = text};
    }

    const size_t key_len = (size_t)(equals - text.data);
    return (struct label){qvt_slice_make(text.data, key_len), qvt_slice_make(equals + 1, text.len - key_len - 1), true};
}

#endif
