/* qvtctl apply */
#include <stdio.h>

#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/output/output.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/policy_effect.h"
#include "qvtctl/commands/policy_file.h"
#include "qvtctl/commands/policy_sources.h"
#include "qvtctl/commands/undo.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

struct apply_options {
    char *path;
    protobuf_c_boolean yes;
    struct policy_file file;
};

static void print_escaped(const char *before, const char *text)
{
    fputs(before, stdout);
    output_escaped(stdout, qvt_slice_text(text != NULL ? text : "(not set)"));
}

static void show_policy(struct arena *memory, const applied_policy_message *policy, bool is_dry_run)
{
    static const char *const words[] = {
        [APPLY_OUTCOME_UNSPECIFIED] = "applied", [APPLY_OUTCOME_CREATED] = "created",
        [APPLY_OUTCOME_CHANGED] = "changed",     [APPLY_OUTCOME_UNCHANGED] = "unchanged",
        [APPLY_OUTCOME_DELETED] = "deleted",
    };
    struct policy_difference *differences;
    size_t outcome = (size_t)policy->outcome, count = policy_diff(memory, policy->before, policy->after, &differences);

    print_escaped("", policy->actor_type[0] != '\0' ? policy->actor_type : "(default)");
    printf(": %s%s\n", words[outcome < sizeof words / sizeof words[0] ? outcome : 0], is_dry_run ? " (dry run)" : "");

    for (size_t i = 0; i < count; i++) {
        printf("  %s:", differences[i].field);
        if (policy->before != NULL) {
            print_escaped(" ", differences[i].before);
        }
        if (policy->after != NULL) {
            print_escaped(policy->before != NULL ? " -> " : " ", differences[i].after);
        }
        putchar('\n');
    }
}

/* The policy as the change leaves it. NULL: it is deleted. */
static const policy_message *policy_after(const list_policies_response *before, const applied_policy_message *policy)
{
    if ((int)policy->outcome == APPLY_OUTCOME_UNCHANGED) {
        return policy_find(before, policy->actor_type);
    }
    return policy->after;
}

static void show_report(const struct invocation *invocation, const list_policies_response *before,
                        const apply_report_message *applied)
{
    const apply_policies_request *request = (const void *)invocation->request;
    const policy_message *general = policy_find(before, "");
    for (size_t i = 0; applied != NULL && i < applied->n_policies; i++) {
        if (applied->policies[i]->actor_type[0] == '\0') {
            general = policy_after(before, applied->policies[i]);
        }
    }

    /* An unchanged policy keeps its single line, because scripts look for other lines to find changes. */
    for (size_t i = 0; applied != NULL && i < applied->n_policies; i++) {
        show_policy(invocation->memory, applied->policies[i], request->dry_run);
        policy_show_inherited(invocation->memory, applied->policies[i]->after, general);
    }
}

static struct policy_change describe_change(const struct invocation *invocation, const list_policies_response *before)
{
    const apply_policies_request *request = (const void *)invocation->request;
    struct policy_change change = {.before = before, .is_from_file = true};
    for (size_t i = 0; i < request->n_policies; i++) {
        const policy_message *policy = request->policies[i];
        const char *name = policy->service[0] != '\0' ? policy->service : policy->actor_type;
        policy_change_add(&change, invocation->memory, name, policy);
    }

    for (size_t i = 0; request->prune && before != NULL && i < before->n_policies; i++) {
        const policy_message *stored = before->policies[i];
        const bool is_in_file = policy_change_result(&change, stored->actor_type) != stored;
        if (!is_in_file) {
            policy_change_add(&change, invocation->memory, stored->actor_type, NULL);
        }
    }
    return change;
}

static enum exit_code send_file(struct session *session, const struct invocation *invocation)
{
    const struct apply_options *options = invocation->options;
    const struct rpc *rpc = &invocation->command->rpc;
    const apply_policies_request *request = (const void *)invocation->request;

    /* The preview of the change asks policy_inherits, which takes a missing `inherits` for false. */
    for (size_t i = 0; i < request->n_policies; i++) {
        policy_default_inherits(request->policies[i], true);
    }

    session->has_checked_cluster = true; /* the write may create the cluster */
    const list_policies_response *before = policy_ask_list(session);
    if (session_is_unreachable(session->error.status)) {
        return ask_report(session);
    }

    struct harm_check check = {.session = session, .yes = options->yes, .is_dry_run = request->dry_run};
    const struct policy_change change = describe_change(invocation, before);
    struct service_lookup lookup = {.session = session};
    EXIT_TRY(policy_effect_check(&lookup, &change));
    EXIT_TRY(policy_change_confirm(&change, &check, &request->base));

    const apply_policies_response *answer = ask_tracker(session, rpc, invocation->request);
    if (answer == NULL) {
        return policy_file_report(&options->file, &session->error);
    }

    if (!invocation->settings->json) {
        show_report(invocation, before, answer->report);
    }
    undo_warn_of_policies(&check, &change);
    policy_effect_warn(&lookup, &change);

    if (invocation->settings->json) {
        return ask_show(session, rpc, answer);
    }
    return EXIT_DONE;
}

static enum exit_code apply(const struct invocation *invocation)
{
    struct apply_options *options = invocation->options;
    if (options->path == NULL) {
        return report(EXIT_USAGE, "name the file with -f FILE, or stdin with -f -");
    }

    EXIT_TRY(policy_file_read(&options->file, options->path, invocation->memory, (void *)invocation->request));
    return session_run(invocation, send_file);
}

static const struct flag apply_flags[] = {
    {"--filename", "FILE", "the policies, in YAML or JSON; -: stdin", OPTION(STRING, struct apply_options, path),
     .short_name = "-f"},
    {"--dry-run", NULL, "only print what would change", .field = "dry_run"},
    {"--prune", NULL, "delete the policies that the file does not have, also the cluster's default", .field = "prune"},
    HARM_YES_FLAG(struct apply_options),
    WHO_FLAGS,
    {.name = NULL},
};

const struct command command_apply = {
    .words = "apply",
    .argument = "",
    .summary = "Set all policies of a file in one change, or none",
    .details = "Each policy replaces the whole policy of its actor type or service. `qvtctl policy list -o yaml` "
               "prints such\na file. Each key that a policy leaves out comes from the cluster's default.\n"
               "example: qvtctl apply -f qvt.yaml --prune\n"
               "  policies:\n"
               "    - mode: major        # no actorType: the cluster's default\n"
               "      rollout:\n"
               "        steps: [\"1%:10m\", \"25%:approval\", \"100%\"]\n"
               "        onBadVersion: roll_back\n"
               "    - actorType: OrderActor\n"
               "      minReady: 3\n"
               "    - service: orders\n"
               "      rollout: {keepCurrent: true, maxLoad: 3}\n",
    .refuses_empty_names = true,
    .flags = apply_flags,
    .options_size = sizeof(struct apply_options),
    .rpc = {RPC(APPLY_POLICIES, apply_policies), NULL, NULL},
    .run = apply,
};
