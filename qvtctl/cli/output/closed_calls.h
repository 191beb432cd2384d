/* Tells the user of the gRPC calls that have outlasted a drain. */
#ifndef QVT_QVTCTL_CLI_OUTPUT_CLOSED_CALLS_H
#define QVT_QVTCTL_CLI_OUTPUT_CLOSED_CALLS_H

#include <inttypes.h>

#include "qvtctl/cli/output/report.h"

/* `kind` and `name` say who had the calls, as in "build" and "41d07e5". Prints nothing if the count is 0. */
static inline void closed_calls_report(uint32_t count, const char *kind, const char *name)
{
    if (count > 0) {
        report_notice("%s %s still had %" PRIu32 " open gRPC %s at the end of --drain-time, which the proxy has closed",
                      kind, name, count, count == 1 ? "stream or call" : "streams or calls");
    }
}

#endif
