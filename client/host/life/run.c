#define _GNU_SOURCE /* sem_clockwait */
#include <errno.h>

#include "qvt/actor_type.h"
#include "base/check.h"
#include "client/core/client.h"
#include "client/host/homes/homes.h"
#include "client/host/life/life.h"
#include "client/core/tracker_error.h"

/* The silo's thread registers the silo, makes it ACTIVE, tells the tracker of actor types that come and go, and leaves when
 * the silo is stopped. An attempt that fails is logged and made again after a pause. Only a refusal ends the silo, and only
 * while it registers. */

#define PAUSE_FIRST_MS 1000u
#define ATTEMPT_MS 5000u
/* Of the time for leaving, so much is kept for unregistering: a tenth, and no more than this. */
#define FAREWELL_MAX_MS 1000u

void life_enter(struct qvt_silo *silo, qvt_phase phase)
{
    atomic_store(&silo->phase, (int)phase);
    life_do(silo, LIFE_TELL);
}

static void settle(qvt_silo *silo, const qvt_error *error)
{
    pthread_mutex_lock(&silo->lock);
    silo->is_settled = true;
    if (error != NULL) {
        silo->error = *error;
    }
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

static bool is_over(const qvt_silo *silo)
{
    return atomic_load(&silo->is_stopping) || atomic_load(&silo->is_superseded);
}

/* The pause doubles up to reconnect_max_ms. It does not after a call that ran out of time, which was a pause itself. */
static uint32_t next_pause_ms(qvt_silo *silo, const qvt_error *error)
{
    uint32_t longest = silo->user.reconnect_max_ms;
    uint32_t next = silo->pause_ms == 0 || error->status == QVT_DEADLINE_EXCEEDED ? PAUSE_FIRST_MS
                    : silo->pause_ms > longest / 2                                ? longest
                                                                                  : silo->pause_ms * 2;
    silo->pause_ms = next < longest ? next : longest;
    return error->retry_delay_ms > silo->pause_ms ? error->retry_delay_ms : silo->pause_ms;
}

bool life_rest(struct qvt_silo *silo, int64_t until_us)
{
    int failed;
    const struct timespec until = life_moment(until_us - monotonic_us());
    do {
        failed = sem_clockwait(&silo->wake, CLOCK_MONOTONIC, &until);
    } while (failed != 0 && errno == EINTR);
    return failed == 0;
}

/* Logs the failed attempt, and sleeps until the next one is due or something happens. */
static void rest(qvt_silo *silo, const char *event, const qvt_error *error)
{
    if (is_over(silo)) {
        return;
    }
    uint32_t pause_ms = next_pause_ms(silo, error);
    log_attempt(silo->client, event, error, pause_ms);
    (void)life_rest(silo, monotonic_us() + (int64_t)pause_ms * 1000);
}

/* Registers the silo in its phase. When it is registered already, the tracker changes only what differs. A silo that somebody
 * else drains is ACTIVE for the tracker. */
static qvt_status register_with(qvt_silo *silo, const qvt_actor_version *versions, size_t count, qvt_error *error)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_silo_options options = silo->copy->options;
    call.error = error;
    call.timeout_ms = ATTEMPT_MS;
    options.versions = versions;
    options.version_count = count;
    options.phase = silo->drain == LIFE_WORKING ? qvt_silo_phase(silo) : QVT_PHASE_ACTIVE;
    return qvt_client_register(silo->client, &options, &call);
}

static void log_no_types(qvt_client *client)
{
    const struct log log = log_of(client);
    log_write(&log, LOG_WARN, "no actor types",
              log_text("message", "nobody will find this silo: no QVT_ACTOR_TYPE is linked into the program"));
}

static bool join_cluster(qvt_silo *silo)
{
    const struct version_set *versions = silo->copy->versions;
    while (!is_over(silo)) {
        qvt_error error;
        if (life_look_for_predecessor(silo, ATTEMPT_MS, &error) == QVT_OK &&
            register_with(silo, versions->versions, versions->count, &error) == QVT_OK) {
            if (versions->count == 0 && !qvt_client_is_local(silo->client)) {
                log_no_types(silo->client);
            }
            silo->pause_ms = 0;
            return true;
        }
        if (refusal_is_final(&error)) {
            log_attempt(silo->client, "silo refused", &error, 0);
            settle(silo, &error);
            return false;
        }
        rest(silo, "silo not registered", &error);
    }
    return false;
}

/* RegisterSiloVersions takes at least one type. A silo that has none left registers again, without types. */
static qvt_status offer_declared_types(qvt_silo *silo, qvt_error *error)
{
    qvt_declared_types *types;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.error = error;
    call.timeout_ms = ATTEMPT_MS;
    QVT_TRY(qvt_declared_types_new(&types, error));
    const qvt_actor_version *versions = qvt_declared_types_versions(types);
    size_t count = qvt_declared_types_count(types);
    qvt_status status =
        count > 0 ? qvt_client_set_versions(silo->client, versions, count, &call) : register_with(silo, NULL, 0, error);
    qvt_declared_types_free(types);
    return status;
}

