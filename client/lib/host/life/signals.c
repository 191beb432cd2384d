/* Lets SIGTERM and SIGINT stop one silo of the process. The silo's handlers go through these stages:
 *
 * 1. From life_take_signals, on_signal passes each signal to the silo, unless it repeats the last one
 *    (base/stop_signal.h).
 * 2. From life_begin_last_callback, on_late_signal only ignores such repeats, so that they do not kill the process
 *    during on_end. It passes any other signal to the handler that the program had before. Another silo may now take
 *    the signals.
 * 3. life_give_signals puts the program's handlers back.
 *
 * The application may install handlers of its own at any time. Those stay, and may call on_signal. */
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <unistd.h>

#include "base/stop_signal.h"
#include "client/lib/core/client.h"
#include "client/lib/host/life/life.h"

enum { STOP_SIGNALS = 2 };
static const int NUMBERS[STOP_SIGNALS] = {SIGTERM, SIGINT};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* one silo at a time changes the handlers */
static _Atomic(struct qvt_silo *) owner;
static atomic_uint users; /* how many threads use the owner; it is not freed before they are done */
static struct sigaction before_term, before_int;
static struct stop_signal stop;

/* ---- the handlers ---- */

enum handler { HANDLER_OF_PROGRAM, HANDLER_OF_SILO, HANDLER_OF_ENDED_SILO };

static void on_signal(int number);
static void on_late_signal(int number, siginfo_t *info, void *context);

static enum handler handler_of(const struct sigaction *action)
{
    if ((action->sa_flags & SA_SIGINFO) != 0) {
        return action->sa_sigaction == on_late_signal ? HANDLER_OF_ENDED_SILO : HANDLER_OF_PROGRAM;
    }
    return action->sa_handler == on_signal ? HANDLER_OF_SILO : HANDLER_OF_PROGRAM;
}

static struct sigaction *action_before(int number)
{
    return number == SIGTERM ? &before_term : &before_int;
}

/* Returns false, and changes nothing, if the signal has another handler than the expected one. */
static bool replace_handler(int number, enum handler expected, const struct sigaction *action)
{
    struct sigaction now;
    sigaction(number, NULL, &now);
    return handler_of(&now) == expected && sigaction(number, action, NULL) == 0;
}

static void pass_to_program(int number, enum handler ours)
{
    if (replace_handler(number, ours, action_before(number))) {
        raise(number);
    }
}

/* If this process has no silo, the previous handler gets the signal. This happens in a forked process, which has the
 * handler but not the silo's thread. It also happens if the application puts our handler back after the silo has
 * ended. */
static void on_signal(int number)
{
    const int kept = errno;
    atomic_fetch_add(&users, 1);

    struct qvt_silo *silo = atomic_load(&owner);
    if (silo == NULL || silo->pid != getpid()) {
        pass_to_program(number, HANDLER_OF_SILO);
    } else if (stop_signal_counts(&stop, monotonic_us())) {
        life_signal(silo);
    }

    atomic_fetch_sub(&users, 1);
    errno = kept;
}

/* A signal that the program sends to itself is no repeat, because on_end may end the program in that way. */
static void on_late_signal(int number, siginfo_t *info, void *context)
{
    const int kept = errno;
    (void)context;

    if (stop_signal_counts(&stop, monotonic_us()) || info->si_pid == getpid()) {
        pass_to_program(number, HANDLER_OF_ENDED_SILO);
    }
    errno = kept;
}

/* The other threads do not exist in the child, and its parent's stop is not its own. */
static void on_child(void)
{
    pthread_mutex_init(&lock, NULL);
    atomic_store(&users, 0);
    stop_signal_forget(&stop);
}

__attribute__((constructor)) static void on_load(void)
{
    (void)pthread_atfork(NULL, NULL, on_child);
}

/* ---- taking the signals ---- */

