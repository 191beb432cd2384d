/* Most operations of the store interface become a struct request, which is an event on the timeline. The request
 * travels to the store, the store executes it, and the answer travels back to the tracker's callback.
 *
 * The network may lose the request or the answer. The operation then fails after a random timeout. An append may be
 * retried first. If it still gets no answer, the tracker learns that its outcome is uncertain.
 *
 * The link also delivers the changes of other trackers, and sends a tick to the store once a second. */
#include "tests/simulation/store_link.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "server/store/redis/lease_views.h"
#include "tests/simulation/world.h"

enum request_kind {
    REQUEST_LIST,
    REQUEST_LOAD,
    REQUEST_APPEND,
    REQUEST_HEAD,
    REQUEST_RESET,
    REQUEST_FORGET,
    REQUEST_RENEW,
    REQUEST_LAPSED,
    REQUEST_DROP,
    REQUEST_LEASE_ENDS,
    REQUEST_TICK
};
enum request_stage { STAGE_TO_STORE, STAGE_TO_TRACKER, STAGE_LOST };

enum { TICK_US = 1000000, POLL_US = 500000, LEASE_REFRESH_US = 900000, TRIES_MAX = 6 };

/* One request to the store, together with its answer. */
struct request {
    struct event event; /* Must be the first member, because advance_request casts it. */
    struct list in_log;
    struct store_link *link;
    struct link_log *log; /* NULL for REQUEST_LIST. */
    enum request_kind kind;
    enum request_stage stage;
    unsigned tries;
    bool unsent;             /* The tracker knows that the request was never sent. */
    int64_t store_offset_us; /* The offset of the store's clock when the store answered. */
    union {
        store_on_list on_list;
        store_on_load on_load;
        store_on_append on_append;
        store_on_head on_head;
        store_on_renew on_renew;
        store_on_lapsed on_lapsed;
    };
    void *data;
    const struct store_append *append;
    struct append_result answer;
    struct position head;
    char store_id[STORE_ID_LEN + 1u];
    struct image **records;
    size_t record_count;
    struct change **closed;
    size_t closed_count;
    struct store_lease *leases;
    uint32_t remaining_ms;
    uint64_t lapsed[STORE_MODEL_LEASES];
    int64_t ends_us[STORE_MODEL_LEASES];
    size_t count;
    size_t max;
};

struct link_log {
    struct store_log base; /* Must be the first member, because the operations cast it. */
    struct list in_link;
    struct store_link *link;
    struct list requests;
    struct position delivered; /* The position of the last change that the tracker has received. */
    bool loaded;
    bool appending;
    struct event notification;
    struct event tick;
    int64_t polled_us;        /* When the tracker last asked for expired leases, by its monotonic clock. */
    struct lease_views views; /* The tracker's cache of leases. The product's Redis store uses the same code. */
};

static struct store_link *link_of(const struct store_log *log)
{
    return ((const struct link_log *)(const void *)log)->link;
}

static struct store_model *store_of(const struct store_link *link)
{
    return &link->world->store;
}

static int64_t now(const struct store_link *link)
{
    return link->world->timeline.now_us;
}

/* ---- the tracker's clocks ---- */

/* A tracker uses the store's clock as its wall clock. */
static int64_t wall_us(void *data)
{
    const struct store_link *link = data;
    return now(link) + link->offset_us;
}

static int64_t monotonic_us(void *data)
{
    const struct store_link *link = data;
    return now(link) + link->monotonic_offset_us;
}

/* ---- executing requests in the store ---- */

static void *allocate(size_t count, size_t size)
{
    void *memory = calloc(count + 1, size);
    QVT_ASSERT(memory != NULL);
    return memory;
}

