/* qvtctl rollout start, pause, resume, advance and rollback */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/ask.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/rollout_show.h"
#include "client/cli/value.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "base/utf8.h"

struct options {
    char *steps;
    Google__Protobuf__Duration *step_time;
    char *from;
};

/* ---- start ---- */

/* "5%" or "5%:10m". */
static bool read_step(struct arena *memory, char *text, const struct options *options,
                      Quark__Version__V1__RolloutStep *step)
{
    const char *end = value_percentage(text, &step->basis_points);
    uint32_t time_ms = 0;
    step->time = options->step_time;
    if (end == NULL || *end == '\0') {
        return end != NULL;
    }
    if (*end != ':' || !value_duration(end + 1, &time_ms)) {
        return false;
    }
    step->time = (Google__Protobuf__Duration *)place_message(memory, &google__protobuf__duration__descriptor);
    step->time->seconds = time_ms / 1000;
    step->time->nanos = (int32_t)(time_ms % 1000) * 1000000;
    return true;
}

static enum exit_code read_steps(const struct invocation *invocation)
{
    static char usual[] = "1%,5%,25%,100%";
    const struct options *options = invocation->options;
    char *steps = options->steps != NULL ? options->steps : usual;
    char *rest = NULL;
    if (options->steps == NULL && options->step_time == NULL) {
        return EXIT_DONE;
    }
    if (steps[strspn(steps, ", ")] == '\0') {
        return report(EXIT_USAGE, "--steps has no step");
    }
    for (char *text = strtok_r(steps, ", ", &rest); text != NULL; text = strtok_r(NULL, ", ", &rest)) {
        Quark__Version__V1__RolloutStep *step = (Quark__Version__V1__RolloutStep *)place_message(
            invocation->memory, &quark__version__v1__rollout_step__descriptor);
        *(Quark__Version__V1__RolloutStep **)place_of(invocation->memory, invocation->request, "rollout.steps").member =
            step;
        if (!read_step(invocation->memory, text, options, step)) {
            return report(EXIT_USAGE,
                          "--steps: '%s' is neither a percentage such as 5%% nor one with a time such as 5%%:10m",
                          UTF8_SHORT_TEXT(text));
        }
    }
    return EXIT_DONE;
}

static void add_type(const struct invocation *invocation, char *actor_type)
{
    const struct options *options = invocation->options;
    Quark__Version__V1__RolloutType *type = (Quark__Version__V1__RolloutType *)place_message(
        invocation->memory, &quark__version__v1__rollout_type__descriptor);
    type->actor_type = actor_type;
    type->from_version = options->from != NULL ? options->from : type->from_version;
    *(Quark__Version__V1__RolloutType **)place_of(invocation->memory, invocation->request, "rollout.actor_types")
         .member = type;
}

static enum exit_code start(const struct invocation *invocation)
{
    if (invocation->argument_count < 2) {
        return report(EXIT_USAGE, "rollout start: give the actor types and the version that they get");
    }
    size_t types = invocation->argument_count - 1;
    for (size_t i = 0; i < types; i++) {
        add_type(invocation, invocation->arguments[i]);
    }
    *(char **)place_of(invocation->memory, invocation->request, "rollout.target_version").member =
        invocation->arguments[types];
    enum exit_code code = read_steps(invocation);
    return code == EXIT_DONE ? ask(invocation->settings, &invocation->command->question, invocation->request) : code;
}

static enum exit_code show_started(const void *message)
{
    const Quark__Version__V1__StartRolloutResponse *answer = message;
    report_warnings(answer->warnings, answer->n_warnings);
    return rollout_show_list(&answer->rollout, answer->rollout != NULL ? 1 : 0);
}

static const struct flag start_flags[] = {
    {"--steps", "SHARE[:TIME],...", "the shares of the actors that get the version (1%,5%,25%,100%)",
     OPTION(STRING, struct options, steps)},
    {"--step-time", "DURATION", "how long each step takes at least (2m)", OPTION(MESSAGE, struct options, step_time)},
    {"--from", "VERSION", "the version that actors have now, if the tracker does not know it",
     OPTION(STRING, struct options, from)},
    {"--one-way", NULL, "start even if a rollback could strand actors whose states the old version cannot read",
     .field = "rollout.one_way"},
    {"--require-comparison", NULL, "let each step wait until both versions had enough calls to be compared",
     .field = "rollout.require_comparison"},
    {"--on-bad-version", "freeze|roll_back", "what to do if the new version fails more, is slower or crashes (freeze)",
     .field = "rollout.on_bad_version"},
    WHO_FLAGS,
    REQUEST_ID_FLAG,
    {.name = NULL},
};

const struct command command_rollout_start = {
    .words = "rollout start",
    .argument = "TYPE... VERSION",
    .takes_more = true,
    .summary = "Take actor types to another version, step by step",
    .details = "Each step gives the version to a larger share of the actors. An actor that got the version keeps it.\n"
               "The silos with the version may come later; steps wait for them.\n"
               "example: qvtctl rollout start OrderActor 2.1.0 --steps 1%,5%,25%,100% --step-time 10m\n",
    .flags = start_flags,
    .options_size = sizeof(struct options),
    .question = {QUESTION(START_ROLLOUT, start_rollout), NULL, show_started},
    .run = start,
};

/* ---- the others ---- */

static enum exit_code control(const struct invocation *invocation)
{
    *(int *)place_of(invocation->memory, invocation->request, "action").member = invocation->command->preset;
    return ask(invocation->settings, &invocation->command->question, invocation->request);
}

static enum exit_code show_controlled(const void *message)
{
    const Quark__Version__V1__ControlRolloutResponse *answer = message;
    report_warnings(answer->warnings, answer->n_warnings);
    return rollout_show_list(&answer->rollout, answer->rollout != NULL ? 1 : 0);
}

#define CONTROLS(action)                                                                                               \
    .argument = "TYPE", .flags = command_audit_flags,                                                                  \
    .question = {QUESTION(CONTROL_ROLLOUT, control_rollout), NULL, show_controlled}, .argument_field = "actor_type",   \
    .preset = QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_##action, .run = control

const struct command command_rollout_pause = {
    .words = "rollout pause",
    .summary = "Keep a rollout at its present share",
    .details = "`qvtctl rollout resume TYPE` lets it go on.\n",
    CONTROLS(PAUSE),
};

const struct command command_rollout_resume = {
    .words = "rollout resume",
    .summary = "Let a paused or frozen rollout go on",
    .details = "This accepts the finding that froze the rollout, for its actor type and this step. Any other finding "
               "stops it\n"
               "again.\n",
    CONTROLS(RESUME),
};

const struct command command_rollout_advance = {
    .words = "rollout advance",
    .summary = "Begin the next step of a rollout now",
    .details = "The step waits for nothing. The command warns if it ends a freeze, or if silos are missing.\n",
    CONTROLS(ADVANCE),
};

const struct command command_rollout_rollback = {
    .words = "rollout rollback",
    .summary = "Give all actors the version before the rollout again, at once",
    .details = "This also works for the last rollout that was completed.\n",
    CONTROLS(ROLL_BACK),
};