/* Returns whether this has replaced a function of the program. */
static bool install_handler(int number)
{
    struct sigaction action = {.sa_flags = SA_RESTART, .sa_handler = on_signal}, old;
    sigemptyset(&action.sa_mask);
    sigaction(number, &action, &old);
    if (handler_of(&old) != HANDLER_OF_PROGRAM) {
        return false;
    }

    *action_before(number) = old;
    return old.sa_handler != SIG_DFL && old.sa_handler != SIG_IGN;
}

static void log_replaced_handler(qvt_client *client, int number)
{
    static atomic_flag was_logged = ATOMIC_FLAG_INIT;
    const struct log log = log_of(client);
    if (atomic_flag_test_and_set(&was_logged)) {
        return;
    }

    log_write(&log, LOG_WARN, "signal handler replaced", log_text("signal", number == SIGTERM ? "SIGTERM" : "SIGINT"),
              log_text("message", "SIGTERM and SIGINT now stop the silo, and do not call the program's handler; to "
                                  "keep that handler, set ignores_signals and call qvt_silo_stop"));
}

/* A silo of the process that this one was forked from does not count. The caller holds the lock. */
static bool become_owner(struct qvt_silo *silo)
{
    const struct qvt_silo *holder = atomic_load(&owner);
    if (holder != NULL && holder->pid == silo->pid) {
        return false;
    }

    stop_signal_forget(&stop);
    atomic_store(&owner, silo);
    return true;
}

qvt_status life_take_signals(struct qvt_silo *silo, qvt_error *error)
{
    silo->pid = getpid();

    pthread_mutex_lock(&lock);
    silo->has_signals = become_owner(silo);
    for (size_t i = 0; i < STOP_SIGNALS && silo->has_signals; i++) {
        if (install_handler(NUMBERS[i])) {
            log_replaced_handler(silo->client, NUMBERS[i]);
        }
    }
    pthread_mutex_unlock(&lock);

    if (!silo->has_signals) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL,
                             "another silo of this process handles its signals; set ignores_signals");
    }
    return QVT_OK;
}

void life_receive_signals(const struct qvt_silo *silo)
{
    sigset_t received;
    sigemptyset(&received);
    for (size_t i = 0; i < STOP_SIGNALS && silo->has_signals; i++) {
        if (!sigismember(&silo->program_mask, NUMBERS[i])) {
            sigaddset(&received, NUMBERS[i]);
        }
    }

    (void)pthread_sigmask(SIG_UNBLOCK, &received, NULL);
}

/* ---- giving them back ---- */

/* If the silo owns the signals, this replaces on_signal, and waits until no handler uses the silo. If action is NULL,
 * the program's handlers come back. The caller holds the lock. */
static void end_ownership(struct qvt_silo *silo, const struct sigaction *action)
{
    if (atomic_load(&owner) != silo) {
        return;
    }

    for (size_t i = 0; i < STOP_SIGNALS; i++) {
        (void)replace_handler(NUMBERS[i], HANDLER_OF_SILO, action != NULL ? action : action_before(NUMBERS[i]));
    }

    atomic_store(&owner, NULL);
    while (atomic_load(&users) > 0) {
        (void)sched_yield();
    }
}

void life_begin_last_callback(struct qvt_silo *silo)
{
    struct sigaction late = {.sa_flags = SA_RESTART | SA_SIGINFO, .sa_sigaction = on_late_signal};
    sigemptyset(&late.sa_mask);

    pthread_mutex_lock(&lock);
    end_ownership(silo, &late);
    pthread_mutex_unlock(&lock);
}

void life_give_signals(struct qvt_silo *silo)
{
    pthread_mutex_lock(&lock);
    end_ownership(silo, NULL);
    for (size_t i = 0; i < STOP_SIGNALS && silo->has_signals; i++) {
        (void)replace_handler(NUMBERS[i], HANDLER_OF_ENDED_SILO, action_before(NUMBERS[i]));
    }
    silo->has_signals = false;
    pthread_mutex_unlock(&lock);
}
