/* Checks the invariants of the commit path, which invariants.c lists. Only tests link it (tests/invariants). */
#ifndef QVT_SERVER_REPLICA_INVARIANTS_H
#define QVT_SERVER_REPLICA_INVARIANTS_H

#include "server/replica/replica.h"

/* Returns the text of the first broken invariant, which is static, or NULL. Call it after a turn or an answer of the
 * store, but not from a callback of the replica. It changes nothing, and allocates nothing. */
const char *commit_check_invariants(const struct replica *replica);

#endif
