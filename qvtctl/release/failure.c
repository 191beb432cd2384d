#include "qvtctl/release/failure.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/utf8.h"
#include "qvtctl/cli/output/report.h"

/* A signal handler cannot format text, so the line is made in advance. */
static char signal_line[FAILURE_TEXT_MAX];

enum outcome failure_add(struct failure *failure, enum outcome outcome, const char *format, ...)
{
    char reason[FAILURE_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)utf8_vformat(reason, sizeof reason, format, arguments);
    va_end(arguments);

    (void)utf8_append(failure->reason, sizeof failure->reason, "%s%s", failure->reason[0] != '\0' ? "; " : "", reason);
    return outcome;
}

void failure_advise(struct failure *failure, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)utf8_vformat(failure->advice, sizeof failure->advice, format, arguments);
    va_end(arguments);
}

void failure_report(const struct failure *failure, const char *command)
{
    (void)fflush(stdout);
    if (failure->advice[0] != '\0') {
        report_notice("%s; next: %s", failure->reason, failure->advice);
    } else {
        report_notice("%s; next: run `%s` again", failure->reason, command);
    }
}

static void on_stop_signal(int number)
{
    (void)!write(STDERR_FILENO, signal_line, strlen(signal_line));
    (void)signal(number, SIG_DFL);
    (void)raise(number);
    _exit(EXIT_REFUSED); /* the first process of a container does not end by its own signal */
}

/* A shell lets its background jobs ignore SIGINT, and that must stay so. */
static void catch_unless_ignored(int number)
{
    const struct sigaction action = {.sa_handler = on_stop_signal, .sa_flags = SA_NODEFER};
    struct sigaction before;
    if (sigaction(number, NULL, &before) == 0 && before.sa_handler != SIG_IGN) {
        (void)sigaction(number, &action, NULL);
    }
}

void failure_report_signals(const char *command)
{
    (void)utf8_format(signal_line, sizeof signal_line,
                      "qvtctl: a signal has interrupted the release, but not its rollout; next: run `%s` again\n",
                      command);
    catch_unless_ignored(SIGINT);
    catch_unless_ignored(SIGTERM);
}
