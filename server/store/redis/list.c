/* Lists the names of all clusters. They are in a set of their own, and a name is added before its cluster is created.
 *
 * A tracker lists the clusters before it serves. So the first list also checks that Redis has the commands that writes
 * will need. If Redis has no cluster yet, it also checks that Redis is durable (durability.c). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/store/redis/base.h"

struct redis_list {
    struct redis_waiter waiter;
    struct redis_store *store;
    store_on_list on_list;
    void *data;
};

static void fail_list(struct redis_list *list, qvt_status status, const char *why)
{
    qvt_error error;
    (void)qvt_error_set(&error, status, status == QVT_UNAVAILABLE ? "STORE_UNAVAILABLE" : NULL, "Redis: %s", why);
    list->on_list(list->data, status, NULL, 0, &error);
    free(list);
}

static void finish_list(struct redis_list *list, const redisReply *reply)
{
    list->store->has_listed = true;
    redis_survey(list->store);

    size_t count = reply->elements;
    const char **names = malloc((count + 1) * sizeof(char *));
    if (names == NULL) {
        fail_list(list, QVT_NO_MEMORY, "out of memory");
        return;
    }

    for (size_t i = 0; i < count; i++) {
        /* A name with a NUL is invalid. If it were cut there, it could name another cluster. */
        const redisReply *name = reply->element[i];
        names[i] = name->str == NULL || strlen(name->str) != name->len ? "" : name->str;
    }

    list->on_list(list->data, QVT_OK, names, count, NULL);
    free(names);
    free(list);
}

static void fail_by_reply(struct redis_list *list, const redisReply *reply)
{
    fail_list(list, QVT_UNAVAILABLE, redis_conn_explain(list->store->conn, reply));
}

/* `status` is the result of sending a command for the list. */
static void fail_if_unsent(struct redis_list *list, qvt_status status)
{
    if (status != QVT_OK) {
        fail_list(list, status, "it is out of reach");
    }
}

/* ---- the names ---- */

static void on_info_of_empty_redis(void *data, const redisReply *reply)
{
    static const redisReply no_names = {.type = REDIS_REPLY_ARRAY};
    struct redis_list *list = data;
    qvt_error error;
    if (reply == NULL) {
        fail_by_reply(list, reply);
        return;
    }

    redis_update_volatility(list->store, reply);
    if (redis_check_new_store(list->store, &error) == QVT_OK) {
        finish_list(list, &no_names);
    } else {
        list->on_list(list->data, error.status, NULL, 0, &error);
        free(list);
    }
}

static void on_names(void *data, const redisReply *reply)
{
    struct redis_list *list = data;
    struct redis_store *store = list->store;
    if (reply == NULL || reply->type != REDIS_REPLY_ARRAY) {
        fail_by_reply(list, reply);
    } else if (reply->elements == 0 && !store->has_listed && redis_checks_durability(store)) {
        fail_if_unsent(list, redis_conn_try(store->conn, 0, on_info_of_empty_redis, list, "INFO"));
    } else {
        finish_list(list, reply);
    }
}

/* ---- the commands that writes need ---- */

static void continue_list(struct redis_list *list);

static void fail_for_command(struct redis_list *list, const char *command, const char *needed_by, const char *words)
{
    char why[QVT_ERROR_MESSAGE_MAX];
    (void)snprintf(why, sizeof why, "it refuses the command %s, which %s needs (%.120s)", command, needed_by, words);
    fail_list(list, QVT_FAILED_PRECONDITION, why);
}

/* A proxy may treat a command in a script differently from a direct one. So this tries TIME as script.lua calls it. */
static const char TRY_TIME[] = "return redis.pcall('TIME').err or 1";

/* If the script has not run, its error says nothing about TIME. Later calls report that error. */
static void on_time_tried(void *data, const redisReply *reply)
{
    struct redis_list *list = data;
    if (reply == NULL || (reply->type == REDIS_REPLY_ERROR && !redis_is_forbidden(reply))) {
        fail_by_reply(list, reply);
    } else if (reply->type == REDIS_REPLY_STRING) {
        fail_for_command(list, "TIME", "the script of qvtd", reply->str);
    } else {
        list->store->has_time = true;
        continue_list(list);
    }
}

/* A Redis that is not the master yet has the command, although it answers with an error. */
static void on_wait_tried(void *data, const redisReply *reply)
{
    static const char *const on_replica[] = {"ERR WAIT cannot be used with", NULL};
    struct redis_list *list = data;
    if (reply != NULL && (reply->type != REDIS_REPLY_ERROR || redis_error_is(reply->str, on_replica))) {
        list->store->has_wait = true;
        continue_list(list);
    } else if (redis_is_forbidden(reply)) {
        fail_for_command(list, "WAIT", "--redis-wait", reply->str);
    } else {
        fail_by_reply(list, reply);
    }
}

static void continue_list(struct redis_list *list)
{
    const struct redis_store *store = list->store;
    struct redis_conn *conn = store->conn;
    if (!store->has_time) {
        fail_if_unsent(list, redis_conn_try(conn, 0, on_time_tried, list, "EVAL %s 1 " REDIS_CLUSTERS_KEY, TRY_TIME));
    } else if (store->options.replicas > 0 && !store->has_wait) {
        fail_if_unsent(list, redis_conn_ask(conn, 0, on_wait_tried, list, "WAIT 0 1"));
    } else {
        fail_if_unsent(list, redis_conn_ask(conn, 0, on_names, list, "SMEMBERS " REDIS_CLUSTERS_KEY));
    }
}

static void on_list_ready(struct redis_waiter *waiter, bool up)
{
    struct redis_list *list = LIST_ENTRY(waiter, struct redis_list, waiter);
    if (up) {
        continue_list(list);
    } else {
        fail_list(list, QVT_UNAVAILABLE, "it is out of reach");
    }
}

void redis_list(struct store *base, store_on_list on_list, void *data)
{
    struct redis_list *list = malloc(sizeof *list);
    if (list == NULL) {
        on_list(data, QVT_NO_MEMORY, NULL, 0, NULL);
        return;
    }
    *list = (struct redis_list){{.on_ready = on_list_ready}, redis_store_of(base), on_list, data};
    redis_conn_wait(list->store->conn, &list->waiter);
}
