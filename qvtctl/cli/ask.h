/* The shape of most commands: one RPC, one answer, shown as JSON or for people. */
#ifndef QVT_QVTCTL_CLI_ASK_H
#define QVT_QVTCTL_CLI_ASK_H

#include "qvtctl/cli/rpcs.h"
#include "qvtctl/cli/session.h"

/* Makes the RPC, for all pages if it is a list, and shows the answer or reports the error. */
enum exit_code ask(const struct settings *settings, const struct rpc *rpc, ProtobufCMessage *request);

/* The same, on a session that is open. */
enum exit_code ask_on(struct session *session, const struct rpc *rpc, ProtobufCMessage *request);

/* Returns a request for the RPC that has only the session's cluster. It lives in the session's memory. */
void *ask_new_request(struct session *session, const struct rpc *rpc);

/* Sends the request and returns the answer, which lives in the session's memory. A request without a cluster gets the
 * session's. The answer to a list has the items of all pages. NULL: the call failed, and session->error says why. If a
 * read or a NOT_FOUND shows that the cluster does not exist, this prints a warning, once in a session.
 * It also warns if a write creates a cluster beside another one. */
void *ask_tracker(struct session *session, const struct rpc *rpc, ProtobufCMessage *request);

/* Whether a write that named no incarnation was refused because the silo is DEAD. */
bool ask_found_silo_dead(const qvt_error *refusal);

/* Prints the warning that the cluster of the settings does not exist. */
void ask_warn_of_cluster(const struct settings *settings);

/* Reports why ask_tracker returned NULL, and returns the exit code for it. */
enum exit_code ask_report(const struct session *session);

/* Prints the answer as JSON or YAML, or with rpc->show for people. */
enum exit_code ask_show(const struct session *session, const struct rpc *rpc, const void *answer);

/* As ask_show, but with --fail-empty an empty list gives EXIT_NOT_FOUND. */
enum exit_code ask_finish(const struct session *session, const struct rpc *rpc, const void *answer);

#endif
