/* Tells the tracker what the roster has, and writes the tracker's answer into the roster. */
#ifndef QVT_QVTCTL_PROXY_REPORTER_H
#define QVT_QVTCTL_PROXY_REPORTER_H

#include "qvtctl/cli/async_call.h"
#include "qvtctl/proxy/wrapper_poller.h"

struct reporter {
    struct async_call call;
    struct wrapper_poller poller;
    char *actor_type;
    bool has_pins;        /* as in the last plan */
    bool has_stopped;     /* as ReportProxyRequest.stopped; set by the router */
    uint32_t check_bytes; /* as ReportProxyRequest.check_bytes; set by the router */
    uint64_t proxy_id;
    uint64_t number;        /* the sequence number of the last report */
    uint64_t digest;        /* a hash of the last report's facts that silos wait for; a new hash makes a report due */
    int64_t sent_ms;        /* when the last call to the tracker began; 0: never */
    int64_t denied_ms;      /* when the tracker last refused a report for lack of permission; 0: reports are accepted */
    uint64_t sent_revision; /* the plan's revision when the last call began */
    uint64_t answered_revision;          /* the same for the last call that has ended */
    int64_t revised_ms;                  /* when sent_revision last changed */
    qvt_status warned;                   /* the failure that was last logged */
    struct endpoint_list_room tolerated; /* the roster's voter borrows from it */
};

/* Call this before the invocation opens a session. The reporter must not move. The actor type is borrowed. */
void reporter_init(struct reporter *reporter, const struct invocation *invocation, char *actor_type);

/* Sends a last report, so that no silo waits for this proxy any more. Takes 4 s at most. */
void reporter_deinit(struct reporter *reporter, struct roster *roster);

/* Applies the answer to the last report, if it has come. True: the answer has changed the roster. */
bool reporter_apply_answer(struct reporter *reporter, struct roster *roster);

/* Call this when the proxy has the plan. It begins a report if a second has passed, or if something has changed
 * that a silo may wait for. False: the proxy must not acknowledge the plan yet, because the answer may end the pins of
 * a silo that has begun to drain. */
bool reporter_send_if_due(struct reporter *reporter, struct roster *roster, const struct proxy_plan *plan,
                          int64_t now_ms);

#endif
