/* The warnings about rollouts. Each function appends its warnings to the answer, as texts in `field`. */
#ifndef QVT_SERVER_API_METHODS_ROLLOUTS_ROLLOUT_WARNINGS_H
#define QVT_SERVER_API_METHODS_ROLLOUTS_ROLLOUT_WARNINGS_H

#include "server/api/encode.h"
#include "server/control/callers/demand.h"
#include "server/control/rollouts/rollout.h"

struct cluster;

/* Warns of the problems with the builds of the rollout's service, or with the versions of its types. */
void rollout_warn_of_silos(struct encoder *encoder, uint32_t field, const struct cluster *cluster,
                           const rollout_message *rollout);

/* Warns of the rollout's types whose two versions have different contract fingerprints. */
void rollout_warn_of_interfaces(struct encoder *encoder, uint32_t field, const struct mirror *mirror,
                                const rollout_message *rollout);

/* Passes on the warnings that the rollout's silos have in their labels. */
void rollout_warn_of_notes(struct encoder *encoder, uint32_t field, const struct mirror *mirror,
                           const rollout_message *rollout);

/* Warns if the previous version has no silos, if calls cannot be compared, if an interface changes, and if a policy
 * keeps callers of the previous version from the target. Names the types that the rollout leaves out. `asked` is the
 * rollout of the request. `rollout` is NULL if no type needs one. */
void rollout_warn_of_start(struct encoder *encoder, uint32_t field, const struct mirror *mirror, struct demand *demand,
                           const rollout_message *asked, const rollout_message *rollout);

/* Warns if the action overrides a freeze, or leaves a version with too few silos. A rollback names the types that it
 * leaves out. ends_freeze: as in the command. */
void rollout_warn_of_control(struct encoder *encoder, uint32_t field, const struct mirror *mirror,
                             const rollout_message *rollout, int action, bool ends_freeze);

#endif