static void copy_store_contents(struct request *request)
{
    const struct store_node *node = &store_of(request->link)->primary;
    request->head = node->head;
    request->records = allocate(node->record_count, sizeof(struct image *));

    for (size_t i = 0; i < node->record_count; i++) {
        request->records[request->record_count++] = image_ref(node->records[i]);
    }

    request->closed = allocate(node->closed_count, sizeof(struct change *));
    for (size_t i = 0; i < node->closed_count; i++) {
        request->closed[request->closed_count++] = change_ref(node->closed[i]);
    }

    request->answer.missed_count = node->history.count;
    request->answer.missed = allocate(node->history.count, sizeof(struct change *));
    for (size_t i = 0; i < node->history.count; i++) {
        request->answer.missed[i] = change_ref(history_at(&node->history, node->history.first_revision + i));
    }
}

static void execute_request(struct request *request)
{
    struct store_link *link = request->link;
    struct store_model *store = store_of(link);
    int64_t at_us = store_model_now_us(store, now(link));
    request->store_offset_us = store->clock_offset_us;

    switch (request->kind) {
    case REQUEST_LIST:
    case REQUEST_HEAD: request->head = store->primary.head; break;
    case REQUEST_RESET:
        store_model_change_id(store, &request->head, request->store_id);
        request->head = store->primary.head;
        break;
    case REQUEST_FORGET:
        store_model_delete_cluster(store, &request->head);
        request->head = store->primary.head;
        break;
    case REQUEST_LOAD: copy_store_contents(request); break;
    case REQUEST_APPEND:
        store_model_append(store, request->append, link->tracker, link->conflicts, at_us, now(link), &request->answer);
        decision_judge_check_append(&link->world->decisions, link->tracker, request->append);
        break;
    case REQUEST_RENEW:
        request->head = store->primary.head;
        request->remaining_ms = store_model_renew_lease(store, &request->leases[0], at_us, now(link));
        break;
    case REQUEST_LAPSED: request->count = store_model_list_lapsed(store, at_us, request->lapsed, request->max); break;
    case REQUEST_DROP:
        store_model_drop_leases(store, &request->head, request->lapsed, request->count, at_us, now(link));
        break;
    case REQUEST_LEASE_ENDS:
        for (size_t i = 0; i < request->count; i++) {
            request->ends_us[i] =
                store_model_read_lease_end(store, &request->head, &request->leases[i], at_us, now(link));
        }
        break;
    case REQUEST_TICK:
        store_model_tick(store, at_us);
        request->head = store->primary.head;
        break;
    }
}

/* ---- delivering answers to the tracker ---- */

static void clear_answer(struct request *request)
{
    for (size_t i = 0; i < request->record_count; i++) {
        image_unref(request->records[i]);
    }

    for (size_t i = 0; i < request->closed_count; i++) {
        change_unref(request->closed[i]);
    }

    for (size_t i = 0; i < request->answer.missed_count; i++) {
        change_unref(request->answer.missed[i]);
    }

    free(request->closed);
    request->closed = NULL;
    request->closed_count = 0;
    free(request->records);
    free(request->answer.missed);
    request->records = NULL;
    request->record_count = 0;
    request->answer = (struct append_result){.missed = NULL};
}

static void free_request(struct request *request)
{
    timeline_cancel(&request->link->world->timeline, &request->event);
    list_remove(&request->in_log);
    clear_answer(request);
    free(request->leases);
    free(request);
}

static void deliver_load(struct request *request, bool answered)
{
    struct link_log *log = request->log;
    if (!answered) {
        request->on_load(request->data, QVT_UNAVAILABLE, NULL, NULL);
        return;
    }

    struct store_snapshot snapshot = {
        .head = request->head,
        .records = request->records,
        .record_count = request->record_count,
        .history = request->answer.missed,
        .history_count = request->answer.missed_count,
        .closed = request->closed,
        .closed_count = request->closed_count,
    };

    log->delivered = request->head;
    log->loaded = true;
    lease_views_deinit(&log->views);

    for (size_t i = 0; i < request->record_count; i++) {
        lease_views_apply_silo(&log->views, request->records[i], wall_us(log->link));
    }

    store_link_schedule_notifications(request->link);
    request->on_load(request->data, QVT_OK, &snapshot, NULL);
}

