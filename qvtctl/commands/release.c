/* qvtctl release, release compose and release kubernetes: their flags and their help. release/phases.c runs them. */
#include "qvtctl/cli/harm.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/release/compose/compose.h"
#include "qvtctl/release/kubernetes.h"
#include "qvtctl/release/phases.h"
#include "qvtctl/release/shell.h"

#define RELEASE_OPTION(kind, member) OPTION(kind, struct release, member)
#define RELEASE_SHARED_FLAGS                                                                                           \
    {"--try", "URL", "load this page and its assets from the new build before any visitor does; may be repeated",      \
     RELEASE_OPTION(STRING, urls), .is_list = true},                                                                   \
        {"--test", "COMMAND", "run your own test at that point; it must send the header in $QVT_TESTER_HEADER",        \
         RELEASE_OPTION(STRING, test)},                                                                                \
        HARM_YES_FLAG(struct release),                                                                                 \
        {"--for", "DURATION", "how long to wait at most (no limit)", RELEASE_OPTION(MESSAGE, time),                    \
         .takes_no_time = true},                                                                                       \
    {                                                                                                                  \
        "--start-timeout", "DURATION", "how long the build may lack silos, and each command may take (5m)",            \
            RELEASE_OPTION(MESSAGE, start_timeout)                                                                     \
    }
#define RELEASE_STOP_FLAGS                                                                                             \
    {"--keep", NULL, "leave the old build running as a standby", RELEASE_OPTION(BOOL, keep)},                          \
        {"--force", NULL, "stop a build even if callers need it", RELEASE_OPTION(BOOL, force)},                        \
    {                                                                                                                  \
        "--drain-time", "DURATION", "how long a drain (60s), or the wait for pinned users (30m), may take",            \
            RELEASE_OPTION(MESSAGE, drain_time)                                                                        \
    }
#define RELEASE_SERVICE_FLAG                                                                                           \
    {                                                                                                                  \
        "--service", "NAME", "the service at the tracker (the container's QVT_SERVICE, else the argument)",            \
            RELEASE_OPTION(STRING, service)                                                                            \
    }

/* ---- release SERVICE BUILD ---- */

static enum exit_code run_shell_release(const struct invocation *invocation)
{
    return release_run(invocation, &shell_platform);
}

static const struct flag shell_flags[] = {
    {"--start", "COMMAND", "starts the silos of $QVT_BUILD beside the others, and returns",
     OPTION(STRING, struct shell, start)},
    {"--stop", "COMMAND", "stops the silos of $QVT_BUILD", OPTION(STRING, struct shell, stop)},
    {"--logs", "COMMAND", "prints the log of $QVT_BUILD", OPTION(STRING, struct shell, logs)},
    RELEASE_SHARED_FLAGS,
    RELEASE_STOP_FLAGS,
    {.name = NULL},
};

const struct command command_release = {
    .words = "release",
    .argument = "SERVICE BUILD",
    .takes_more = true,
    .summary = "Start a build with your own commands, follow its rollout, and stop the loser",
    .details =
        "Each COMMAND runs in /bin/sh, with $QVT_SERVICE and $QVT_BUILD. If you run the release again, it goes on.\n"
        "`release compose` and `release kubernetes` need no commands.\n"
        "example: qvtctl release orders 4be1c07 --start ./start.sh --stop ./stop.sh\n",
    .flags = shell_flags,
    .options_size = sizeof(struct shell),
    .writes = true,
    .run = run_shell_release,
};

/* ---- release compose ---- */

static enum exit_code run_compose_release(const struct invocation *invocation)
{
    return release_run(invocation, &compose_platform);
}

static const struct flag compose_flags[] = {
    {"--file", "FILE", "as for Compose; may be repeated", OPTION(STRING, struct compose, files), .is_list = true,
     .short_name = "-f"},
    {"--project-name", "NAME", "as for Compose", OPTION(STRING, struct compose, project), .short_name = "-p"},
    {"--env-file", "FILE", "as for Compose; may be repeated", OPTION(STRING, struct compose, env_files),
     .is_list = true},
    {"--empty-volume", "PATH", "accept that this anonymous volume starts empty; may be repeated",
     OPTION(STRING, struct compose, empty_volumes), .is_list = true},
    RELEASE_SERVICE_FLAG,
    RELEASE_SHARED_FLAGS,
    RELEASE_STOP_FLAGS,
    {.name = NULL},
};

const struct command command_release_compose = {
    .words = "release compose",
    .argument = "SERVICE",
    .summary = "Start a changed Compose service beside the old one, and remove the loser",
    .details = "Use it in place of `docker compose up -d SERVICE`. A changed image or setting is a new build.\n"
               "The migrations in `depends_on` run first. If SERVICE registers itself, with libqvt or the wrapper,\n"
               "it needs `QVT_BUILD:` in its environment. Otherwise another service must run `qvtctl agent compose`.\n",
    .flags = compose_flags,
    .options_size = sizeof(struct compose),
    .writes = true,
    .run = run_compose_release,
};

/* ---- release kubernetes ---- */

static enum exit_code run_kubernetes_release(const struct invocation *invocation)
{
    return release_run(invocation, &kubernetes_platform);
}

static const struct flag kubernetes_flags[] = {
    {"--namespace", "NAME", "as for kubectl", OPTION(STRING, struct kubernetes, namespace), .short_name = "-n"},
    {"--context", "NAME", "as for kubectl", OPTION(STRING, struct kubernetes, context)},
    RELEASE_SERVICE_FLAG,
    RELEASE_SHARED_FLAGS,
    {.name = NULL},
};

const struct command command_release_kubernetes = {
    .words = "release kubernetes",
    .argument = "DEPLOYMENT",
    .summary = "After `kubectl apply`: follow the rollout, and take a rejected build back",
    .details = "The pods need their label pod-template-hash in QVT_BUILD.\n",
    .flags = kubernetes_flags,
    .options_size = sizeof(struct kubernetes),
    .writes = true,
    .run = run_kubernetes_release,
};
