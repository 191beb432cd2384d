/* Writes the owners of rollouts, which mirror/owner.h reads. Private to this folder. */
#ifndef QVT_SERVER_PROPOSE_OWNER_H
#define QVT_SERVER_PROPOSE_OWNER_H

#include "server/mirror/decisions.h"
#include "server/propose/rollout_draft.h"

typedef Quark__Version__V1__Record record_message;

qvt_status type_put_back(struct draft *draft, const struct lost_rollout *lost, const rollout_message *rollout,
                         const rollout_type_message *type);
qvt_status service_put_back(struct draft *draft, const struct lost_rollout *lost, const rollout_message *rollout,
                            bool is_followed);
qvt_status service_restore(struct draft *draft, const record_message *record);

/* Checks the builds that a snapshot lists for an owner. INVALID_ARGUMENT. */
QVT_MUST_CHECK qvt_status owner_check_builds(build_message *const *builds, size_t count, const char *field,
                                             qvt_error *error);

#endif