/* Updates the tracker's position, turn and cached leases from the answer to an append. */
static void apply_append_result(struct request *request)
{
    struct link_log *log = request->log;
    const struct store_append *append = request->append;
    if (request->answer.outcome == STORE_APPENDED) {
        log->delivered = append->changes[append->change_count - 1]->position;
        log->link->conflicts = 0;
        store_log_set_turn(&log->base, 0);
        lease_views_append(&log->views, append, wall_us(log->link));
    } else if (request->answer.outcome == STORE_CONFLICT) {
        log->link->conflicts++;
        if (request->answer.missed_count > 0) {
            log->delivered = request->answer.missed[request->answer.missed_count - 1]->position;
            lease_views_apply_changes(&log->views, request->answer.missed, request->answer.missed_count,
                                      wall_us(log->link));
            store_log_set_turn(&log->base, request->answer.turn_left_us);
        }
    }
}

static void deliver_append(struct request *request, bool answered)
{
    struct store_link *link = request->link;
    bool sent = request->stage != STAGE_TO_STORE && !request->unsent;
    qvt_error error;
    request->log->appending = false;

    if (!answered && !sent) {
        (void)qvt_error_set(&error, QVT_UNAVAILABLE, "STORE_UNAVAILABLE", "the store is out of reach");
        request->on_append(request->data, STORE_FAILED, NULL, 0, &error);
    } else if (!answered) {
        request->on_append(request->data, STORE_UNCERTAIN, NULL, 0, NULL);
    } else {
        bool own = request->answer.outcome == STORE_APPENDED;
        apply_append_result(request);
        request->on_append(request->data, request->answer.outcome, own ? NULL : request->answer.missed,
                           own ? 0 : request->answer.missed_count, NULL);
    }

    if (!link->dead) {
        store_link_schedule_notifications(link);
    }
}

static void deliver_renewal(struct request *request, bool answered)
{
    uint32_t remaining_ms = answered ? request->remaining_ms : 0;
    if (remaining_ms > 0) {
        lease_views_set_end(&request->log->views, request->leases[0].incarnation,
                            wall_us(request->link) + (int64_t)remaining_ms * 1000);
    }
    request->log->base.renewed_at = request->head;
    request->on_renew(request->data, answered ? QVT_OK : QVT_UNAVAILABLE, remaining_ms);
}

static void refresh_lease_ends(struct link_log *log);

static void deliver_tick(struct request *request, bool answered)
{
    struct link_log *log = request->log;
    if (answered && !position_equal(&request->head, &log->delivered)) {
        store_link_schedule_notifications(request->link);
    }
    if (answered && log->loaded) {
        refresh_lease_ends(log);
    }
}

static void deliver_lease_ends(const struct request *request, bool answered)
{
    for (size_t i = 0; answered && i < request->count; i++) {
        if (request->ends_us[i] > 0) {
            lease_views_set_end(&request->log->views, request->leases[i].incarnation, request->ends_us[i]);
        }
    }
}

static void deliver_result(struct request *request, bool answered)
{
    static const char *const names[] = {"default"};
    switch (request->kind) {
    case REQUEST_LIST:
        request->on_list(request->data, answered ? QVT_OK : QVT_UNAVAILABLE, names,
                         answered && request->head.revision > 0 ? 1 : 0, NULL);
        break;
    case REQUEST_LOAD: deliver_load(request, answered); break;
    case REQUEST_APPEND: deliver_append(request, answered); break;
    case REQUEST_RESET:
    case REQUEST_FORGET:
    case REQUEST_HEAD: request->on_head(request->data, answered ? QVT_OK : QVT_UNAVAILABLE, &request->head); break;
    case REQUEST_RENEW: deliver_renewal(request, answered); break;
    case REQUEST_LAPSED:
        request->on_lapsed(request->data, answered ? QVT_OK : QVT_UNAVAILABLE, request->lapsed,
                           answered ? request->count : 0);
        break;
    case REQUEST_DROP: break;
    case REQUEST_LEASE_ENDS: deliver_lease_ends(request, answered); break;
    case REQUEST_TICK: deliver_tick(request, answered); break;
    }
}

