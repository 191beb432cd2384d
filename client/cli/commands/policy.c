/* qvtctl policy list, get, set and delete */
#include <stdio.h>
#include <string.h>

#include "client/cli/ask.h"
#include "client/cli/commands/policy_diff.h"
#include "client/cli/commands/policy_file.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
#include "client/cli/steps.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/placement_rules.h"

typedef Quark__Version__V1__Policy policy_message;

static void add_policy(struct table *table, const policy_message *policy)
{
    char room[12];
    bool has_min_ready = policy->_min_ready_case != QUARK__VERSION__V1__POLICY___MIN_READY__NOT_SET;
    table_add(table, policy->actor_type[0] != '\0' ? policy->actor_type : "(default)");
    table_add_format(table, "%s%s", show_mode(policy, room), show_no_older(policy));
    table_add(table, show_selector(policy, room));
    table_add(table, policy->range);
    if (policy->ramp != NULL) {
        table_add_format(table, "%s=%u.%02u%%",
                         show_version(policy->ramp->typed_target_version, policy->ramp->target_version),
                         (unsigned)policy->ramp->basis_points / 100, (unsigned)policy->ramp->basis_points % 100);
    } else {
        table_add(table, "");
    }
    if (has_min_ready || policy->actor_type[0] == '\0') {
        table_add_format(table, "%u", has_min_ready ? (unsigned)policy->min_ready : PLACEMENT_MIN_READY_DEFAULT);
    } else {
        table_add(table, SHOW_DEFAULT);
    }
    table_add(table, policy->etag);
}

static void add_rollout(struct table *table, const policy_message *policy)
{
    const Quark__Version__V1__RolloutPolicy *rollout = policy->rollout;
    struct arena memory;
    char room[12], max_load[40] = "";
    if (rollout == NULL) {
        table_add(table, "");
        table_add(table, "");
        return;
    }
    const char *action = policy->service[0] != '\0' ? "ROLL_BACK" : "ROLL_BACK(service)/FREEZE(type)";
    if (rollout->on_bad_version != 0) {
        action = show_enum(&quark__version__v1__bad_version_action__descriptor, (int)rollout->on_bad_version, room);
    }
    if (rollout->max_load > 0) {
        snprintf(max_load, sizeof max_load, ",max-load=%g", rollout->max_load);
    }
    arena_init(&memory, SIZE_MAX);
    table_add(table, steps_show(&memory, rollout->steps, rollout->n_steps));
    table_add_format(table, "%s%s%s%s", action, rollout->require_comparison ? ",require-comparison" : "",
                     rollout->keep_current ? ",keep-current" : "", max_load);
    arena_deinit(&memory);
}

/* The last two columns are there only if a policy has steps, because scripts may count on the others. */
static enum exit_code show(policy_message *const *policies, size_t count)
{
    static const char *const header[] = {"TYPE",      "MODE", "SELECTOR", "RANGE",         "RAMP",
                                         "MIN-READY", "ETAG", "STEPS",    "ON-BAD-VERSION"};
    bool has_steps = false;
    for (size_t i = 0; i < count; i++) {
        has_steps = has_steps || policies[i]->rollout != NULL;
    }
    struct table table = TABLE_INIT(has_steps ? 9 : 7);
    table_add_header(&table, header);
    for (size_t i = 0; i < count; i++) {
        add_policy(&table, policies[i]);
        if (has_steps) {
            add_rollout(&table, policies[i]);
        }
    }
    return table_show(&table);
}

static enum exit_code show_all(const void *message)
{
    const Quark__Version__V1__ListPoliciesResponse *answer = message;
    return show(answer->policies, answer->n_policies);
}

static enum exit_code show_one(const void *message)
{
    const Quark__Version__V1__GetPolicyResponse *answer = message;
    return show(&answer->policy, answer->policy != NULL ? 1 : 0);
}

static enum exit_code show_set(const void *message)
{
    const Quark__Version__V1__SetPolicyResponse *answer = message;
    return show(&answer->policy, answer->policy != NULL ? 1 : 0);
}

