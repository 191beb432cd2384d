/* The life of a silo. The library registers it, finds its actor types, and ends it in good order after SIGTERM.
 *
 *   JOINING --registered, on_warm_up returned--> ACTIVE --SIGTERM, qvt_silo_stop--> DRAINING
 *   DRAINING --every actor deactivated, coldest first--> SHUTTING_DOWN --unregistered--> ENDED
 *   any --superseded--> DRAINING --every actor deactivated--> ENDED
 *   all of it within deadline_ms from the signal; a second signal ends it at once
 *
 * A signal that comes within 1 s of the last one that counted is ignored, because one stop often arrives twice.
 * docs/actors/host.md says what the library does with signals, threads and stderr.
 *
 * After SIGTERM, the silo does not wait until the answers that callers have kept expire (cache_ttl_ms). If such callers
 * do not take a refused call to another silo, drain the silo first.
 *
 * A silo without homes stays ACTIVE until a tracker knows of its stop, because callers pick it until then. It waits at
 * most 3 s, and never more than half of deadline_ms.
 *
 * If somebody else drains the silo, for example with `qvtctl silo drain`, the library deactivates every actor too, once
 * no caller should call the silo any more. The silo then tells the tracker that it is empty, and stays registered:
 *
 *   ACTIVE --drained--> DRAINING --the drain is cancelled--> ACTIVE
 *
 * The callbacks run one after the other on a thread of the silo's own. deactivate may block, but then the silo
 * deactivates only one actor at a time. A silo that drains does not say that it is empty while on_progress blocks.
 * During a callback, that thread has the signal mask of the thread that called qvt_silo_start. So if you take signals
 * with signalfd or sigwait, block them before the start.
 *
 * The silo does not wait for a deactivate or on_warm_up that is unfinished at the deadline. on_end is then called on
 * another thread, and qvt_silo_wait and qvt_silo_free return, while the callback goes on. Its arguments, the silo and
 * its client stay valid until it has returned and, for deactivate, qvt_deactivation_done was called. What
 * qvt_life_options.data points to must stay valid as long, which is up to you.
 *
 * Start the silo after fork or daemon, because a child has none of its threads. In a child, the parent's silo is ENDED.
 * The first function that reads its state or waits for it there logs why, even one that otherwise takes no lock. */
#ifndef QVT_LIFE_H
#define QVT_LIFE_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/activity.h"
#include "qvt/client.h"
#include "qvt/silo.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_silo qvt_silo;

/* One actor that is being deactivated. */
typedef struct qvt_deactivation qvt_deactivation;

/* A callback that saves an actor's state and ends the actor. It calls qvt_deactivation_done exactly once, at once or
 * later. actor is borrowed until then. Each actor is handed over once, so do not activate it again, unless the silo
 * becomes ACTIVE again (qvt_silo_may_activate). Then actors that have ended may be handed over once more. */
typedef void qvt_deactivate(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation);

/* Tells the library that the actor has ended. Any other status than OK means that its state could not be saved. That
 * counts as a failed call in a rollout, and so does a deactivation that takes qvt_silo_options.hang_ms. Any thread. */
QVT_API void qvt_deactivation_done(qvt_deactivation *deactivation, qvt_status status);

/* Why an actor is deactivated. */
typedef enum qvt_deactivation_reason {
    QVT_DEACTIVATION_STOPPED,   /* the silo was told to stop, or it is drained */
    QVT_DEACTIVATION_SUPERSEDED /* another process took the silo id, and may have activated the actor already: save the
                                 * state only if nobody has saved another one since this process read it */
} qvt_deactivation_reason;

/* Why the actor is deactivated, as far as the library knows now. STOPPED may become SUPERSEDED until the state is
 * saved. Until qvt_deactivation_done. Any thread. */
QVT_API qvt_deactivation_reason qvt_deactivation_why(const qvt_deactivation *deactivation);

/* How far the end of the silo is, or how it went. Its layout is final. */
typedef struct qvt_silo_report {
    qvt_phase phase;
    uint32_t actors;      /* actors that were handed to deactivate so far */
    uint32_t deactivated; /* actors that were deactivated and saved */
    uint32_t failed;      /* actors that could not be saved */
    uint32_t unfinished;  /* deactivations that are not finished yet, or missed the deadline */
    bool is_superseded;   /* another process took the silo id */
    bool is_late;         /* the deadline passed, or a second signal came, before all was done */
    bool is_unregistered; /* the silo is unregistered at the tracker */
    uint32_t took_ms;     /* the time since the silo was told to stop */
} qvt_silo_report;

typedef enum qvt_lease_lost {
    QVT_LEASE_LOST_CONTINUE, /* actors go on during an outage of the tracker */
    QVT_LEASE_LOST_STOP      /* qvt_silo_may_deliver returns false until the lease is held again. Two processes with one
                              * silo id never both deliver: if another one has the id, the silo stays JOINING for that
                              * one's lease time after it has registered */
} qvt_lease_lost;

