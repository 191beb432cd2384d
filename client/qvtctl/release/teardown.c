/* A drain can take many minutes, and the loser may be needed again meanwhile. So each step follows a fresh poll. */
#include "client/qvtctl/release/teardown.h"

#include <string.h>

#include "base/utf8.h"
#include "client/qvtctl/cli/ask.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/release/needed.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

#define PHASE(name) QUARK__VERSION__V1__DRAIN_PHASE__DRAIN_PHASE_##name

enum {
    SHARE_PATIENCE_MS = 20000, /* a build may keep its share for so long, while a silo of the current one restarts */
    STUCK_PATIENCE_MS = 4000,  /* the tracker needs some seconds to learn that the last request of a silo has ended */
    SILENCE_MS = 5000, /* a killed silo stays registered, but a running one sends a heartbeat within this time */
    STOP_PATIENCE_MS = SILENCE_MS + 1000 /* --stop may only send a signal, and the program needs time to end */
};

struct loser {
    const char *name;
    bool drains;
    bool has_printed_wait;
    struct needed_wait needed;
    const silo_message *stuck_silo; /* its drain has timed out; NULL: none. Valid until the next poll */
    bool is_stopped;
    bool is_done;
};

void losers_add(struct losers *losers, const struct release *release, const char *build)
{
    struct loser *loser = request_append(release->memory, (void **)&losers->items, &losers->count, sizeof *loser);
    loser->name = request_copy_text(release->memory, build);
}

struct losers losers_find_running(const struct release *release)
{
    const service_message *service = release->observed.service;
    const build_message *own = release_find_build(release, release->build).record;
    struct losers losers = {.count = 0};
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const struct build_state build = release_find_build(release, build_name(service->builds[i]));
        if (build.record == service->builds[i] && build.record != own && build.silo_count > 0) {
            losers_add(&losers, release, build_name(build.record));
        }
    }
    return losers;
}

/* ---- drains ---- */

static bool is_draining(const silo_message *silo)
{
    return silo->scheduling == QUARK__VERSION__V1__SCHEDULING__SCHEDULING_DRAINING;
}

/* NULL: the silo has no drain, or the tracker has not answered. */
static const Quark__Version__V1__Drain *get_drain(struct session *session, const silo_message *silo)
{
    Quark__Version__V1__GetDrainRequest *request = ask_new_request(session, &rpc_get_drain);
    request->silo_id = silo->silo_id;
    request->linearizable = true;

    const Quark__Version__V1__GetDrainResponse *answer = ask_tracker(session, &rpc_get_drain, &request->base);
    if (answer == NULL || answer->drain == NULL || answer->drain->incarnation != silo->incarnation) {
        return NULL;
    }
    return answer->drain;
}

static bool drains_for_release(struct session *session, const silo_message *silo)
{
    if (!is_draining(silo)) {
        return false;
    }

    const Quark__Version__V1__Drain *drain = get_drain(session, silo);
    return drain != NULL && drain->by_release;
}

bool losers_can_serve_again(const struct release *release, const struct build_state *build)
{
    for (size_t i = 0; i < build->silo_count; i++) {
        if (drains_for_release(release->waiter.session, build->silos[i])) {
            return true;
        }
    }
    return false;
}

static enum outcome cancel_drain(struct release *release, const silo_message *silo)
{
    Quark__Version__V1__CancelDrainRequest *request = ask_new_request(release->waiter.session, &rpc_cancel_drain);
    request->silo_id = silo->silo_id;
    release_print(release, "cancelling the drain of %s, because its build is needed again", silo->silo_id);
    return release_write(release, &rpc_cancel_drain, &request->base);
}

/* An earlier run without --keep may have begun to drain the standby. The tracker does not know of that flag. */
static enum outcome cancel_standby_drains(struct release *release, const struct build_state *standby)
{
    for (size_t i = 0; i < standby->silo_count; i++) {
        if (drains_for_release(release->waiter.session, standby->silos[i])) {
            OUTCOME_TRY(cancel_drain(release, standby->silos[i]));
        }
    }
    return OUTCOME_OK;
}

