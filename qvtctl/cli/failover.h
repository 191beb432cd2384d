/* Sends one request to the trackers of a session, until one of them gives a current answer. */
#ifndef QVT_QVTCTL_CLI_FAILOVER_H
#define QVT_QVTCTL_CLI_FAILOVER_H

#include "qvtctl/cli/session.h"

/* As session_call, but it never waits for a tracker to come back. The channel whose answer it returns becomes
 * session->current. */
QVT_MUST_CHECK qvt_status failover_call(struct session *session, const qvt_rpc_method *method,
                                        const ProtobufCMessage *request, const ProtobufCMessageDescriptor *type,
                                        ProtobufCMessage **answer, qvt_error *error);

#endif
