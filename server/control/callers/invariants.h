/* Checks the invariants of the needed builds, which invariants.c lists. Only tests link it (tests/invariants). */
#ifndef QVT_SERVER_CONTROL_CALLERS_INVARIANTS_H
#define QVT_SERVER_CONTROL_CALLERS_INVARIANTS_H

#include "server/control/callers/needs.h"

/* Returns the text of the first broken invariant, which is static, or NULL. Call it after a function of needs.h, before
 * the input changes. It changes nothing, and allocates nothing. */
const char *needs_check_invariants(const struct needs *needs);

#endif
