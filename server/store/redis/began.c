/* store_began for Redis: since when this tracker knows that Redis has lost nothing.
 *
 * The first tracker puts a random mark into Redis, and each tracker notes when it first read that mark. A
 * flush removes the mark, so the next one differs. A new connection may lead to a replica that lacks the last writes,
 * so the time restarts then too. If the mark cannot be read, the answer is "now". */
#include <stdlib.h>
#include <string.h>

#include "server/store/redis/base.h"

/* The hash tag puts the mark into the slot of the set of clusters, which the same connection serves. */
#define MARK_KEY "{" REDIS_CLUSTERS_KEY "}:soft:began"

struct mark_read {
    struct redis_store *store;
    store_on_began on_began; /* may be NULL */
    void *data;
};

static void forget_mark(struct redis_store *store)
{
    store->mark[0] = '\0';
    store->base.began_us = store_monotonic_us(&store->base);
}

static void answer(const struct mark_read *reading)
{
    if (reading->on_began != NULL) {
        reading->on_began(reading->data, reading->store->base.began_us);
    }
}

/* The GET that follows tells the result. */
static void on_set(void *data, const redisReply *reply)
{
    (void)data;
    (void)reply;
}

static void on_mark(void *data, const redisReply *reply)
{
    struct mark_read reading = *(struct mark_read *)data;
    struct redis_store *store = reading.store;
    free(data);

    if (reply == NULL || reply->type != REDIS_REPLY_STRING || reply->len != STORE_ID_LEN) {
        forget_mark(store);
    } else if (strcmp(store->mark, reply->str) != 0) {
        forget_mark(store);
        memcpy(store->mark, reply->str, sizeof store->mark);
    }

    answer(&reading);
}

static void read_mark(const struct mark_read *given)
{
    struct redis_store *store = given->store;
    struct mark_read *reading = malloc(sizeof *reading);
    char mark[STORE_ID_LEN + 1];
    position_make_store_id(mark, store->options.entropy);

    if (reading != NULL) {
        *reading = *given;
        if (redis_conn_ask(store->conn, 0, on_set, NULL, "SET " MARK_KEY " %s NX", mark) == QVT_OK &&
            redis_conn_ask(store->conn, 0, on_mark, reading, "GET " MARK_KEY) == QVT_OK) {
            return;
        }
    }

    free(reading);
    forget_mark(store);
    answer(given);
}

void redis_restart_began(struct redis_store *store)
{
    forget_mark(store);
    read_mark(&(struct mark_read){.store = store});
}

/* In a Redis Cluster, the mark says nothing of the nodes that do not have it. */
void redis_began(struct store_log *base, store_on_began on_began, void *data)
{
    struct redis_log *log = redis_log_of(base);
    if (redis_address_equal(redis_conn_target(log->conn), redis_conn_target(log->store->conn))) {
        read_mark(&(struct mark_read){log->store, on_began, data});
    } else {
        on_began(data, store_monotonic_us(base->store));
    }
}
