/* Waits until a Redis replica has what the master has now (store_wait_for_replication).
 *
 * ROLE tells the master's offset in the stream of replication, and how far each Redis replica has confirmed that
 * stream. A wait takes the master's offset from its first ROLE, and asks again until enough Redis replicas have reached
 * it. A long WAIT would block appends and renewals. It would also cover only the writes of its own connection, and a
 * repeated request writes nothing. One short WAIT makes the Redis replicas confirm at once, and not within a second.
 *
 * A master that is cut off drops its replicas after a while. So the log asks for ROLE regularly, and expects a Redis
 * replica for some minutes after it last saw one. A wait fails if its time is over, or if the connection ends. */
#include <stdlib.h>

#include "base/minmax.h"
#include "server/store/redis/base.h"

#define LOOK_EVERY_US INT64_C(2000000)
#define EXPECTED_FOR_US INT64_C(300000000)

enum {
    PAUSE_MS = 20,
    WAIT_LEAST_MS = 1500,   /* a Redis replica confirms each second, even if nobody asks */
    WAIT_PATIENCE_MS = 200, /* an idle Redis ends a WAIT up to 100 ms late */
    ROLE_OFFSET = 1,        /* in the answer to ROLE */
    ROLE_REPLICAS = 2,
    REPLICA_OFFSET = 2 /* in each of its replicas */
};

struct replication_wait {
    struct list link; /* in redis_replication.waits */
    store_on_replicated on_replicated;
    void *data;
    uint64_t until_ms;
    int64_t connected_us; /* identifies the connection on which the wait began */
    int64_t offset;       /* the offset that Redis replicas must reach; -1: not known yet */
    bool is_asked;        /* a ROLE was sent after the wait began */
    bool is_replicated;
};

static bool is_master(const redisReply *role)
{
    return role != NULL && role->type == REDIS_REPLY_ARRAY && role->elements == ROLE_REPLICAS + 1 &&
           role->element[ROLE_REPLICAS]->type == REDIS_REPLY_ARRAY;
}

static uint32_t count_replicas(const redisReply *role, int64_t offset)
{
    const redisReply *replicas = role->element[ROLE_REPLICAS];
    uint32_t count = 0;
    for (size_t i = 0; i < replicas->elements; i++) {
        const redisReply *replica = replicas->element[i];
        if (replica->elements > REPLICA_OFFSET && redis_reply_int(replica->element[REPLICA_OFFSET]) >= offset) {
            count++;
        }
    }
    return count;
}

static uint32_t count_wanted_replicas(const struct redis_log *log)
{
    const bool expects_one = store_monotonic_us(log->base.store) < log->replication.expected_until_us;
    if (log->replication.is_refused) {
        return 0;
    }
    if (log->store->options.replicas > 0) {
        return log->store->options.replicas;
    }
    return expects_one ? 1 : 0;
}

static void record_role(struct redis_log *log, const redisReply *role)
{
    if (is_master(role) && role->element[ROLE_REPLICAS]->elements > 0) {
        log->replication.expected_until_us = store_monotonic_us(log->base.store) + EXPECTED_FOR_US;
    } else if (redis_is_forbidden(role)) {
        log->replication.is_refused = true;
        if (!log->store->warned_role) {
            log->store->warned_role = true;
            log_write(log->store->options.log, LOG_WARN, "decisions do not wait for redis replicas",
                      log_text("why", role->str));
        }
    }
}

/* Returns whether the wait is over, and sets wait->is_replicated. */
static bool check_replica_progress(const struct redis_log *log, struct replication_wait *wait, const redisReply *role)
{
    if (wait->connected_us != log->base.connected_us) {
        return true;
    }
    if (!is_master(role)) {
        wait->is_replicated = count_wanted_replicas(log) == 0;
        return true;
    }

    if (wait->offset < 0) {
        wait->offset = redis_reply_int(role->element[ROLE_OFFSET]);
    }
    wait->is_replicated = count_replicas(role, wait->offset) >= count_wanted_replicas(log);
    return wait->is_replicated || uv_now(log->store->options.loop) >= wait->until_ms;
}

