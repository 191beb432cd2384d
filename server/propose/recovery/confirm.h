/* An operator's write that changes nothing still counts.
 *
 * A shared store may have lost a write that only a paused tracker knows. When that tracker wakes, it puts the write back
 * unless the audit log has a later entry about the same value (mirror/recovery/writes.h). So a write that finds its
 * value in place gets an entry too. One entry after the last possible loss is enough, so further repeats get none. */
#ifndef QVT_SERVER_PROPOSE_RECOVERY_CONFIRM_H
#define QVT_SERVER_PROPOSE_RECOVERY_CONFIRM_H

#include "server/propose/draft.h"

/* Answers that the record stays as it is, and commits its entry if one is needed. It drops the draft's puts. The answer
 * has the record, if there is one. NO_MEMORY. */
QVT_MUST_CHECK qvt_status confirm_record(struct draft *draft, uint32_t event, struct change_key name,
                                         struct proposal *out);

/* The other functions only put the entries that are needed. Call one of them after all other puts, and then commit the
 * draft. NO_MEMORY. */

QVT_MUST_CHECK qvt_status confirm_put_entry(struct draft *draft, uint32_t event, struct change_key name);

/* For the policies of `listed` that the draft does not put. Only the names of the images count. */
QVT_MUST_CHECK qvt_status confirm_policies(struct draft *draft, uint32_t event, const struct images *listed);

/* For a request that has listed all policies of the cluster. */
QVT_MUST_CHECK qvt_status confirm_policy_list(struct draft *draft);

#endif
