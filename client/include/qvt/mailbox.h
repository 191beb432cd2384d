/* The queue of one actor: bounded, without locks, for many senders and one receiver. It reports its events to
 * qvt_activity. For actors that move between silos, use qvt/homes.h instead.
 *
 * If each actor has a thread of its own, senders use qvt_mailbox_put. If a pool of threads runs all actors, they use
 * qvt_mailbox_post: it says when the mailbox must be scheduled, so that one worker at a time is in it. The functions
 * that a pool needs:
 *
 *   qvt_status actor_init(struct actor *actor, const char *type, const char *id) // if qvt_silo_may_activate
 *   {
 *       // activity is that of qvt_life_options. deactivate gets only the actors that are in it
 *       qvt_status status = qvt_activity_actor(&actor->handle, activity, type, id);
 *       if (status != QVT_OK) {
 *           return status;
 *       }
 *       return qvt_mailbox_new(&actor->mailbox, 1024, actor->handle);
 *   }
 *
 *   // If the actor's state cannot be loaded, count a failed call: qvt_actor_note_call(actor->handle, took_us, true)
 *
 *   void actor_end(struct actor *actor)
 *   {
 *       qvt_deactivation *deactivation = actor->deactivation;
 *       qvt_status status = save(actor);
 *       qvt_actor_end(actor->handle);
 *       actor_remove(actor); // yours: after a cancelled drain, a message makes a new actor
 *       qvt_deactivation_done(deactivation, status);
 *   }
 *
 *   void actor_send(struct actor *actor, void *message)     // any thread
 *   {
 *       bool must_schedule;
 *       if (qvt_mailbox_post(actor->mailbox, message, &must_schedule) != QVT_OK) {
 *           refuse(message);                                // full or closed
 *       } else if (must_schedule) {
 *           run_queue_push(actor);                          // yours: a list with a mutex and a condition will do
 *       }
 *   }
 *
 *   void *worker(void *data)                                // each thread of the pool
 *   {
 *       struct actor *actor;
 *       while ((actor = run_queue_pop()) != NULL) {
 *           void *message;
 *           for (int i = 0; i < 100 && qvt_mailbox_take(actor->mailbox, &message) == QVT_OK; i++) {
 *               handle(actor, message);
 *               qvt_mailbox_done(actor->mailbox);
 *           }
 *           switch (qvt_mailbox_leave(actor->mailbox)) {
 *           case QVT_MAILBOX_IDLE: break;                   // the next message schedules it; do not touch it here
 *           case QVT_MAILBOX_READY: run_queue_push(actor); break;
 *           case QVT_MAILBOX_CLOSED: actor_end(actor); break; // the last message is handled; no other worker is in it
 *           }
 *       }
 *       return NULL;
 *   }
 *
 *   void deactivate(void *data, const qvt_actor_activity *which, qvt_deactivation *deactivation) // qvt_life_options
 *   {
 *       struct actor *actor = actor_find(data, which->actor_type, which->actor_id);
 *       if (actor == NULL) {                                // it ended by itself before
 *           qvt_deactivation_done(deactivation, QVT_OK);
 *           return;
 *       }
 *       actor->deactivation = deactivation;
 *       if (qvt_mailbox_close(actor->mailbox)) {
 *           run_queue_push(actor);
 *       }
 *   } */
#ifndef QVT_MAILBOX_H
#define QVT_MAILBOX_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/activity.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_mailbox qvt_mailbox;

/* Makes a mailbox for `capacity` messages, from 1 to 2^20, rounded up to a power of two. It is freed by the caller.
 * actor is the handle of the actor whose activity counts the messages. The handle belongs to the caller and must
 * outlive the mailbox. NULL: nothing is counted. INVALID_ARGUMENT, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_mailbox_new(qvt_mailbox **out, uint32_t capacity, qvt_actor *actor);

/* Frees the mailbox, but not the messages in it. NULL is fine. No thread may be inside a function of the mailbox. A
 * sender may still be inside one after its message was handled. */
