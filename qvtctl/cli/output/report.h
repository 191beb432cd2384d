/* The errors, warnings and notices that a command prints on stderr. */
#ifndef QVT_QVTCTL_CLI_OUTPUT_REPORT_H
#define QVT_QVTCTL_CLI_OUTPUT_REPORT_H

#include "qvt/error.h"
#include "qvtctl/cli/command.h"

/* From now on, the functions below do not wait for the reader of stderr (base/stderr_queue.h). A daemon calls this
 * before it starts a thread. Other commands wait, because their reader may be a pager. */
void report_begin_daemon(void);

/* Prints a line of a daemon's child process as it is, and does not wait for the reader. Any thread. */
void report_relayed_line(qvt_slice line);

/* Prints one line on stderr, without the secrets that somebody may have typed, and returns the code. This and the
 * functions below show control characters as \xNN. */
enum exit_code report(enum exit_code code, const char *format, ...) QVT_PRINTF(2, 3);

/* Prints a line as `report` does, for a warning or other news that decides no exit code. */
void report_notice(const char *format, ...) QVT_PRINTF(1, 2);

/* Prints one line on stderr, code, reason, message and field, and returns the exit code for it. */
enum exit_code report_error(const qvt_error *error);

/* Prints advice on stderr if a person reads the output. */
void report_hint(const char *text);

/* Prints a warning on stderr if the name has blanks or quotes at its ends. */
void report_odd_service(const char *service);

/* Prints the warnings of the tracker's answer on stderr. */
void report_warnings(char *const *warnings, size_t count);

#endif
