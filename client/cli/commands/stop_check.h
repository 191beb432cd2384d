/* What the stop check says, as people read it. */
#ifndef QVT_CLIENT_CLI_COMMANDS_STOP_CHECK_H
#define QVT_CLIENT_CLI_COMMANDS_STOP_CHECK_H

#include "client/cli/output/table.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

/* Prints the result, and who would miss the silos. */
void stop_show(int result, Quark__Version__V1__StopCheckRow *const *rows, size_t count);

#endif