QVT_API void qvt_mailbox_free(qvt_mailbox *mailbox);

/* Puts a message, which must not be NULL. Messages of one sender stay in order. If *was_empty is true, no message
 * waited. A receiver that sleeps only when qvt_mailbox_take says NOT_FOUND must then be woken. was_empty is true even
 * while a receiver handles the last message, so a pool of threads uses qvt_mailbox_post instead. was_empty may be NULL.
 * Any thread.
 *   RESOURCE_EXHAUSTED: the mailbox is full, and the sender must hold back.
 *   UNAVAILABLE: the mailbox is closed. */
QVT_API QVT_MUST_CHECK qvt_status qvt_mailbox_put(qvt_mailbox *mailbox, void *message, bool *was_empty);

/* Takes the oldest message, which then belongs to the caller. Call qvt_mailbox_done when it is handled. One thread at a
 * time.
 *   NOT_FOUND: the mailbox is empty, and the next qvt_mailbox_put sets was_empty.
 *   UNAVAILABLE: a sender is just putting a message; try again, or call qvt_mailbox_leave. */
QVT_API QVT_MUST_CHECK qvt_status qvt_mailbox_take(qvt_mailbox *mailbox, void **out);

/* Says that the message that was taken is handled. The heartbeats of a client that has the activity report how many
 * messages were handled, and how long that took (qvt_client_set_activity). A message that is not handled
 * qvt_silo_options.hang_ms after it was taken counts once as failed. */
QVT_API void qvt_mailbox_done(qvt_mailbox *mailbox);

/* As qvt_mailbox_done, for a message that could not be handled as it should. */
QVT_API void qvt_mailbox_failed(qvt_mailbox *mailbox);

/* How many messages wait. Any thread. */
QVT_API uint32_t qvt_mailbox_depth(const qvt_mailbox *mailbox);

/* Puts a message as qvt_mailbox_put does. If *must_schedule is true, the caller hands the mailbox to a worker, which
 * takes messages and then calls qvt_mailbox_leave. Until the worker has left, no other call says that the mailbox must
 * be scheduled. All senders of the mailbox use this function. Any thread. RESOURCE_EXHAUSTED, UNAVAILABLE. */
QVT_API QVT_MUST_CHECK qvt_status qvt_mailbox_post(qvt_mailbox *mailbox, void *message, bool *must_schedule);

/* What becomes of a mailbox that a worker leaves. */
typedef enum qvt_mailbox_next {
    QVT_MAILBOX_IDLE,  /* nothing to do. Another worker may be in it already, so this one does not touch it any more */
    QVT_MAILBOX_READY, /* messages wait: the caller schedules it again, or goes on */
    QVT_MAILBOX_CLOSED /* closed, and every message is handled. Nobody schedules it until qvt_mailbox_reopen */
} qvt_mailbox_next;

/* Ends the turn of the worker that the mailbox was scheduled for. The worker may leave at any time, even while messages
 * wait. */
QVT_API QVT_MUST_CHECK qvt_mailbox_next qvt_mailbox_leave(qvt_mailbox *mailbox);

/* Refuses messages from now on. Those that were accepted are still handled. After the last one, qvt_mailbox_leave says
 * CLOSED, to one worker and once: it may save the actor. True: the caller schedules the mailbox. If the mailbox is
 * closed already, the function returns false. Any thread. */
QVT_API QVT_MUST_CHECK bool qvt_mailbox_close(qvt_mailbox *mailbox);

/* Accepts messages again. Call it only after qvt_mailbox_leave has said CLOSED, and before the mailbox is used
 * otherwise. True: the caller schedules the mailbox. */
QVT_API QVT_MUST_CHECK bool qvt_mailbox_reopen(qvt_mailbox *mailbox);

#ifdef __cplusplus
}
#endif

#endif
