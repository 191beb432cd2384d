/* The leases of a cluster, which Redis keeps in a sorted set.
 *
 * The renewals of one turn of the loop go out as one call of the script. Other replicas renew leases too, so a lease
 * is looked up when half of it has passed without a renewal here. lease_views.h keeps what is known.
 *
 * If Redis does not answer or refuses, renewals and questions for lapsed leases end with UNAVAILABLE. A failed
 * lookup is repeated later. A lease whose drop failed lapses, and is dropped then. */
#include <stdlib.h>

#include "server/store/redis/base.h"

enum { BATCH_MOST = 500, LOOKUP_MOST = 1000 };
#define LOOKUP_AGAIN_US INT64_C(900000)

int64_t redis_now_us(const struct redis_store *store)
{
    if (!store->clock_known) {
        return clock_wall_us(store->base.clock);
    }
    return clock_monotonic_us(store->base.clock) + store->ahead_us;
}

/* ---- renewals ---- */

struct redis_renewals {
    struct redis_call call;
    size_t count;
    struct {
        struct store_lease lease;
        store_on_renew on_renew;
        void *data;
    } items[BATCH_MOST];
};

static void on_prepare(uv_prepare_t *prepare);

void redis_update_refusal(struct redis_log *log)
{
    memcpy(log->base.refusal, redis_conn_refusal(log->leases), sizeof log->base.refusal);
}

/* The answer has a 1 for each lease that was found. */
static void on_renewed(struct redis_call *call, enum redis_result result, const redisReply *reply, const char *why)
{
    const struct redis_renewals *renewals = (const struct redis_renewals *)(const void *)call;
    struct redis_log *log = call->log;
    (void)why;
    redis_update_refusal(log);

    const redisReply *found = NULL;
    if (result == REDIS_ANSWERED && reply->elements > ANSWER_MORE) {
        found = reply->element[ANSWER_MORE];
    }
    bool answered = false;
    if (found != NULL && found->len == renewals->count) {
        answered = redis_answer_head(reply, &log->base.renewed_at) == QVT_OK;
    }

    log->renewing = false;
    if (log->renewals != NULL && !log->closing) {
        (void)uv_prepare_start(&log->store->flush, on_prepare);
    }

    for (size_t i = 0; i < renewals->count; i++) {
        const struct store_lease *lease = &renewals->items[i].lease;
        bool renewed = answered && found->str[i] == '1';
        if (renewed) {
            int64_t now_us = redis_reply_int(reply->element[ANSWER_NOW]);
            lease_views_set_end(&log->views, lease->incarnation, now_us + (int64_t)lease->ttl_ms * 1000);
        }
        renewals->items[i].on_renew(renewals->items[i].data, answered ? QVT_OK : QVT_UNAVAILABLE,
                                    renewed ? lease->ttl_ms : 0);
    }
}

void redis_renew_flush(struct redis_log *log)
{
    struct redis_renewals *renewals = log->renewals;
    log->renewals = NULL;
    if (renewals != NULL) {
        log->renewing = true;
        redis_call_start(&renewals->call);
    }
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct redis_store *store = prepare->data;
    (void)uv_prepare_stop(prepare);
    for (struct list *node = store->logs.next; node != &store->logs;) {
        struct redis_log *log = LIST_ENTRY(node, struct redis_log, link);
        node = node->next;
        if (!log->renewing) {
            redis_renew_flush(log);
        }
    }
}

static void renew(struct store_log *base, const struct store_lease *lease, store_on_renew on_renew, void *data)
{
    struct redis_log *log = redis_log_of(base);
    if (log->renewals != NULL && log->renewals->count == BATCH_MOST) {
        redis_renew_flush(log);
    }

    if (!redis_conn_is_up(log->leases) && !redis_conn_is_moving(log->leases)) {
        on_renew(data, QVT_UNAVAILABLE, 0);
        return;
    }

    if (log->renewals == NULL) {
        log->renewals = redis_call_new(sizeof *log->renewals, log, "renew", on_renewed);
    }
    struct redis_renewals *renewals = log->renewals;
    if (renewals == NULL) {
        on_renew(data, QVT_NO_MEMORY, 0);
        return;
    }

    redis_command_uint(&renewals->call.command, lease->incarnation);
    redis_command_uint(&renewals->call.command, lease->ttl_ms);
    renewals->items[renewals->count].lease = *lease;
    renewals->items[renewals->count].on_renew = on_renew;
    renewals->items[renewals->count++].data = data;

    (void)uv_prepare_start(&log->store->flush, on_prepare);
}

/* ---- looking leases up ---- */

struct lookup {
    struct redis_call call;
    size_t count;
    uint64_t incarnations[LOOKUP_MOST];
};

