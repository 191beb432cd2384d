/* Reads the answer of a Redis Cluster to CLUSTER SLOTS. */
#ifndef QVT_QVTCTL_CLI_REDIS_SLOTS_H
#define QVT_QVTCTL_CLI_REDIS_SLOTS_H

#include "qvtctl/cli/redis_link.h"

/* Returns the IP address of the slot's master. Redis gives it in the node's details if it prefers host names. The text
 * lives in `slots`. NULL: the answer is NULL or an error, or it has no such address. */
const char *redis_slots_find_ip(const redisReply *slots, long slot);

#endif
