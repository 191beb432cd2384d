#include "tests/simulation/silo.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "server/mirror/drains/drain.h"
#include "tests/simulation/world.h"

enum { CALL_US = 700000, PATIENCE_US = 6000000 };

static void write_again(struct silo *silo);

static int64_t now(const struct silo *silo)
{
    return silo->world->timeline.now_us;
}

static struct tracker *endpoint(const struct silo *silo)
{
    return &silo->world->trackers[silo->endpoint];
}

static void move_on(struct silo *silo)
{
    silo->endpoint = (silo->endpoint + 1) % silo->world->tracker_count;
}

static void repeat_at(struct silo *silo, int64_t delay_us)
{
    timeline_set(&silo->world->timeline, &silo->again, now(silo) + delay_us);
}

/* ---- writes ---- */

static void keep_claim(struct silo *silo, const struct reply *reply)
{
    if (reply->claim.len > 0) {
        silo->claim = reply->claim;
    }
    if (reply->claim.len > 0 && silo->world->has_services) {
        service_judge_claim_given(&silo->world->services, silo, reply);
    }
}

static void learn(struct silo *silo, const struct reply *reply)
{
    silo->incarnation = reply->incarnation;
    keep_claim(silo, reply);
    memcpy(silo->store_id, reply->position.store_id, sizeof silo->store_id);
}

static void begin_write(struct silo *silo, enum ask_kind kind)
{
    silo->ask = (struct ask){
        .kind = kind, .ttl_ms = silo->ttl_ms, .types = silo->types, .minor = silo->minor, .service = silo->service};
    memcpy(silo->ask.key, silo->id, sizeof silo->ask.key);
    memcpy(silo->ask.instance, silo->instance, sizeof silo->instance);
    if (kind == ASK_REGISTER) {
        silo->ask.held = silo->incarnation;
        silo->ask.claim = silo->claim;
        memcpy(silo->ask.held_store_id, silo->store_id, sizeof silo->store_id);
    } else {
        silo->ask.incarnation = silo->incarnation;
    }
    silo->ask.port = 1000 + (uint32_t)(silo->world->requests % 60000);
    world_request_id(silo->world, silo->ask.request_id);
    silo->writing = true;
    silo->gives_up_us = now(silo) + PATIENCE_US;
    write_again(silo);
}

static void beat_soon(struct silo *silo)
{
    timeline_set(&silo->world->timeline, &silo->pulse, now(silo) + (int64_t)silo->ttl_ms * 1000 / 3);
}

static void end_process(struct silo *silo, int64_t down_us)
{
    world_trace(silo->world, "silo %s ends", silo->id);
    silo->state = SILO_DOWN;
    silo->writing = false;
    call_cancel(silo->call);
    call_cancel(silo->beat);
    silo->call = silo->beat = NULL;
    timeline_remove(&silo->world->timeline, &silo->pulse);
    if (silo->is_in_pod) {
        timeline_remove(&silo->world->timeline, &silo->again);
    } else {
        repeat_at(silo, down_us);
    }
}

static void on_registered(struct silo *silo, const struct reply *reply)
{
    if (reply->status == QVT_OK) {
        learn(silo, reply);
        silo->state = SILO_SERVING;
        beat_soon(silo);
    } else if (strcmp(reply->reason, "SUPERSEDED") == 0) {
        end_process(silo, dice_between(&silo->world->dice, 500000, 8000000));
    } else {
        repeat_at(silo, 500000);
    }
}

/* What a replica cannot say now is asked of another; a write in doubt is repeated with its request_id. */
static void on_write(void *data, const struct ask *ask, const struct reply *reply)
{
    struct silo *silo = data;
    silo->call = NULL;
    world_trace(silo->world, "silo %s %d: %s %s", silo->id, ask->kind, qvt_status_text(reply->status), reply->reason);
    if (reply->status == QVT_UNAVAILABLE || reply->status == QVT_DEADLINE_EXCEEDED) {
        if (now(silo) < silo->gives_up_us) {
            move_on(silo);
            repeat_at(silo, dice_between(&silo->world->dice, 20000, 400000));
            return;
        }
    }
    silo->writing = false;
    if (ask->kind == ASK_REGISTER) {
        on_registered(silo, reply);
    } else if (ask->kind == ASK_UNREGISTER) {
        end_process(silo, dice_between(&silo->world->dice, 100000, 8000000));
    }
}

static void write_again(struct silo *silo)
{
    silo->call = call_new(silo->world, endpoint(silo), &silo->ask, CALL_US, on_write, silo);
}

static void run_again(struct event *event)
{
    struct silo *silo = (struct silo *)(void *)((char *)event - offsetof(struct silo, again));
    if (silo->stopped_us > now(silo)) {
        timeline_set(&silo->world->timeline, event, silo->stopped_us);
    } else if (silo->state == SILO_DOWN) {
        silo_start(silo);
    } else if (silo->writing) {
        write_again(silo);
    } else if (silo->state == SILO_REGISTERING) {
        begin_write(silo, ASK_REGISTER);
    }
}

/* ---- heartbeats ---- */

static void register_again(struct silo *silo)
{
    if (silo->call == NULL && !silo->writing) {
        silo->state = SILO_REGISTERING;
        begin_write(silo, ASK_REGISTER);
    }
}

static bool is_drained_by_release(const struct silo *silo)
{
    return drain_view(server_record(&silo->world->server, RECORD_KIND_DRAIN, qvt_slice_text(silo->id))).is_by_release;
}