/* Unlinks the request before it calls the tracker, because the callback may close the log and free its requests. */
static void finish_request(struct request *request, bool answered)
{
    list_remove(&request->in_log);
    if (answered) {
        request->link->offset_us = request->store_offset_us;
    }
    deliver_result(request, answered);
    free_request(request);
}

/* ---- the network ---- */

static void send_again(struct request *request, int64_t delay_us)
{
    clear_answer(request);
    request->stage = STAGE_TO_STORE;
    timeline_schedule(&request->link->world->timeline, &request->event, now(request->link) + delay_us);
}

static void lose_request(struct request *request)
{
    struct world *world = request->link->world;
    request->stage = STAGE_LOST;
    timeline_schedule(&world->timeline, &request->event, now(request->link) + dice_between(&world->dice, 1000, 400000));
}

static void arrive_at_store(struct request *request)
{
    struct world *world = request->link->world;
    if (request->link->cut || !world->store.up || world_loses_message(world)) {
        request->unsent = request->tries == 0 && request->link->cut && dice_per_mille(&world->dice, 500);
        lose_request(request);
        return;
    }

    execute_request(request);
    request->stage = STAGE_TO_TRACKER;
    timeline_schedule(&world->timeline, &request->event,
                      now(request->link) + world_tracker_delay_us(world, request->link->tracker));
    if (world_loses_message(world)) {
        lose_request(request);
    }
}

/* Handles the timeout of a request. An append may be sent again with the same expected head. Other requests fail. */
static void retry_or_fail(struct request *request)
{
    struct world *world = request->link->world;
    if (request->kind == REQUEST_APPEND && !request->unsent && ++request->tries < TRIES_MAX &&
        dice_per_mille(&world->dice, 600)) {
        send_again(request, world_tracker_delay_us(world, request->link->tracker));
        return;
    }
    finish_request(request, false);
}

static void advance_request(struct event *event)
{
    struct request *request = (struct request *)(void *)event;
    struct store_link *link = request->link;
    if (request->stage != STAGE_TO_STORE && link->stopped_until_us > now(link)) {
        timeline_schedule(&link->world->timeline, event, link->stopped_until_us);
    } else if (request->stage == STAGE_TO_STORE) {
        arrive_at_store(request);
    } else if (request->stage == STAGE_LOST) {
        retry_or_fail(request);
    } else if (link->cut) {
        lose_request(request);
    } else if (request->answer.out_of_turn) {
        send_again(request, request->answer.turn_left_us + dice_between(&link->world->dice, 0, 1000));
    } else {
        finish_request(request, true);
    }
}

static void abort_on_leftover_request(struct event *event)
{
    /* This must never run, because each tracker ends its requests before the timeline is freed. */
    QVT_ASSERT(event == NULL);
}

static struct request *make_request(struct store_link *link, struct link_log *log, enum request_kind kind, void *data)
{
    struct request *request = allocate(1, sizeof *request);
    request->event = (struct event){.index = EVENT_NONE, .run = advance_request, .drop = abort_on_leftover_request};
    request->link = link;
    request->log = log;
    request->kind = kind;
    request->data = data;
    list_init(&request->in_log);
    return request;
}

static void send_request(struct request *request)
{
    struct store_link *link = request->link;
    if (link->dead) {
        finish_request(request, false);
        return;
    }
    list_push_back(request->log != NULL ? &request->log->requests : &link->list_requests, &request->in_log);
    timeline_schedule(&link->world->timeline, &request->event,
                      now(link) + world_tracker_delay_us(link->world, link->tracker));
}

/* ---- notifications and ticks ---- */

static void schedule_notification(struct link_log *log)
{
    struct store_link *link = log->link;
    if (log->loaded && !log->appending && log->notification.index == EVENT_NONE) {
        timeline_schedule(&link->world->timeline, &log->notification,
                          now(link) + world_tracker_delay_us(link->world, link->tracker));
    }
}

void store_link_schedule_notifications(struct store_link *link)
{
    for (struct list *node = link->logs.next; node != &link->logs; node = node->next) {
        schedule_notification(LIST_ENTRY(node, struct link_log, in_link));
    }
}