static void answer_waits(struct list *waits)
{
    qvt_error error;
    (void)qvt_error_set(&error, QVT_UNAVAILABLE, "UNCERTAIN",
                        "the decision is in force, but too few Redis replicas have confirmed it, so a fail-over may "
                        "lose it; repeating it with its request_id is safe, also through another tracker");

    while (!list_is_empty(waits)) {
        struct replication_wait *wait = LIST_ENTRY(waits->next, struct replication_wait, link);
        list_remove(&wait->link);
        wait->on_replicated(wait->data, wait->is_replicated ? NULL : &error);
        free(wait);
    }
}

static void ask_role(struct redis_log *log);

static void on_pause_over(uv_timer_t *timer)
{
    ask_role(timer->data);
}

/* The next ROLE shows the result, even if Redis refuses WAIT. */
static void on_waited(void *data, const redisReply *reply)
{
    (void)data;
    (void)reply;
}

static void on_role(void *data, const redisReply *role)
{
    struct redis_log *log = data;
    struct list *waits = &log->replication.waits;
    struct list over;
    bool has_new_wait = false;
    list_init(&over);

    log->replication.is_asking = false;
    record_role(log, role);

    for (struct list *node = waits->next; node != waits;) {
        struct replication_wait *wait = LIST_ENTRY(node, struct replication_wait, link);
        const bool is_new = wait->offset < 0;
        node = node->next;
        if (wait->is_asked && check_replica_progress(log, wait, role)) {
            list_remove(&wait->link);
            list_push_back(&over, &wait->link);
        } else {
            has_new_wait |= is_new;
        }
    }

    if (has_new_wait && count_wanted_replicas(log) > 0) {
        (void)!redis_conn_try(log->leases, WAIT_PATIENCE_MS, on_waited, NULL, "WAIT %u %d", count_wanted_replicas(log),
                              PAUSE_MS);
    }
    if (!list_is_empty(waits)) {
        (void)uv_timer_start(&log->replication.pause, on_pause_over, has_new_wait ? 0 : PAUSE_MS, 0);
    }

    answer_waits(&over);
}

static void ask_role(struct redis_log *log)
{
    struct redis_replication *replication = &log->replication;
    if (replication->is_asking) {
        return;
    }

    replication->is_asking = true;
    replication->asked_us = store_monotonic_us(log->base.store);
    for (struct list *node = replication->waits.next; node != &replication->waits; node = node->next) {
        LIST_ENTRY(node, struct replication_wait, link)->is_asked = true;
    }

    if (redis_conn_try(log->leases, WAIT_PATIENCE_MS, on_role, log, "ROLE") != QVT_OK) {
        on_role(log, NULL);
    }
}

static bool may_want_replicas(const struct redis_log *log)
{
    const struct store_redis_options *options = &log->store->options;
    return (options->waits_for_replica || options->replicas > 0) && !log->replication.is_refused;
}

void redis_replication_poll(struct redis_log *log)
{
    if (may_want_replicas(log) && store_monotonic_us(log->base.store) - log->replication.asked_us >= LOOK_EVERY_US) {
        ask_role(log);
    }
}

void redis_replication_forget(struct redis_log *log)
{
    log->replication.asked_us = 0;
    log->replication.expected_until_us = 0;
    log->replication.is_refused = false;
}

void redis_wait_for_replicas(struct store_log *base, store_on_replicated on_replicated, void *data)
{
    static const qvt_error no_memory = {.status = QVT_NO_MEMORY, .message = "the store is out of memory"};
    struct redis_log *log = redis_log_of(base);
    const struct store_redis_options *options = &log->store->options;
    if (!may_want_replicas(log)) {
        on_replicated(data, NULL);
        return;
    }

    struct replication_wait *wait = malloc(sizeof *wait);
    if (wait == NULL) {
        on_replicated(data, &no_memory);
        return;
    }

    *wait = (struct replication_wait){
        .on_replicated = on_replicated,
        .data = data,
        .until_ms = uv_now(options->loop) + max_u32(options->timeout_ms, WAIT_LEAST_MS),
        .connected_us = base->connected_us,
        .offset = -1,
    };
    list_push_back(&log->replication.waits, &wait->link);
    ask_role(log);
}
