/* The shape of most commands: one question, one answer, shown as JSON or for people. */
#ifndef QVT_CLIENT_CLI_ASK_H
#define QVT_CLIENT_CLI_ASK_H

#include "client/cli/session.h"

/* Asks the question, for all pages if it is a list, and shows the answer or reports the error. */
enum exit_code ask(const struct settings *settings, const struct question *question, ProtobufCMessage *request);

/* The same, on a session that is open. */
enum exit_code ask_on(struct session *session, const struct question *question, ProtobufCMessage *request);

/* Asks the question, which has a list, for all pages. OK: *answer is the last page's, with the items of all. Otherwise as
 * session_call. */
QVT_MUST_CHECK qvt_status ask_pages(struct session *session, const struct question *question, ProtobufCMessage *request,
                                    ProtobufCMessage **answer, qvt_error *error);

#endif