/* Tells the tracker which actor types there are, if shared libraries came or went. When the types are refused, the tracker
 * keeps those that it has. False: try again. */
static bool renew_types(qvt_silo *silo)
{
    qvt_error error;
    if (!atomic_exchange(&silo->has_new_modules, false) || !silo->copy->are_declared) {
        return true;
    }
    if (offer_declared_types(silo, &error) == QVT_OK) {
        silo->pause_ms = 0;
        return true;
    }
    if (refusal_is_final(&error)) {
        log_attempt(silo->client, "actor types refused", &error, 0);
        return true;
    }
    atomic_store(&silo->has_new_modules, true);
    rest(silo, "actor types not registered", &error);
    return false;
}

/* The time for leaving begins when the silo's thread sees that it has to. */
static void note_stop(qvt_silo *silo)
{
    if (silo->stopped_us == 0) {
        silo->stopped_us = monotonic_us();
        silo->deadline_us = silo->stopped_us + (int64_t)silo->options.deadline_ms * 1000;
    }
}

/* Waits until the hand has done its task; from the moment when the silo has to leave, no longer than until the deadline or a
 * second signal. */
static void warm_up(qvt_silo *silo)
{
    bool has_time = life_begin(silo, LIFE_WARM_UP);
    while (has_time && !life_is_done(silo)) {
        if (is_over(silo)) {
            note_stop(silo);
            has_time = !atomic_load(&silo->is_hurried) && life_rest(silo, silo->deadline_us);
        } else {
            (void)sem_wait(&silo->wake);
        }
    }
    if (!has_time) {
        life_give_up(silo);
    }
}

static bool become_active(qvt_silo *silo)
{
    qvt_error error;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.error = &error;
    life_await_local_slots(silo);
    if (life_await_predecessor(silo)) {
        warm_up(silo);
    }
    while (!is_over(silo)) {
        if (!renew_types(silo)) {
            continue;
        }
        if (qvt_client_enter_phase(silo->client, QVT_PHASE_ACTIVE, &call) == QVT_OK) {
            silo->pause_ms = 0;
            atomic_store(&silo->is_alone, true);
            life_enter(silo, QVT_PHASE_ACTIVE);
            return true;
        }
        rest(silo, "silo not active", &error);
    }
    return false;
}

static void serve(qvt_silo *silo)
{
    while (!is_over(silo)) {
        life_follow_drain(silo);
        if (!is_over(silo) && renew_types(silo)) {
            while (sem_wait(&silo->wake) != 0) {}
        }
    }
}

static uint32_t left_ms(const qvt_silo *silo)
{
    int64_t left_us = silo->deadline_us - monotonic_us();
    return left_us <= 1000 ? 1 : left_us > ATTEMPT_MS * 1000 ? ATTEMPT_MS : (uint32_t)(left_us / 1000);
}

static void on_answer(void *data, const qvt_error *error)
{
    qvt_silo *silo = data;
    atomic_store(&silo->answered, error->status);
    atomic_fetch_add(&silo->answers, 1);
    sem_post(&silo->wake);
}

/* Tells the tracker that the silo enters the phase; ENDED unregisters it. False: the call could not begin. */
static bool announce(qvt_silo *silo, qvt_phase phase)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.timeout_ms = left_ms(silo);
    qvt_status status = phase == QVT_PHASE_ENDED
                            ? qvt_client_unregister_async(silo->client, &call, on_answer, silo)
                            : qvt_client_enter_phase_async(silo->client, phase, &call, on_answer, silo);
    silo->told += status == QVT_OK;
    return status == QVT_OK;
}

/* Waits for the answer, but no longer than until the deadline or a second signal. Answers come in the order of the questions.
 * was_hurried: that signal had come before the question. */
static bool await_answer(qvt_silo *silo, bool was_hurried)
{
    while (atomic_load(&silo->answers) < silo->told) {
        if ((!was_hurried && atomic_load(&silo->is_hurried)) || !life_rest(silo, silo->deadline_us)) {
            return false;
        }
    }
    return atomic_load(&silo->answered) == QVT_OK;
}

static bool tell_tracker(qvt_silo *silo, qvt_phase phase)
{
    const bool was_hurried = atomic_load(&silo->is_hurried);
    return announce(silo, phase) && await_answer(silo, was_hurried);
}

