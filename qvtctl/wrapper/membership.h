/* The membership of the wrapper's silo in the cluster: the silo joins, drains and leaves. libqvt runs the silo on
 * threads of its own. They only send events through a pipe, so everything here belongs to the wrapper's thread. */
#ifndef QVT_QVTCTL_WRAPPER_MEMBERSHIP_H
#define QVT_QVTCTL_WRAPPER_MEMBERSHIP_H

#include <semaphore.h>

#include "qvt/homes.h"
#include "client/lib/host/life/detached.h"
#include "qvtctl/local/local_socket.h"
#include "qvtctl/wrapper/slots_file.h"
#include "rules/homes/announcement.h"

struct membership_options {
    qvt_client_options client;
    qvt_silo_options silo;
    const qvt_homes_options *homes;          /* NULL: the types have no homes */
    struct slots_file *slots_file;           /* may be NULL */
    const struct detached_program *detached; /* NULL: the program ends with this process */
    struct local_socket *local_socket;       /* counts requests with the silo's client; may be NULL */
};

/* A gate is a point where libqvt waits until the wrapper calls membership_open_gate. */
enum membership_gate {
    GATE_NONE,
    GATE_OFFER, /* the silo is JOINING, and becomes ACTIVE next */
    GATE_EMPTY  /* the silo drains, and says next that it is empty */
};

/* What the wrapper knows of one registration of the silo. */
struct membership_state {
    enum membership_gate gate;
    qvt_drain_phase drain;
    int64_t drain_due_ms; /* when the time for an operator's drain or for leaving is over, or 0 */
    bool is_offered;      /* the silo has passed GATE_OFFER, so callers may know it */
    bool has_lease;
    uint32_t renewals;         /* how often the lease had been renewed at the last membership_send_heartbeat */
    bool wants_drain;          /* the wrapper has asked for a drain */
    bool is_drain_unconfirmed; /* no tracker has accepted that drain, or none confirms it any more */
    bool is_leaving;           /* the wrapper has begun to unregister the silo */
    bool is_unhealthy;         /* heartbeats report the worst health */
    bool is_superseded;
    bool has_left; /* the silo has left; it does so by itself if it is refused or superseded */
    struct announcement repeated_drain;
};

struct membership {
    qvt_life_options life;
    qvt_client_options client;
    struct slots_file *slots_file;
    const struct detached_program *detached;
    struct local_socket *local_socket;
    qvt_silo *silo; /* NULL: the silo has not joined */
    struct membership_state state;
    int events[2]; /* the pipe from libqvt's threads */
    sem_t may_pass;
};

/* The options are borrowed. False: there is no pipe, and errno says why. */
bool membership_init(struct membership *membership, const struct membership_options *options);

/* The silo must have left, if it has joined. */
void membership_deinit(struct membership *membership);

/* Begins to register the silo as JOINING. If it has joined before, it must have left. A failure is logged, and counts
 * as has_left. */
void membership_join(struct membership *membership);

/* Updates the state. Call it when events[0] is readable. */
void membership_read_events(struct membership *membership);

/* Lets libqvt go on. Does nothing if libqvt waits at no gate. */
void membership_open_gate(struct membership *membership);

/* Asks the tracker to drain the silo. Asks again if somebody cancels that drain. A second call asks only if no tracker
 * has accepted the first request. */
void membership_drain(struct membership *membership);

/* Repeats the request of membership_drain if that is due, and sets is_drain_unconfirmed if no tracker has confirmed it
 * for --timeout. Call it several times a second. The silo must have joined. */
void membership_repeat_drain(struct membership *membership, int64_t now_ms);

/* Begins to unregister the silo. Gates no longer hold it up. */
void membership_leave(struct membership *membership, bool has_crashed);

/* Sends a heartbeat now. membership_is_heartbeat_answered is false until a tracker has answered a heartbeat. That
 * answer says whether the silo drains. */
void membership_send_heartbeat(struct membership *membership);
bool membership_is_heartbeat_answered(const struct membership *membership);

/* Heartbeats report the worst health from now on, or the best. A change calls membership_send_heartbeat. */
void membership_set_unhealthy(struct membership *membership, bool is_unhealthy);

/* 0: the silo was not registered yet. */
uint64_t membership_incarnation(const struct membership *membership);

/* The slots that the silo holds. */
struct membership_slots {
    uint32_t count;
    bool can_leave; /* some slots are moving, or another silo could take them */
};

struct membership_slots membership_slots(const struct membership *membership);

/* Whether no caller chooses the silo any more, because of a drain. */
bool membership_is_unreachable(const struct membership *membership);

#endif
