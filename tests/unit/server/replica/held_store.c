#include "tests/unit/server/replica/held_store.h"

#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "server/store/local.h"
#include "tests/support/suite.h"

struct news {
    struct list link;
    struct change *change;
};

struct held_log {
    struct store_log base;
    struct held_store *held;
    struct store_log *inner;
    struct list news;
    const struct store_append *append;
    store_on_append on_append;
    void *data;
};

static struct held_log *as_held(struct store_log *log)
{
    return (struct held_log *)(void *)log;
}

static void on_changes(void *data, struct change *const *changes, size_t count)
{
    struct held_log *log = data;
    for (size_t i = 0; i < count; i++) {
        struct news *news = malloc(sizeof *news);
        CU_ASSERT_PTR_NOT_NULL_FATAL(news);
        news->change = change_ref(changes[i]);
        list_push_back(&log->news, &news->link);
    }
    while (!log->held->holding && held_store_tell(log->held)) {}
}

bool held_store_tell(struct held_store *held)
{
    struct held_log *log = held->log;
    if (list_is_empty(&log->news)) {
        return false;
    }
    struct news *news = LIST_ENTRY(log->news.next, struct news, link);
    list_remove(&news->link);
    log->base.on_changes(log->base.on_changes_data, &news->change, 1);
    change_unref(news->change);
    free(news);
    return true;
}

void held_store_replace(struct held_store *held, struct store *inner)
{
    struct held_log *log = held->log;
    store_close_log(log->inner);
    EXPECT_EQUAL_FATAL(store_open_log(inner, "default", on_changes, log, &log->inner), QVT_OK);
    log->base.leases = log->inner->leases;
    held->inner = inner;
}

static void close_held(struct store *store, void (*on_closed)(void *data), void *data)
{
    (void)store;
    if (on_closed != NULL) {
        on_closed(data);
    }
}

static void list_inner(struct store *store, store_on_list on_list, void *data)
{
    store_list(((struct held_store *)(void *)store)->inner, on_list, data);
}

static qvt_status open_log(struct store *store, const char *name, struct store_log **out)
{
    struct held_store *held = (struct held_store *)(void *)store;
    struct held_log *log = calloc(1, sizeof *log);
    CU_ASSERT_PTR_NOT_NULL_FATAL(log);
    EXPECT_EQUAL_FATAL(store_open_log(held->inner, name, on_changes, log, &log->inner), QVT_OK);
    list_init(&log->news);
    log->held = held;
    log->base.store = store;
    log->base.leases = log->inner->leases;
    held->log = log;
    *out = &log->base;
    return QVT_OK;
}

static void close_log(struct store_log *base)
{
    struct held_log *log = as_held(base);
    while (!list_is_empty(&log->news)) {
        struct news *news = LIST_ENTRY(log->news.next, struct news, link);
        list_remove(&news->link);
        change_unref(news->change);
        free(news);
    }
    store_close_log(log->inner);
    log->held->log = NULL;
    free(log);
}

static struct position rename_head(const struct held_store *held, struct position head)
{
    if (held->store_id != NULL) {
        memcpy(head.store_id, held->store_id, sizeof head.store_id);
    }
    return head;
}

struct pending_load {
    const struct held_store *held;
    store_on_load on_load;
    void *data;
};

/* The memory store calls this before store_load returns. */
static void close_history(void *data, qvt_status status, const struct store_snapshot *snapshot, const qvt_error *error)
{
    const struct pending_load *load = data;
    struct store_snapshot closed = *snapshot;
    closed.closed = snapshot->history;
    closed.closed_count = snapshot->history_count;
    closed.history_count = 0;
    closed.head = rename_head(load->held, snapshot->head);
    load->on_load(load->data, status, &closed, error);
}

