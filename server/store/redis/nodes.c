#include "server/store/redis/nodes.h"

#include <stdlib.h>
#include <string.h>

#include "qvt/slice.h"

void redis_nodes_add(struct redis_nodes *nodes, const struct redis_address *node)
{
    for (uint32_t i = 0; i < nodes->count; i++) {
        if (redis_address_equal(&nodes->addresses[i], node)) {
            return;
        }
    }

    if (nodes->count == REDIS_ADDRESSES_MAX) {
        nodes->count--;
        memmove(nodes->addresses, nodes->addresses + 1, nodes->count * sizeof *node);
    }
    nodes->addresses[nodes->count++] = *node;
}

/* If Redis does not know the host, it writes ? or nothing. The host is then the one that was asked. */
static bool make_address(struct redis_address *out, qvt_slice host, long long port, const struct redis_address *asked)
{
    if (host.len >= REDIS_HOST_MAX || port <= 0 || port > UINT16_MAX) {
        return false;
    }

    *out = *asked;
    out->port = (uint16_t)port;
    if (host.len > 0 && !qvt_slice_equal(host, qvt_slice_text("?"))) {
        memcpy(out->host, host.data, host.len);
        out->host[host.len] = '\0';
    }
    return true;
}

/* A range is [first slot, last slot, node, ...], and a node is [host, port, ...]. */
enum { RANGE_FIRST_NODE = 2, NODE_HOST = 0, NODE_PORT = 1 };

static void add_nodes_of_range(struct redis_nodes *nodes, const redisReply *range, const struct redis_address *asked)
{
    for (size_t i = RANGE_FIRST_NODE; i < range->elements; i++) {
        const redisReply *node = range->element[i];
        if (node->elements <= NODE_PORT) {
            continue;
        }

        struct redis_address address;
        const redisReply *host = node->element[NODE_HOST];
        if (make_address(&address, qvt_slice_make(host->str, host->len), node->element[NODE_PORT]->integer, asked)) {
            redis_nodes_add(nodes, &address);
        }
    }
}

void redis_nodes_read_slots(struct redis_nodes *nodes, const redisReply *slots, const struct redis_address *asked)
{
    struct redis_nodes named = {.count = 0};
    for (size_t i = 0; i < slots->elements; i++) {
        add_nodes_of_range(&named, slots->element[i], asked);
    }

    if (named.count > 0) {
        *nodes = named;
    }
}

bool redis_nodes_read_redirection(struct redis_address *out, const char *error, const struct redis_address *asked)
{
    const char *slot = strchr(error, ' ');
    if (slot == NULL) {
        return false;
    }
    const char *blank = strchr(slot + 1, ' ');
    if (blank == NULL) {
        return false;
    }
    const char *host = blank + 1;
    const char *colon = strrchr(host, ':');
    if (colon == NULL) {
        return false;
    }

    return make_address(out, qvt_slice_make(host, (size_t)(colon - host)), strtoll(colon + 1, NULL, 10), asked);
}
