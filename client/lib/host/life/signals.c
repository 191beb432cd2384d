#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <unistd.h>

#include "client/lib/host/life/life.h"

/* One silo of the process handles SIGTERM and SIGINT, from life_take_signals to life_give_signals. The application may
 * install handlers of its own meanwhile; those stay, and may call this one. */

static _Atomic(struct qvt_silo *) owner;
static atomic_uint users; /* how many threads use the owner; it is not freed before they are done */
static struct sigaction before_term, before_int;

/* Puts back what handled the signal before. False: somebody else has replaced our handler. */
static bool restore_handler(int number);

/* If this process has no silo, the previous handler gets the signal. This happens in a forked process, which has the
 * handler but not the silo's thread. It also happens if the application puts our handler back after the silo has
 * ended. */
static void on_signal(int number)
{
    int kept = errno;
    atomic_fetch_add(&users, 1);
    struct qvt_silo *silo = atomic_load(&owner);
    if (silo != NULL && silo->pid == getpid()) {
        life_signal(silo);
    } else if (restore_handler(number)) {
        raise(number);
    }
    atomic_fetch_sub(&users, 1);
    errno = kept;
}

static bool is_ours(const struct sigaction *action)
{
    return (action->sa_flags & SA_SIGINFO) == 0 && action->sa_handler == on_signal;
}

static bool restore_handler(int number)
{
    struct sigaction now;
    sigaction(number, NULL, &now);
    if (!is_ours(&now)) {
        return false;
    }
    return sigaction(number, number == SIGTERM ? &before_term : &before_int, NULL) == 0;
}

static void install_handler(int number, struct sigaction *before)
{
    struct sigaction action = {.sa_flags = SA_RESTART, .sa_handler = on_signal}, old;
    sigemptyset(&action.sa_mask);
    sigaction(number, &action, &old);
    if (!is_ours(&old)) {
        *before = old;
    }
}

/* The other threads do not exist in the child. */
static void on_child(void)
{
    atomic_store(&users, 0);
}

__attribute__((constructor)) static void on_load(void)
{
    (void)pthread_atfork(NULL, NULL, on_child);
}

/* A silo of the process that this one was forked from does not count. */
static bool become_owner(struct qvt_silo *silo)
{
    struct qvt_silo *holder = NULL;
    atomic_fetch_add(&users, 1);
    bool is_owner = atomic_compare_exchange_strong(&owner, &holder, silo);
    if (!is_owner && holder->pid != silo->pid) {
        is_owner = atomic_compare_exchange_strong(&owner, &holder, silo);
    }
    atomic_fetch_sub(&users, 1);
    return is_owner;
}

qvt_status life_take_signals(struct qvt_silo *silo, qvt_error *error)
{
    silo->pid = getpid();
    if (!become_owner(silo)) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL,
                             "another silo of this process handles its signals; set ignores_signals");
    }

    install_handler(SIGTERM, &before_term);
    install_handler(SIGINT, &before_int);
    return QVT_OK;
}

void life_give_signals(struct qvt_silo *silo)
{
    if (atomic_load(&owner) != silo) {
        return;
    }

    (void)restore_handler(SIGTERM);
    (void)restore_handler(SIGINT);
    atomic_store(&owner, NULL);
    while (atomic_load(&users) > 0) {
        (void)sched_yield();
    }
}
