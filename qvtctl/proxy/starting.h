/* Decides which silos are starting, and which closed silos serve in their place. Pure.
 *
 * A program may open its port long before it answers. So a silo is `new` until it first passes the proxy's check, and
 * at most for SILO_START_MAX_US. A new silo is `starting` if another server can take its visitors. */
#ifndef QVT_QVTCTL_PROXY_STARTING_H
#define QVT_QVTCTL_PROXY_STARTING_H

#include "qvtctl/proxy/choice.h"
#include "qvtctl/proxy/roster.h"
#include "rules/guard/start.h"

/* `entry` is that of the silo's server, or NULL. now_ms is by the roster's clock, and wall_us counts from 1970. */
bool starting_is_new(const struct known_silo *silo, const struct roster_entry *entry, int64_t now_ms, int64_t wall_us);

/* Whether some open silo is new, and no open silo passes, except for last resorts. A closed silo should then go on
 * serving. */
bool starting_needs_stand_in(const struct choice_server *servers, uint16_t count);

/* Sets is_starting and stands_in for the servers, and tells the plan how the checks stand. The servers are in the order
 * of the plan's. Call this before choice_fill_slots. */
void starting_mark_servers(struct proxy_plan *plan, struct choice_server *servers);

#endif
