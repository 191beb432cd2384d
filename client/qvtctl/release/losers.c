/* A drain can take many minutes, and the loser may be needed again meanwhile. So each step follows a fresh look. */
#include "client/qvtctl/release/losers.h"

#include <string.h>

#include "client/qvtctl/cli/ask.h"
#include "client/qvtctl/cli/output/report.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

#define PHASE(name) QUARK__VERSION__V1__DRAIN_PHASE__DRAIN_PHASE_##name

enum { SHARE_PATIENCE_MS = 20000 };

struct loser {
    const char *name;
    bool drains;
    bool has_printed_wait;
    bool is_done;
};

void losers_add(struct losers *losers, const struct release *release, const char *build)
{
    struct loser *loser = request_append(release->memory, (void **)&losers->items, &losers->count, sizeof *loser);
    loser->name = request_copy_text(release->memory, build);
}

struct losers losers_find_running(const struct release *release)
{
    const service_message *service = release->seen.service;
    const build_message *own = release_find(release, release->build).record;
    struct losers losers = {.count = 0};
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const struct build_state build = release_find(release, build_name(service->builds[i]));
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
    Quark__Version__V1__GetDrainRequest *request = ask_new_request(session, &command_drain_status.rpc);
    request->silo_id = silo->silo_id;
    request->linearizable = true;

    const Quark__Version__V1__GetDrainResponse *answer =
        ask_tracker(session, &command_drain_status.rpc, &request->base);
    if (answer == NULL || answer->drain == NULL || answer->drain->incarnation != silo->incarnation) {
        return NULL;
    }
    return answer->drain;
}

enum exit_code losers_cancel_drains(struct release *release, const struct build_state *build)
{
    struct session *session = release->waiting.session;
    for (size_t i = 0; build->eligible == 0 && i < build->silo_count; i++) {
        if (!is_draining(build->silos[i])) {
            continue;
        }

        const Quark__Version__V1__Drain *drain = get_drain(session, build->silos[i]);
        if (drain != NULL && !drain->by_silo) {
            Quark__Version__V1__CancelDrainRequest *request = ask_new_request(session, &command_drain_cancel.rpc);
            request->silo_id = drain->silo_id;
            release_print(release, "cancelling the drain of %s, because its build is needed again", drain->silo_id);
            EXIT_TRY(release_write(release, &command_drain_cancel.rpc, &request->base));
        }
    }
    return EXIT_DONE;
}

/* All silos drain at once, because a build without a share carries no load. */
static enum exit_code begin_drain(struct release *release, const silo_message *silo)
{
    static const struct rpc DRAIN = {RPC(DRAIN_SILO, drain_silo), NULL, NULL};
    Quark__Version__V1__DrainSiloRequest *request = ask_new_request(release->waiting.session, &DRAIN);
    request->silo_id = silo->silo_id;
    request->timeout = release->drain_time;
    return release_write(release, &DRAIN, &request->base);
}

/* Clears *is_empty unless the silo has drained. */
static enum exit_code drain_silo(struct release *release, struct loser *loser, const silo_message *silo, bool *is_empty)
{
    const Quark__Version__V1__Drain *drain = get_drain(release->waiting.session, silo);
    const Quark__Version__V1__DrainPhase phase = drain != NULL ? drain->phase : PHASE(UNSPECIFIED);
    *is_empty &= is_draining(silo) && phase == PHASE(EMPTY);

    if (is_draining(silo) && phase == PHASE(TIMED_OUT)) {
        return report(EXIT_REFUSED,
                      "build %s keeps running, because the drain of %s has not ended within --drain-time; "
                      "stop the silo yourself, or cancel its drain and try again",
                      loser->name, silo->silo_id);
    }
    if (!is_draining(silo) && phase == PHASE(CANCELLED) && loser->drains) {
        return report(EXIT_REFUSED, "build %s keeps running, because the drain of %s was cancelled", loser->name,
                      silo->silo_id);
    }

