/* Calls of the tracker for a command whose own thread must not wait. One call runs at a time, on a thread of its own. */
#ifndef QVT_CLIENT_CLI_ASYNC_CALL_H
#define QVT_CLIENT_CLI_ASYNC_CALL_H

#include <pthread.h>
#include <stdatomic.h>

#include "client/cli/session.h"

struct errand {
    struct settings settings;
    const char *endpoints;
    size_t first;                /* where the endpoint begins that the session asks first */
    void (*on_done)(void *data); /* set it before errand_send; it runs on the thread of the call */
    void *data;
    struct arena memory; /* for the request; errand_take empties it */
    bool is_running;     /* from errand_send until errand_take has returned true */
    atomic_bool is_done;
    pthread_t thread;
    struct session session;
    bool has_session;
    const qvt_rpc_method *method;
    const ProtobufCMessage *request;
    const ProtobufCMessageDescriptor *type;
    ProtobufCMessage *answer;
    qvt_error error;
};

/* Call this before any session of the invocation is opened. The errand borrows from the invocation, and must not move. */
void errand_init(struct errand *errand, const struct invocation *invocation);

/* Waits for the call that runs, which takes 2 s at most. */
void errand_deinit(struct errand *errand);

/* Begins a call whose answer has this type, unless no thread can start. No call may be running. The request must stay as it is
 * until the call is taken. */
void errand_send(struct errand *errand, const qvt_rpc_method *method, const ProtobufCMessage *request,
                 const ProtobufCMessageDescriptor *type);

/* True: a call has ended. Then errand->answer is its answer, or NULL, and errand->error says why. Both are valid until the next
 * errand_send. waits: for a call that is running. */
bool errand_take(struct errand *errand, bool waits);

#endif