static enum exit_code show_deleted(const void *message)
{
    (void)message;
    puts("deleted");
    return EXIT_DONE;
}

struct set_options {
    char *steps;
    Google__Protobuf__Duration *step_time;
};

static enum exit_code read_steps(const struct invocation *invocation, policy_message *policy)
{
    const struct set_options *options = invocation->options;
    qvt_error error;
    if (options->steps == NULL) {
        bool needs_none = policy->rollout == NULL || policy->rollout->keep_current || policy->rollout->max_load > 0;
        return needs_none && options->step_time == NULL
                   ? EXIT_DONE
                   : report(EXIT_USAGE, "--step-time, --on-bad-version and --require-comparison need --steps");
    }
    (void)request_field(invocation->memory, &policy->base, "rollout.on_bad_version");
    Quark__Version__V1__RolloutPolicy *rollout = policy->rollout;
    if (steps_read(invocation->memory, options->steps, &rollout->steps, &rollout->n_steps, &error) != QVT_OK) {
        return report(EXIT_USAGE, "--steps: %s", error.message);
    }
    steps_fill_times(rollout->steps, rollout->n_steps, options->step_time);
    return EXIT_DONE;
}

/* Returns the policy that was set for the type. NULL: it has none, or the call failed. GetPolicy would not do, because it adds what the
 * policy inherits. */
static const policy_message *ask_own_policy(struct session *session, const char *actor_type)
{
    const struct rpc *list = &command_policy_list.rpc;
    const Quark__Version__V1__ListPoliciesResponse *answer = ask_tracker(session, list, ask_new_request(session, list));
    for (size_t i = 0; answer != NULL && i < answer->n_policies; i++) {
        if (strcmp(answer->policies[i]->actor_type, actor_type) == 0) {
            return answer->policies[i];
        }
    }
    return NULL;
}

static void warn_of_resets(struct arena *memory, const policy_message *before, const policy_message *after)
{
    struct policy_difference *differences;
    size_t count = policy_diff(memory, before, after, &differences);
    for (size_t i = 0; i < count; i++) {
        /* The tracker fills this field by itself. */
        if (differences[i].after == NULL && strcmp(differences[i].field, "ramp.typedTargetVersion") != 0) {
            (void)report(EXIT_DONE,
                         "warning: %s was %s and is now reset, because `policy set` replaces the whole policy",
                         differences[i].field, differences[i].before);
        }
    }
}

/* If the tracker refuses the list, the write is still tried: its own error says more. */
static enum exit_code replace(struct session *session, const struct invocation *invocation)
{
    const Quark__Version__V1__SetPolicyRequest *request = (const void *)invocation->request;
    session->has_checked_cluster = true; /* the write may create it */
    const policy_message *before = ask_own_policy(session, request->actor_type);
    if (session_is_away(session->error.status)) {
        return ask_report(session);
    }
    enum exit_code code = ask_on(session, &invocation->command->rpc, invocation->request);
    if (code == EXIT_DONE) {
        warn_of_resets(invocation->memory, before, request->policy);
    }
    return code;
}

static enum exit_code set(const struct invocation *invocation)
{
    const Quark__Version__V1__SetPolicyRequest *request = (const void *)invocation->request;
    /* Without flags, the policy has only defaults, but it has to be there. */
    (void)request_field(invocation->memory, invocation->request, "policy.mode");
    if (request->policy->ramp != NULL && request->policy->ramp->target_version[0] == '\0') {
        return report(EXIT_USAGE, "--ramp-basis-points: of which version? give --ramp-version too");
    }
    const char *doubt = policy_doubt_name(request->actor_type);
    if (doubt != NULL) {
        (void)report(EXIT_DONE, "warning: '%s' %s", request->actor_type, doubt);
    }
    enum exit_code code = read_steps(invocation, request->policy);
    return code == EXIT_DONE ? session_run(invocation, replace) : code;
}

