/* qvtctl policy list and get, and the table of policies. */
#include "qvtctl/commands/policy.h"

#include <string.h>

#include "base/amount.h"
#include "base/utf8.h"
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/cli/steps.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/policy_sources.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/guard/endpoint.h"
#include "rules/placement_rules.h"

static void add_policy(struct text_table *table, const policy_message *policy, struct service_lookup *lookup)
{
    char room[12];
    bool has_min_ready = policy->_min_ready_case != QUARK__VERSION__V1__POLICY___MIN_READY__NOT_SET;
    table_add_text(table, policy->actor_type[0] != '\0' ? policy->actor_type : "(default)");
    if (lookup != NULL && policy_effect_ignores_mode(lookup, policy)) {
        table_add_text(table, POLICY_MODE_IGNORED);
    } else {
        table_add_format(table, "%s%s", show_mode(policy, room), show_no_older(policy));
    }
    table_add_text(table, show_selector(policy, room));
    table_add_text(table, policy->range);

    if (policy->ramp != NULL) {
        table_add_format(table, "%s=%u.%02u%%",
                         show_version(policy->ramp->typed_target_version, policy->ramp->target_version),
                         (unsigned)policy->ramp->basis_points / 100, (unsigned)policy->ramp->basis_points % 100);
    } else {
        table_add_text(table, "");
    }

    if (has_min_ready || policy->actor_type[0] == '\0') {
        table_add_format(table, "%u", has_min_ready ? (unsigned)policy->min_ready : PLACEMENT_MIN_READY_DEFAULT);
    } else {
        table_add_text(table, SHOW_DEFAULT);
    }
    table_add_text(table, policy->etag);
}

/* Appends ",keep-current" for a switch that is on, and ",max-load=2.5" for a number that is set. */
static void append_scalar(char *text, size_t size, const char *flag, const char *value_name, double value)
{
    const char *name = flag + strlen("--");
    if (value <= 0) {
        return;
    }

    if (value_name == NULL) {
        (void)utf8_append(text, size, ",%s", name);
    } else {
        (void)utf8_append(text, size, ",%s=%g", name, value);
    }
}

/* Appends each switch and each number of ROLLOUT_KEYS. The keys of other kinds need a text of their own. */
static void append_scalars(char *text, size_t size, const rollout_policy_message *rollout)
{
#define APPEND_SCALAR(member, flag, value_name) append_scalar(text, size, flag, value_name, (double)rollout->member);
#define APPEND_ENUM(...)
#define APPEND_TEXT(...)
#define APPEND_DURATION(...)
#define APPEND_KEY(member, name, kind, when, flag, value_name, help) APPEND_##kind(member, flag, value_name)
#define SKIP_TOLERANCE(...)
    ROLLOUT_KEYS(APPEND_KEY, SKIP_TOLERANCE)
}

static void add_rollout(struct text_table *table, const policy_message *policy, const policy_message *general)
{
    const rollout_policy_message *rollout = policy->rollout;
    struct arena memory;
    uint32_t failures;
    char room[12];
    char limits[64 * ROLLOUT_SETTINGS + ENDPOINT_PLACES * (sizeof ",tolerate-endpoint=" + ENDPOINT_NAME_MAX)] = "";

    if (rollout == NULL) {
        table_add_text(table, "");
        table_add_text(table, "");
        return;
    }

    const char *action = "ROLL_BACK";
    if (policy->inherits && general != NULL && general->rollout != NULL && general->rollout->on_bad_version != 0) {
        action = SHOW_DEFAULT;
    }
    if (rollout->on_bad_version != 0) {
        action = show_enum(&quark__version__v1__bad_version_action__descriptor, (int)rollout->on_bad_version, room);
    }

    append_scalars(limits, sizeof limits, rollout);
    if (rollout->tolerate != NULL && amount_read_share(rollout->tolerate->failures, &failures)) {
        (void)utf8_append(limits, sizeof limits, ",tolerate-failures=%s", AMOUNT_PERCENT(failures));
    }
    if (rollout->tolerate != NULL && rollout->tolerate->latency != NULL) {
        (void)utf8_append(limits, sizeof limits, ",tolerate-latency=%.7gms",
                          (double)rollout->tolerate->latency->seconds * 1e3 + rollout->tolerate->latency->nanos / 1e6);
    }
    for (size_t i = 0; rollout->tolerate != NULL && i < rollout->tolerate->n_endpoints; i++) {
        (void)utf8_append(limits, sizeof limits, ",tolerate-endpoint=%s", rollout->tolerate->endpoints[i]);
    }

    arena_init(&memory, SIZE_MAX);
    table_add_text(table, steps_show(&memory, rollout->steps, rollout->n_steps));
    table_add_format(table, "%s%s", action, limits);
    arena_deinit(&memory);
}

