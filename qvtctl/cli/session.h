/* The connections to the trackers, and calls on them that block. */
#ifndef QVT_QVTCTL_CLI_SESSION_H
#define QVT_QVTCTL_CLI_SESSION_H

#include "qvt/error.h"
#include "qvt/rpc/client.h"
#include "qvtctl/cli/command.h"
#include "rules/reconnect_pace.h"

enum { SESSION_PATIENCE_S = 60, SESSION_CHANNELS_MAX = 16 };

struct session {
    const struct settings *settings;
    qvt_rpc_runtime *runtime;
    qvt_rpc_channel *channels[SESSION_CHANNELS_MAX]; /* each has one endpoint, and connects at its first call */
    size_t channel_count;
    size_t current;                                    /* the channel that the next call tries first */
    struct reconnect_pace paces[SESSION_CHANNELS_MAX]; /* by channel */
    struct arena memory;                               /* holds the requests in flight, and the answers */
    qvt_error error;                                   /* why the last ask_tracker failed */
    bool has_checked_cluster; /* ask_tracker no longer warns of a cluster that does not exist */
    bool lacks_cluster;       /* ask_tracker has warned, and no answer has shown the cluster since */
    bool found_no_clusters;   /* the tracker had no cluster before a write of this session */
    /* If the tracker becomes unreachable, session_call asks again for a minute. Only for calls that read. */
    bool is_patient;
};

/* Prepares channels to the endpoints of the settings. Returns EXIT_DONE, or reports the failure. */
enum exit_code session_open(struct session *session, const struct settings *settings);

/* Frees the answers too. */
void session_close(struct session *session);

typedef enum exit_code session_work(struct session *session, const struct invocation *invocation);

/* Opens a session, does the work, and closes the session. Returns the exit code of what failed. */
enum exit_code session_run(const struct invocation *invocation, session_work *work);

/* Calls the method at any tracker that works, within the timeout of the settings. OK: *answer is of the type. Otherwise
 * error says why; what it borrows lives in the session's memory. */
QVT_MUST_CHECK qvt_status session_call(struct session *session, const qvt_rpc_method *method,
                                       const ProtobufCMessage *request, const ProtobufCMessageDescriptor *type,
                                       ProtobufCMessage **answer, qvt_error *error);

/* Makes a call that the command can do without, such as a check before a write. It takes at most limit_ms, and prints
 * nothing. Returns the answer, or NULL if the call has failed or no time is left. */
const void *session_call_within(struct session *session, const struct rpc *rpc, const ProtobufCMessage *request,
                                int64_t limit_ms);

/* Whether a call failed because no tracker answered, so that it may succeed later. */
bool session_is_unreachable(qvt_status status);

/* Whether a call failed because its tracker is unavailable or silent, or is no tracker. Another one may answer it. */
bool session_may_ask_another(const qvt_error *error);

/* Whether a tracker has refused the token or the request, so that the session need not try again. */
bool session_is_refused(const qvt_error *error);

/* How often the channel may reconnect without a wait, if it has not done so for a while. */
size_t session_reconnect_burst(const struct session *session, size_t channel);

/* How long the channel should keep its connection, because it has reconnected often. 0: it may reconnect now. */
int64_t session_reconnect_wait_ms(const struct session *session, size_t channel);

/* Lets the channel look its name up again and reconnect, to another address if there is one. */
void session_reconnect(struct session *session, size_t channel);

/* The monotonic clock. */
int64_t session_now_ms(void);

/* Decodes a message of a stream. INTERNAL, NO_MEMORY. */
QVT_MUST_CHECK qvt_status session_decode(struct session *session, const ProtobufCMessageDescriptor *type,
                                         qvt_slice wire, ProtobufCMessage **out, qvt_error *error);

qvt_slice session_encode(struct session *session, const ProtobufCMessage *message);

#endif
