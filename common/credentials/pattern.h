/* Patterns of silo ids and actor types: `*` stands for any run of bytes, everything else for itself. Pure. */
#ifndef QVT_CREDENTIALS_PATTERN_H
#define QVT_CREDENTIALS_PATTERN_H

#include <stdbool.h>

#include "qvt/slice.h"

/* Whether the pattern matches the whole text. It takes O(pattern × text) time, and does not recurse. */
bool pattern_matches(qvt_slice pattern, qvt_slice text);

#endif
