/* The silo's thread, which takes a silo through its phases. silo_thread_run at the end of this file shows the order.
 *
 * The thread registers the silo, waits for a predecessor and for the warm-up, and makes the silo ACTIVE. Then it
 * follows drains, and tells the tracker of actor types that come and go. When the silo is stopped, the thread lets the
 * homed slots move away, has the actors deactivated, and unregisters the silo.
 *
 * An attempt that fails is logged and repeated after a pause. A refusal ends the silo only while it registers. The silo
 * also ends if another process takes its id. Leaving takes no longer than deadline_ms, even if the tracker or the
 * application does not answer. A second signal shortens it. If no tracker answers, the silo does not wait for moves
 * (rules/homes/announcement.h). A silo without homes serves on while it waits for a tracker. */
#include <string.h>

#include "base/minmax.h"
#include "qvt/actor_type.h"
#include "base/backoff.h"
#include "base/check.h"
#include "base/portable.h"
#include "base/thread.h"
#include "client/lib/core/client.h"
#include "client/lib/core/tracker_error.h"
#include "client/lib/host/homes/homes.h"
#include "client/lib/host/life/life.h"

#define ATTEMPT_MS 5000u

/* Sleeps until something happens. False: it is later than until_us, by the monotonic clock. */
static bool sleep_until(struct qvt_silo *silo, int64_t until_us)
{
    const struct timespec until = thread_deadline(until_us - monotonic_us());
    return portable_sem_wait_until(&silo->wake, &until);
}

static bool is_over(const qvt_silo *silo)
{
    return atomic_load(&silo->is_stopping) || atomic_load(&silo->is_superseded);
}

/* Enters the phase, and tells the application. The callback thread must be free. */
static void enter_phase(struct qvt_silo *silo, qvt_phase phase)
{
    atomic_store(&silo->phase, (int)phase);
    callback_thread_do(silo, TASK_PROGRESS);
}

/* --- another process with the same silo id --- */

/* With QVT_LEASE_LOST_STOP, two processes of one silo id never both deliver. A new registration takes the id from the
 * process that has it. That process finds out with its next heartbeat, or, if it reaches no tracker, when its lease is
 * over. So the new one looks who has the id, registers, and waits for that one's lease time before it delivers.
 * Meanwhile the old one hands its actors back.
 *
 * Two processes that start at the same moment may both see nobody. So each registers within SETTLE_MS after its look,
 * and becomes ACTIVE only when as much time has passed since. If the other one has registered by then, the tracker
 * refuses this. If the other one comes later, its look was later too, and has seen this process. */
#define SETTLE_MS 250

/* An earlier attempt of ours may have registered this process, although it seemed to fail. */
static bool is_another(const struct id_owner *owner, const qvt_client *client)
{
    return owner->lives && memcmp(owner->instance_id, client->registration.instance_id, INSTANCE_ID_BYTES) != 0;
}

/* Before each attempt to register: looks who has the silo id, if two processes of one id must not both deliver. The
 * errors are those of the tracker. */
static qvt_status look_for_predecessor(struct qvt_silo *silo, uint32_t timeout_ms, qvt_error *error)
{
    struct id_owner owner;
    if (atomic_load(&silo->is_alone)) {
        return QVT_OK;
    }

    silo->looked_us = monotonic_us();
    QVT_TRY(id_owner_find(&owner, silo->client, silo->copy->options.silo_id, timeout_ms, error));
    if (is_another(&owner, silo->client) && owner.lease_ttl_ms > silo->predecessor_ttl_ms) {
        silo->predecessor_ttl_ms = owner.lease_ttl_ms;
    }
    return QVT_OK;
}

/* If the registration came late after the look, somebody may have registered in between, with a lease like ours. */
static uint32_t time_to_wait_ms(const struct qvt_silo *silo)
{
    qvt_registration own = QVT_REGISTRATION_INIT;
    bool is_sure = monotonic_us() - silo->looked_us < SETTLE_MS * 1000;
    if (is_sure || qvt_client_read_registration(silo->client, &own) != QVT_OK ||
        own.lease_ttl_ms < silo->predecessor_ttl_ms) {
        return silo->predecessor_ttl_ms;
    }
    return own.lease_ttl_ms;
}

