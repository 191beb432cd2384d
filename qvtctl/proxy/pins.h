/* Decides which silos keep their pinned users, and which ones get the testers. Pure. */
#ifndef QVT_QVTCTL_PROXY_PINS_H
#define QVT_QVTCTL_PROXY_PINS_H

#include "qvtctl/proxy/choice.h"

/* Call this after the plan's slots, and has_slots of its servers, are set. `servers` is as for choice_fill_slots. */
void pins_plan(struct proxy_plan *plan, const struct known_routes *known, const struct choice_server *servers);

#endif
