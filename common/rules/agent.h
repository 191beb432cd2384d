/* What trackers and agents agree on. An agent registers programs that run without it, such as containers. So if the
 * heartbeats of its silos end, the programs most likely still serve. */
#ifndef QVT_RULES_AGENT_H
#define QVT_RULES_AGENT_H

#include <stdint.h>

/* Each silo of an agent has this label. Its value tells the agents of a cluster apart. */
#define AGENT_LABEL "qvt/agent"

/* Such a silo expires this long after the end of its lease, and is suspect until then. An expiry would end its drain,
 * and with it the pins of its users. This time is longer than a drain with pins. */
#define AGENT_AWAITED_US INT64_C(3600000000)

#endif
