/* What people are told about a rollout. */
#ifndef QVT_SERVER_SERVICE_METHODS_ROLLOUT_WARNINGS_H
#define QVT_SERVER_SERVICE_METHODS_ROLLOUT_WARNINGS_H

#include "server/service/encode.h"
#include "server/upgrade/demand.h"
#include "server/upgrade/rollout.h"

/* Of types whose current version has too few silos for its actors. */
void rollout_warn_of_silos(struct encoder *encoder, uint32_t field, const struct registry *registry,
                           const rollout_message *rollout);

/* The same for all types of the cluster that still have silos. */
void rollout_warn_of_types(struct encoder *encoder, uint32_t field, const struct registry *registry);

/* Of a version before that has no silos, of types that cannot be compared, and of policies that keep callers of the version before from the target. */
void rollout_warn_of_start(struct encoder *encoder, uint32_t field, const struct registry *registry,
                           struct demand *demand, const rollout_message *rollout);

/* Of what the action has led to. ends_freeze: as in the command. */
void rollout_warn_of_control(struct encoder *encoder, uint32_t field, const struct registry *registry,
                             const rollout_message *rollout, int action, bool ends_freeze);

#endif