enum outcome losers_cancel_unmarked_drains(struct release *release, const struct build_state *build)
{
    for (size_t i = 0; build->eligible == 0 && i < build->silo_count; i++) {
        if (!is_draining(build->silos[i])) {
            continue;
        }

        const Quark__Version__V1__Drain *drain = get_drain(release->waiter.session, build->silos[i]);
        if (drain != NULL && drain->_by_release_case == 0 && !drain->by_silo) {
            OUTCOME_TRY(cancel_drain(release, build->silos[i]));
        }
    }
    return OUTCOME_OK;
}

enum drain_reason {
    DRAIN_LOSER,   /* the tracker refuses or cancels the drain if the build is needed */
    DRAIN_FORCED,  /* callers need the build, and --force stops it all the same */
    DRAIN_SURPLUS, /* the current build has too many silos */
};

/* The drain waits in no queue, because the service does not need the silo. */
static enum outcome begin_drain(struct release *release, const silo_message *silo, enum drain_reason reason)
{
    Quark__Version__V1__DrainSiloRequest *request = ask_new_request(release->waiter.session, &rpc_drain_silo);
    request->silo_id = silo->silo_id;
    request->timeout = release->drain_time;
    request->by_release = reason == DRAIN_LOSER;
    request->force = reason == DRAIN_FORCED;
    return release_write(release, &rpc_drain_silo, &request->base);
}

/* A drain that has timed out becomes EMPTY when its silo is. That may take hours, so it is left to a later run. */
static enum outcome keep_stuck_loser(struct release *release, const struct loser *loser)
{
    const silo_message *silo = loser->stuck_silo;
    failure_advise(release->failure,
                   "when `qvtctl drain status %s` shows EMPTY, run `%s` again, or stop the silo yourself",
                   UTF8_WORD(qvt_slice_text(silo->silo_id)), release->command);
    return failure_add(release->failure, OUTCOME_FAILED,
                       "build %s keeps running, because the drain of %s has not ended within --drain-time: the silo "
                       "still has slots, actors or open requests, or its --on-drain has not passed",
                       loser->name, silo->silo_id);
}

/* Clears *is_empty unless the silo has drained. */
static enum outcome drain_silo(struct release *release, struct loser *loser, const silo_message *silo,
                               enum drain_reason reason, bool *is_empty)
{
    const Quark__Version__V1__Drain *drain = get_drain(release->waiter.session, silo);
    const Quark__Version__V1__DrainPhase phase = drain != NULL ? drain->phase : PHASE(UNSPECIFIED);
    *is_empty &= is_draining(silo) && phase == PHASE(EMPTY);

    if (session_is_unreachable(release->waiter.session->error.status)) {
        if (!release_may_retry(release)) {
            return release_fail_by_call(release);
        }
        return OUTCOME_OK;
    }
    if (is_draining(silo) && phase == PHASE(TIMED_OUT)) {
        loser->stuck_silo = silo;
    }
    if (!is_draining(silo) && phase == PHASE(CANCELLED) && !drain->by_release && loser->drains) {
        return failure_add(release->failure, OUTCOME_FAILED,
                           "build %s keeps running, because the drain of %s was cancelled", loser->name, silo->silo_id);
    }

    if (drain != NULL && drain->waits_for[0] != '\0' && !loser->has_printed_wait) {
        release_print(release, "build %s waits for %s", loser->name, drain->waits_for);
        loser->has_printed_wait = true;
    }

    if (is_draining(silo)) {
        return OUTCOME_OK;
    }
    return begin_drain(release, silo, reason);
}

/* A silo that joins has no callers. One that keeps crashing would never end a drain. */
static bool needs_drain(const silo_message *silo, const struct build_state *build)
{
    return silo->status != QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_JOINING &&
           (silo->crashed_at == NULL || build->record->standing != STANDING(REJECTED));
}