/* Reads the changes that the tracker has not received. If the history lacks the tracker's position, reads only the
 * newest change. The tracker then notices the gap, and reloads the cluster. */
static size_t read_new_changes(const struct link_log *log, struct change ***changes)
{
    const struct store_node *node = &store_of(log->link)->primary;
    size_t count = store_model_changes_after(store_of(log->link), &log->delivered, changes);
    if (count == 0 && node->history.count > 0 && !position_equal(&node->head, &log->delivered)) {
        free(*changes);
        *changes = allocate(1, sizeof(struct change *));
        (*changes)[0] = change_ref(history_at(&node->history, node->head.revision));
        count = 1;
    }
    return count;
}

static void deliver_new_changes(struct link_log *log)
{
    struct change **changes = NULL;
    size_t count = read_new_changes(log, &changes);
    if (count > 0) {
        log->delivered = changes[count - 1]->position;
        store_log_set_turn(&log->base, 0);
        lease_views_apply_changes(&log->views, changes, count, wall_us(log->link));
        log->base.on_changes(log->base.on_changes_data, changes, count);
    }

    for (size_t i = 0; i < count; i++) {
        change_unref(changes[i]);
    }
    free(changes);
}

static void deliver_or_postpone_changes(struct event *event)
{
    struct link_log *log = LIST_ENTRY(event, struct link_log, notification);
    struct store_link *link = log->link;
    if (log->appending || !log->loaded) {
        return;
    }

    if (link->stopped_until_us > now(link)) {
        timeline_schedule(&link->world->timeline, event, link->stopped_until_us);
    } else if (link->cut || !store_of(link)->up) {
        timeline_schedule(&link->world->timeline, event, now(link) + dice_between(&link->world->dice, 50000, 300000));
    } else {
        deliver_new_changes(log);
    }
}

/* Asks the store for the expiry times of leases, because silos may have renewed them through another tracker. */
static void refresh_lease_ends(struct link_log *log)
{
    uint64_t due[STORE_MODEL_LEASES];
    size_t count = lease_views_pick_due(&log->views, wall_us(log->link), LEASE_REFRESH_US, due, STORE_MODEL_LEASES);
    if (count == 0) {
        return;
    }

    struct request *request = make_request(log->link, log, REQUEST_LEASE_ENDS, NULL);
    request->head = log->delivered;
    request->leases = allocate(count, sizeof *request->leases);
    request->count = count;

    for (size_t i = 0; i < count; i++) {
        request->leases[i] = (struct store_lease){due[i], lease_views_ttl_ms(&log->views, due[i])};
    }
    send_request(request);
}

static void send_tick(struct event *event)
{
    struct link_log *log = LIST_ENTRY(event, struct link_log, tick);
    struct store_link *link = log->link;
    if (link->stopped_until_us > now(link)) {
        timeline_schedule(&link->world->timeline, event, link->stopped_until_us);
        return;
    }
    send_request(make_request(link, log, REQUEST_TICK, NULL));
    timeline_schedule(&link->world->timeline, event, now(link) + TICK_US);
}

/* ---- the store's operations ---- */

static void close_store(struct store *base, void (*on_closed)(void *data), void *data)
{
    (void)base;
    on_closed(data);
}

static void list_clusters(struct store *base, store_on_list on_list, void *data)
{
    struct request *request = make_request((struct store_link *)(void *)base, NULL, REQUEST_LIST, data);
    request->on_list = on_list;
    send_request(request);
}

static qvt_status open_log(struct store *base, const char *name, struct store_log **out)
{
    struct store_link *link = (struct store_link *)(void *)base;
    struct link_log *log = allocate(1, sizeof *log);
    QVT_ASSERT(strcmp(name, "default") == 0);

    log->base.store = base;
    log->link = link;
    log->notification = (struct event){.index = EVENT_NONE, .run = deliver_or_postpone_changes};
    log->tick = (struct event){.index = EVENT_NONE, .run = send_tick};
    list_init(&log->requests);

    list_push_back(&link->logs, &log->in_link);
    log->base.connected_us = monotonic_us(link);
    timeline_schedule(&link->world->timeline, &log->tick, now(link) + TICK_US);
    *out = &log->base;
    return QVT_OK;
}

