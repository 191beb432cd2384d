/* How many connections each address has open. An IPv6 address counts as its /64, which is what one host is given.
 * Loopback is not counted. */
#ifndef QVT_RPC_NET_ADDRESS_COUNTS_H
#define QVT_RPC_NET_ADDRESS_COUNTS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "qvt/status.h"

enum { NET_ADDRESS_COUNTS_BUCKETS = 1024 };

struct net_address_count;

/* Start from zeroed memory. Invariant: every count in it is above 0. */
struct net_address_counts {
    struct net_address_count *buckets[NET_ADDRESS_COUNTS_BUCKETS];
};

/* Counts a new connection of the peer. Give *out back when it is closed; NULL: it is not counted. RESOURCE_EXHAUSTED if
 * the address has max connections already, NO_MEMORY. */
QVT_MUST_CHECK qvt_status net_address_counts_acquire(struct net_address_counts *addresses,
                                                     const struct sockaddr_storage *peer, uint32_t max,
                                                     struct net_address_count **out);

/* Subtracts a closed connection from the count. NULL is fine. */
void net_address_counts_release(struct net_address_counts *addresses, struct net_address_count *count);

#endif