static void log_predecessor(qvt_client *client, const char *silo_id, uint32_t wait_ms)
{
    const struct log log = log_of(client);
    log_write(
        &log, LOG_INFO, "predecessor awaited", log_text("silo_id", silo_id), log_uint("wait_ms", wait_ms),
        log_text("message", "another process may have this silo id; this one delivers when the other's lease is over"));
}

/* Runs right after the registration, and waits until the predecessor has certainly stopped. False: the silo has to
 * leave before that. */
static bool await_predecessor(struct qvt_silo *silo)
{
    if (atomic_load(&silo->is_alone)) {
        return true;
    }

    uint32_t wait_ms = time_to_wait_ms(silo);
    if (wait_ms > 0) {
        log_predecessor(silo->client, silo->copy->options.silo_id, wait_ms);
    }

    int64_t until_us = monotonic_us() + (int64_t)max_u32(wait_ms, SETTLE_MS) * 1000;
    while (!atomic_load(&silo->is_stopping) && !atomic_load(&silo->is_superseded) && sleep_until(silo, until_us)) {}
    return monotonic_us() >= until_us;
}

/* --- announcements of a silo that leaves --- */

/* A silo waits so long for a tracker before it saves its actors. A tracker can restart in this time, and most of the
 * 10 s until Docker kills the silo are left. */
#define PATIENCE_MS 3000u

/* A silo that served until its stop tries so long in all to reach a tracker before it is ENDED. The program may then
 * exit without qvt_silo_free, and a silo that has not unregistered counts as crashed. */
#define UNHEARD_STOP_MS 15000u

/* A call's timer may fire a little early. With this margin, a silo that has used up its time always counts as late. */
#define TIMER_MARGIN_MS 10u

static uint32_t left_ms(const qvt_silo *silo)
{
    int64_t left_us = silo->deadline_us - monotonic_us();
    return (uint32_t)longer_of(left_us / 1000, 1);
}

static void on_answer(void *data, const qvt_error *error)
{
    qvt_silo *silo = data;
    atomic_store(&silo->answered, error->status);
    atomic_store(&silo->is_refused, refusal_is_final(error) || error->status == QVT_NOT_FOUND);
    atomic_fetch_add(&silo->answers, 1);
    sem_post(&silo->wake);
}

/* Tells the tracker that the silo enters the phase; ENDED unregisters it. False: the call could not begin. */
static bool announce(qvt_silo *silo, qvt_phase phase, uint32_t timeout_ms)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.timeout_ms = (uint32_t)shorter_of(timeout_ms, (int64_t)left_ms(silo) + TIMER_MARGIN_MS);

    qvt_status status;
    if (phase == QVT_PHASE_ENDED) {
        status = qvt_client_unregister_async(silo->client, &call, on_answer, silo);
    } else {
        status = qvt_client_enter_phase_async(silo->client, phase, &call, on_answer, silo);
    }
    if (status != QVT_OK) {
        return false;
    }

    silo->announcements++;
    return true;
}

static bool announce_drain(qvt_silo *silo, int64_t now_ms)
{
    const uint32_t patience_ms = silo->homes != NULL ? PATIENCE_MS : ATTEMPT_MS;
    return announce(silo, QVT_PHASE_DRAINING, announcement_begin(&silo->drain_announcement, patience_ms, now_ms));
}

/* Repeats the announcement of the drain if that is due. False: the tracker has refused it, or is gone. */
static bool keep_announcing(qvt_silo *silo)
{
    const int64_t now_ms = monotonic_us() / 1000;
    if (atomic_load(&silo->answers) == silo->announcements) {
        announcement_end(&silo->drain_announcement, atomic_load(&silo->answered) == QVT_OK);
    }
    if (atomic_load(&silo->is_refused) || announcement_has_failed(&silo->drain_announcement, now_ms)) {
        return false;
    }

    if (announcement_is_due(&silo->drain_announcement, now_ms)) {
        return announce_drain(silo, now_ms);
    }
    return true;
}

/* --- homed actors --- */