static void load(struct store_log *base, store_on_load on_load, void *data)
{
    if (as_held(base)->held->loads_fail) {
        on_load(data, QVT_UNAVAILABLE, NULL, NULL);
    } else if (as_held(base)->held->emptied) {
        static const struct store_snapshot nothing = {.head = {.revision = 0}};
        on_load(data, QVT_OK, &nothing, NULL);
    } else if (as_held(base)->held->has_failed_over) {
        store_load(as_held(base)->inner, close_history, &(struct pending_load){as_held(base)->held, on_load, data});
    } else {
        store_load(as_held(base)->inner, on_load, data);
    }
}

static void append_held(struct store_log *base, const struct store_append *append, store_on_append on_append,
                        void *data)
{
    struct held_log *log = as_held(base);
    CU_ASSERT_PTR_NULL_FATAL(log->append);
    log->append = append;
    log->on_append = on_append;
    log->data = data;
    log->held->appends++;
    log->held->last_change_count = append->change_count;
    log->held->last_end_count = append->end_count;
    if (!log->held->holding) {
        held_store_release(log->held, HELD_PASS);
    }
}

bool held_store_waits(const struct held_store *held)
{
    return held->log != NULL && held->log->append != NULL;
}

static void ignore(void *data, enum store_append_outcome outcome, struct change *const *missed, size_t missed_count,
                   const qvt_error *error)
{
    (void)data;
    (void)missed;
    (void)missed_count;
    (void)outcome;
    (void)error;
}

void held_store_release(struct held_store *held, enum held_fate fate)
{
    struct held_log *log = held->log;
    const struct store_append *append = log->append;
    qvt_error error;
    log->append = NULL;
    switch (fate) {
    case HELD_PASS: store_append(log->inner, append, log->on_append, log->data); break;
    case HELD_FAIL_FULL:
        (void)qvt_error_set(&error, QVT_RESOURCE_EXHAUSTED, "STORE_FULL", "full");
        log->on_append(log->data, STORE_FAILED, NULL, 0, &error);
        break;
    case HELD_UNCERTAIN_DONE: store_append(log->inner, append, ignore, NULL); /* fallthrough */
    case HELD_UNCERTAIN_LOST: log->on_append(log->data, STORE_UNCERTAIN, NULL, 0, NULL); break;
    }
}

struct pending_head {
    const struct held_store *held;
    store_on_head on_head;
    void *data;
};

static void pass_head(void *data, qvt_status status, const struct position *head)
{
    const struct pending_head *pending = data;
    const struct position renamed = rename_head(pending->held, *head);
    pending->on_head(pending->data, status, &renamed);
}

static void head(struct store_log *base, store_on_head on_head, void *data)
{
    static const struct position none = {.revision = 0};
    struct held_log *log = as_held(base);
    log->held->heads++;
    if (log->held->emptied) {
        on_head(data, QVT_OK, &none);
    } else {
        store_head(log->inner, pass_head, &(struct pending_head){log->held, on_head, data});
    }
}

static void forget(struct store_log *base, const struct position *seen, store_on_head on_head, void *data)
{
    store_forget(as_held(base)->inner, seen, on_head, data);
}

static qvt_status publish(struct store_log *base, const char *replica, const char *key, qvt_slice value,
                          uint32_t ttl_ms)
{
    return store_publish(as_held(base)->inner, replica, key, value, ttl_ms);
}

static void collect(struct store_log *base, const char *key, store_on_collect on_collect, void *data)
{
    store_collect(as_held(base)->inner, key, on_collect, data);
}

static const struct store_ops held_ops = {
    .close = close_held,
    .list = list_inner,
    .open_log = open_log,
    .close_log = close_log,
    .load = load,
    .append = append_held,
    .head = head,
    .forget = forget,
    .leases = &local_lease_ops,
    .publish = publish,
    .collect = collect,
};

void held_store_init(struct held_store *held, struct store *inner)
{
    *held = (struct held_store){.inner = inner};
    held->base = (struct store){.ops = &held_ops, .clock = inner->clock, .began_us = inner->began_us};
}
