/* Says which silos have lost their pinned users to the last step of a rollout. */
#ifndef QVT_SERVER_MIRROR_ROLLOUTS_ENDED_PINS_H
#define QVT_SERVER_MIRROR_ROLLOUTS_ENDED_PINS_H

#include "server/mirror/registry.h"

/* Whether the last rollout of the silo's service has ended the silo's pins. For an old silo, that lasts beyond the
 * rollout, unless the target loses its place. The target's own pins end while a control needs users. */
bool registry_rollout_ends_pins(const struct registry *registry, const struct registry_silo *silo);

#endif
