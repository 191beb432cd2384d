#include "qvtctl/commands/policy_flags.h"

#include <ctype.h>
#include <string.h>

#include "base/check.h"
#include "qvtctl/cli/harm.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/steps.h"
#include "qvtctl/commands/policy_file.h"
#include "rules/rollouts/rollout_keys.h"

#define ROLLOUT_FLAG(path, kind, ...)                                                                                  \
    {__VA_ARGS__, .field = "policy.rollout." path, .records_zero = KEY_##kind == KEY_SCALAR,                           \
     .takes_no_time = KEY_##kind == KEY_DURATION},
#define KEY_FLAG(member, name, kind, when, ...) ROLLOUT_FLAG(#member, kind, __VA_ARGS__)
#define TOLERANCE_FLAG(member, name, kind, ...) ROLLOUT_FLAG("tolerate." #member, kind, __VA_ARGS__)

/* clang-format off */
const struct flag policy_update_flags[] = {
    {"--remove", "KEY", "remove this key, such as mode or rollout.keepCurrent; may be repeated",
     OPTION(STRING, struct policy_options, removed), .is_list = true},
    {"--mode", "strict|patch|minor|major|backward|range", "which versions serve a caller", .field = "policy.mode"},
    {"--selector", "all|latest|minimum|closest", "which compatible silos are offered", .field = "policy.selector"},
    {"--range", "RANGE", "the range for the mode range, if a request has none, such as ^2.1", .field = "policy.range"},
    {"--ramp-version", "VERSION", "a new version whose pre-releases are offered like releases",
     .field = "policy.ramp.target_version"},
    {"--ramp-basis-points", "N", "the share of --ramp-version, in hundredths of a percent; 0: offer none",
     OPTION(STRING, struct policy_options, ramp_basis_points)},
    {"--min-ready", "N", "how many eligible silos of a version are enough", .field = "policy.min_ready"},
    {"--no-older", NULL, "never offer an older version than the caller's", .field = "policy.no_older"},
    {"--other-contents", "warn|cordon|refuse",
     "what happens to a silo that offers a version with another contract than other silos",
     .field = "policy.other_contents"},
    {"--balance", "load|count", "what the tracker evens out between the silos of a type with homes (load)",
     .field = "policy.balance"},
    {"--steps", "SHARE[:TIME][:approval],...", "roll each new version out in these steps, without `rollout start`",
     OPTION(STRING, struct policy_options, steps)},
    {"--step-time", "DURATION", "how long each step takes at least (2m)",
     OPTION(MESSAGE, struct policy_options, step_time), .takes_no_time = true},
    ROLLOUT_KEYS(KEY_FLAG, TOLERANCE_FLAG)
    HARM_YES_FLAG(struct policy_options),
    AUDIT_FLAGS,
    {.name = NULL},
};
/* clang-format on */

static enum exit_code read_steps(const struct invocation *invocation, policy_message *policy)
{
    const struct policy_options *options = invocation->options;
    qvt_error error;
    if (options->steps == NULL) {
        if (options->step_time != NULL) {
            return report(EXIT_USAGE, "--step-time needs --steps");
        }
        return EXIT_DONE;
    }

    (void)request_field(invocation->memory, &policy->base, "rollout.on_bad_version");
    rollout_policy_message *rollout = policy->rollout;
    if (steps_read(invocation->memory, options->steps, &rollout->steps, &rollout->n_steps, &error) != QVT_OK) {
        return report(EXIT_USAGE, "--steps: %s", error.message);
    }
    steps_fill_times(rollout->steps, rollout->n_steps, options->step_time);
    return EXIT_DONE;
}

static enum exit_code read_ramp_share(const struct invocation *invocation, policy_message *policy)
{
    static const struct flag flag = {.name = "--ramp-basis-points", .max = 10000};
    const struct policy_options *options = invocation->options;
    if (options->ramp_basis_points == NULL) {
        return EXIT_DONE;
    }

    struct flag_parse parse = {.memory = invocation->memory};
    const struct request_field field = request_field(invocation->memory, &policy->base, "ramp.basis_points");
    if (!value_read(&parse, &flag, field, options->ramp_basis_points)) {
        return report(EXIT_USAGE, "%s (qvtctl %s --help)", parse.error, invocation->command->words);
    }
    return EXIT_DONE;
}

enum exit_code policy_flags_read(const struct invocation *invocation)
{
    const set_policy_request *request = (const void *)invocation->request;
    (void)request_field(invocation->memory, invocation->request, "policy.mode");

    /* The preview of the change asks policy_inherits, which takes a missing `inherits` for false. */
    policy_set_inherits(request->policy, true);

    const char *doubt = policy_doubt_name(request->actor_type);
    if (doubt != NULL) {
        report_notice("warning: '%s' %s", request->actor_type, doubt);
    }

    EXIT_TRY(read_ramp_share(invocation, request->policy));
    return read_steps(invocation, request->policy);
}

static bool sets_field(const struct flag *flag, const char *path)
{
    const char *dot = flag->field != NULL ? strchr(flag->field, '.') : NULL;
    return dot != NULL && strcmp(dot + 1, path) == 0;
}

const char *policy_flag_of(const struct policy_difference *key)
{
    /* These two flags set options, so their rows name no field. */
    if (strcmp(key->path, "rollout.steps") == 0) {
        return "--steps";
    }
    if (strcmp(key->path, "ramp.basis_points") == 0) {
        return "--ramp-basis-points";
    }

    const struct flag *flag = policy_update_flags;
    while (!sets_field(flag, key->path)) {
        QVT_ASSERT(flag->name != NULL);
        flag++;
    }
    return flag->name;
}

/* The value of a key that has one value, as people type it. */
static const char *flag_value(struct arena *memory, const struct policy_difference *key, const policy_message *policy)
{
    if (strcmp(key->path, "range") == 0) {
        return policy->range;
    }
    if (strcmp(key->path, "ramp.target_version") == 0) {
        return show_version(policy->ramp->typed_target_version, policy->ramp->target_version);
    }

    /* The other values are enums and amounts, and some have the quotes of JSON. */
    char *value = request_copy_text(memory, key->after + strspn(key->after, "\""));
    value[strcspn(value, "\"")] = '\0';
    for (char *letter = value; *letter != '\0'; letter++) {
        *letter = (char)tolower((unsigned char)*letter);
    }
    return value;
}

static void write_flag(struct shell_line *flags, const char *name, const char *value)
{
    shell_line_add_word(flags, name);
    shell_line_add_word(flags, value);
}

void policy_flags_write(struct shell_line *flags, const struct policy_difference *key, const policy_message *policy)
{
    const char *name = policy_flag_of(key);
    if (key->after == NULL) {
        write_flag(flags, "--remove", key->field);
    } else if (key->is_switch) {
        shell_line_add_word(flags, name);
        shell_line_add_text(flags, strcmp(key->after, "false") == 0 ? "=false" : "");
    } else if (strcmp(key->path, "rollout.tolerate.endpoints") == 0) {
        for (size_t i = 0; i < policy->rollout->tolerate->n_endpoints; i++) {
            write_flag(flags, name, policy->rollout->tolerate->endpoints[i]);
        }
    } else {
        write_flag(flags, name, flag_value(flags->memory, key, policy));
    }
}