/* Waits until the hand is free. False: the time is over, or a second signal came. */
static bool await_hand(qvt_silo *silo, int64_t until_us)
{
    while (!life_is_done(silo) && !atomic_load(&silo->is_hurried) && life_rest(silo, until_us)) {}
    return life_is_done(silo);
}

/* The hand may be at it already, because of a drain. False: actors are left, and the time is over. */
static bool drain(qvt_silo *silo, int64_t until_us)
{
    bool is_empty = await_hand(silo, until_us) && life_begin(silo, LIFE_EMPTY) && await_hand(silo, until_us);
    if (!is_empty) {
        life_give_up(silo);
    }
    return is_empty;
}

static void log_end_unheard(qvt_client *client, const char *silo_id)
{
    const struct log log = log_of(client);
    log_write(&log, LOG_WARN, "silo ends without a tracker", log_text("silo_id", silo_id),
              log_text("message", "it tries to unregister for some seconds more; a second signal ends it sooner"));
}

static bool is_unanswered(qvt_status status)
{
    return status == QVT_UNAVAILABLE || status == QVT_DEADLINE_EXCEEDED;
}

/* If the tracker is out of reach, the silo still leaves: its lease ends by itself. A silo that was superseded has
 * nothing more to say, because another process has its id. */
static void leave(qvt_silo *silo)
{
    bool is_unregistered = false;
    uint32_t farewell_ms = silo->options.deadline_ms / 10;
    farewell_ms = farewell_ms < FAREWELL_MAX_MS ? farewell_ms : FAREWELL_MAX_MS;
    life_stop_following(silo);
    if (silo->drain == LIFE_WORKING) {
        life_enter(silo, QVT_PHASE_DRAINING);
    }
    const bool was_hurried = atomic_load(&silo->is_hurried);
    const bool is_announced = !atomic_load(&silo->is_superseded) && announce(silo, QVT_PHASE_DRAINING);
    /* Half of the time is kept for saving the actors that cannot move. */
    life_close_homes(silo, is_announced ? (silo->stopped_us + silo->deadline_us) / 2 : 0);
    if (!await_answer(silo, was_hurried) && is_announced && is_unanswered(atomic_load(&silo->answered))) {
        log_end_unheard(silo->client, silo->copy->options.silo_id);
    }
    const int64_t empty_by_us = silo->deadline_us - (int64_t)farewell_ms * 1000;
    const bool is_empty = drain(silo, empty_by_us) && life_await_homes(silo, empty_by_us);
    if (atomic_load(&silo->is_hurried)) {
        silo->deadline_us = monotonic_us() + (int64_t)farewell_ms * 1000;
    }
    if (!atomic_load(&silo->is_superseded)) {
        life_enter(silo, QVT_PHASE_SHUTTING_DOWN);
        if (is_empty) {
            (void)tell_tracker(silo, QVT_PHASE_SHUTTING_DOWN);
        }
        is_unregistered = tell_tracker(silo, QVT_PHASE_ENDED) && !atomic_load(&silo->is_superseded);
    }
    pthread_mutex_lock(&silo->lock);
    silo->report.is_unregistered = is_unregistered;
    silo->report.is_late = !is_empty || atomic_load(&silo->is_hurried) || monotonic_us() > silo->deadline_us;
    pthread_mutex_unlock(&silo->lock);
}

static void log_unsaved(qvt_client *client, uint32_t actors)
{
    const struct log log = log_of(client);
    log_write(&log, LOG_ERROR, "actors not saved", log_uint("actors", actors),
              log_text("message", "their last save failed, so they start again from what the storage has"));
}

static void end(qvt_silo *silo)
{
    const uint32_t unsaved = silo->homes == NULL ? 0 : host_count(silo->homes->host).unsaved;
    if (unsaved > 0) {
        log_unsaved(silo->client, unsaved);
    }
    life_give_signals(silo);
    homes_stop(silo->homes);
    pthread_mutex_lock(&silo->lock);
    silo->report.phase = QVT_PHASE_ENDED;
    silo->report.is_superseded = atomic_load(&silo->is_superseded);
    silo->report.took_ms = silo->stopped_us == 0 ? 0 : (uint32_t)((monotonic_us() - silo->stopped_us) / 1000);
    pthread_mutex_unlock(&silo->lock);
    atomic_store(&silo->phase, QVT_PHASE_ENDED);
    life_do(silo, LIFE_END);
    settle(silo, NULL);
    pthread_mutex_lock(&silo->lock);
    silo->is_ended = true;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

void *life_run(void *data)
{
    qvt_silo *silo = data;
    life_enter(silo, QVT_PHASE_JOINING);
    bool is_joined = join_cluster(silo);
    if (is_joined && become_active(silo)) {
        settle(silo, NULL);
        serve(silo);
    }
    note_stop(silo);
    if (is_joined) {
        leave(silo);
    }
    end(silo);
    return NULL;
}
