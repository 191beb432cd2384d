/* Asks the stop check, and shows what it says. */
#ifndef QVT_CLIENT_CLI_COMMANDS_STOP_CHECK_H
#define QVT_CLIENT_CLI_COMMANDS_STOP_CHECK_H

#include "client/cli/commands/selection.h"
#include "client/cli/output/table.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

/* Asks whether the silos may stop together. `request` has the assumptions. Fails as session_call does. */
QVT_MUST_CHECK qvt_status stop_ask(struct session *session, const struct selection *selection,
                                   Quark__Version__V1__CheckStopRequest request,
                                   const Quark__Version__V1__CheckStopResponse **answer, qvt_error *error);

/* Prints the result, and who would miss the silos. */
void stop_show(int result, Quark__Version__V1__StopCheckRow *const *rows, size_t count);

#endif
