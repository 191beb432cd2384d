/* Actors with homes: each one runs on one silo, and moves to another with its state, its waiting messages and its
 * timers. docs/actors/homes.md has the rules and a whole program.
 *
 *     QVT_ACTOR_TYPE_HOMED(Counter, QVT_WITHOUT_LEASE_STOP, restore, handle, save, end);
 *
 * The library keeps the actors and a mailbox for each. You pass it messages with qvt_silo_post, and lend it threads
 * with qvt_silo_work. It calls your functions on these threads, one at a time for each actor. They may block. */
#ifndef QVT_HOMES_H
#define QVT_HOMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/actor_type.h"
#include "qvt/find.h"
#include "qvt/life.h"
#include "qvt/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

/* An actor that runs here. Use it only inside the function that gets it. Made by the library; later versions may append
 * members. */
typedef struct qvt_homed_actor {
    const char *actor_type;
    const char *actor_id;
    uint64_t term; /* higher than the term of every earlier owner; storage can use it as a fence */
    void *data;    /* the pointer from qvt_homes_options.data */
    void *object;  /* yours: restore sets it, and end frees it */
} qvt_homed_actor;

/* The state that travels with an actor. The library passes it from save to restore, and reads none of it. Its layout is
 * final. */
typedef struct qvt_homed_state {
    qvt_slice bytes;  /* not aligned: copy numbers out with memcpy */
    const char *etag; /* the version of the state in your storage; NULL travels as "" */
    uint32_t schema;  /* the format of the bytes */
} qvt_homed_state;

/* A message, or a timer that fires. Borrowed. Made by the library; later versions may append members. */
typedef struct qvt_homed_message {
    qvt_slice bytes;   /* not aligned; a NUL follows them. Empty for a timer */
    void *context;     /* as passed to qvt_silo_post; NULL for a timer, and for a message from another silo */
    const char *timer; /* the name of the timer; NULL for a message */
} qvt_homed_message;

/* What the actors of a type do while the silo has no lease. There is no default. */
typedef enum qvt_without_lease {
    QVT_WITHOUT_LEASE_STOP = 1, /* no call begins, so an outage of the tracker stops them after one lease time */
    QVT_WITHOUT_LEASE_CONTINUE  /* they go on, so your storage must refuse old etags or terms */
} qvt_without_lease;

/* An actor type with homes. All members are required. If one of its functions has not returned after
 * qvt_silo_options.hang_ms, that counts once as a failed call in a rollout. Its layout is final. */
typedef struct qvt_homed_type {
    const char *actor_type;
    qvt_without_lease without_lease;
    /* Starts the actor from the state that came with it, or from storage if state is NULL. If it fails with a state,
     * the library calls it again with NULL. If it fails with NULL, the waiting messages are returned, and a rollout
     * counts a failed call. */
    qvt_status (*restore)(qvt_homed_actor *actor, const qvt_homed_state *state);
    /* Handles one message. Return ABORTED if storage has another etag: the actor then ends without save, and starts
     * from storage for its next message. Every status but OK counts as a failed call in a rollout. */
    qvt_status (*handle)(qvt_homed_actor *actor, const qvt_homed_message *message);
    /* Writes the state to storage under the etag that the actor last read, and then calls qvt_homed_pack. The actor may
     * go on afterwards. Return ABORTED if storage has another etag: the actor then ends, and nothing of it travels.
     * After any other error, the silo gives the move up. Every status but OK counts as a failed call in a rollout. */
    qvt_status (*save)(qvt_homed_actor *actor);
    /* Frees the object, and writes nothing, because the actor may run elsewhere by now. Called once for each restore
     * that succeeded. */
    void (*end)(qvt_homed_actor *actor);
} qvt_homed_type;