typedef struct qvt_life_options {
    uint32_t size;                    /* sizeof this struct */
    const qvt_client_options *client; /* NULL: the defaults, with endpoints from the environment */
    const qvt_silo_options *silo;     /* required; if it has no versions, the declared ones count (qvt/actor_type.h) */
    qvt_activity *activity; /* its actors are deactivated, coldest first; must outlive the silo; may be NULL */
    bool ignores_signals;   /* the application handles SIGTERM and SIGINT itself, and calls qvt_silo_stop */
    qvt_lease_lost lease_lost;
    uint32_t deactivations_at_once; /* default 10 */
    uint32_t deadline_ms;           /* from the signal to the end; default 60000 */
    uint32_t start_timeout_ms;      /* how long qvt_silo_start waits until the silo is ACTIVE; default 5000 */
    void (*on_warm_up)(void *data); /* called while the silo is JOINING; may be NULL */
    qvt_deactivate *deactivate;     /* NULL: the silo does not wait for actors */
    /* Called for each phase and each actor; may be NULL. */
    void (*on_progress)(void *data, const qvt_silo_report *report);
    void (*on_end)(void *data, const qvt_silo_report *report); /* the last callback, called once; may be NULL */
    void *data;
    const struct qvt_homes_options *homes; /* for actor types with homes (qvt/homes.h); NULL: the defaults */
} qvt_life_options;

/* clang-format off */
#define QVT_LIFE_OPTIONS_INIT                                 \
    {                                                         \
        /* size */                  sizeof(qvt_life_options), \
        /* client */                NULL,                     \
        /* silo */                  NULL,                     \
        /* activity */              NULL,                     \
        /* ignores_signals */       false,                    \
        /* lease_lost */            QVT_LEASE_LOST_CONTINUE,  \
        /* deactivations_at_once */ 10,                       \
        /* deadline_ms */           60000,                    \
        /* start_timeout_ms */      5000,                     \
        /* on_warm_up */            NULL,                     \
        /* deactivate */            NULL,                     \
        /* on_progress */           NULL,                     \
        /* on_end */                NULL,                     \
        /* data */                  NULL,                     \
        /* homes */                 NULL                      \
    }
/* clang-format on */

/* Starts the silo and waits until it is ACTIVE, at most start_timeout_ms. If no tracker answers in that time, or
 * another process with the silo id must stop first, this is no error: the silo becomes ACTIVE later. If a tracker
 * refuses the silo later, the silo ends, and the log says why. qvt_silo_phase tells whether it is ACTIVE. Options are
 * copied, *out is freed by the caller. If error is NULL, the log says why the function failed.
 *   INVALID_ARGUMENT, also for homes without on_returned or without a named tracker,
 *   ALREADY_EXISTS for types that are declared twice, ABORTED with reason SUPERSEDED,
 *   UNAUTHENTICATED and PERMISSION_DENIED if the tracker does not accept the caller,
 *   FAILED_PRECONDITION if another silo of this process handles signals, NO_MEMORY, UNAVAILABLE without threads,
 *   file descriptors or getrandom. */
QVT_API QVT_MUST_CHECK qvt_status qvt_silo_start(qvt_silo **out, const qvt_life_options *options, qvt_error *error);

/* The client of the silo, for finds and all other calls. Borrowed, valid as long as the silo. */
QVT_API qvt_client *qvt_silo_client(qvt_silo *silo);

/* The phase of the silo. Takes no lock. Any thread, callbacks too. */
QVT_API qvt_phase qvt_silo_phase(const qvt_silo *silo);

/* Whether calls may be delivered to actors. False once the silo has ended or was superseded. If lease_lost is STOP,
 * also false while the lease is not held or another process with the silo id may still deliver. Takes no lock and makes
 * no system call. */
QVT_API bool qvt_silo_may_deliver(const qvt_silo *silo);

/* Whether a call may activate an actor that is not active here. False while the silo is emptied, and whenever
 * qvt_silo_may_deliver is false. Refuse the call then: the caller finds another silo. Takes no lock and makes no system
 * call.
 *
 * If somebody drains a silo that uses qvt_client_pick, the silo first finishes its calls to itself, for 0.5 to 2 s. In
 * that time, this is true only while you hold a result in which the silo has picked itself. */
QVT_API bool qvt_silo_may_activate(const qvt_silo *silo);

/* Tells the silo to end, as SIGTERM does, and does not wait. Any thread, callback and signal handler. */
QVT_API void qvt_silo_stop(qvt_silo *silo);

/* As qvt_silo_stop, for a silo that stands for a program that has died. The silo unregisters without a drain, and a
 * rollout counts a crash. Any thread, callback and signal handler. */
QVT_API void qvt_silo_crash(qvt_silo *silo);

/* Waits until the silo has ended. report may be NULL. Not from its callbacks. In a process that was forked after the
 * start, the silo does not run: there the function returns at once, and the counts of the report are 0. A
 * thread that waits here may be cancelled. */
QVT_API void qvt_silo_wait(qvt_silo *silo, qvt_silo_report *report);

/* Stops the silo, waits until it has ended, and frees it with its client. Deactivations that are unfinished at the
 * deadline go on, as said above. NULL is fine. Not from its callbacks. Your other threads must have finished with the
 * silo and its client, unless they work on such a deactivation. */
QVT_API void qvt_silo_free(qvt_silo *silo);

#ifdef __cplusplus
}
#endif

#endif
