#include "tests/simulation/tracker.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "server/api/api_impl.h"
#include "tests/simulation/world.h"

static int64_t now(const struct tracker *tracker)
{
    return tracker->world->timeline.now_us;
}

static void on_wake(void *data)
{
    struct tracker *tracker = data;
    if (tracker->up) {
        timeline_schedule(&tracker->world->timeline, &tracker->turn,
                          now(tracker) + dice_between(&tracker->world->dice, 0, 300));
    }
}

static bool postpone_if_suspended(struct tracker *tracker, struct event *event)
{
    if (tracker->link.stopped_until_us > now(tracker)) {
        timeline_schedule(&tracker->world->timeline, event, tracker->link.stopped_until_us);
        return true;
    }
    return false;
}

static void schedule_deadline(struct tracker *tracker)
{
    int64_t deadline_us = api_deadline_us(tracker->api);
    if (deadline_us == INT64_MAX) {
        timeline_cancel(&tracker->world->timeline, &tracker->deadline);
    } else {
        int64_t at_us = deadline_us - tracker->link.monotonic_offset_us;
        timeline_schedule(&tracker->world->timeline, &tracker->deadline,
                          at_us <= now(tracker) ? now(tracker) + 1000 : at_us);
    }
}

static void run_event_loop(struct tracker *tracker)
{
    api_turn(tracker->api);
    schedule_deadline(tracker);
    tracker_check_mirror(tracker);
}

static void run_turn(struct event *event)
{
    struct tracker *tracker = LIST_ENTRY(event, struct tracker, turn);
    if (!postpone_if_suspended(tracker, event)) {
        run_event_loop(tracker);
    }
}

static void on_deadline(struct event *event)
{
    struct tracker *tracker = LIST_ENTRY(event, struct tracker, deadline);
    if (!postpone_if_suspended(tracker, event)) {
        run_event_loop(tracker);
    }
}

static void on_restart_timer(struct event *event)
{
    struct tracker *tracker = LIST_ENTRY(event, struct tracker, restart);
    tracker_start(tracker);
}

static void on_closed(void *data)
{
    struct tracker *tracker = data;
    tracker->closed = true;
}

/* If the real tracker cannot load the store, it exits and its supervisor restarts it. The restart event models that. */
static void on_store_loaded(void *data, const qvt_error *error)
{
    struct tracker *tracker = data;
    if (error->status != QVT_OK) {
        world_trace(tracker->world, "%s cannot load: %s", tracker->name, error->message);
        timeline_schedule(&tracker->world->timeline, &tracker->restart, now(tracker) + 100000);
    }
}

void tracker_start(struct tracker *tracker)
{
    struct world *world = tracker->world;
    if (tracker->up) {
        tracker_kill(tracker, 500000);
        return;
    }

    tracker->process++;
    tracker->started_us = world->timeline.now_us;
    tracker->up = true;
    tracker->wakes_us = 0;
    tracker->head = (struct position){.revision = 0};
    store_link_init(&tracker->link, world, tracker->index);

    const struct api_options options = {
        .store = &tracker->link.base,
        .entropy = &world->tokens.entropy,
        .limits = world->limits,
        .clusters_max = 3,
        .page_size_max = 1000,
        .message_bytes_max = 4 << 20,
        .cache_ttl_ms = world->cache_ttl_ms,
        .progress_interval_ms = 4000,
        .watch_stall_ms = 60000,
        .find_cache_bytes = 1 << 16,
        .has_caller_gone = call_has_caller_gone,
        .observer = {on_wake, on_store_loaded, tracker},
    };

    world_trace(world, "%s starts", tracker->name);
    qvt_status status = api_new(&tracker->api, &options);
    QVT_ASSERT(status == QVT_OK);
    on_wake(tracker);
}

static void end_process(struct tracker *tracker)
{
    struct timeline *timeline = &tracker->world->timeline;
    tracker->up = false;
    tracker->closed = false;
    timeline_cancel(timeline, &tracker->turn);
    timeline_cancel(timeline, &tracker->deadline);
    timeline_cancel(timeline, &tracker->restart);

    world_note_tracker_gone(tracker->world, tracker);
    store_link_kill(&tracker->link);
    api_close(tracker->api, on_closed, tracker);
    store_link_fail_all(&tracker->link);
    QVT_ASSERT(tracker->closed);
    tracker->api = NULL;
}

void tracker_kill(struct tracker *tracker, int64_t down_us)
{
    if (tracker->up) {
        world_trace(tracker->world, "%s is killed", tracker->name);
        end_process(tracker);
        timeline_schedule(&tracker->world->timeline, &tracker->restart, now(tracker) + down_us);
    }
}

void tracker_suspend_until(struct tracker *tracker, int64_t until_us)
{
    if (tracker->up && until_us > tracker->link.stopped_until_us) {
        world_trace(tracker->world, "%s is stopped for %lld ms", tracker->name,
                    (long long)(until_us - now(tracker)) / 1000);
        tracker->link.stopped_until_us = tracker->wakes_us = until_us;
    }
}

bool tracker_is_responsive(const struct tracker *tracker)
{
    return tracker->up && tracker->link.stopped_until_us <= now(tracker);
}

void tracker_check_mirror(struct tracker *tracker)
{
    if (!tracker->up || api_cluster_count(tracker->api) == 0) {
        return;
    }

    struct replica *replica = tracker->api->clusters[0]->replica;
    const struct position *head = mirror_head(replica_mirror(replica));
    if (!position_equal(head, &tracker->head) && replica_ready(replica, NULL) == QVT_OK) {
        log_judge_check_mirror(&tracker->world->log_judge, tracker, &tracker->head, head);
        if (strcmp(head->store_id, tracker->head.store_id) != 0) {
            world_trace(tracker->world, "%s has loaded %.4s at revision %llu", tracker->name, head->store_id,
                        (unsigned long long)head->revision);
        }
        tracker->head = *head;
    }
}

void tracker_init(struct tracker *tracker, struct world *world, unsigned index)
{
    *tracker = (struct tracker){.world = world, .index = index};
    list_init(&tracker->link.logs);
    snprintf(tracker->name, sizeof tracker->name, "r%u", index);
    tracker->turn = (struct event){.index = EVENT_NONE, .run = run_turn};
    tracker->deadline = (struct event){.index = EVENT_NONE, .run = on_deadline};
    tracker->restart = (struct event){.index = EVENT_NONE, .run = on_restart_timer};
}

void tracker_deinit(struct tracker *tracker)
{
    if (tracker->up) {
        end_process(tracker);
    }
}