/* The last two columns are there only if a policy has steps, because scripts may count on the others. */
enum exit_code policy_show_table(policy_message *const *policies, size_t count, const policy_message *general,
                                 struct service_lookup *lookup)
{
    static const char *const header[] = {"TYPE",      "MODE", "SELECTOR", "RANGE",         "RAMP",
                                         "MIN-READY", "ETAG", "STEPS",    "ON-BAD-VERSION"};
    bool has_steps = false;
    for (size_t i = 0; i < count; i++) {
        has_steps = has_steps || policies[i]->rollout != NULL;
    }

    struct text_table table = TABLE_INIT(has_steps ? 9 : 7);
    table_add_header(&table, header);

    for (size_t i = 0; i < count; i++) {
        add_policy(&table, policies[i], lookup);
        if (has_steps) {
            add_rollout(&table, policies[i], general);
        }
    }
    return table_show(&table);
}

static enum exit_code show_policy_list(const void *message)
{
    const list_policies_response *answer = message;
    return policy_show_table(answer->policies, answer->n_policies, policy_find(answer, ""), NULL);
}

static enum exit_code show_one_policy(const void *message)
{
    const get_policy_response *answer = message;
    return policy_show_table(&answer->policy, answer->policy != NULL ? 1 : 0, NULL, NULL);
}

static enum exit_code list_policies(struct session *session, const struct invocation *invocation)
{
    const list_policies_response *list = ask_tracker(session, &invocation->command->rpc, invocation->request);
    if (list == NULL) {
        return ask_report(session);
    }
    if (list->n_policies == 0) {
        return ask_finish(session, &invocation->command->rpc, list);
    }

    struct service_lookup lookup = {.session = session};
    return policy_show_table(list->policies, list->n_policies, policy_find(list, ""), &lookup);
}

static enum exit_code run_list(const struct invocation *invocation)
{
    if (invocation->settings->watch || invocation->settings->json) {
        return ask(invocation->settings, &invocation->command->rpc, invocation->request);
    }
    return session_run(invocation, list_policies);
}

/* A mode that a service only inherits is not ignored, because its actor types inherit it too. */
static bool ignores_own_mode(struct service_lookup *lookup, const policy_message *in_force)
{
    return policy_effect_ignores_mode(lookup, in_force) &&
           policy_effect_ignores_mode(lookup, policy_find(policy_ask_list(lookup->session), in_force->actor_type));
}

static enum exit_code send_get(struct session *session, const struct invocation *invocation)
{
    const get_policy_response *answer = ask_tracker(session, &invocation->command->rpc, invocation->request);
    if (answer == NULL) {
        return ask_report(session);
    }

    if (session->settings->json || answer->policy == NULL || (session->lacks_cluster && output_is_terminal())) {
        return ask_show(session, &invocation->command->rpc, answer);
    }

    struct service_lookup lookup = {.session = session};
    const bool ignores_mode = ignores_own_mode(&lookup, answer->policy);
    if (table_columns() == TABLE_PLAIN) {
        return policy_show_table(&answer->policy, 1, NULL, ignores_mode ? &lookup : NULL);
    }

    const list_policies_response *list = policy_ask_list(session);
    if (list == NULL) {
        return ask_report(session);
    }

    list_services_request *request = ask_new_request(session, &rpc_list_services);
    request->name = command_or_empty(invocation->argument);
    /* The tracker refuses a name that no service can have. */
    const list_services_response *services = ask_tracker(session, &rpc_list_services, &request->base);
    if (session_is_unreachable(session->error.status)) {
        return ask_report(session);
    }

    const bool is_default = request->name[0] == '\0';
    const bool is_service =
        is_default || answer->policy->service[0] != '\0' || (services != NULL && services->n_services > 0);
    return policy_show_sources(invocation->memory, *answer->policy,
                               is_default ? NULL : policy_find(list, request->name), policy_find(list, ""), is_service,
                               ignores_mode);
}

static enum exit_code run_get(const struct invocation *invocation)
{
    return session_run(invocation, send_get);
}

const struct command command_policy_list = {
    .words = "policy list",
    .argument = "",
    .summary = "List the policies that were set",
    .details = "",
    .rpc = {RPC(LIST_POLICIES, list_policies), "policies", show_policy_list},
    .run = run_list,
};

const struct command command_policy_get = {
    .words = "policy get",
    .argument = "[TYPE or SERVICE]",
    .summary = "Show the policy in force for an actor type or a service, or the cluster's default",
    .details = "On a terminal or with -o wide, this lists each key with its value and its source: the own policy,\n"
               "the cluster's default, or built in. In a pipe, it prints one row.\n",
    .rpc = {RPC(GET_POLICY, get_policy), NULL, show_one_policy},
    .run = run_get,
    .argument_field = "actor_type",
};
