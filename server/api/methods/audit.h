/* The part of the audit log that is about one rollout. */
#ifndef QVT_SERVER_API_METHODS_AUDIT_H
#define QVT_SERVER_API_METHODS_AUDIT_H

#include "server/api/read.h"

/* Appends the newest entries about the rollout to the answer, in `field`, the oldest first. To keep the answer small,
 * they have no `before`, and their `after` has neither the actor types nor the steps. */
void audit_encode_timeline(struct read *read, uint32_t field, const struct image *rollout);

#endif
