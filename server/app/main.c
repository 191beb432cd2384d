#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/portable.h"
#include "base/stderr_queue.h"
#include "server/app/flags.h"
#include "server/app/server.h"
#include "server/app/systemd.h"

enum {
    EXIT_CANNOT_START = 2,
    EXIT_BAD_CONFIGURATION = 78 /* EX_CONFIG of <sysexits.h> */
};

/* The exit code tells a supervisor whether a restart can help. It cannot if a setting is wrong. */
static int fail(const qvt_error *error)
{
    stderr_queue_write(NULL, systemd_journal_reads(stderr) ? "<3>qvtd: " : "qvtd: ", qvt_slice_text(error->message));
    return error->status == QVT_INVALID_ARGUMENT ? EXIT_BAD_CONFIGURATION : EXIT_CANNOT_START;
}

/* If a peer closes its connection, or a file may not grow, the function that writes reports it. No signal is needed. */
static void ignore_write_signals(void)
{
    struct sigaction action;
    memset(&action, 0, sizeof(action));
    action.sa_handler = SIG_IGN;
    sigaction(SIGPIPE, &action, NULL);
    sigaction(SIGXFSZ, &action, NULL);
}

/* Each connection needs a file descriptor, so the process takes as many as the administrator allows. */
static void raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

int main(int argc, char **argv)
{
    struct settings settings;
    enum flags_action action;
    qvt_error error;
    if (flags_parse(&settings, argc, argv, getenv, &action, &error) != QVT_OK) {
        if (error.status != QVT_NO_MEMORY) {
            error.status = QVT_INVALID_ARGUMENT;
        }
        return fail(&error);
    }

    if (action == FLAGS_HELP) {
        flags_help(stdout);
        return 0;
    }
    if (action == FLAGS_VERSION) {
        puts("qvtd " QVT_VERSION);
        return 0;
    }

    if (flags_check_variables(&error) != QVT_OK) {
        settings_deinit(&settings);
        return fail(&error);
    }

    static struct log log; /* the queue of stderr may use it after main has returned */
    log_sink sink = systemd_journal_reads(stderr) ? systemd_journal_sink : stderr_queue_sink;
    log = (struct log){settings.log_level, settings.log_format, sink, &log, clock_system()};

    ignore_write_signals();
    raise_file_limit();
    portable_heap_tune();

    int code = 0;
    if (server_run(&settings, &log, &error) != QVT_OK) {
        flags_locate_error(&settings, &error);
        code = fail(&error);
    }

    settings_deinit(&settings);
    return code;
}