static enum outcome drain_and_stop(struct release *release, struct loser *loser, const struct build_state *build)
{
    const enum drain_reason reason = build->need != NULL ? DRAIN_FORCED : DRAIN_LOSER;
    bool is_empty = true;
    for (size_t i = 0; i < build->silo_count; i++) {
        if (needs_drain(build->silos[i], build)) {
            OUTCOME_TRY(drain_silo(release, loser, build->silos[i], reason, &is_empty));
        }
    }

    if (is_empty || !loser->drains) {
        release_print(release, "%s build %s", is_empty ? "stopping" : "draining", loser->name);
    }
    loser->drains = true;
    loser->is_done = is_empty;

    if (is_empty) {
        OUTCOME_TRY(release->platform->stop(release, loser->name));
        loser->is_stopped = true;
    }
    release->patient_since_ms = session_now_ms();
    return OUTCOME_OK;
}

enum outcome losers_drain_surplus(struct release *release, const silo_message *silo, bool *is_empty)
{
    if (!is_draining(silo)) {
        *is_empty = false;
        return begin_drain(release, silo, DRAIN_SURPLUS);
    }

    const Quark__Version__V1__Drain *drain = get_drain(release->waiter.session, silo);
    if (drain != NULL && drain->phase == PHASE(TIMED_OUT)) {
        return keep_stuck_loser(release, &(struct loser){.name = release->build, .stuck_silo = silo});
    }
    *is_empty &= drain != NULL && drain->phase == PHASE(EMPTY);
    return OUTCOME_OK;
}

/* ---- whether a build may go ---- */

static bool is_standby(const struct release *release, const struct build_state *build)
{
    const service_message *service = release->observed.service;
    return release->keep && build->record != NULL && build->record->standing == STANDING(PROVEN) &&
           service->n_builds > 1 && build->record == service->builds[1];
}

/* NULL: the tracker knows no current build. */
static const build_message *find_current(const struct release *release)
{
    if (release->observed.service == NULL) {
        return NULL;
    }
    return service_current(release->observed.service);
}

/* Says why the build must keep running. NULL: nothing needs the build. */
static const char *find_need(const struct release *release, const struct build_state *build)
{
    const build_message *current = find_current(release);
    if (current == NULL) {
        return "the tracker does not know which build is current";
    }

    if (build->is_current) {
        return "it is current";
    }
    if (build->is_target) {
        return "its rollout is open";
    }
    if (current->silos == 0) {
        return "the current build has no silo";
    }
    if (build->slots > 0) {
        return "it has a share that the current build cannot carry";
    }
    return NULL;
}

static enum outcome advance_loser(struct release *release, struct loser *loser)
{
    const struct build_state build = release_find_build(release, loser->name);
    const char *need = find_need(release, &build);
    loser->stuck_silo = NULL;
    const bool may_go = need == NULL && !is_standby(release, &build);
    if (may_go && (build.need == NULL || release->force)) {
        return drain_and_stop(release, loser, &build);
    }

    loser->drains = false;
    if (may_go) {
        loser->is_done = needed_is_lasting(release, loser->name, build.need, &loser->needed);
        return OUTCOME_OK;
    }
    if (release->observed.is_current) {
        OUTCOME_TRY(losers_cancel_unmarked_drains(release, &build));
    }

    if (need == NULL) {
        OUTCOME_TRY(cancel_standby_drains(release, &build));
        release_print(release, "build %s stays as a standby", loser->name);
        loser->is_done = true;
    } else if (session_now_ms() - release->patient_since_ms >= SHARE_PATIENCE_MS) {
        return failure_add(release->failure, OUTCOME_FAILED, "build %s keeps running, because %s", loser->name, need);
    }
    return OUTCOME_OK;
}