static void close_log(struct store_log *base)
{
    struct link_log *log = (struct link_log *)(void *)base;
    while (!list_is_empty(&log->requests)) {
        struct request *request = LIST_ENTRY(log->requests.next, struct request, in_log);
        QVT_ASSERT(request->kind >= REQUEST_RENEW);
        free_request(request);
    }

    timeline_cancel(&log->link->world->timeline, &log->notification);
    timeline_cancel(&log->link->world->timeline, &log->tick);
    list_remove(&log->in_link);
    lease_views_deinit(&log->views);
    free(log);
}

static void load_log(struct store_log *base, store_on_load on_load, void *data)
{
    struct request *request = make_request(link_of(base), (struct link_log *)(void *)base, REQUEST_LOAD, data);
    request->on_load = on_load;
    send_request(request);
}

static void append_changes(struct store_log *base, const struct store_append *append, store_on_append on_append,
                           void *data)
{
    struct request *request = make_request(link_of(base), (struct link_log *)(void *)base, REQUEST_APPEND, data);
    QVT_ASSERT(!request->log->appending);
    request->log->appending = true;
    request->on_append = on_append;
    request->append = append;
    send_request(request);
}

static void read_head(struct store_log *base, store_on_head on_head, void *data)
{
    struct request *request = make_request(link_of(base), (struct link_log *)(void *)base, REQUEST_HEAD, data);
    request->on_head = on_head;
    send_request(request);
}

static void renew_lease(struct store_log *base, const struct store_lease *lease, store_on_renew on_renew, void *data)
{
    struct request *request = make_request(link_of(base), (struct link_log *)(void *)base, REQUEST_RENEW, data);
    request->on_renew = on_renew;
    request->leases = allocate(1, sizeof *lease);
    request->leases[0] = *lease;
    request->count = 1;
    send_request(request);
}

static void drop_leases(struct store_log *base, const uint64_t *incarnations, size_t count)
{
    struct link_log *log = (struct link_log *)(void *)base;
    struct request *request = make_request(log->link, log, REQUEST_DROP, NULL);
    QVT_ASSERT(count <= STORE_MODEL_LEASES);
    request->head = log->delivered;
    memcpy(request->lapsed, incarnations, count * sizeof *incarnations);
    request->count = count;
    send_request(request);
}

static void list_lapsed_leases(struct store_log *base, size_t max, store_on_lapsed on_lapsed, void *data)
{
    struct request *request = make_request(link_of(base), (struct link_log *)(void *)base, REQUEST_LAPSED, data);
    request->on_lapsed = on_lapsed;
    request->max = max < STORE_MODEL_LEASES ? max : STORE_MODEL_LEASES;
    request->log->polled_us = monotonic_us(request->link);
    send_request(request);
}

static int64_t next_lease_poll_us(const struct store_log *base)
{
    return ((const struct link_log *)(const void *)base)->polled_us + POLL_US;
}

static uint32_t lease_remaining_ms(const struct store_log *base, uint64_t incarnation)
{
    const struct link_log *log = (const struct link_log *)(const void *)base;
    return lease_views_remaining_ms(&log->views, incarnation, wall_us(log->link));
}

static size_t count_leases(const struct store_log *base)
{
    return ((const struct link_log *)(const void *)base)->views.table.count;
}

static void change_store_id(struct store_log *base, const struct position *seen, const char *store_id,
                            store_on_head on_head, void *data)
{
    struct request *request = make_request(link_of(base), (struct link_log *)(void *)base, REQUEST_RESET, data);
    request->on_head = on_head;
    request->head = *seen;
    memcpy(request->store_id, store_id, sizeof request->store_id);
    send_request(request);
}