#define LOOK_EVERY_US 5000

/* False: the time is over, or a second signal came. */
static bool wait_a_moment(struct qvt_silo *silo, int64_t until_us)
{
    (void)sleep_until(silo, monotonic_us() + LOOK_EVERY_US);
    return monotonic_us() < until_us && !atomic_load(&silo->is_hurried);
}

/* With the local tracker, waits until the silo holds all slots, so that its first message is handled. */
static void await_local_slots(struct qvt_silo *silo)
{
    const int64_t until_us = monotonic_us() + (int64_t)silo->options.start_timeout_ms * 1000;
    while (silo->homes != NULL && qvt_client_is_local(silo->client) &&
           host_count(silo->homes->host).report.slots < silo->homes->options.type_count * HOME_SLOTS &&
           wait_a_moment(silo, until_us)) {}
}

/* Heartbeats keep more than half of the lease. If less than a third is left, the tracker is unreachable, and the silo
 * needs that time to save its actors. */
static bool is_lease_ending(struct qvt_silo *silo, const struct host_counts *counts)
{
    qvt_registration registration;
    facts_read(&silo->client->facts, &registration);
    return counts->lease_until_us - monotonic_us() < (int64_t)registration.lease_ttl_ms * 1000 / 3;
}

/* Whether the watch may still bring a silo that started just before the stop. The watch has caught up when the tracker
 * has answered the announcement, and the watch shows the drain. The wait has a limit, because it delays the saves. */
static bool may_miss_peers(struct qvt_silo *silo)
{
    if (monotonic_us() - silo->stopped_us >= (int64_t)PATIENCE_MS * 1000) {
        return false;
    }
    return atomic_load(&silo->answers) == 0 || peers_lack_drain_of(silo->homes, silo->copy->options.silo_id);
}

static bool expects_moves(struct qvt_silo *silo)
{
    const struct host_counts counts = host_count(silo->homes->host);
    return !is_lease_ending(silo, &counts) && !atomic_load(&silo->is_superseded) &&
           (counts.report.moving_slots > 0 || may_miss_peers(silo) || peers_have_taker(silo->homes, silo->copy));
}

static void await_moves(struct qvt_silo *silo, int64_t until_us)
{
    while (expects_moves(silo) && wait_a_moment(silo, until_us) && keep_announcing(silo)) {}
}

/* Waits while the slots move to other silos, at most until that moment. Then the actors that are left are saved and
 * ended. Packets that the silo has taken are lost if it closes before their slot has arrived and moved on. So it takes
 * none in the second half of its wait. It does take them in the first half, because a refusal makes the holder begin
 * the move again. */
static void close_homes(struct qvt_silo *silo, int64_t until_us)
{
    if (silo->homes != NULL) {
        await_moves(silo, (silo->stopped_us + until_us) / 2);
        host_refuse_packets(silo->homes->host);
        await_moves(silo, until_us);
        host_close(silo->homes->host);
    }
}

/* Waits until all homed actors have ended. False: the time is over, or a second signal came. */
static bool await_homes(struct qvt_silo *silo, int64_t until_us)
{
    while (silo->homes != NULL && !host_count(silo->homes->host).is_closed) {
        if (!wait_a_moment(silo, until_us)) {
            return false;
        }
    }
    return true;
}

/* --- a drain that somebody else began --- */

/* Somebody else may drain the silo, for example with `qvtctl silo drain`. Once its callers know that, the silo
 * deactivates its actors as at its end, and says that it is empty. It stays registered until somebody stops it or
 * cancels the drain. */

static bool must_be_empty(struct qvt_silo *silo)
{
    return lease_must_empty((qvt_drain_phase)atomic_load(&silo->drain_phase));
}

