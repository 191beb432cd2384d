/* The functions of qvt/life.h, which the application's threads call.
 *
 * qvt_silo_start copies the options, makes a client, starts the homes, takes the signals, and starts two threads: the
 * silo's thread (silo_thread.c) and the callback thread (callback_thread.c). Then it waits until the silo is ACTIVE, or
 * until start_timeout_ms is over. The client's callbacks only set flags and wake the silo's thread, and call the
 * application's callbacks.
 *
 * If a step of the start fails, or if the tracker refuses the silo, everything is freed again. If a callback of the
 * application has not returned by qvt_silo_free, the callback thread frees the silo later. */
#include "client/lib/host/life/life.h"

#include <stdlib.h>
#include <time.h>

#include "qvt/actor_type.h"
#include "base/check.h"
#include "base/thread.h"
#include "client/lib/core/client.h"
#include "client/lib/core/error_log.h"
#include "client/lib/core/fork_log.h"
#include "client/lib/host/homes/homes.h"
#include "client/lib/host/life/detached.h"
#include "client/lib/core/options.h"

/* --- callbacks --- */

void qvt_silo_stop(qvt_silo *silo)
{
    atomic_store(&silo->is_stopping, true);
    sem_post(&silo->wake);
}

void qvt_silo_crash(qvt_silo *silo)
{
    atomic_store(&silo->client->facts.has_crashed, true);
    qvt_silo_stop(silo);
}

void life_signal(struct qvt_silo *silo)
{
    if (atomic_exchange(&silo->is_signalled, true)) {
        atomic_store(&silo->is_hurried, true);
    }
    qvt_silo_stop(silo);
}

/* A superseded silo stops delivering before the application or the silo's thread is notified. */
static void on_silo_state(void *data, qvt_silo_state state, const qvt_error *why)
{
    qvt_silo *silo = data;
    if (state == QVT_SILO_SUPERSEDED) {
        atomic_store(&silo->is_superseded, true);
    }
    if (silo->user.on_silo_state != NULL) {
        silo->user.on_silo_state(silo->user.data, state, why);
    }
    if (state == QVT_SILO_SUPERSEDED) {
        sem_post(&silo->wake);
    }
}

static void on_lease_lost(void *data)
{
    qvt_silo *silo = data;
    atomic_store(&silo->is_lease_lost, true);
    if (silo->user.on_lease_lost != NULL) {
        silo->user.on_lease_lost(silo->user.data);
    }
}

static void on_lease_held(void *data)
{
    qvt_silo *silo = data;
    atomic_store(&silo->is_lease_lost, false);
    if (silo->user.on_lease_held != NULL) {
        silo->user.on_lease_held(silo->user.data);
    }
}

static void on_drain(void *data, qvt_drain_phase phase, uint32_t left_ms)
{
    qvt_silo *silo = data;
    if (silo->user.on_drain != NULL) {
        silo->user.on_drain(silo->user.data, phase, left_ms);
    }
    atomic_store(&silo->drain_phase, (int)phase);
    sem_post(&silo->wake);
}

static void on_log(void *data, qvt_log_level level, const char *line)
{
    const qvt_silo *silo = data;
    if (silo->user.on_log != NULL) {
        silo->user.on_log(silo->user.data, level, line);
    }
}

static void on_snapshot(void *data)
{
    const qvt_silo *silo = data;
    silo->user.on_snapshot(silo->user.data);
}

static void on_modules(struct module_listener *listener)
{
    qvt_silo *silo = LIST_ENTRY(listener, qvt_silo, modules);
    atomic_store(&silo->has_new_modules, true);
    sem_post(&silo->wake);
}

/* --- start and end --- */

static qvt_status copy_silo(qvt_silo *silo, qvt_error *error)
{
    qvt_declared_types *types = NULL;
    qvt_silo_options options = QVT_SILO_OPTIONS_INIT;
    if (silo->options.silo == NULL) {
        return qvt_error_field(error, "silo", "silo is missing: who the silo is, and where");
    }

    QVT_TRY(options_read(&options, sizeof options, silo->options.silo, "qvt_silo_options", error));
    if (options.version_count == 0) {
        QVT_TRY(qvt_declared_types_new(&types, error));
        options.versions = qvt_declared_types_versions(types);
        options.version_count = qvt_declared_types_count(types);
    }

    qvt_status status = silo_copy_new(&silo->copy, &options);
    if (status == QVT_OK) {
        silo->copy->are_declared = types != NULL;
    } else {
        qvt_error_set(error, status, NULL, "no memory for a copy of the silo");
    }
    qvt_declared_types_free(types);
    return status;
}