static const struct flag set_flags[] = {
    {"--mode", "strict|patch|minor|major|backward|range", "which versions serve a caller", .field = "policy.mode"},
    {"--selector", "all|latest|minimum|closest", "which compatible silos are offered", .field = "policy.selector"},
    {"--range", "RANGE", "the range for the mode range, if a request has none, such as ^2.1", .field = "policy.range"},
    {"--ramp-version", "VERSION", "a new version whose pre-releases are offered like releases",
     .field = "policy.ramp.target_version"},
    {"--ramp-basis-points", "N", "the share of --ramp-version, in hundredths of a percent; 0: offer none",
     .field = "policy.ramp.basis_points", .max = 10000},
    {"--min-ready", "N", "how many eligible silos of a version are enough", .field = "policy.min_ready"},
    {"--no-older", NULL, "never offer an older version than the caller's", .field = "policy.no_older"},
    {"--other-contents", "warn|cordon|refuse",
     "what happens to a silo that offers a version with another contract than other silos",
     .field = "policy.other_contents"},
    {"--balance", "load|count", "what the tracker evens out between the silos of a type with homes (load)",
     .field = "policy.balance"},
    {"--steps", "SHARE[:TIME][:approval],...", "roll each new version out in these steps, without `rollout start`",
     OPTION(STRING, struct set_options, steps)},
    {"--step-time", "DURATION", "how long each step takes at least (2m)",
     OPTION(MESSAGE, struct set_options, step_time), .takes_no_time = true},
    {"--require-comparison", NULL, "let each step wait until both versions had enough calls to be compared",
     .field = "policy.rollout.require_comparison"},
    {"--on-bad-version", "freeze|roll_back", "what a finding does (roll_back for a service, else freeze)",
     .field = "policy.rollout.on_bad_version"},
    {"--keep-current", NULL, "no new silo is ready until its rollout is complete, so the old silos stay",
     .field = "policy.rollout.keep_current"},
    {"--max-load", "FACTOR", "no silo gets more than this many times its even share of the actors (2)",
     .field = "policy.rollout.max_load"},
    AUDIT_FLAGS,
    {.name = NULL},
};

const struct command command_policy_list = {
    .words = "policy list",
    .argument = "",
    .summary = "List the policies that were set",
    .details = "",
    .rpc = {RPC(LIST_POLICIES, list_policies), "policies", show_all},
};

const struct command command_policy_get = {
    .words = "policy get",
    .argument = "[TYPE or SERVICE]",
    .summary = "Show the policy in force for an actor type or a service, or the cluster's default",
    .details = "If the type or service has no policy, this shows the cluster's default, or else the built-in policy,\n"
               "which has no etag.\n",
    .rpc = {RPC(GET_POLICY, get_policy), NULL, show_one},
    .argument_field = "actor_type",
};

const struct command command_policy_set = {
    .words = "policy set",
    .argument = "[TYPE or SERVICE]",
    .summary = "Set the policy of an actor type or a service, or the cluster's default",
    .details =
        "Replaces the whole policy. What it leaves out comes from the cluster's default, and then from the built-in\n"
        "policy: strict, all, 2. A warning names each field that was set before and is left out now.\n"
        "The flags from --steps to --max-load are an exception. If you give one of them, only the steps can come\n"
        "from the cluster's default, so repeat flags such as --keep-current.\n"
        "example: qvtctl policy set Order --mode backward --why 'additive changes only'\n",
    .refuses_empty_names = true,
    .flags = set_flags,
    .options_size = sizeof(struct set_options),
    .rpc = {RPC(SET_POLICY, set_policy), NULL, show_set},
    .argument_field = "actor_type",
    .run = set,
};

const struct command command_policy_delete = {
    .words = "policy delete",
    .argument = "[TYPE or SERVICE]",
    .summary = "Delete the policy of an actor type or a service, or the cluster's default",
    .details = "The cluster's default then applies. If you delete the default, the built-in policy applies.\n"
               "If the policy was not set, nothing changes, and the exit code is 0.\n",
    .refuses_empty_names = true,
    .flags = command_audit_flags,
    .rpc = {RPC(DELETE_POLICY, delete_policy), NULL, show_deleted},
    .argument_field = "actor_type",
};