/* Declares an actor type with homes, as QVT_ACTOR_TYPE does. Its code must be loaded as long as the silo runs. */
#define QVT_ACTOR_TYPE_HOMED(identifier, without_lease, restore, handle, save, end)                                    \
    QVT_ACTOR_TYPE(identifier);                                                                                        \
    QVT_ACTOR_HOMES(identifier, #identifier, without_lease, restore, handle, save, end)

/* Gives homes to a type that is declared otherwise, for example with QVT_ACTOR_TYPE_SCHEMA. */
#define QVT_ACTOR_HOMES(identifier, name, without_lease, restore, handle, save, end)                                   \
    static const qvt_homed_type qvt_homed_type_##identifier = {name, without_lease, restore, handle, save, end};       \
    __attribute__((constructor)) static void qvt_homed_begin_##identifier(void)                                        \
    {                                                                                                                  \
        qvt_module_add_homed(&qvt_homed_type_##identifier);                                                            \
    }                                                                                                                  \
    __attribute__((destructor)) static void qvt_homed_end_##identifier(void)                                           \
    {                                                                                                                  \
        qvt_module_del_homed(&qvt_homed_type_##identifier);                                                            \
    }                                                                                                                  \
    struct qvt_homed_declared_##identifier

/* For the macros only: they add a type when its module is loaded, and remove it when the module is unloaded. */
QVT_API void qvt_module_add_homed(const qvt_homed_type *type);
QVT_API void qvt_module_del_homed(const qvt_homed_type *type);

/* A message that this silo will not handle. Borrowed. Made by the library; later versions may append members. */
typedef struct qvt_returned_message {
    const char *actor_type;
    const char *actor_id;
    qvt_slice bytes;
    void *context;                /* as passed to qvt_silo_post; NULL for a message that came from another silo */
    const qvt_found_silo *holder; /* the silo that has the actor now; NULL: unknown, so the sender tries again later */
    bool has_travelled;           /* the target took it in a packet, and handles it if the move succeeds */
} qvt_returned_message;

/* The steps of a slot's move. */
typedef enum qvt_move_step {
    QVT_MOVE_BEGUN,    /* on the holder: it stops the actors; if the target did not answer, the end follows at once */
    QVT_MOVE_PACKED,   /* the actors are saved, and their packets are being sent */
    QVT_MOVE_SENT,     /* the target has all packets; the holder asks the tracker for the release */
    QVT_MOVE_LEFT,     /* the end: another silo holds the slot */
    QVT_MOVE_STAYED,   /* the end: the move was given up, or its target is gone */
    QVT_MOVE_RECEIVED, /* on the target: all packets are here */
    QVT_MOVE_ARRIVED   /* the end: this silo holds the slot, and starts the actors */
} qvt_move_step;

/* Borrowed. Made by the library; later versions may append members. */
typedef struct qvt_move {
    qvt_move_step step;
    const char *actor_type;
    uint32_t slot;
    uint64_t term;   /* the target's term, which names the move */
    uint32_t actors; /* how many actors the slot has */
} qvt_move;

/* The slots of one type that a silo holds, and that are not moving away. Borrowed. Made by the library; later versions
 * may append members. */
typedef struct qvt_held_slots {
    const char *actor_type;
    const bool *is_held;    /* for each of the 1,024 slots */
    int64_t lease_until_us; /* the end of the lease by CLOCK_MONOTONIC; then other silos may get the slots */
    /* The same moment by CLOCK_BOOTTIME. Prefer it, because only that clock goes on while the machine is suspended. Both
     * members are 0 while the silo has no lease. */
    int64_t lease_until_boot_us;
} qvt_held_slots;

/* Slots that the silo got without packets. Borrowed. Made by the library; later versions may append members. */
typedef struct qvt_unwoken_slots {
    const char *actor_type;
    const uint32_t *slots; /* in ascending order */
    size_t count;
} qvt_unwoken_slots;

typedef struct qvt_homes_options {
    uint32_t size;               /* sizeof this struct */
    const qvt_homed_type *types; /* none: those that the macros declare. The silo must have a version of each */
    size_t type_count;
    /* Gets each message that handle does not get here, in order. If a message has travelled, sending it again may
     * deliver it twice. Runs inside qvt_silo_post or qvt_silo_work. Required: without it, qvt_silo_start fails. */
    void (*on_returned)(void *data, const qvt_returned_message *message);
    /* Called for each step of a move, before another process learns of it. May be NULL. Background thread. */
    void (*on_move)(void *data, const qvt_move *move);
    void *data;
    const char *peer_listen;  /* "ADDR:PORT" where packets arrive; NULL: a free port on the silo's address */
    uint32_t peer_port;       /* the port that other silos connect to; 0: the one that this silo listens on */
    uint32_t max_waiting;     /* how many messages may wait for one actor; default 4096 */
    uint32_t call_timeout_ms; /* a move that a call or its target holds up for so long is given up; default 10000 */
    /* The limit for the packets of one slot; states beyond it are read from storage; default 256 MiB. */
    uint64_t max_slot_bytes;
    /* The limit for all packets that wait here; further slots wait at their holders; default 1 GiB. */
    uint64_t max_arriving_bytes;
    /* If the target of a move does not answer for so long, the move is given up; default 2000. */
    uint32_t ping_timeout_ms;
    /* Called for a type when its slots or the lease may have changed. The silo releases a slot only after this callback
     * has shown it as no longer held. May be NULL. Background thread. */
    void (*on_held)(void *data, const qvt_held_slots *held);
    /* A file that only this silo's processes use. It is made with its folders if it is missing, and locked until
     * qvt_silo_free. If another process has the lock, the silo takes it when it is free. The next process with this
     * silo id then proves that this one has ended, and its slots need not wait for the lease. NULL: none. */
    const char *lock_file;
    /* Gets the slots that came without packets, so their timers and waiting messages may be lost. Read your storage,
     * and post a message to each actor that must run. A slot may be passed more than once. After any status but OK, the
     * call is repeated a second later. Runs inside qvt_silo_work, one call at a time, and may block. May be NULL. */
    qvt_status (*on_slots)(void *data, const qvt_unwoken_slots *slots);
    double weight; /* the size of this silo, 0.001 to 1000: with twice the weight it gets twice the load; default 1 */
    /* For state that belongs to a slot as a whole, and not to an actor. The holder calls this in each move, after it
     * has saved the actors. It must not block. While it returns UNAVAILABLE, it is called again, with no limit of time.
     * After OK, the bytes that it has put into *state are copied and travel with the slot. If state->data stays NULL,
     * nothing travels. After any other status, the move is given up; DEADLINE_EXCEEDED says that a call took too long,
     * and the others that a save failed. May be NULL. Background thread. */
    qvt_status (*give_slot)(void *data, const qvt_move *move, qvt_slice *state);
    /* Gets that state on the target, before the holder releases the slot. The state is borrowed. It must not block.
     * While it returns UNAVAILABLE, it is called again, for up to the holder's call_timeout_ms. After any other status
     * but OK, the move is given up. It may be called again after OK. NULL: a slot whose state is not empty stays at its
     * holder, unless it leaves a rejected build. Background thread. */
    qvt_status (*take_slot)(void *data, const qvt_move *move, qvt_slice state);
    /* Answers a proxy's KeepSlots (silo_peer.proto), and returns `late`. Both arrays have a byte for each slot, and
     * busy may be NULL. It may clear bytes of kept. It must not block. NULL: the silo does not serve that method.
     * Background thread. */
    bool (*keep_slots)(void *data, const char *actor_type, const uint8_t *busy, uint8_t *kept);
} qvt_homes_options;

/* clang-format off */
#define QVT_HOMES_OPTIONS_INIT                              \
    {                                                       \
        /* size */               sizeof(qvt_homes_options), \
        /* types */              NULL,                      \
        /* type_count */         0,                         \
        /* on_returned */        NULL,                      \
        /* on_move */            NULL,                      \
        /* data */               NULL,                      \
        /* peer_listen */        NULL,                      \
        /* peer_port */          0,                         \
        /* max_waiting */        4096,                      \
        /* call_timeout_ms */    10000,                     \
        /* max_slot_bytes */     256u << 20,                \
        /* max_arriving_bytes */ 1u << 30,                  \
        /* ping_timeout_ms */    2000,                      \
        /* on_held */            NULL,                      \
        /* lock_file */          NULL,                      \
        /* on_slots */           NULL,                      \
        /* weight */             1,                         \
        /* give_slot */          NULL,                      \
        /* take_slot */          NULL,                      \
        /* keep_slots */         NULL                       \
    }
/* clang-format on */

/* Passes a message to an actor, which starts if it must. The bytes are copied. If the function returns OK, exactly one
 * of handle and on_returned gets the message with its context, possibly before the function returns. This silo handles
 * the messages of one thread in order. While the actor moves, they wait. They are returned at once if this silo does
 * not hold the actor's slot, or has ended. Any thread, even inside the functions of an actor, until you call
 * qvt_silo_free.
 *   NOT_FOUND if the type has no homes in this silo, INVALID_ARGUMENT for the id, RESOURCE_EXHAUSTED if max_waiting
 *   messages wait, FAILED_PRECONDITION in a process that was forked after the start, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_silo_post(qvt_silo *silo, const char *actor_type, const char *actor_id,
                                                qvt_slice bytes, void *context);

/* The slot of an actor, from 0 to 1023. It is the same in every process and release, so your storage may keep it. Any
 * thread. */
QVT_API uint32_t qvt_homed_slot(const char *actor_type, const char *actor_id);

/* Runs actors on this thread until the silo has ended. Call it from each thread of your pool: without it, no actor runs
 * or moves. Moves leave one of several threads to the other actors, and half of them while calls wait. All these calls
 * must have returned before you call qvt_silo_free. A thread that is cancelled ends when it is idle, or when the
 * actor's function that it runs has returned. */
QVT_API void qvt_silo_work(qvt_silo *silo);

/* Inside handle: names the method of this call, as qvt_client_note_method does. message is the pointer that handle got.
 * The name is copied. */
QVT_API void qvt_homed_name_method(const qvt_homed_message *message, const char *method);

/* Inside save: sets the state that travels. Copied. Without it, the actor starts from storage. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_homed_pack(qvt_homed_actor *actor, const qvt_homed_state *state);

/* Sets the actor's timer of this name, or replaces it. handle gets it after delay_ms, and then every period_ms unless
 * that is 0. If the actor is busy or moving for several periods, the timer fires once for all of them. A timer travels
 * with the time that it has left. It is lost when the actor ends or its silo dies. Only a message starts the actor
 * again (on_slots). In restore, set a timer only if state is NULL, or you replace the one that travelled.
 *   INVALID_ARGUMENT if the name is empty or not UTF-8, NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_homed_set_timer(qvt_homed_actor *actor, const char *name, uint32_t delay_ms,
                                                      uint32_t period_ms);

/* Removes the timer, if the actor has one of this name. */
QVT_API void qvt_homed_cancel_timer(qvt_homed_actor *actor, const char *name);

/* Saves and ends the actor after this call, for example because it was idle. Its next message starts it from
 * storage. */
QVT_API void qvt_homed_retire(qvt_homed_actor *actor);

/* The homed actors of a silo, now and since its start. */
typedef struct qvt_homes_report {
    uint32_t size;           /* sizeof this struct, set by the caller */
    uint32_t slots;          /* slots of all types that the silo holds now */
    uint32_t moving_slots;   /* slots that are moving from or to the silo now */
    uint32_t actors;         /* actors that run here now */
    uint64_t actors_left;    /* actors that moved to other silos */
    uint64_t actors_arrived; /* actors that moved here */
    uint64_t actors_saved;   /* actors that were saved and ended here, because they retired or the silo ended */
    uint64_t saves_failed;   /* includes the saves that failed because storage had another etag */
    uint64_t moves_stayed;   /* moves that ended with QVT_MOVE_STAYED */
    uint64_t actors_unsaved; /* actors that ended without a save: it failed, or the lease or the deadline was over */
    bool has_taker;          /* the silo holds slots, and another silo could take them now */
} qvt_homes_report;

/* clang-format off */
#define QVT_HOMES_REPORT_INIT                          \
    {                                                  \
        /* size */           sizeof(qvt_homes_report), \
        /* slots */          0,                        \
        /* moving_slots */   0,                        \
        /* actors */         0,                        \
        /* actors_left */    0,                        \
        /* actors_arrived */ 0,                        \
        /* actors_saved */   0,                        \
        /* saves_failed */   0,                        \
        /* moves_stayed */   0,                        \
        /* actors_unsaved */ 0,                        \
        /* has_taker */      false                     \
    }
/* clang-format on */

/* Writes the report. After the silo has ended, it is final. Any thread, callbacks too. INVALID_ARGUMENT for a wrong
 * size, FAILED_PRECONDITION in a process that was forked after the start. */
QVT_API QVT_MUST_CHECK qvt_status qvt_silo_read_homes(qvt_silo *silo, qvt_homes_report *out);

#ifdef __cplusplus
}
#endif

#endif
