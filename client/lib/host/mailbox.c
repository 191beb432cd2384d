#include "qvt/mailbox.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"
#include "client/lib/host/activity.h"

#define CAPACITY_MAX (1u << 20)
#define LINE_BYTES 64
/* In count: the mailbox accepts nothing more. */
#define CLOSED (UINT32_C(1) << 31)
/* In worker: a worker is in the mailbox, or will be, or has seen it closed. */
#define SCHEDULED 1u
/* In worker: since a worker last looked, a message was posted or the mailbox closed. */
#define POSTED 2u

/* turn is the ticket of the sender that may fill the slot, and one more when the receiver may empty it. */
struct slot {
    _Atomic(uint32_t) turn;
    void *message;
};

/* A sender increments count before it takes a ticket. So the slot of a ticket is always free. */
struct qvt_mailbox {
    _Alignas(LINE_BYTES) _Atomic(uint32_t) count; /* messages put or being put, and CLOSED */
    _Alignas(LINE_BYTES) _Atomic(uint32_t) ticket;
    _Alignas(LINE_BYTES) _Atomic(uint32_t) worker; /* SCHEDULED and POSTED */
    _Alignas(LINE_BYTES) uint32_t next;            /* the next ticket to receive; only the receiver uses it */
    _Atomic(int64_t) began_us;                     /* when the last message was taken; 0: that is not measured */
    uint32_t mask;
    qvt_actor *actor;
    struct slot slots[];
};

