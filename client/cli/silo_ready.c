/* qvtctl silo ready
 *
 * The file of --remember exists while the silo counts as ready. It has one byte for each refusal since the last success. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/ask.h"
#include "client/cli/output/json.h"
#include "client/cli/output/report.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

/* After an outage, a tracker may say that the silo is unknown or dead. The silo then needs some time to register again. */
enum { REFUSALS_MAX = 12 };

struct options {
    char *file;
};

static enum exit_code show_ready(const void *message)
{
    (void)message;
    puts("ready");
    return EXIT_DONE;
}

static enum exit_code report_file(const char *file)
{
    return report(EXIT_REFUSED, "--remember: cannot change %s: %s", file, strerror(errno));
}

static enum exit_code note_success(const char *file)
{
    FILE *stream = fopen(file, "w");
    return stream != NULL && fclose(stream) == 0 ? EXIT_DONE : report_file(file);
}

static bool was_rolled_back(const qvt_error *error)
{
    for (size_t i = 0; i < error->fact_count; i++) {
        if (strcmp(error->facts[i].name, "rolled_back") == 0) {
            return true;
        }
    }
    return false;
}

/* Decides about a silo that was ready, and whose check has failed now. */
static enum exit_code note_failure(const char *file, off_t refusals, const qvt_error *error)
{
    enum exit_code code = report_error(error);
    if (code == EXIT_UNREACHABLE) {
        return report(EXIT_DONE, "the silo was ready before, and stays ready while no tracker answers");
    }
    if (was_rolled_back(error) || refusals == REFUSALS_MAX) {
        return unlink(file) == 0 ? code : report_file(file);
    }
    if (truncate(file, refusals + 1) != 0) {
        return report_file(file);
    }
    return report(EXIT_DONE, "the silo was ready before, and stays ready: this is refusal %d of %d", (int)refusals + 1,
                  REFUSALS_MAX);
}

static enum exit_code ask_and_remember(const struct invocation *invocation, const char *file)
{
    const struct question *question = &invocation->command->question;
    struct session session;
    struct stat memory;
    ProtobufCMessage *answer;
    qvt_error error;
    bool was_ready = stat(file, &memory) == 0;
    if (was_ready && (!S_ISREG(memory.st_mode) || memory.st_size > REFUSALS_MAX)) {
        return report(EXIT_USAGE, "--remember: %s exists, and qvtctl has not written it; name a new file", file);
    }
    enum exit_code code = session_open(&session, invocation->settings);
    if (code != EXIT_DONE) {
        return code;
    }
    if (session_call(&session, question->method, invocation->request, question->answer->descriptor, &answer, &error) !=
        QVT_OK) {
        code = was_ready ? note_failure(file, memory.st_size, &error) : report_error(&error);
        /* An orderly end waits for a name server that hangs. The probe would then run out of time, and fail. */
        _Exit((int)code);
    }
    code = note_success(file);
    if (code == EXIT_DONE) {
        code = invocation->settings->json ? json_output(question->answer, answer) : show_ready(answer);
    }
    session_close(&session);
    return code;
}

static enum exit_code check_ready(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    return options->file != NULL ? ask_and_remember(invocation, options->file)
                                 : ask(invocation->settings, &invocation->command->question, invocation->request);
}

static const struct flag ready_flags[] = {
    {"--remember", "FILE", "note success in this file, so that the silo stays ready while the trackers are away",
     OPTION(STRING, struct options, file)},
    {.name = NULL},
};

const struct command command_silo_ready = {
    .words = "silo ready",
    .argument = "SILO-ID",
    .summary = "For readiness probes: whether the deployment may replace the next silo",
    .details =
        "Succeeds for an active silo. While a rollout is open, a silo of its target succeeds only if the rollout needs "
        "more\nsilos, and a silo of a third version fails. A silo that was ready stays ready, unless its version is "
        "rolled back.\n"
        "With --remember, a silo that was ready also succeeds while no tracker answers. It also succeeds for 12 "
        "refusals in a\nrow, so that it can register again after an outage. A rollback makes it fail at once.\n"
        "Each silo needs a file of its own, which must not outlive its pod.\n"
        "example: qvtctl silo ready orders-1 --remember /dev/shm/qvt-ready --timeout 3s\n",
    .flags = ready_flags,
    .options_size = sizeof(struct options),
    .question = {QUESTION(CHECK_SILO_READY, check_silo_ready), NULL, show_ready},
    .argument_field = "silo_id",
    .run = check_ready,
};
