/* What people call a build. Its plain name is its id, or else its version. Two builds of a service can have the same
 * plain name, so each build also has a name that ends with digits of its key, such as `latest@3fa9c1`. Pure. */
#ifndef QVT_RULES_ROLLOUTS_BUILD_NAME_H
#define QVT_RULES_ROLLOUTS_BUILD_NAME_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/slice.h"
#include "rules/validate.h"

/* Joins the build id of an option and that of QVT_BUILD. */
#define BUILD_ID_SEPARATOR '+'

enum {
    BUILD_KEY_DIGITS_MIN = 6,
    BUILD_KEY_DIGITS_MAX = 16,
    BUILD_NAME_SIZE = BUILD_ID_MAX + 1 + BUILD_KEY_DIGITS_MAX + 1,
};

/* Writes the plain name, an `@`, and the first hexadecimal digits of the key. */
void build_name_with_key(char out[BUILD_NAME_SIZE], qvt_slice plain, uint64_t key, int digits);

/* Returns the name without the `@` and the hexadecimal digits at its end, if it has these. */
qvt_slice build_name_without_key(qvt_slice name);

/* Whether `name` is the build's id, the part of the id that QVT_BUILD gave, or its version if it has no id. */
bool build_has_plain_name(qvt_slice build_id, qvt_slice version, qvt_slice name);

/* Whether a person who types `name` may mean this build: by a plain name, with or without digits of its key. The digits
 * are accepted even if no other build has the plain name, so a name that was once shown stays valid. */
bool build_is_called(uint64_t key, qvt_slice build_id, qvt_slice version, qvt_slice name);

#endif
