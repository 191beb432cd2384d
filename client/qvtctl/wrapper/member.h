/* The wrapper's silo, as a member of the cluster. libqvt runs it on threads of its own. They only send events through a
 * pipe, so everything here belongs to the wrapper's thread. */
#ifndef QVT_CLIENT_QVTCTL_WRAPPER_MEMBER_H
#define QVT_CLIENT_QVTCTL_WRAPPER_MEMBER_H

#include <semaphore.h>

#include "qvt/homes.h"
#include "client/lib/host/life/detached.h"
#include "client/qvtctl/wrapper/slots_file.h"

struct member_options {
    qvt_client_options client;
    qvt_silo_options silo;
    const qvt_homes_options *homes;          /* NULL: the types have no homes */
    struct slots_file *slots_file;           /* may be NULL */
    const struct detached_program *detached; /* NULL: the program ends with this process */
};

/* Where libqvt waits for member_let_pass. */
enum member_gate {
    GATE_NONE,
    GATE_OFFER, /* the silo is JOINING, and becomes ACTIVE next */
    GATE_EMPTY  /* the silo drains, and says next that it is empty */
};

/* What is known of one registration. */
struct member_state {
    enum member_gate gate;
    qvt_drain_phase drain;
    int64_t drain_due_ms; /* when the time for an operator's drain or for leaving is over, or 0 */
    bool is_offered;      /* the silo has passed GATE_OFFER, so callers may know it */
    bool has_lease;
    uint32_t renewals;         /* how often the lease had been renewed at the last member_ask_tracker */
    bool wants_drain;          /* the wrapper has asked for a drain */
    bool is_drain_unconfirmed; /* no tracker has accepted that drain */
    bool is_leaving;           /* the wrapper has begun to unregister the silo */
    bool is_unhealthy;         /* heartbeats report the worst health */
    bool is_superseded;
    bool has_left; /* the silo has left; it does so by itself if it is refused or superseded */
};

struct member {
    qvt_life_options life;
    qvt_client_options client;
    struct slots_file *slots_file;
    const struct detached_program *detached;
    qvt_silo *silo; /* NULL: the silo has not joined */
    struct member_state state;
    int events[2]; /* the pipe from libqvt's threads */
    sem_t may_pass;
};

/* The options are borrowed. False: there is no pipe, and errno says why. */
bool member_init(struct member *member, const struct member_options *options);

/* The silo must have left, if it has joined. */
void member_deinit(struct member *member);

/* Begins to register the silo as JOINING. If it has joined before, it must have left. A failure is logged, and counts
 * as has_left. */
void member_join(struct member *member);

/* Updates the state. Call it when events[0] is readable. */
void member_read_events(struct member *member);

void member_let_pass(struct member *member);

/* Asks the tracker to drain the silo. Asks again if somebody cancels that drain. A second call asks only if no tracker
 * has accepted the first. */
void member_drain(struct member *member);

/* Begins to unregister the silo. Gates no longer hold it up. */
void member_leave(struct member *member, bool has_crashed);

/* Sends a heartbeat now. member_is_answered is false until a tracker has answered a heartbeat. That answer says whether
 * the silo drains. */
void member_ask_tracker(struct member *member);
bool member_is_answered(const struct member *member);

/* Heartbeats report the worst health from now on, or the best. A change calls member_ask_tracker. */
void member_set_unhealthy(struct member *member, bool is_unhealthy);

/* 0: the silo was not registered yet. */
uint64_t member_incarnation(const struct member *member);

struct member_slots {
    uint32_t count;
    bool can_leave; /* some slots are moving, or another silo could take them */
};

struct member_slots member_slots(const struct member *member);

/* Whether no caller chooses the silo any more, because of a drain. */
bool member_is_unreachable(const struct member *member);

#endif
