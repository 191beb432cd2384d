#include "rpc/net/address_counts.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "rpc/net/address.h"

enum { KEY_LEN = 16, PREFIX_LEN = 8 };

struct net_address_count {
    struct net_address_count *next;
    uint8_t key[KEY_LEN];
    uint32_t open;
};

/* An IPv4 address in its IPv6 form, so that it is the same over a socket of either kind. */
static void fill_key(uint8_t key[KEY_LEN], const struct sockaddr_storage *peer)
{
    static const uint8_t mapped[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    memset(key, 0, KEY_LEN);
    if (peer->ss_family == AF_INET6) {
        const struct in6_addr *address = &((const struct sockaddr_in6 *)peer)->sin6_addr;
        memcpy(key, address, memcmp(address, mapped, sizeof(mapped)) == 0 ? KEY_LEN : PREFIX_LEN);
        return;
    }

    memcpy(key, mapped, sizeof(mapped));
    memcpy(key + sizeof(mapped), &((const struct sockaddr_in *)peer)->sin_addr, KEY_LEN - sizeof(mapped));
}

/* FNV-1a. */
static uint32_t bucket_of(const uint8_t key[KEY_LEN])
{
    uint32_t hash = 2166136261;
    for (size_t i = 0; i < KEY_LEN; i++) {
        hash = (hash ^ key[i]) * 16777619;
    }
    return (hash ^ hash >> 16) % NET_ADDRESS_COUNTS_BUCKETS;
}

/* The link that points to the address's count, or the last of its bucket. */
static struct net_address_count **find(struct net_address_counts *addresses, const uint8_t key[KEY_LEN])
{
    struct net_address_count **link = &addresses->buckets[bucket_of(key)];
    while (*link != NULL && memcmp((*link)->key, key, KEY_LEN) != 0) {
        link = &(*link)->next;
    }
    return link;
}

qvt_status net_address_counts_acquire(struct net_address_counts *addresses, const struct sockaddr_storage *peer,
                                      uint32_t max, struct net_address_count **out)
{
    uint8_t key[KEY_LEN];
    *out = NULL;
    fill_key(key, peer);
    if (max == 0 || net_address_is_loopback(peer)) {
        return QVT_OK;
    }

    struct net_address_count **link = find(addresses, key);
    if (*link == NULL) {
        *link = calloc(1, sizeof(**link));
        if (*link == NULL) {
            return QVT_NO_MEMORY;
        }
        memcpy((*link)->key, key, KEY_LEN);
    }

    if ((*link)->open >= max) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    (*link)->open++;
    *out = *link;
    return QVT_OK;
}

void net_address_counts_release(struct net_address_counts *addresses, struct net_address_count *count)
{
    if (count == NULL) {
        return;
    }
    count->open--;
    if (count->open > 0) {
        return;
    }

    struct net_address_count **link = find(addresses, count->key);
    QVT_ASSERT(*link == count);
    *link = count->next;
    free(count);
}