/* Whether the silo may deliver calls, and has not begun to empty itself. */
static bool keeps_actors(const qvt_silo *silo)
{
    qvt_phase phase = qvt_silo_phase(silo);
    return (phase == QVT_PHASE_ACTIVE || phase == QVT_PHASE_JOINING) && qvt_silo_may_deliver(silo);
}

static qvt_status make_client(qvt_silo *silo, qvt_error *error)
{
    silo->own_calls = own_calls_new();
    if (silo->own_calls == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a silo");
    }

    silo->user = (qvt_client_options)QVT_CLIENT_OPTIONS_INIT;
    QVT_TRY(options_read(&silo->user, sizeof silo->user, silo->options.client, "qvt_client_options", error));

    qvt_client_options options = silo->user;
    options.on_silo_state = on_silo_state;
    options.on_lease_lost = on_lease_lost;
    options.on_lease_held = on_lease_held;
    options.on_drain = on_drain;
    options.on_log = silo->user.on_log != NULL ? on_log : NULL;
    options.on_snapshot = silo->user.on_snapshot != NULL ? on_snapshot : NULL;
    options.data = silo;

    QVT_TRY(qvt_client_new(&silo->client, &options, error));
    silo->client->life.may_pick_self = keeps_actors;
    silo->client->life.own_calls = silo->own_calls;
    silo->client->life.silo = silo;
    qvt_client_set_activity(silo->client, silo->options.activity);
    return QVT_OK;
}

static qvt_status check(const qvt_life_options *options, qvt_error *error)
{
    if (options->deactivations_at_once == 0) {
        return qvt_error_field(error, "deactivations_at_once", "deactivations_at_once is 0; it is at least 1");
    }
    if (options->deadline_ms == 0) {
        return qvt_error_field(error, "deadline_ms", "deadline_ms is 0; leaving needs time");
    }
    return QVT_OK;
}

static void attach_program(qvt_silo *silo, const struct detached_program *program)
{
    struct registration *registration = &silo->client->registration;
    _Static_assert(sizeof program->instance_id == sizeof registration->instance_id, "both are an instance id");
    memcpy(registration->instance_id, program->instance_id, sizeof registration->instance_id);
    registration->shares_instance = true;
    silo->joins_active = program->is_serving;
}

static qvt_status prepare(qvt_silo *silo, const struct detached_program *program, qvt_error *error)
{
    QVT_TRY(check(&silo->options, error));

    /* The silo listens before it reads the declared types, so that it misses no library. */
    modules_listen(&silo->modules);
    QVT_TRY(copy_silo(silo, error));
    QVT_TRY(make_client(silo, error));
    if (program != NULL) {
        attach_program(silo, program);
    }
    QVT_TRY(homes_start(&silo->homes, silo->client, silo->options.homes, silo->copy, error));
    atomic_store(&silo->is_alone,
                 silo->options.lease_lost == QVT_LEASE_LOST_CONTINUE || qvt_client_is_local(silo->client));

    if (!silo->options.ignores_signals) {
        QVT_TRY(life_take_signals(silo, error));
    }
    if (callback_thread_start(silo) != QVT_OK || !thread_start(&silo->thread, silo_thread_run, silo)) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "the system refuses a thread");
    }
    return QVT_OK;
}

/* If the deadline has passed, the silo's thread has tried to unregister already, and nobody waits for a second try. */
void life_destroy(struct qvt_silo *silo)
{
    if (silo->client != NULL) {
        client_free_within(silo->client, silo->report.is_late ? 1 : silo->client->options.default_timeout_ms);
    }

    homes_free(silo->homes);
    own_calls_unref(silo->own_calls);
    callback_thread_forget_actors(silo);
    silo_copy_free(silo->copy);
    pthread_cond_destroy(&silo->changed);
    pthread_mutex_destroy(&silo->lock);
    sem_destroy(&silo->wake);
    free(silo);
}

struct silence_job {
    struct job job;
    qvt_silo *silo;
    uv_sem_t is_done;
};

static void on_silence(struct job *job)
{
    struct silence_job *silence_job = LIST_ENTRY(job, struct silence_job, job);
    qvt_silo *silo = silence_job->silo;
    silo->user.on_silo_state = NULL;
    silo->user.on_log = NULL;
    silo->user.on_lease_lost = NULL;
    silo->user.on_lease_held = NULL;
    silo->user.on_drain = NULL;

    registration_stop(&silo->client->registration);
    uv_sem_post(&silence_job->is_done);
}

