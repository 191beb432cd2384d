/* A process registers, and then sends three heartbeats in each lease time. Their answers tell it about a drain. It has
 * at most one write and one heartbeat in flight.
 *
 * If a tracker does not answer, the silo tries the next one. If the tracker no longer knows the silo, the silo
 * registers again. If a newer process has superseded this one, this process ends. */
#include "tests/simulation/silo.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "server/mirror/drains/drain.h"
#include "tests/simulation/names.h"
#include "tests/simulation/world.h"

enum { CALL_TIMEOUT_US = 700000, RETRY_FOR_US = 6000000 };

static void send_write(struct silo *silo);

static int64_t now(const struct silo *silo)
{
    return silo->world->timeline.now_us;
}

static struct tracker *current_tracker(const struct silo *silo)
{
    return &silo->world->trackers[silo->endpoint];
}

static void switch_tracker(struct silo *silo)
{
    silo->endpoint = (silo->endpoint + 1) % silo->world->tracker_count;
}

static void retry_after(struct silo *silo, int64_t delay_us)
{
    timeline_schedule(&silo->world->timeline, &silo->retry, now(silo) + delay_us);
}

/* ---- writes ---- */

static void keep_claim(struct silo *silo, const struct reply *reply)
{
    if (reply->claim.len > 0) {
        silo->claim = reply->claim;
    }
    if (reply->claim.len > 0 && silo->world->has_services) {
        service_judge_check_claim(&silo->world->services, silo, reply);
    }
}

static void keep_registration(struct silo *silo, const struct reply *reply)
{
    silo->incarnation = reply->incarnation;
    keep_claim(silo, reply);
    memcpy(silo->store_id, reply->position.store_id, sizeof silo->store_id);
}

static void begin_write(struct silo *silo, enum call_kind kind)
{
    silo->args = (struct call_args){
        .kind = kind, .ttl_ms = silo->ttl_ms, .types = silo->types, .minor = silo->minor, .service = silo->service};
    memcpy(silo->args.key, silo->id, sizeof silo->args.key);
    memcpy(silo->args.instance, silo->instance, sizeof silo->instance);
    if (kind == CALL_REGISTER) {
        silo->args.held = silo->incarnation;
        silo->args.claim = silo->claim;
        silo->args.labels = silo->labels;
        (void)snprintf(silo->args.zone, sizeof silo->args.zone, "%s", silo->zone == NULL ? "" : silo->zone);
        memcpy(silo->args.held_store_id, silo->store_id, sizeof silo->store_id);
    } else {
        silo->args.incarnation = silo->incarnation;
    }

    silo->args.port = silo->port != 0 ? silo->port : 1000 + (uint32_t)(silo->world->requests % 60000);
    world_make_request_id(silo->world, silo->args.request_id);
    silo->writing = true;
    silo->gives_up_us = now(silo) + RETRY_FOR_US;
    send_write(silo);
}

static void schedule_heartbeat(struct silo *silo)
{
    timeline_schedule(&silo->world->timeline, &silo->next_heartbeat, now(silo) + (int64_t)silo->ttl_ms * 1000 / 3);
}

static void end_process(struct silo *silo, int64_t down_us)
{
    world_trace(silo->world, "silo %s ends", silo->id);
    silo->state = SILO_DOWN;
    silo->writing = false;

    call_cancel(silo->call);
    call_cancel(silo->heartbeat);
    silo->call = silo->heartbeat = NULL;
    timeline_cancel(&silo->world->timeline, &silo->next_heartbeat);

    if (silo->is_in_pod) {
        timeline_cancel(&silo->world->timeline, &silo->retry);
    } else {
        retry_after(silo, down_us);
    }
}

static void on_registration_reply(struct silo *silo, const struct reply *reply)
{
    if (reply->status == QVT_OK) {
        keep_registration(silo, reply);
        silo->state = SILO_SERVING;
        schedule_heartbeat(silo);
    } else if (strcmp(reply->reason, "SUPERSEDED") == 0) {
        end_process(silo, dice_between(&silo->world->dice, 500000, 8000000));
    } else {
        retry_after(silo, 500000);
    }
}