qvt_status qvt_mailbox_new(qvt_mailbox **out, uint32_t capacity, qvt_actor *actor)
{
    uint32_t slots = 1;
    if (capacity == 0 || capacity > CAPACITY_MAX) {
        return QVT_INVALID_ARGUMENT;
    }

    while (slots < capacity) {
        slots *= 2;
    }
    size_t size = sizeof(qvt_mailbox) + slots * sizeof(struct slot);
    qvt_mailbox *mailbox = aligned_alloc(LINE_BYTES, (size + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES);
    if (mailbox == NULL) {
        return QVT_NO_MEMORY;
    }

    atomic_init(&mailbox->count, 0);
    atomic_init(&mailbox->ticket, 0);
    atomic_init(&mailbox->worker, 0);
    atomic_init(&mailbox->began_us, 0);
    mailbox->next = 0;
    mailbox->mask = slots - 1;
    mailbox->actor = actor;
    for (uint32_t i = 0; i < slots; i++) {
        atomic_init(&mailbox->slots[i].turn, i);
        mailbox->slots[i].message = NULL;
    }

    *out = mailbox;
    return QVT_OK;
}

void qvt_mailbox_free(qvt_mailbox *mailbox)
{
    free(mailbox);
}

qvt_status qvt_mailbox_put(qvt_mailbox *mailbox, void *message, bool *was_empty)
{
    uint32_t count = atomic_load_explicit(&mailbox->count, memory_order_relaxed);
    do {
        if (count > mailbox->mask) {
            return count >= CLOSED ? QVT_UNAVAILABLE : QVT_RESOURCE_EXHAUSTED;
        }
    } while (!atomic_compare_exchange_weak_explicit(&mailbox->count, &count, count + 1, memory_order_acq_rel,
                                                    memory_order_relaxed));

    /* Acquires what earlier senders saw of freed slots, because this sender's slot may be among them. */
    uint32_t ticket = atomic_fetch_add_explicit(&mailbox->ticket, 1, memory_order_acq_rel);
    struct slot *slot = &mailbox->slots[ticket & mailbox->mask];
    QVT_ASSERT(atomic_load_explicit(&slot->turn, memory_order_acquire) == ticket);
    slot->message = message;
    qvt_actor_enqueued(mailbox->actor);
    atomic_store_explicit(&slot->turn, ticket + 1, memory_order_release);

    if (was_empty != NULL) {
        *was_empty = count == 0;
    }
    return QVT_OK;
}

qvt_status qvt_mailbox_take(qvt_mailbox *mailbox, void **out)
{
    struct slot *slot = &mailbox->slots[mailbox->next & mailbox->mask];
    if (atomic_load_explicit(&slot->turn, memory_order_acquire) != mailbox->next + 1) {
        bool is_empty = (atomic_load_explicit(&mailbox->count, memory_order_acquire) & ~CLOSED) == 0;
        return is_empty ? QVT_NOT_FOUND : QVT_UNAVAILABLE;
    }

    *out = slot->message;
    atomic_store_explicit(&slot->turn, mailbox->next + mailbox->mask + 1, memory_order_release);
    mailbox->next++;

    atomic_store_explicit(&mailbox->began_us, activity_call_began(mailbox->actor), memory_order_relaxed);
    qvt_actor_dequeued(mailbox->actor);
    atomic_fetch_sub_explicit(&mailbox->count, 1, memory_order_acq_rel);
    return QVT_OK;
}

/* If the application takes a message before the last one is handled, only one of them is measured. */
static void end_message(qvt_mailbox *mailbox, bool failed)
{
    int64_t began_us = atomic_load_explicit(&mailbox->began_us, memory_order_relaxed);
    atomic_store_explicit(&mailbox->began_us, 0, memory_order_relaxed);
    activity_call_over(mailbox->actor, began_us, failed);
}

void qvt_mailbox_done(qvt_mailbox *mailbox)
{
    end_message(mailbox, false);
}

void qvt_mailbox_failed(qvt_mailbox *mailbox)
{
    end_message(mailbox, true);
}

uint32_t qvt_mailbox_depth(const qvt_mailbox *mailbox)
{
    return atomic_load_explicit(&mailbox->count, memory_order_relaxed) & ~CLOSED;
}

/* --- for a pool of workers --- */

/* Tells the worker that there is something to see. Returns true if no worker is scheduled: then the caller schedules
 * one. */
static bool announce(qvt_mailbox *mailbox)
{
    return (atomic_fetch_or_explicit(&mailbox->worker, SCHEDULED | POSTED, memory_order_acq_rel) & SCHEDULED) == 0;
}

qvt_status qvt_mailbox_post(qvt_mailbox *mailbox, void *message, bool *must_schedule)
{
    QVT_TRY(qvt_mailbox_put(mailbox, message, NULL));
    *must_schedule = announce(mailbox);
    return QVT_OK;
}

/* A message that a sender is just putting does not count, because that sender has yet to announce it. */
static qvt_mailbox_next look(const qvt_mailbox *mailbox)
{
    const struct slot *slot = &mailbox->slots[mailbox->next & mailbox->mask];
    if (atomic_load_explicit(&slot->turn, memory_order_acquire) == mailbox->next + 1) {
        return QVT_MAILBOX_READY;
    }
    bool is_over = atomic_load_explicit(&mailbox->count, memory_order_acquire) == CLOSED;
    return is_over ? QVT_MAILBOX_CLOSED : QVT_MAILBOX_IDLE;
}

/* If a sender sets POSTED after the look, the worker looks again, so no message is missed. After the worker has cleared
 * SCHEDULED, it must not read the mailbox: another worker may take it, close it and free it. */
qvt_mailbox_next qvt_mailbox_leave(qvt_mailbox *mailbox)
{
    uint32_t unchanged;
    do {
        unchanged = SCHEDULED;
        atomic_exchange_explicit(&mailbox->worker, SCHEDULED, memory_order_acq_rel);
        qvt_mailbox_next next = look(mailbox);
        if (next != QVT_MAILBOX_IDLE) {
            return next;
        }
    } while (!atomic_compare_exchange_strong_explicit(&mailbox->worker, &unchanged, 0, memory_order_acq_rel,
                                                      memory_order_relaxed));
    return QVT_MAILBOX_IDLE;
}

bool qvt_mailbox_close(qvt_mailbox *mailbox)
{
    atomic_fetch_or_explicit(&mailbox->count, CLOSED, memory_order_acq_rel);
    return announce(mailbox);
}

/* If the mailbox was closed again meanwhile, another worker must see that. */
bool qvt_mailbox_reopen(qvt_mailbox *mailbox)
{
    atomic_fetch_and_explicit(&mailbox->count, ~CLOSED, memory_order_acq_rel);
    return qvt_mailbox_leave(mailbox) != QVT_MAILBOX_IDLE;
}