/* Only the silo's thread changes is_called_off. */
static void call_off(struct qvt_silo *silo, bool is_called_off)
{
    pthread_mutex_lock(&silo->lock);
    silo->is_called_off = is_called_off;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

static void begin_drain_step(struct qvt_silo *silo, enum life_drain drain, enum callback_task task)
{
    silo->drain = drain;
    (void)callback_thread_begin(silo, task);
}

/* Work that is under way gets so long to make its next call, or to repeat one that another silo has refused. */
#define OWN_CALLS_QUIET_US 500000
/* A silo that never stops calling itself delays its drain by so much. */
#define OWN_CALLS_MAX_US 2000000

/* Waits until the silo has stopped calling itself. A stop of the silo, or a cancelled drain, ends the wait. */
static void await_own_calls(struct qvt_silo *silo)
{
    const int64_t latest_us = monotonic_us() + OWN_CALLS_MAX_US;
    int64_t quiet_us = monotonic_us() + OWN_CALLS_QUIET_US;

    while (must_be_empty(silo) && !is_over(silo) && wait_a_moment(silo, latest_us)) {
        if (own_calls_poll(silo->own_calls)) {
            quiet_us = monotonic_us() + OWN_CALLS_QUIET_US;
        } else if (monotonic_us() >= quiet_us) {
            return;
        }
    }
}

/* The tracker has waited for all callers but the silo itself, which picks itself if no other silo is left. So the silo
 * first refuses new work, and lets the work that is under way finish its calls. */
static void begin_emptying(struct qvt_silo *silo)
{
    if (atomic_load(&silo->client->has_picked)) {
        atomic_store(&silo->is_finishing_calls, true);
        await_own_calls(silo);
    }

    if (must_be_empty(silo)) {
        call_off(silo, false);
        enter_phase(silo, QVT_PHASE_DRAINING);
        begin_drain_step(silo, LIFE_EMPTYING, TASK_EMPTY);
    }
    atomic_store(&silo->is_finishing_calls, false);
}

/* The callback thread is free. False: there is nothing to do now. */
static bool run_drain_step(struct qvt_silo *silo)
{
    const bool must = must_be_empty(silo);
    switch (silo->drain) {
    case LIFE_WORKING:
        if (must) {
            begin_emptying(silo);
        }
        return must;
    case LIFE_EMPTYING:
        if (silo->is_called_off) {
            begin_drain_step(silo, LIFE_RETURNING, TASK_RETURN);
        } else {
            silo->drain = LIFE_EMPTIED;
            qvt_client_set_empty(silo->client, true);
        }
        return true;
    case LIFE_EMPTIED:
        if (!must) {
            qvt_client_set_empty(silo->client, false);
            begin_drain_step(silo, LIFE_RETURNING, TASK_RETURN);
        }
        return !must;
    case LIFE_RETURNING: break;
    }

    silo->drain = LIFE_WORKING;
    enter_phase(silo, QVT_PHASE_ACTIVE);
    return true;
}

/* Does what the drain asks for now.
 * Waiting for the callback thread may swallow a wake-up, so everything is looked at again after each step. */
static void follow_drain(struct qvt_silo *silo)
{
    do {
        if (silo->drain == LIFE_EMPTYING && !must_be_empty(silo)) {
            call_off(silo, true);
        }
    } while (callback_thread_is_idle(silo) && run_drain_step(silo));
}

/* The silo leaves now. The callback thread deactivates its actors, even if the drain was cancelled. */
static void stop_following_drain(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    silo->is_leaving = true;
    silo->is_called_off = false;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

/* --- joining and serving --- */

#define PAUSE_FIRST_MS 1000u
/* A tenth of the time for leaving is kept for unregistering, but no more than this. */
#define FAREWELL_MAX_MS 1000u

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

/* The pause doubles up to reconnect_max_ms. After a call that ran out of time it starts over, because that call was a
 * pause itself. */
static uint32_t next_pause_ms(qvt_silo *silo, const qvt_error *error)
{
    uint32_t last_ms = error->status == QVT_DEADLINE_EXCEEDED ? 0 : silo->pause_ms;
    silo->pause_ms = backoff_next_ms(last_ms, PAUSE_FIRST_MS, silo->user.reconnect_max_ms);
    return max_u32(error->retry_delay_ms, silo->pause_ms);
}

/* Logs the failed attempt, and sleeps until the next one is due or something happens. */
static void rest(qvt_silo *silo, const char *event, const qvt_error *error)
{
    if (is_over(silo)) {
        return;
    }

    uint32_t pause_ms = next_pause_ms(silo, error);
    log_attempt(silo->client, event, error, pause_ms);
    (void)sleep_until(silo, monotonic_us() + (int64_t)pause_ms * 1000);
}

/* Registers the silo in its phase. When it is registered already, the tracker changes only what differs. A silo that
 * somebody else drains is ACTIVE for the tracker. */
static qvt_status register_with(qvt_silo *silo, const qvt_actor_version *versions, size_t count, qvt_error *error)
{
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_silo_options options = silo->copy->options;
    call.error = error;
    call.timeout_ms = ATTEMPT_MS;
    options.versions = versions;
    options.version_count = count;
    options.phase = silo->drain == LIFE_WORKING && !silo->joins_active ? qvt_silo_phase(silo) : QVT_PHASE_ACTIVE;
    return qvt_client_register(silo->client, &options, &call);
}

static void log_no_types(qvt_client *client)
{
    const struct log log = log_of(client);
    log_write(&log, LOG_WARN, "no actor types",
              log_text("message", "nobody will find this silo: no QVT_ACTOR_TYPE is linked into the program"));
}

static bool has_crashed(const qvt_silo *silo)
{
    return atomic_load(&silo->client->facts.has_crashed);
}

/* Even a silo that is stopped at once makes one attempt. Otherwise the tracker would miss a crash at the start. */
static bool join_cluster(qvt_silo *silo)
{
    const struct version_set *versions = silo->copy->versions;
    do {
        qvt_error error;
        if (look_for_predecessor(silo, ATTEMPT_MS, &error) == QVT_OK &&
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
    } while (!is_over(silo));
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
    qvt_status status;
    if (count > 0) {
        status = qvt_client_set_versions(silo->client, versions, count, &call);
    } else {
        status = register_with(silo, NULL, 0, error);
    }

    qvt_declared_types_free(types);
    return status;
}

/* Tells the tracker which actor types there are, if shared libraries came or went. When the types are refused, the
 * tracker keeps those that it has. False: try again. */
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

/* The time for leaving begins when the silo's thread first sees that the silo must stop. */
static void start_leave_deadline(qvt_silo *silo)
{
    if (silo->stopped_us == 0) {
        silo->stopped_us = monotonic_us();
        silo->deadline_us = silo->stopped_us + (int64_t)silo->options.deadline_ms * 1000;
    }
}

/* Waits for on_warm_up. If the silo has to leave meanwhile, this waits only until the deadline or a second signal. */
static void warm_up(qvt_silo *silo)
{
    bool has_time = callback_thread_begin(silo, TASK_WARM_UP);
    while (has_time && !callback_thread_is_idle(silo)) {
        if (is_over(silo)) {
            start_leave_deadline(silo);
            has_time = !atomic_load(&silo->is_hurried) && sleep_until(silo, silo->deadline_us);
        } else {
            (void)sem_wait(&silo->wake);
        }
    }

    if (!has_time) {
        callback_thread_give_up(silo);
    }
}

static bool become_active(qvt_silo *silo)
{
    qvt_error error;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.error = &error;

    await_local_slots(silo);
    if (await_predecessor(silo)) {
        warm_up(silo);
    }

    while (!is_over(silo)) {
        if (!renew_types(silo)) {
            continue;
        }
        if (qvt_client_enter_phase(silo->client, QVT_PHASE_ACTIVE, &call) == QVT_OK) {
            silo->pause_ms = 0;
            atomic_store(&silo->is_alone, true);
            enter_phase(silo, QVT_PHASE_ACTIVE);
            return true;
        }
        rest(silo, "silo not active", &error);
    }
    return false;
}

static void serve(qvt_silo *silo)
{
    while (!is_over(silo)) {
        follow_drain(silo);
        if (!is_over(silo) && renew_types(silo)) {
            while (sem_wait(&silo->wake) != 0) {}
        }
    }
}

/* --- leaving --- */

/* Waits for the answer, but no longer than until the deadline or a second signal. Answers come in the order of the
 * questions. was_hurried: that signal had come before the question. */
static bool await_answer(qvt_silo *silo, bool was_hurried)
{
    while (atomic_load(&silo->answers) < silo->announcements) {
        if ((!was_hurried && atomic_load(&silo->is_hurried)) || !sleep_until(silo, silo->deadline_us)) {
            return false;
        }
    }
    return atomic_load(&silo->answered) == QVT_OK;
}

static bool announce_and_wait(qvt_silo *silo, qvt_phase phase, uint32_t timeout_ms)
{
    const bool was_hurried = atomic_load(&silo->is_hurried);
    return announce(silo, phase, timeout_ms) && await_answer(silo, was_hurried);
}

/* Waits until the callback thread is free. False: the time is over, or a second signal came. */
static bool await_callback_thread(qvt_silo *silo, int64_t until_us)
{
    while (!callback_thread_is_idle(silo) && !atomic_load(&silo->is_hurried) && sleep_until(silo, until_us)) {}
    return callback_thread_is_idle(silo);
}

/* Deactivates all actors. The callback thread may be doing so already, because of a drain. False: actors are left, and
 * the time is over. */
static bool drain(qvt_silo *silo, int64_t until_us)
{
    bool is_empty = await_callback_thread(silo, until_us) && callback_thread_begin(silo, TASK_EMPTY) &&
                    await_callback_thread(silo, until_us);
    if (!is_empty) {
        callback_thread_give_up(silo);
    }
    return is_empty;
}

static void log_end_without_tracker(const qvt_silo *silo)
{
    const char *message = "it tries to unregister for some seconds more";
    if (silo->has_signals) {
        message = "it tries to unregister for some seconds more; a second signal ends it sooner";
    }

    const struct log log = log_of(silo->client);
    log_write(&log, LOG_WARN, "silo ends without a tracker", log_text("silo_id", silo->copy->options.silo_id),
              log_text("message", message));
}

static bool is_unanswered(qvt_status status)
{
    return status == QVT_UNAVAILABLE || status == QVT_DEADLINE_EXCEEDED;
}

/* A detached program's silo only unregisters. If it announced a drain first, and this process or the tracker ended
 * before the next call, the program's next silo would inherit a drain that nobody cancels. */
static bool announces_leaving(const qvt_silo *silo)
{
    return !has_crashed(silo) && !silo->client->registration.shares_instance;
}

/* Whether callers could go to other silos, but pick this one until a tracker tells them of its stop. */
static bool is_picked_until_heard(const qvt_silo *silo)
{
    return silo->homes == NULL && qvt_silo_phase(silo) == QVT_PHASE_ACTIVE && announces_leaving(silo) &&
           !atomic_load(&silo->is_superseded) && !atomic_load(&silo->is_hurried);
}

/* Keeps the silo ACTIVE while it announces its drain, because callers would repeat a refused call at the same silo.
 * This takes at most half of the time for leaving. Returns how long the silo has waited in vain, or 0 if a tracker has
 * answered. */
static uint32_t serve_until_heard(qvt_silo *silo)
{
    const uint32_t patience_ms = min_u32(PATIENCE_MS, max_u32(silo->options.deadline_ms / 2, 1));
    const bool has_failed = announce(silo, QVT_PHASE_DRAINING, patience_ms) && !await_answer(silo, false);
    if (!has_failed || !is_unanswered(atomic_load(&silo->answered))) {
        return 0;
    }

    log_end_without_tracker(silo);
    return patience_ms;
}

/* Enters the phase DRAINING at once, announces it, and lets the homed slots move away. */
static void begin_draining(qvt_silo *silo)
{
    if (silo->drain == LIFE_WORKING) {
        enter_phase(silo, QVT_PHASE_DRAINING);
    }

    const bool was_hurried = atomic_load(&silo->is_hurried);
    bool is_announced = false;
    if (!atomic_load(&silo->is_superseded) && announces_leaving(silo)) {
        is_announced = announce_drain(silo, monotonic_us() / 1000);
    }

    /* Half of the time is kept for saving the actors that cannot move. */
    close_homes(silo, is_announced ? (silo->stopped_us + silo->deadline_us) / 2 : 0);
    if (!await_answer(silo, was_hurried) && is_announced && is_unanswered(atomic_load(&silo->answered))) {
        log_end_without_tracker(silo);
    }
}

/* Returns whether the silo is unregistered. unheard_ms is the result of serve_until_heard. */
static bool unregister_silo(qvt_silo *silo, bool is_empty, uint32_t unheard_ms)
{
    uint32_t timeout_ms = ATTEMPT_MS;
    if (unheard_ms > 0) {
        timeout_ms = UNHEARD_STOP_MS - unheard_ms;
    } else if (is_empty && announces_leaving(silo)) {
        (void)announce_and_wait(silo, QVT_PHASE_SHUTTING_DOWN, ATTEMPT_MS);
    }
    return announce_and_wait(silo, QVT_PHASE_ENDED, timeout_ms) && !atomic_load(&silo->is_superseded);
}

/* If the tracker is unreachable, the silo still leaves: its lease ends by itself. A silo that was superseded sends
 * nothing more, because another process has its id. */
static void leave(qvt_silo *silo)
{
    const uint32_t farewell_ms = min_u32(silo->options.deadline_ms / 10, FAREWELL_MAX_MS);
    stop_following_drain(silo);

    uint32_t unheard_ms = 0;
    if (is_picked_until_heard(silo)) {
        unheard_ms = serve_until_heard(silo);
        enter_phase(silo, QVT_PHASE_DRAINING);
    } else {
        begin_draining(silo);
    }

    const int64_t empty_by_us = silo->deadline_us - (int64_t)farewell_ms * 1000;
    const bool is_empty = drain(silo, empty_by_us) && await_homes(silo, empty_by_us);
    if (atomic_load(&silo->is_hurried)) {
        silo->deadline_us = monotonic_us() + (int64_t)farewell_ms * 1000;
    }

    bool is_unregistered = false;
    if (!atomic_load(&silo->is_superseded)) {
        enter_phase(silo, QVT_PHASE_SHUTTING_DOWN);
        is_unregistered = unregister_silo(silo, is_empty, unheard_ms);
    }

    pthread_mutex_lock(&silo->lock);
    silo->report.is_unregistered = is_unregistered;
    silo->report.is_late = !is_empty || atomic_load(&silo->is_hurried) || monotonic_us() > silo->deadline_us;
    pthread_mutex_unlock(&silo->lock);
}

/* A silo may activate actors before it has registered. For example, it restarts during an outage of the tracker, and
 * callers still know its address. */
static void save_without_registration(qvt_silo *silo)
{
    enter_phase(silo, QVT_PHASE_DRAINING);
    const bool is_empty = drain(silo, silo->deadline_us);

    pthread_mutex_lock(&silo->lock);
    silo->report.is_late = !is_empty;
    pthread_mutex_unlock(&silo->lock);
}

static void end(qvt_silo *silo)
{
    life_begin_last_callback(silo);
    homes_stop(silo->homes);

    pthread_mutex_lock(&silo->lock);
    silo->report.phase = QVT_PHASE_ENDED;
    silo->report.is_superseded = atomic_load(&silo->is_superseded);
    silo->report.took_ms = silo->stopped_us == 0 ? 0 : (uint32_t)((monotonic_us() - silo->stopped_us) / 1000);
    pthread_mutex_unlock(&silo->lock);

    atomic_store(&silo->phase, QVT_PHASE_ENDED);
    callback_thread_do(silo, TASK_END);
    thread_block_signals(NULL);
    life_give_signals(silo);
    settle(silo, NULL);

    pthread_mutex_lock(&silo->lock);
    silo->is_ended = true;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

void *silo_thread_run(void *data)
{
    qvt_silo *silo = data;
    life_receive_signals(silo);

    enter_phase(silo, QVT_PHASE_JOINING);
    bool is_joined = join_cluster(silo);
    if (is_joined && become_active(silo)) {
        settle(silo, NULL);
        serve(silo);
    }

    start_leave_deadline(silo);
    if (is_joined) {
        leave(silo);
    } else if (atomic_load(&silo->has_started) && silo->options.deactivate != NULL) {
        save_without_registration(silo);
    }
    end(silo);
    return NULL;
}
