/* qvtctl policy list, get, set and delete */
#include <stdio.h>

#include "client/cli/ask.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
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

static enum exit_code show(policy_message *const *policies, size_t count)
{
    static const char *const header[] = {"TYPE", "MODE", "SELECTOR", "RANGE", "RAMP", "MIN-READY", "ETAG"};
    struct table table = TABLE_INIT(7);
    table_add_header(&table, header);
    for (size_t i = 0; i < count; i++) {
        add_policy(&table, policies[i]);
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

static enum exit_code set(const struct invocation *invocation)
{
    const Quark__Version__V1__SetPolicyRequest *request = (const void *)invocation->request;
    /* Without flags, the policy has only defaults, but it has to be there. */
    (void)request_field(invocation->memory, invocation->request, "policy.mode");
    if (request->policy->ramp != NULL && request->policy->ramp->target_version[0] == '\0') {
        return report(EXIT_USAGE, "--ramp-basis-points: of which version? give --ramp-version too");
    }
    return ask(invocation->settings, &invocation->command->question, invocation->request);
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
    AUDIT_FLAGS,
    {.name = NULL},
};

const struct command command_policy_list = {
    .words = "policy list",
    .argument = "",
    .summary = "List the policies that were set",
    .details = "",
    .question = {QUESTION(LIST_POLICIES, list_policies), "policies", show_all},
};

const struct command command_policy_get = {
    .words = "policy get",
    .argument = "[ACTOR-TYPE]",
    .summary = "Show the policy in force for an actor type, or the cluster's default",
    .details = "This is the policy of the actor type. If it has none, this is the cluster's default, or else the "
               "built-in policy,\nwhich has no etag.\n",
    .question = {QUESTION(GET_POLICY, get_policy), NULL, show_one},
    .argument_field = "actor_type",
};

const struct command command_policy_set = {
    .words = "policy set",
    .argument = "[ACTOR-TYPE]",
    .summary = "Set the policy of an actor type, or the cluster's default",
    .details =
        "Replaces the whole policy. What it leaves out comes from the cluster's default, and then from the built-in\n"
        "policy: strict, all, 2.\n"
        "example: qvtctl policy set Order --mode backward --why 'additive changes only'\n",
    .flags = set_flags,
    .question = {QUESTION(SET_POLICY, set_policy), NULL, show_set},
    .argument_field = "actor_type",
    .run = set,
};

const struct command command_policy_delete = {
    .words = "policy delete",
    .argument = "[ACTOR-TYPE]",
    .summary = "Delete the policy of an actor type, or the cluster's default",
    .details = "The cluster's default then applies to the actor type. If you delete the default, STRICT and ALL apply. "
               "If the\n"
               "policy was not set, nothing changes, and the exit code is 0.\n",
    .flags = command_audit_flags,
    .question = {QUESTION(DELETE_POLICY, delete_policy), NULL, show_deleted},
    .argument_field = "actor_type",
};
