/* Calls KeepSlots at the wrappers whose slots have state, and writes their answers into the roster. Nothing here
 * waits. */
#ifndef QVT_QVTCTL_PROXY_WRAPPER_POLLER_H
#define QVT_QVTCTL_PROXY_WRAPPER_POLLER_H

#include "qvt/rpc/runtime.h"
#include "qvtctl/proxy/roster.h"

struct wrapper_poller {
    qvt_rpc_runtime *runtime; /* the runtime has a loop of its own, which runs only in these functions */
    const char *actor_type;
    struct polled_wrapper *first;
};

/* Frees the runtime too. */
void wrapper_poller_deinit(struct wrapper_poller *poller);

/* Records how to reach the wrapper of a silo, unless the port is 0. */
void wrapper_poller_add(struct wrapper_poller *poller, uint64_t incarnation, uint32_t port, const char *certificate);

/* Applies the answers that have come, begins the calls that are due, and forgets the silos that the plan lacks.
 * Returns whether a slot has stopped waiting for its new holder. */
bool wrapper_poller_poll(struct wrapper_poller *poller, struct roster *roster, const struct proxy_plan *plan,
                         int64_t now_ms);

#endif
