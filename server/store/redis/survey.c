/* Asks Redis every few seconds whether it would take an append, whether it is durable, and which nodes its cluster has.
 * So a tracker knows that before a write or a node fails. If a question gets no answer, the next survey asks it again. */
#include <stdio.h>
#include <string.h>

#include "server/store/redis/base.h"
#include "server/store/redis/script.h"

enum { SURVEY_EVERY_MS = 2500 };

/* The hash tag puts the key into the slot of the set of clusters, which the same connection serves. */
#define ABSENT_KEY "{" REDIS_CLUSTERS_KEY "}:soft:absent"

/* If the script has not run, the error says nothing about appends. For example, an ACL may forbid only its key. */
static void on_append_tried(void *data, const redisReply *reply)
{
    struct redis_store *store = data;
    if (reply == NULL) {
        return;
    }

    store->base.append_refusal[0] = '\0';
    if (reply->type == REDIS_REPLY_ERROR && strstr(reply->str, REDIS_TRIED) != NULL) {
        (void)snprintf(store->base.append_refusal, STORE_REFUSAL_MAX, "%s", redis_conn_refusal(store->conn));
        store->next_survey_ms = 0; /* so that a repair shows soon */
        redis_conn_handle_error(store->conn, reply->str);
    }
}

static void try_append(struct redis_store *store)
{
    const char *cluster = "";
    if (!list_is_empty(&store->logs)) {
        cluster = LIST_ENTRY(store->logs.next, struct redis_log, link)->name;
    }

    (void)!redis_conn_ask(store->conn, 0, on_append_tried, store, "EVAL %b 1 " ABSENT_KEY " %s", redis_try_append,
                          redis_try_append_len, cluster);
}

static void on_slots(void *data, const redisReply *reply)
{
    struct redis_store *store = data;
    if (reply != NULL) {
        redis_nodes_replace(&store->nodes, reply, redis_conn_target(store->conn));
    }
}

void redis_survey(struct redis_store *store)
{
    const uint64_t now_ms = uv_now(store->options.loop);
    if (now_ms < store->next_survey_ms) {
        return;
    }
    store->next_survey_ms = now_ms + SURVEY_EVERY_MS;

    if (store->options.url.kind == REDIS_CLUSTER) {
        (void)!redis_conn_try(store->conn, 0, on_slots, store, "CLUSTER SLOTS");
    }
    if (redis_checks_durability(store)) {
        (void)!redis_conn_try(store->conn, 0, redis_update_volatility, store, "INFO");
    }
    try_append(store);
}