/* If Redis is at the same head as this replica, it has given a full lease to each of these silos that had none. */
static void on_looked_up(struct redis_call *call, enum redis_result result, const redisReply *reply, const char *why)
{
    const struct lookup *lookup = (const struct lookup *)(const void *)call;
    struct redis_log *log = call->log;
    (void)why;
    log->refreshing = false;
    if (result != REDIS_ANSWERED || !redis_answer_is(reply, "ok") || reply->elements <= ANSWER_MORE + 1) {
        return;
    }

    const redisReply *ends = reply->element[ANSWER_MORE + 1];
    for (size_t i = 0; i < lookup->count && i < ends->elements; i++) {
        if (ends->element[i]->type == REDIS_REPLY_STRING && ends->element[i]->len > 0) {
            lease_views_set_end(&log->views, lookup->incarnations[i], (int64_t)strtod(ends->element[i]->str, NULL));
        }
    }

    if (lookup->count == LOOKUP_MOST) {
        redis_leases_refresh(log);
    }
}

void redis_leases_refresh(struct redis_log *log)
{
    uint64_t due[LOOKUP_MOST];
    if (log->refreshing || !log->follows || log->closing) {
        return;
    }

    size_t count = lease_views_pick_due(&log->views, redis_now_us(log->store), LOOKUP_AGAIN_US, due, LOOKUP_MOST);
    if (count == 0) {
        return;
    }

    struct lookup *lookup = redis_call_new(sizeof *lookup, log, "look", on_looked_up);
    if (lookup == NULL) {
        return;
    }

    lookup->count = count;
    memcpy(lookup->incarnations, due, count * sizeof due[0]);
    redis_command_head(&lookup->call.command, &log->head);
    for (size_t i = 0; i < lookup->count; i++) {
        redis_command_uint(&lookup->call.command, lookup->incarnations[i]);
        redis_command_uint(&lookup->call.command, lease_views_ttl_ms(&log->views, lookup->incarnations[i]));
    }

    log->refreshing = true;
    redis_call_start(&lookup->call);
}

/* ---- lapsed ---- */

struct lapsed_call {
    struct redis_call call;
    store_on_lapsed on_lapsed;
    void *data;
};

static void on_lapsed(struct redis_call *call, enum redis_result result, const redisReply *reply, const char *why)
{
    const struct lapsed_call *lapsed_call = (const struct lapsed_call *)(const void *)call;
    (void)why;
    if (result != REDIS_ANSWERED || reply->elements <= ANSWER_MORE) {
        lapsed_call->on_lapsed(lapsed_call->data, QVT_UNAVAILABLE, NULL, 0);
        return;
    }

    const redisReply *over = reply->element[ANSWER_MORE];
    uint64_t *incarnations = malloc((over->elements + 1) * sizeof *incarnations);
    if (incarnations == NULL) {
        lapsed_call->on_lapsed(lapsed_call->data, QVT_NO_MEMORY, NULL, 0);
        return;
    }
    for (size_t i = 0; i < over->elements; i++) {
        incarnations[i] = strtoull(over->element[i]->str, NULL, 10);
    }

    redis_update_next_lapse(call->log, reply);
    lapsed_call->on_lapsed(lapsed_call->data, QVT_OK, incarnations, over->elements);
    free(incarnations);
}

static void ask_for_lapsed_leases(struct store_log *base, size_t max, store_on_lapsed callback, void *data)
{
    struct redis_log *log = redis_log_of(base);
    struct lapsed_call *lapsed_call = redis_call_new(sizeof *lapsed_call, log, "lapsed", on_lapsed);
    if (lapsed_call == NULL) {
        callback(data, QVT_NO_MEMORY, NULL, 0);
        return;
    }

    redis_command_uint(&lapsed_call->call.command, max);
    lapsed_call->on_lapsed = callback;
    lapsed_call->data = data;

    /* Even if this call fails, the next answer of the script tells the next lapse. */
    log->next_lapse_us = INT64_MAX;
    redis_call_start(&lapsed_call->call);
}

static int64_t next_lapse_us(const struct store_log *base)
{
    const struct redis_log *log = (const struct redis_log *)(const void *)base;
    bool is_known = redis_conn_is_up(log->leases) && log->next_lapse_us != INT64_MAX;
    return is_known ? log->next_lapse_us - log->store->ahead_us : INT64_MAX;
}

static uint32_t remaining_ms(const struct store_log *base, uint64_t incarnation)
{
    const struct redis_log *log = (const struct redis_log *)(const void *)base;
    return lease_views_remaining_ms(&log->views, incarnation, redis_now_us(log->store));
}

static size_t count_leases(const struct store_log *base)
{
    return ((const struct redis_log *)(const void *)base)->views.table.count;
}

/* ---- dropping ---- */

static void on_dropped(struct redis_call *call, enum redis_result result, const redisReply *reply, const char *why)
{
    (void)call;
    (void)result;
    (void)reply;
    (void)why;
}

static void drop(struct store_log *base, const uint64_t *incarnations, size_t count)
{
    struct redis_log *log = redis_log_of(base);
    struct redis_call *call = redis_call_new(sizeof *call, log, "drop", on_dropped);
    if (call == NULL) {
        return;
    }

    redis_command_head(&call->command, &log->head);
    for (size_t i = 0; i < count; i++) {
        redis_command_uint(&call->command, incarnations[i]);
    }
    redis_call_start(call);
}

const struct store_lease_ops redis_lease_ops = {
    .renew = renew,
    .drop = drop,
    .lapsed = ask_for_lapsed_leases,
    .next_lapse_us = next_lapse_us,
    .remaining_ms = remaining_ms,
    .count = count_leases,
};
