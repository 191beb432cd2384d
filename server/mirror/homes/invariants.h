/* Checks the invariants of homes, which invariants.c lists. Only tests link it (tests/invariants).
 *
 * Both functions return the text of the first broken invariant, which is static, or NULL. They change nothing, and
 * allocate nothing. */
#ifndef QVT_SERVER_MIRROR_HOMES_INVARIANTS_H
#define QVT_SERVER_MIRROR_HOMES_INVARIANTS_H

#include "server/mirror/mirror.h"

/* Checks the records of a mirror that follows a log. */
const char *homes_check_invariants(const struct mirror *mirror);

/* Checks what the change does to those records. Call it before the change is applied. */
const char *homes_check_change(const struct mirror *mirror, const struct change *change);

#endif