/* Unfinished deactivations still need the client. But it calls the application no more, and renews no lease. */
static void silence_client(qvt_silo *silo)
{
    struct silence_job silence_job = {.job.run = on_silence, .silo = silo};
    QVT_ASSERT(uv_sem_init(&silence_job.is_done, 0) == 0);
    loop_post(&silo->client->loop, &silence_job.job);
    uv_sem_wait(&silence_job.is_done);
    uv_sem_destroy(&silence_job.is_done);
    qvt_client_set_activity(silo->client, NULL);
}

/* Runs after the silo's thread has ended, or if it never started. */
static void release(qvt_silo *silo)
{
    life_give_signals(silo);
    modules_forget(&silo->modules);
    homes_stop(silo->homes);

    /* If the application's threads have left calls of end or on_returned, these still need the client. */
    while (silo->homes != NULL && silo->homes->host != NULL && host_work(silo->homes->host)) {}

    if (callback_thread_is_stuck(silo)) {
        silence_client(silo);
        if (callback_thread_take_silo(silo)) {
            return;
        }
    }

    callback_thread_end(silo);
    life_destroy(silo);
}

static qvt_silo *new_silo(void)
{
    qvt_silo *silo = calloc(1, sizeof *silo);
    if (silo == NULL) {
        return NULL;
    }

    thread_cond_init(&silo->changed);
    pthread_mutex_init(&silo->lock, NULL);
    sem_init(&silo->wake, 0, 0);

    (void)pthread_sigmask(SIG_SETMASK, NULL, &silo->program_mask);
    qvt_error_clear(&silo->error);
    atomic_store(&silo->phase, QVT_PHASE_JOINING);
    list_init(&silo->modules.node);
    silo->modules.on_change = on_modules;
    return silo;
}

/* Waits until the silo is ACTIVE, cannot become ACTIVE, or the time is over. */
static qvt_status await_active(qvt_silo *silo, qvt_error *error)
{
    const struct timespec until = thread_deadline((int64_t)silo->options.start_timeout_ms * 1000);
    int failed = 0;
    pthread_mutex_lock(&silo->lock);
    while (!silo->is_settled && failed == 0) {
        failed = pthread_cond_timedwait(&silo->changed, &silo->lock, &until);
    }
    qvt_error found = silo->error;
    pthread_mutex_unlock(&silo->lock);

    if (found.status != QVT_OK && error != NULL) {
        *error = found;
    }
    return found.status;
}

/* Makes the silo and starts its threads. */
static qvt_status launch_silo(qvt_silo **out, const qvt_life_options *options, const struct detached_program *program,
                              qvt_error *error)
{
    qvt_silo *silo = new_silo();
    if (silo == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a silo");
    }

    silo->options = *options;
    const qvt_status status = prepare(silo, program, error);
    if (status != QVT_OK) {
        release(silo);
        return status;
    }

    *out = silo;
    return QVT_OK;
}

static qvt_status start_silo(qvt_silo **out, const qvt_life_options *given, const struct detached_program *program,
                             qvt_error *error)
{
    qvt_life_options options = QVT_LIFE_OPTIONS_INIT;
    qvt_silo *silo = NULL;
    qvt_error why;
    qvt_error_clear(&why);

    qvt_status status = options_read(&options, sizeof options, given, "qvt_life_options", &why);
    if (status == QVT_OK) {
        status = launch_silo(&silo, &options, program, &why);
    }
    (void)pass_or_log_error(options.client, "silo not started", status, &why, error);
    if (silo == NULL) {
        return status;
    }

    /* If the tracker refuses the silo, the silo's thread logs that. */
    status = await_active(silo, error);
    if (status != QVT_OK) {
        qvt_silo_free(silo);
        return status;
    }

    atomic_store(&silo->has_started, true);
    *out = silo;
    return QVT_OK;
}

qvt_status life_start(qvt_silo **out, const qvt_life_options *given, const struct detached_program *program,
                      qvt_error *error)
{
    pthread_testcancel();

    const int cancel_state = thread_disable_cancel();
    const qvt_status status = start_silo(out, given, program, error);
    thread_restore_cancel(cancel_state);
    return status;
}

qvt_status qvt_silo_start(qvt_silo **out, const qvt_life_options *options, qvt_error *error)
{
    return life_start(out, options, NULL, error);
}

struct move_job {
    struct job job;
    qvt_silo *silo;
    const char *address;
    qvt_error *error;
    qvt_status status;
    uv_sem_t is_done;
};

static void on_move(struct job *job)
{
    struct move_job *move = LIST_ENTRY(job, struct move_job, job);
    if (move->silo->homes != NULL) {
        move->status = chunks_move(move->silo->homes, move->address, move->error);
    }
    if (move->status == QVT_OK) {
        registration_move(&move->silo->client->registration, move->address);
    }
    uv_sem_post(&move->is_done);
}