/* If the outcome of a write is unknown, the silo retries it at the next tracker with the same request id. */
static void on_write_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct silo *silo = data;
    silo->call = NULL;

    char name[CALL_NAME_MAX];
    world_trace(silo->world, "silo %s %s: %s %s", silo->id, name_of_call(args, name), qvt_status_text(reply->status),
                reply->reason);
    if (reply->status == QVT_UNAVAILABLE || reply->status == QVT_DEADLINE_EXCEEDED) {
        if (now(silo) < silo->gives_up_us) {
            switch_tracker(silo);
            retry_after(silo, dice_between(&silo->world->dice, 20000, 400000));
            return;
        }
    }

    silo->writing = false;
    if (args->kind == CALL_REGISTER) {
        on_registration_reply(silo, reply);
    } else if (args->kind == CALL_UNREGISTER) {
        end_process(silo, dice_between(&silo->world->dice, 100000, 8000000));
    }
}

static void send_write(struct silo *silo)
{
    silo->call = call_new(silo->world, current_tracker(silo), &silo->args, CALL_TIMEOUT_US, on_write_reply, silo);
}

static void retry_or_restart(struct event *event)
{
    struct silo *silo = LIST_ENTRY(event, struct silo, retry);
    if (silo->stopped_until_us > now(silo)) {
        timeline_schedule(&silo->world->timeline, event, silo->stopped_until_us);
    } else if (silo->state == SILO_DOWN) {
        silo_start(silo);
    } else if (silo->writing) {
        send_write(silo);
    } else if (silo->state == SILO_REGISTERING) {
        begin_write(silo, CALL_REGISTER);
    }
}

/* ---- heartbeats ---- */

static void register_again(struct silo *silo)
{
    if (silo->call == NULL && !silo->writing) {
        silo->state = SILO_REGISTERING;
        begin_write(silo, CALL_REGISTER);
    }
}

static bool is_drained_by_release(const struct silo *silo)
{
    return drain_view(store_model_find_record(&silo->world->store, RECORD_KIND_DRAIN, qvt_slice_text(silo->id)))
        .is_by_release;
}

/* Reacts to the drain phase in a heartbeat's answer. Once callers no longer reach the silo, it becomes empty within 6
 * s. It unregisters when the drain is complete or has timed out.
 *
 * If a release began the drain, the silo instead runs until the release stops it, and becomes empty even after a
 * timeout. */
static void react_to_drain_phase(struct silo *silo, int phase)
{
    const bool is_late = phase == DRAIN_PHASE_TIMED_OUT && is_drained_by_release(silo);
    const bool empties = phase == DRAIN_PHASE_UNREACHABLE || phase == DRAIN_PHASE_EMPTYING || is_late;

    if ((phase == DRAIN_PHASE_EMPTY || phase == DRAIN_PHASE_TIMED_OUT) && !silo->writing &&
        !is_drained_by_release(silo)) {
        silo_leave(silo);
    } else if (!empties) {
        silo->empty_us = INT64_MAX;
    } else if (silo->empty_us == INT64_MAX) {
        silo->empty_us = now(silo) + dice_between(&silo->world->dice, 0, 6000000);
    }
}

static void on_heartbeat_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct silo *silo = data;
    silo->heartbeat = NULL;
    if (silo->state != SILO_SERVING || args->incarnation != silo->incarnation) {
        return;
    }

    if (reply->status == QVT_OK) {
        silo->is_report_open = false;
        keep_claim(silo, reply);
        react_to_drain_phase(silo, reply->drain_phase);
    } else if (reply->status == QVT_NOT_FOUND) {
        world_trace(silo->world, "silo %s beats: %s", silo->id, reply->reason);
        register_again(silo);
    } else if (strcmp(reply->reason, "SUPERSEDED") == 0) {
        end_process(silo, dice_between(&silo->world->dice, 500000, 8000000));
    } else if (reply->status != QVT_OK) {
        switch_tracker(silo);
        timeline_schedule(&silo->world->timeline, &silo->next_heartbeat, now(silo) + 50000);
    }
}

/* A report is sent again, with the same number and the same calls, until a tracker answers it. */
static void add_call_report(struct silo *silo, struct call_args *args)
{
    if (!silo->is_report_open) {
        silo->is_report_open = true;
        silo->report++;
        silo->reported = silo->counted;
        silo->counted = (struct actor_calls){.ok = 0};
    }

    args->types = silo->types;
    args->minor = silo->minor;
    args->service = silo->service;
    args->report = silo->report;
    args->calls = silo->reported;
}

