#include "server/store/redis/membership.h"

bool redis_membership_is_checked(const struct redis_conn_options *options)
{
    if (options->url->kind == REDIS_SINGLE) {
        return options->nodes != NULL && options->nodes->has_redirected;
    }
    return options->url->kind == REDIS_CLUSTER;
}

/* The URL decides which cluster is the store, because a tracker that starts knows nothing else. So if the known cluster
 * is at none of its addresses, another cluster there counts as the rebuilt one. A Redis without cluster mode does not. */
static const char *check_url_node(const struct redis_conn_options *options, enum redis_source source,
                                  enum redis_membership membership)
{
    const bool knows_cluster = options->nodes->id_count > 0 || options->nodes->has_redirected;
    if (membership == REDIS_NO_CLUSTER && options->url->kind == REDIS_CLUSTER && knows_cluster) {
        return "it is not a node of a Redis Cluster; if it is the new store, restart qvtd";
    }
    if (membership == REDIS_OTHER_CLUSTER && options->nodes->id_count > 0 && source != REDIS_FROM_URL_LAST) {
        return "it belongs to another Redis Cluster";
    }
    return NULL;
}

/* If an ACL hides the ids on one side, they cannot be compared. A redirection is then enough. A guessed node must at
 * least hide its ids as the cluster does. */
static const char *check_learned_node(const struct redis_nodes *nodes, enum redis_source source,
                                      enum redis_membership membership, const redisReply *slots)
{
    const bool is_named = source == REDIS_FROM_REDIRECTION;
    const bool knows_ids = nodes->id_count > 0 && !nodes->hides_ids;

    if (membership == REDIS_NO_CLUSTER) {
        return "it is not a node of a Redis Cluster";
    }
    if (membership == REDIS_NOT_READY) {
        return slots->type == REDIS_REPLY_ERROR ? slots->str : "it has not joined a Redis Cluster";
    }
    if (membership == REDIS_OTHER_CLUSTER && (knows_ids || !is_named)) {
        return "it belongs to another Redis Cluster";
    }
    if (membership == REDIS_IDS_HIDDEN && knows_ids && !is_named) {
        return "it does not say which Redis Cluster it belongs to; allow CLUSTER SLOTS there";
    }
    return NULL;
}

/* A node that has just restarted may leave out replicas. So the known nodes stay, unless the cluster is a new one. */
static void learn_nodes(const struct redis_conn_options *options, const struct redis_address *address,
                        enum redis_membership membership, const redisReply *slots)
{
    if (membership == REDIS_OTHER_CLUSTER && options->nodes->id_count > 0) {
        log_write(options->log, LOG_WARN, "redis cluster was replaced", log_text("host", address->host),
                  log_uint("port", address->port));
        redis_nodes_replace(options->nodes, slots, address);
    } else {
        redis_nodes_add_slots(options->nodes, slots, address);
    }
}

const char *redis_membership_admit(const struct redis_conn_options *options, const struct redis_address *address,
                                   enum redis_source source, const redisReply *slots)
{
    const enum redis_membership membership = redis_nodes_compare(options->nodes, slots);
    const char *refusal;
    if (redis_source_is_url(source)) {
        refusal = check_url_node(options, source, membership);
    } else {
        refusal = check_learned_node(options->nodes, source, membership, slots);
    }

    if (refusal == NULL) {
        learn_nodes(options, address, membership, slots);
    }
    return refusal;
}
