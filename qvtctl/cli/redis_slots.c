#include "qvtctl/cli/redis_slots.h"

#include <string.h>

/* A range is [first slot, last slot, master, ...], and a node is [host, port, id, [name, value, ...]]. */
enum { RANGE_FIRST, RANGE_LAST, RANGE_MASTER };
enum { NODE_DETAILS = 3 };

static const char *ip_of_node(const redisReply *node)
{
    if (node->elements <= NODE_DETAILS) {
        return NULL;
    }

    const redisReply *details = node->element[NODE_DETAILS];
    for (size_t i = 0; i + 1 < details->elements; i += 2) {
        const redisReply *name = details->element[i], *value = details->element[i + 1];
        if (name->str != NULL && strcmp(name->str, "ip") == 0 && value->len > 0) {
            return value->str;
        }
    }
    return NULL;
}

const char *redis_slots_find_ip(const redisReply *slots, long slot)
{
    for (size_t i = 0; slots != NULL && i < slots->elements; i++) {
        const redisReply *range = slots->element[i];
        if (range->elements > RANGE_MASTER && range->element[RANGE_FIRST]->integer <= slot &&
            slot <= range->element[RANGE_LAST]->integer) {
            return ip_of_node(range->element[RANGE_MASTER]);
        }
    }
    return NULL;
}