static void send_heartbeat(struct event *event)
{
    struct silo *silo = LIST_ENTRY(event, struct silo, next_heartbeat);
    if (silo->stopped_until_us > now(silo)) {
        timeline_schedule(&silo->world->timeline, event, silo->stopped_until_us);
        return;
    }

    schedule_heartbeat(silo);
    if (silo->state == SILO_SERVING && silo->heartbeat == NULL) {
        struct call_args args = {
            .kind = CALL_HEARTBEAT, .incarnation = silo->incarnation, .is_empty = silo->empty_us <= now(silo)};
        memcpy(args.key, silo->id, sizeof args.key);
        if (silo->is_in_pod) {
            add_call_report(silo, &args);
        }
        silo->heartbeat = call_new(silo->world, current_tracker(silo), &args, (int64_t)silo->ttl_ms * 1000 / 6,
                                   on_heartbeat_reply, silo);
    }
}

/* ---- starting and ending processes ---- */

static void init_without_process(struct silo *silo, struct world *world, unsigned index)
{
    *silo = (struct silo){.world = world, .state = SILO_DOWN};
    snprintf(silo->id, sizeof silo->id, "s%u", index);
    silo->retry = (struct event){.index = EVENT_NONE, .run = retry_or_restart};
    silo->next_heartbeat = (struct event){.index = EVENT_NONE, .run = send_heartbeat};
}

void silo_init_in_pod(struct silo *silo, struct world *world, unsigned number, unsigned minor, uint32_t ttl_ms)
{
    init_without_process(silo, world, number);
    silo->is_in_pod = true;
    silo->minor = minor;
    silo->ttl_ms = ttl_ms;
}

void silo_init(struct silo *silo, struct world *world, unsigned index)
{
    init_without_process(silo, world, index);
    silo->ttl_ms = (2000 + 1000 * dice_roll(&world->dice, 4)) * (world->time_scale > 1 ? 10 : 1);
    timeline_schedule(&world->timeline, &silo->retry,
                      world->timeline.now_us + dice_between(&world->dice, 1000000, 9000000));
}

void silo_start(struct silo *silo)
{
    struct dice *dice = &silo->world->dice;
    entropy_fill(&dice->entropy, silo->instance, sizeof silo->instance);
    silo->incarnation = 0;
    silo->store_id[0] = '\0';
    silo->claim.len = 0;

    if (!silo->is_in_pod) {
        silo->types = dice_roll(dice, 4);
        silo->minor = dice_per_mille(dice, 600) || silo->world->newest_minor == 0 ? silo->world->newest_minor
                                                                                  : silo->world->newest_minor - 1;
    }

    silo->started_us = now(silo);
    silo->counted = (struct actor_calls){.ok = 0};
    silo->report = 0;
    silo->is_report_open = false;
    silo->empty_us = INT64_MAX;

    silo->endpoint = dice_roll(dice, silo->world->tracker_count);
    silo->stopped_until_us = 0;
    silo->state = SILO_REGISTERING;
    begin_write(silo, CALL_REGISTER);
}

void silo_kill(struct silo *silo, int64_t down_us)
{
    if (silo->state != SILO_DOWN) {
        end_process(silo, down_us);
    }
}

void silo_leave(struct silo *silo)
{
    if (silo->state != SILO_DOWN && silo->state != SILO_LEAVING) {
        call_cancel(silo->call);
        timeline_cancel(&silo->world->timeline, &silo->retry);
        silo->state = SILO_LEAVING;
        begin_write(silo, CALL_UNREGISTER);
    }
}

void silo_suspend_until(struct silo *silo, int64_t until_us)
{
    if (silo->state != SILO_DOWN && until_us > silo->stopped_until_us) {
        world_trace(silo->world, "silo %s is stopped for %lld ms", silo->id, (long long)(until_us - now(silo)) / 1000);
        silo->stopped_until_us = until_us;
    }
}

static bool can_begin_write(const struct silo *silo)
{
    return silo->state == SILO_SERVING && !silo->writing && silo->stopped_until_us <= now(silo);
}

void silo_register_again(struct silo *silo)
{
    if (can_begin_write(silo)) {
        begin_write(silo, CALL_REGISTER);
    }
}

void silo_send_random_write(struct silo *silo)
{
    struct dice *dice = &silo->world->dice;
    if (!can_begin_write(silo)) {
        return;
    }

    switch (dice_roll(dice, 12)) {
    case 0: silo_leave(silo); break;
    case 1:
    case 2:
    case 3:
        silo->types = 1 + dice_roll(dice, 3);
        begin_write(silo, CALL_VERSIONS);
        break;
    case 4:
        silo->types = dice_roll(dice, 4);
        begin_write(silo, CALL_REGISTER);
        break;
    default: begin_write(silo, CALL_UPDATE); break;
    }
}
