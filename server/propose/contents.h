/* Two silos offer the same version of an actor type, but their contracts differ. Private to this folder; registry.h has what
 * the service asks. */
#ifndef QVT_SERVER_PROPOSE_CONTENTS_H
#define QVT_SERVER_PROPOSE_CONTENTS_H

#include "server/propose/batch_state.h"

enum { CONTENTS_WHY_MAX = 640 };

/* The strictest action (an OtherContents of the contract, above WARN) that the policies ask for because of the versions of
 * this silo, which registers now. UNSPECIFIED: none. *out: of that action. */
int contents_judge(const struct batch *batch, const struct registry_silo *silo, struct registry_other_contents *out);

/* Refuses the draft's last put, a silo with new versions, or puts it again as cordoned, if a policy asks for that. Then `why`
 * is the reason of the change. silo: the record before; NULL: none. FAILED_PRECONDITION OTHER_CONTENTS; DATA_LOSS,
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status contents_check(struct draft *draft, const struct registry_silo *silo, char *why, size_t size);

#endif
