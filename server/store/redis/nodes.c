/* Reads the nodes of a Redis Cluster from its replies.
 *
 * CLUSTER SLOTS gives addresses and ids, and a redirection gives one address. Malformed parts of a reply are skipped. */
#include "server/store/redis/nodes.h"

#include <stdlib.h>
#include <string.h>

#include "base/text_hash.h"
#include "qvt/slice.h"
#include "server/store/redis/errors.h"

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

static bool has_id(const struct redis_nodes *nodes, uint64_t id)
{
    for (uint32_t i = 0; i < nodes->id_count; i++) {
        if (nodes->ids[i] == id) {
            return true;
        }
    }
    return false;
}

static void add_id(struct redis_nodes *nodes, uint64_t id)
{
    if (has_id(nodes, id)) {
        return;
    }

    if (nodes->id_count == REDIS_NODE_IDS_MAX) {
        nodes->id_count--;
        memmove(nodes->ids, nodes->ids + 1, nodes->id_count * sizeof id);
    }
    nodes->ids[nodes->id_count++] = id;
}

static bool is_unknown_host(qvt_slice host)
{
    return qvt_slice_equal(host, qvt_slice_text("?"));
}

/* An empty host means the one that was asked. An unknown host may be any machine, and becomes "". */
static bool make_address(struct redis_address *out, qvt_slice host, long long port, const struct redis_address *asked)
{
    if (host.len >= REDIS_HOST_MAX || port <= 0 || port > UINT16_MAX) {
        return false;
    }

    *out = *asked;
    out->port = (uint16_t)port;
    if (is_unknown_host(host)) {
        out->host[0] = '\0';
    } else if (host.len > 0) {
        memcpy(out->host, host.data, host.len);
        out->host[host.len] = '\0';
    }
    return true;
}

/* ---- replies to CLUSTER SLOTS ---- */

/* A range is [first slot, last slot, node, ...], and a node is [host, port, id, [name, value, ...]]. */
enum { RANGE_FIRST_NODE = 2 };
enum { NODE_HOST, NODE_PORT, NODE_ID, NODE_DETAILS };

/* Empty if the array has no such element. */
static qvt_slice text_at(const redisReply *array, size_t index)
{
    if (index >= array->elements) {
        return qvt_slice_text("");
    }
    return qvt_slice_make(array->element[index]->str, array->element[index]->len);
}

static bool read_id(uint64_t *out, const redisReply *node)
{
    const qvt_slice id = text_at(node, NODE_ID);
    if (id.len == 0) {
        return false;
    }

    *out = text_hash((const char *)id.data, id.len);
    return true;
}

/* If Redis prefers host names and a node has none, the node's details have its IP address. */
static qvt_slice read_host(const redisReply *node)
{
    const qvt_slice host = text_at(node, NODE_HOST);
    if (!is_unknown_host(host) || node->elements <= NODE_DETAILS) {
        return host;
    }

    const redisReply *details = node->element[NODE_DETAILS];
    for (size_t i = 0; i + 1 < details->elements; i += 2) {
        if (qvt_slice_equal(text_at(details, i), qvt_slice_text("ip"))) {
            return text_at(details, i + 1);
        }
    }
    return host;
}

static void add_node(struct redis_nodes *nodes, const redisReply *node, const struct redis_address *asked)
{
    if (node->elements <= NODE_PORT) {
        return;
    }

    struct redis_address address;
    if (make_address(&address, read_host(node), node->element[NODE_PORT]->integer, asked) && address.host[0] != '\0') {
        redis_nodes_add(nodes, &address);
    }

    uint64_t id;
    if (read_id(&id, node)) {
        add_id(nodes, id);
    }
}

void redis_nodes_add_slots(struct redis_nodes *nodes, const redisReply *slots, const struct redis_address *asked)
{
    const enum redis_membership membership = redis_nodes_compare(nodes, slots);
    if (membership == REDIS_NOT_READY) {
        return;
    }
    nodes->hides_ids = membership == REDIS_IDS_HIDDEN;

    for (size_t i = 0; i < slots->elements; i++) {
        const redisReply *range = slots->element[i];
        for (size_t j = RANGE_FIRST_NODE; j < range->elements; j++) {
            add_node(nodes, range->element[j], asked);
        }
    }
}

void redis_nodes_replace(struct redis_nodes *nodes, const redisReply *slots, const struct redis_address *asked)
{
    if (slots->elements > 0) {
        nodes->count = 0;
        nodes->id_count = 0;
    }
    redis_nodes_add_slots(nodes, slots, asked);
}

static enum redis_membership membership_of_error(const redisReply *error)
{
    if (strstr(error->str, "cluster support disabled") != NULL) {
        return REDIS_NO_CLUSTER;
    }
    return redis_is_forbidden(error) ? REDIS_IDS_HIDDEN : REDIS_NOT_READY;
}

enum redis_membership redis_nodes_compare(const struct redis_nodes *nodes, const redisReply *slots)
{
    if (slots->type == REDIS_REPLY_ERROR) {
        return membership_of_error(slots);
    }
    if (slots->elements == 0) {
        return REDIS_NOT_READY;
    }

    enum redis_membership membership = REDIS_IDS_HIDDEN;
    for (size_t i = 0; i < slots->elements; i++) {
        const redisReply *range = slots->element[i];
        for (size_t j = RANGE_FIRST_NODE; j < range->elements; j++) {
            uint64_t id;
            if (!read_id(&id, range->element[j])) {
                continue;
            }
            if (has_id(nodes, id)) {
                return REDIS_SAME_CLUSTER;
            }
            membership = REDIS_OTHER_CLUSTER;
        }
    }
    return membership;
}

/* ---- redirections ---- */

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

bool redis_nodes_guess_host(struct redis_address *node, uint32_t *turn, const struct redis_nodes *nodes,
                            const struct redis_url *url, const struct redis_address *asked)
{
    struct redis_address same_host = *asked;
    same_host.port = node->port;

    const uint32_t choices = nodes->count + url->count + 1;
    for (uint32_t tried = 0; tried < choices; tried++) {
        const uint32_t index = (*turn)++ % choices;
        const struct redis_address *choice = &same_host;
        if (index < nodes->count) {
            choice = &nodes->addresses[index];
        } else if (index < nodes->count + url->count) {
            choice = &url->addresses[index - nodes->count];
        }

        if (choice->port == node->port && !redis_address_equal(choice, asked)) {
            *node = *choice;
            return true;
        }
    }
    return false;
}