/* It empties itself once nobody calls it any more, and ends when the tracker knows that it is empty or waits no longer.
 * After a release's drain, it runs until that release stops it, and reports that it is empty even after a timeout. */
static void follow_drain(struct silo *silo, int phase)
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

static void on_beat(void *data, const struct ask *ask, const struct reply *reply)
{
    struct silo *silo = data;
    silo->beat = NULL;
    if (silo->state != SILO_SERVING || ask->incarnation != silo->incarnation) {
        return;
    }
    if (reply->status == QVT_OK) {
        silo->is_report_open = false;
        keep_claim(silo, reply);
        follow_drain(silo, reply->drain_phase);
    } else if (reply->status == QVT_NOT_FOUND) {
        world_trace(silo->world, "silo %s beats: %s", silo->id, reply->reason);
        register_again(silo);
    } else if (strcmp(reply->reason, "SUPERSEDED") == 0) {
        end_process(silo, dice_between(&silo->world->dice, 500000, 8000000));
    } else if (reply->status != QVT_OK) {
        move_on(silo);
        timeline_set(&silo->world->timeline, &silo->pulse, now(silo) + 50000);
    }
}

/* A report is sent again, with the same number and the same calls, until a tracker answers it. */
static void add_report(struct silo *silo, struct ask *ask)
{
    if (!silo->is_report_open) {
        silo->is_report_open = true;
        silo->report++;
        silo->reported = silo->counted;
        silo->counted = (struct ask_calls){.ok = 0};
    }
    ask->types = silo->types;
    ask->minor = silo->minor;
    ask->service = silo->service;
    ask->report = silo->report;
    ask->calls = silo->reported;
}

static void run_pulse(struct event *event)
{
    struct silo *silo = (struct silo *)(void *)((char *)event - offsetof(struct silo, pulse));
    if (silo->stopped_us > now(silo)) {
        timeline_set(&silo->world->timeline, event, silo->stopped_us);
        return;
    }
    beat_soon(silo);
    if (silo->state == SILO_SERVING && silo->beat == NULL) {
        struct ask ask = {
            .kind = ASK_HEARTBEAT, .incarnation = silo->incarnation, .is_empty = silo->empty_us <= now(silo)};
        memcpy(ask.key, silo->id, sizeof ask.key);
        if (silo->is_in_pod) {
            add_report(silo, &ask);
        }
        silo->beat = call_new(silo->world, endpoint(silo), &ask, (int64_t)silo->ttl_ms * 1000 / 6, on_beat, silo);
    }
}

/* ---- life ---- */

static void init_down(struct silo *silo, struct world *world, unsigned index)
{
    *silo = (struct silo){.world = world, .state = SILO_DOWN};
    snprintf(silo->id, sizeof silo->id, "s%u", index);
    silo->again = (struct event){.index = EVENT_NONE, .run = run_again};
    silo->pulse = (struct event){.index = EVENT_NONE, .run = run_pulse};
}

void silo_init_in_pod(struct silo *silo, struct world *world, unsigned number, unsigned minor, uint32_t ttl_ms)
{
    init_down(silo, world, number);
    silo->is_in_pod = true;
    silo->minor = minor;
    silo->ttl_ms = ttl_ms;
}

void silo_init(struct silo *silo, struct world *world, unsigned index)
{
    init_down(silo, world, index);
    silo->ttl_ms = (2000 + 1000 * dice_roll(&world->dice, 4)) * (world->slowness > 1 ? 10 : 1);
    timeline_set(&world->timeline, &silo->again, world->timeline.now_us + dice_between(&world->dice, 1000000, 9000000));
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
        silo->minor = dice_mille(dice, 600) || silo->world->newest == 0 ? silo->world->newest : silo->world->newest - 1;
    }
    silo->started_us = now(silo);
    silo->counted = (struct ask_calls){.ok = 0};
    silo->report = 0;
    silo->is_report_open = false;
    silo->empty_us = INT64_MAX;
    silo->endpoint = dice_roll(dice, silo->world->tracker_count);
    silo->stopped_us = 0;
    silo->state = SILO_REGISTERING;
    begin_write(silo, ASK_REGISTER);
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
        timeline_remove(&silo->world->timeline, &silo->again);
        silo->state = SILO_LEAVING;
        begin_write(silo, ASK_UNREGISTER);
    }
}

void silo_stop(struct silo *silo, int64_t until_us)
{
    if (silo->state != SILO_DOWN && until_us > silo->stopped_us) {
        world_trace(silo->world, "silo %s is stopped for %lld ms", silo->id, (long long)(until_us - now(silo)) / 1000);
        silo->stopped_us = until_us;
    }
}

void silo_act(struct silo *silo)
{
    struct dice *dice = &silo->world->dice;
    if (silo->state != SILO_SERVING || silo->writing || silo->stopped_us > now(silo)) {
        return;
    }
    switch (dice_roll(dice, 12)) {
    case 0: silo_leave(silo); break;
    case 1:
    case 2:
    case 3:
        silo->types = 1 + dice_roll(dice, 3);
        begin_write(silo, ASK_VERSIONS);
        break;
    case 4:
        silo->types = dice_roll(dice, 4);
        begin_write(silo, ASK_REGISTER);
        break;
    default: begin_write(silo, ASK_UPDATE); break;
    }
}
