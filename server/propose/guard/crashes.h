/* How the guard takes part in the writes of the version tracker. */
#ifndef QVT_SERVER_PROPOSE_GUARD_CRASHES_H
#define QVT_SERVER_PROPOSE_GUARD_CRASHES_H

#include "server/propose/draft.h"

/* If the draft ends crashed silos, writes the time into their records, and counts the crashes in the open rollouts. */
QVT_MUST_CHECK qvt_status crashes_on_commit(struct draft *draft, uint32_t event);

#endif
