/* The parts of COMMAND_PUT_BACK. Each puts only what differs from the store, and may fail with NO_MEMORY. Private to this
 * folder. */
#ifndef QVT_SERVER_PROPOSE_RECOVERY_PUT_BACK_H
#define QVT_SERVER_PROPOSE_RECOVERY_PUT_BACK_H

#include "server/mirror/recovery/decisions.h"
#include "server/propose/draft.h"

/* Puts back one write of `lost`. */
typedef qvt_status put_write(struct draft *draft, const struct writes *lost, const struct value_write *write);

put_write put_default_policy_write, put_policy_write, put_silo_write;
put_write put_service_write, put_type_write, put_floor_write, put_skip_write;

QVT_MUST_CHECK qvt_status put_rollouts(struct draft *draft, const struct lost_rollouts *lost);

#endif