static void delete_cluster(struct store_log *base, const struct position *seen, store_on_head on_head, void *data)
{
    struct request *request = make_request(link_of(base), (struct link_log *)(void *)base, REQUEST_FORGET, data);
    request->on_head = on_head;
    request->head = *seen;
    send_request(request);
}

/* Trackers exchange these values outside the log. The model gives them no network delay. */
static qvt_status publish_value(struct store_log *base, const char *tracker, const char *key, qvt_slice value,
                                uint32_t ttl_ms)
{
    struct store_link *link = link_of(base);
    struct store_model *store = store_of(link);
    return link->dead || !store->up ? QVT_UNAVAILABLE
                                    : published_publish(&store->published, tracker, key, value, ttl_ms, now(link));
}

static void collect_values(struct store_log *base, const char *key, store_on_collect on_collect, void *data)
{
    struct store_link *link = link_of(base);
    struct store_model *store = store_of(link);
    if (link->dead || !store->up) {
        on_collect(data, QVT_UNAVAILABLE, NULL, 0);
    } else {
        published_collect(&store->published, key, now(link), on_collect, data);
    }
}

static const struct store_lease_ops lease_ops = {
    .renew = renew_lease,
    .drop = drop_leases,
    .lapsed = list_lapsed_leases,
    .next_lapse_us = next_lease_poll_us,
    .remaining_ms = lease_remaining_ms,
    .count = count_leases,
};

/* Reports since when the store has lost no data. That is the tracker's start or the last loss, whichever is later. The
 * answer has no network delay. */
static void report_intact_since(struct store_log *base, store_on_began on_began, void *data)
{
    const struct store_link *link = link_of(base);
    int64_t lost_us = link->world->store.lost_us + link->monotonic_offset_us;
    on_began(data, lost_us > link->base.began_us ? lost_us : link->base.began_us);
}

static const struct store_ops link_ops = {
    .close = close_store,
    .list = list_clusters,
    .open_log = open_log,
    .close_log = close_log,
    .load = load_log,
    .append = append_changes,
    .head = read_head,
    .began = report_intact_since,
    .reset = change_store_id,
    .forget = delete_cluster,
    .publish = publish_value,
    .collect = collect_values,
    .leases = &lease_ops,
};

void store_link_note_reconnect(struct store_link *link)
{
    for (struct list *node = link->logs.next; node != &link->logs; node = node->next) {
        LIST_ENTRY(node, struct link_log, in_link)->base.connected_us = monotonic_us(link);
    }
}

void store_link_init(struct store_link *link, struct world *world, unsigned tracker)
{
    *link = (struct store_link){.world = world, .tracker = tracker};
    link->clock = (struct clock){wall_us, monotonic_us, link};
    link->base = (struct store){.ops = &link_ops, .clock = &link->clock, .shared = true};
    link->monotonic_offset_us = dice_between(&world->dice, INT64_C(1000000), INT64_C(1000000000));
    link->base.began_us = monotonic_us(link);
    link->offset_us = world->store.clock_offset_us + dice_between(&world->dice, -200000, 200000);
    list_init(&link->list_requests);
    list_init(&link->logs);
}

static void fail_first_request(struct list *requests)
{
    struct request *request = LIST_ENTRY(requests->next, struct request, in_log);
    timeline_cancel(&request->link->world->timeline, &request->event);
    request->stage = STAGE_LOST;
    finish_request(request, false);
}

void store_link_kill(struct store_link *link)
{
    link->dead = true;
    while (!list_is_empty(&link->list_requests)) {
        fail_first_request(&link->list_requests);
    }
}

static struct link_log *find_log_with_requests(const struct store_link *link)
{
    for (struct list *node = link->logs.next; node != &link->logs; node = node->next) {
        struct link_log *log = LIST_ENTRY(node, struct link_log, in_link);
        if (!list_is_empty(&log->requests)) {
            return log;
        }
    }
    return NULL;
}

void store_link_fail_all(struct store_link *link)
{
    for (struct link_log *log = find_log_with_requests(link); log != NULL; log = find_log_with_requests(link)) {
        fail_first_request(&log->requests);
    }
}