    if (drain != NULL && drain->waits_for[0] != '\0' && !loser->has_printed_wait) {
        release_print(release, "build %s waits for %s", loser->name, drain->waits_for);
        loser->has_printed_wait = true;
    }

    if (is_draining(silo)) {
        return EXIT_DONE;
    }
    return begin_drain(release, silo);
}

/* A silo that joins has no callers. One that keeps crashing would never end a drain. */
static bool needs_drain(const silo_message *silo, const struct build_state *build)
{
    return silo->status != QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_JOINING &&
           (silo->crashed_at == NULL || build->record->standing != STANDING(REJECTED));
}

static enum exit_code drain_and_stop(struct release *release, struct loser *loser, const struct build_state *build)
{
    bool is_empty = true;
    for (size_t i = 0; i < build->silo_count; i++) {
        if (needs_drain(build->silos[i], build)) {
            EXIT_TRY(drain_silo(release, loser, build->silos[i], &is_empty));
        }
    }

    if (is_empty || !loser->drains) {
        release_print(release, "%s build %s", is_empty ? "stopping" : "draining", loser->name);
    }
    loser->drains = true;
    loser->is_done = is_empty;

    if (is_empty) {
        EXIT_TRY(release->platform->stop(release, loser->name));
    }
    release->patient_since_ms = session_now_ms();
    return EXIT_DONE;
}

/* ---- whether a build may go ---- */

static bool is_standby(const struct release *release, const struct build_state *build)
{
    const service_message *service = release->seen.service;
    return release->keep && build->record != NULL && build->record->standing == STANDING(PROVEN) &&
           service->n_builds > 1 && build->record == service->builds[1];
}

/* NULL: the tracker knows no current build. */
static const build_message *find_current(const struct release *release)
{
    if (release->seen.service == NULL) {
        return NULL;
    }
    return service_current(release->seen.service);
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

static enum exit_code advance_loser(struct release *release, struct loser *loser, bool has_won)
{
    const struct build_state build = release_find(release, loser->name);
    const char *need = find_need(release, &build);
    if (need == NULL && !is_standby(release, &build)) {
        return drain_and_stop(release, loser, &build);
    }

    loser->drains = false;
    if (has_won) {
        EXIT_TRY(losers_cancel_drains(release, &build));
    }

    if (need == NULL) {
        release_print(release, "build %s stays as a standby", loser->name);
        loser->is_done = true;
    } else if (session_now_ms() - release->patient_since_ms >= SHARE_PATIENCE_MS) {
        return report(EXIT_REFUSED, "build %s keeps running, because %s", loser->name, need);
    }
    return EXIT_DONE;
}

/* An operator's rollback, or a later release, may make another build current while the losers drain. */
static enum exit_code check_winner(struct release *release)
{
    const build_message *current = find_current(release);
    if (current == NULL || release_find(release, release->build).is_current) {
        return EXIT_DONE;
    }

    const struct build_state build = release_find(release, build_name(current));
    (void)losers_cancel_drains(release, &build);
    return report(release->seen.is_rejected ? EXIT_ROLLED_BACK : EXIT_REPLACED,
                  "build %s is current now, in place of %s", build_name(current), release->build);
}

enum exit_code losers_stop(struct release *release, struct losers *losers)
{
    const bool has_won = release->seen.is_current;
    release->patient_since_ms = session_now_ms();

    for (size_t i = 0, left = losers->count; left > 0; i = (i + 1) % losers->count) {
        struct loser *loser = &losers->items[i];
        if (loser->is_done) {
            continue;
        }

        EXIT_TRY(release_look(release));
        if (has_won) {
            EXIT_TRY(check_winner(release));
        }
        if (waiting_is_over(&release->waiting)) {
            return report(EXIT_TIME_OVER, "the time is over, and build %s still runs; run this command again",
                          loser->name);
        }

        EXIT_TRY(advance_loser(release, loser, has_won));
        if (loser->is_done) {
            left--;
        } else {
            waiting_pause();
        }
    }
    return EXIT_DONE;
}