qvt_status life_move(qvt_silo *silo, const char *address, qvt_error *error)
{
    struct move_job move = {.job.run = on_move, .silo = silo, .address = address, .error = error, .status = QVT_OK};
    QVT_ASSERT(uv_sem_init(&move.is_done, 0) == 0);
    loop_post(&silo->client->loop, &move.job);
    uv_sem_wait(&move.is_done);
    uv_sem_destroy(&move.is_done);
    return move.status;
}

qvt_client *qvt_silo_client(qvt_silo *silo)
{
    return silo->client;
}

/* False in a process that was forked after the start. The log then says so. */
static bool runs_here(const qvt_silo *silo)
{
    if (client_is_foreign(silo->client)) {
        fork_log_once(silo->client, "silo does not run here",
                      "the silo was started before this process was forked: call qvt_silo_start after fork or daemon");
        return false;
    }
    return true;
}

qvt_phase qvt_silo_phase(const qvt_silo *silo)
{
    if (!runs_here(silo)) {
        return QVT_PHASE_ENDED;
    }
    return (qvt_phase)atomic_load_explicit(&silo->phase, memory_order_relaxed);
}

bool qvt_silo_may_deliver(const qvt_silo *silo)
{
    if (qvt_silo_phase(silo) == QVT_PHASE_ENDED) {
        return false;
    }

    bool is_held = silo->options.lease_lost == QVT_LEASE_LOST_CONTINUE ||
                   (!atomic_load_explicit(&silo->is_lease_lost, memory_order_acquire) &&
                    !lease_has_lapsed(&silo->client->registration.lease));
    return is_held && atomic_load_explicit(&silo->is_alone, memory_order_acquire) &&
           !atomic_load_explicit(&silo->is_superseded, memory_order_acquire);
}

bool qvt_silo_may_activate(const qvt_silo *silo)
{
    if (atomic_load(&silo->is_finishing_calls) && !own_calls_are_open(silo->own_calls)) {
        return false;
    }
    return keeps_actors(silo);
}

qvt_status qvt_silo_post(qvt_silo *silo, const char *actor_type, const char *actor_id, qvt_slice bytes, void *context)
{
    if (!runs_here(silo)) {
        return QVT_FAILED_PRECONDITION;
    }
    if (silo->homes == NULL) {
        return QVT_NOT_FOUND;
    }
    return host_post(silo->homes->host, actor_type, actor_id, bytes, context);
}

void qvt_silo_work(qvt_silo *silo)
{
    if (silo->homes == NULL || !runs_here(silo)) {
        qvt_silo_wait(silo, NULL);
        return;
    }
    host_serve(silo->homes->host);
}

qvt_status qvt_silo_read_homes(qvt_silo *silo, qvt_homes_report *out)
{
    qvt_homes_report report = QVT_HOMES_REPORT_INIT;
    if (!runs_here(silo)) {
        return QVT_FAILED_PRECONDITION;
    }

    if (silo->homes != NULL) {
        report = host_count(silo->homes->host).report;
        report.has_taker = peers_have_taker(silo->homes, silo->copy);
    }
    return options_write(out, &report, sizeof report);
}

static void unlock_silo(void *data)
{
    qvt_silo *silo = data;
    pthread_mutex_unlock(&silo->lock);
}

/* The thread may be cancelled here. */
static void await_end(qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    pthread_cleanup_push(unlock_silo, silo);
    while (!silo->is_ended) {
        pthread_cond_wait(&silo->changed, &silo->lock);
    }
    pthread_cleanup_pop(true);
}

void qvt_silo_wait(qvt_silo *silo, qvt_silo_report *report)
{
    if (!runs_here(silo)) {
        if (report != NULL) {
            *report = (qvt_silo_report){.phase = QVT_PHASE_ENDED};
        }
        return;
    }

    await_end(silo);
    if (report != NULL) {
        pthread_mutex_lock(&silo->lock);
        *report = silo->report;
        pthread_mutex_unlock(&silo->lock);
    }
}

/* In a forked process there is no thread to end, so this only restores the signal handlers. */
void qvt_silo_free(qvt_silo *silo)
{
    if (silo == NULL) {
        return;
    }
    if (silo->client != NULL && client_is_foreign(silo->client)) {
        life_give_signals(silo);
        return;
    }

    const int cancel_state = thread_disable_cancel();
    qvt_silo_stop(silo);
    pthread_join(silo->thread, NULL);
    release(silo);
    thread_restore_cancel(cancel_state);
}
