/* Why a release has failed, and what the user can do next.
 *
 * Logs and the output of tools may follow a failure, and CI often shows only the end of a job. So a release collects
 * its reasons here, and prints them as its last line. */
#ifndef QVT_QVTCTL_RELEASE_FAILURE_H
#define QVT_QVTCTL_RELEASE_FAILURE_H

#include "qvt/status.h"
#include "qvtctl/release/outcome.h"

/* Longer texts are cut. */
enum { FAILURE_TEXT_MAX = 4096 };

struct failure {
    char reason[FAILURE_TEXT_MAX];
    char advice[FAILURE_TEXT_MAX]; /* names the next command; "": the user runs the release again */
};

/* Adds a reason to the earlier ones, and returns the outcome. */
enum outcome failure_add(struct failure *failure, enum outcome outcome, const char *format, ...) QVT_PRINTF(3, 4);

/* Replaces the advice. */
void failure_advise(struct failure *failure, const char *format, ...) QVT_PRINTF(2, 3);

/* Prints the last line. `command` is the release's own command line. */
void failure_report(const struct failure *failure, const char *command);

/* From now on, SIGINT and SIGTERM print a last line before they end the process. */
void failure_report_signals(const char *command);

#endif
