/* The nodes of a Redis Cluster that a tracker has learned from redirections and from CLUSTER SLOTS. Connections try them
 * if a node of the URL fails. */
#ifndef QVT_SERVER_STORE_REDIS_NODES_H
#define QVT_SERVER_STORE_REDIS_NODES_H

#include <hiredis/hiredis.h>

#include "server/store/redis/url.h"

/* Start from all zero. Any living node can redirect a connection, so a few nodes of a large cluster are enough. */
struct redis_nodes {
    struct redis_address addresses[REDIS_ADDRESSES_MAX]; /* oldest first */
    uint32_t count;
};

/* Adds the node unless it is known. If there is no room, this drops the oldest node. */
void redis_nodes_add(struct redis_nodes *nodes, const struct redis_address *node);

/* Replaces the nodes with those in a reply to CLUSTER SLOTS, unless it names none. `asked` has sent the reply. */
void redis_nodes_read_slots(struct redis_nodes *nodes, const redisReply *slots, const struct redis_address *asked);

/* Reads the node from an error such as `MOVED 3999 host:port`, which `asked` has sent. False: it names no node, and
 * *out is unchanged. */
bool redis_nodes_read_redirection(struct redis_address *out, const char *error, const struct redis_address *asked);

#endif
