/* qvtctl expiry resume */
#include <stdio.h>

#include "client/cli/ask.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static enum exit_code show(const void *message)
{
    (void)message;
    puts("expiry runs: silos that are silent become DEAD");
    return EXIT_DONE;
}

static const struct flag flags[] = {
    {"--who", "NAME", "who makes this change; kept in the audit log", .field = "who"},
    {"--why", "TEXT", "why; kept in the audit log", .field = "why"},
    {"--request-id", "ID", "makes it safe to repeat the command with the same id", .field = "request_id"},
    {.name = NULL},
};

const struct command command_expiry_resume = {
    .words = "expiry resume",
    .argument = "",
    .summary = "End a pause of expiry: silos that are silent become DEAD",
    .details =
        "Expiry pauses if many silos fall silent at once, because the network may be broken. Use this command if "
        "the silos are\nreally gone. If expiry is not paused, nothing changes, and the exit code is 0.\n"
        "example: qvtctl expiry resume --why 'rack 7 has no power'\n",
    .flags = flags,
    .question = {QUESTION(RESUME_EXPIRY, resume_expiry), NULL, show},
};