/* An operator's rollback, or a later release, may make another build current while the losers drain. */
static enum outcome check_winner(struct release *release)
{
    const build_message *current = find_current(release);
    if (current == NULL || release_find_build(release, release->build).is_current) {
        return OUTCOME_OK;
    }

    const struct build_state build = release_find_build(release, build_name(current));
    (void)losers_cancel_unmarked_drains(release, &build);

    if (release->observed.is_rejected) {
        return release_fail_by_rollout(release, OUTCOME_ROLLED_BACK);
    }
    return failure_add(release->failure, OUTCOME_REPLACED, "build %s is current now, in place of %s",
                       build_name(current), release->build);
}

enum outcome losers_stop(struct release *release, struct losers *losers)
{
    const bool is_current = release->observed.is_current;
    enum outcome result = OUTCOME_OK;
    int64_t busy_ms = session_now_ms(); /* when the release last worked on a loser that was not stuck */
    release->patient_since_ms = session_now_ms();

    for (size_t i = 0, left = losers->count; left > 0; i = (i + 1) % losers->count) {
        struct loser *loser = &losers->items[i];
        if (loser->is_done) {
            continue;
        }

        OUTCOME_TRY(release_poll(release));
        if (is_current) {
            OUTCOME_TRY(check_winner(release));
        }
        if (rollout_waiter_is_time_over(&release->waiter)) {
            return failure_add(release->failure, OUTCOME_TIMED_OUT, "the time is over, and build %s still runs",
                               loser->name);
        }

        if (release->platform->watch != NULL) {
            OUTCOME_TRY(release->platform->watch(release));
        }

        enum outcome outcome = advance_loser(release, loser);
        if (loser->stuck_silo == NULL) {
            busy_ms = session_now_ms();
        } else if (outcome == OUTCOME_OK && session_now_ms() - busy_ms >= STUCK_PATIENCE_MS) {
            outcome = keep_stuck_loser(release, loser);
        }

        if (outcome == OUTCOME_FAILED) {
            loser->is_done = true;
            result = outcome;
        } else if (outcome != OUTCOME_OK) {
            return outcome;
        }

        if (loser->is_done) {
            left--;
        } else {
            rollout_waiter_sleep();
        }
    }
    return result;
}

/* ---- whether a stop has worked ---- */

/* Returns a silo of the build that still sends heartbeats, or NULL. */
static const silo_message *find_survivor(const struct release *release, const char *name)
{
    const struct build_state build = release_find_build(release, name);
    for (size_t i = 0; i < build.silo_count; i++) {
        const silo_message *silo = build.silos[i];
        const int64_t silent_ms = (int64_t)command_milliseconds(silo->lease_ttl, 0) - silo->lease_remaining_ms;
        if (!silo->suspect && silent_ms < SILENCE_MS) {
            return silo;
        }
    }
    return NULL;
}

/* The release has done its work, so it does not wait for a tracker here. */
static void warn_of_survivor(struct release *release, const char *name, int64_t end_ms)
{
    for (; release_poll_once(release) == QVT_OK; rollout_waiter_sleep()) {
        const silo_message *silo = find_survivor(release, name);
        if (silo == NULL) {
            return;
        }

        if (session_now_ms() >= end_ms) {
            report_notice("warning: %s has not stopped build %s: its silo %s still runs after %d s",
                          release->platform->stop_name, name, silo->silo_id, STOP_PATIENCE_MS / 1000);
            return;
        }
    }
    report_notice("warning: the tracker does not answer, so qvtctl cannot tell whether build %s has stopped", name);
}

void losers_warn_of_survivors(struct release *release, const struct losers *losers)
{
    const int64_t end_ms = session_now_ms() + STOP_PATIENCE_MS;
    for (size_t i = 0; i < losers->count; i++) {
        if (losers->items[i].is_stopped) {
            warn_of_survivor(release, losers->items[i].name, end_ms);
        }
    }
}
