/* Checks the invariants of a mirror, which invariants.c lists. Only tests link it (tests/invariants).
 *
 * Both functions return the text of the first broken invariant, which is static, or NULL. They change nothing, and
 * allocate nothing. */
#ifndef QVT_SERVER_MIRROR_INVARIANTS_H
#define QVT_SERVER_MIRROR_INVARIANTS_H

#include "server/mirror/mirror.h"

/* Call it after mirror_load_end, and while no change is being applied. It reads all records. */
const char *mirror_check_invariants(const struct mirror *mirror);

/* Call it when the change has just been applied. */
const char *mirror_check_applied(const struct mirror *mirror, const struct change *change);

#endif
