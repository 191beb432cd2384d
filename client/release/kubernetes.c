/* qvtctl release kubernetes: follows what `kubectl apply` has begun, and takes a rejected build back.
 *
 * The build is the pod-template-hash of the ReplicaSet that has the Deployment's revision. The Deployment starts and stops
 * all pods, and the readiness of the silos tells it when. */
#include <string.h>

#include "client/cli/output/report.h"
#include "client/release/release.h"

#define REVISION "metadata annotations deployment.kubernetes.io/revision"

struct kubernetes {
    struct release release;
    char *namespace;
    char *context;
    char *name;
    const char *revision; /* of the release's build */
    struct tool kubectl;
};

static enum exit_code get_deployment(const struct kubernetes *self, const struct document_node **out)
{
    return tool_read(&self->kubectl, WORDS("get", "deployment", self->name, "-o", "json"), out);
}

/* Each item has an `owner`, a `revision` and a `build`. */
static enum exit_code list_replica_sets(const struct kubernetes *self, const struct document_node **out)
{
    static const char format[] = "jsonpath={range .items[*]}- owner: '{.metadata.ownerReferences[0].name}'{'\\n'}"
                                 "  revision: '{.metadata.annotations.deployment\\.kubernetes\\.io/revision}'{'\\n'}"
                                 "  build: '{.metadata.labels.pod-template-hash}'{'\\n'}{end}";
    return tool_read(&self->kubectl, WORDS("get", "replicasets", "-o", format), out);
}

static bool has(const struct document_node *node, const char *keys, const char *text)
{
    return strcmp(document_text(node, keys), text) == 0;
}

/* Whether the controller has given the last change its revision. */
static bool is_observed(const struct document_node *deployment)
{
    return has(deployment, "status observedGeneration", document_text(deployment, "metadata generation"));
}

static char *find_service(const struct document_node *deployment)
{
    const struct document_node *container = document_first(deployment, "spec template spec containers");
    for (; container != NULL; container = container->next) {
        for (const struct document_node *each = document_first(container, "env"); each != NULL; each = each->next) {
            if (has(each, "name", "QVT_SERVICE")) {
                return document_text(each, "value");
            }
        }
    }
    return command_or_empty(NULL);
}

/* Leaves the build NULL if the controller has not made its ReplicaSet yet. */
static enum exit_code find_build(struct kubernetes *self)
{
    const struct document_node *deployment, *sets = NULL;
    EXIT_TRY(get_deployment(self, &deployment));
    if (has(deployment, "spec paused", "true")) {
        return report(EXIT_REFUSED, "deployment %s is paused; `kubectl rollout resume` lets it go on", self->name);
    }
    release_name_service(&self->release, find_service(deployment), self->name);
    self->revision = document_text(deployment, REVISION);
    EXIT_TRY(is_observed(deployment) ? list_replica_sets(self, &sets) : EXIT_DONE);
    for (const struct document_node *set = document_first(sets, ""); set != NULL; set = set->next) {
        if (has(set, "owner", self->name) && has(set, "revision", self->revision)) {
            self->release.build = document_text(set, "build");
        }
    }
    return EXIT_DONE;
}

static enum exit_code prepare(struct release *release)
{
    struct kubernetes *self = (struct kubernetes *)release;
    char *argument = release->invocation->argument, *slash = strchr(argument, '/');
    self->name = slash != NULL && strncmp(argument, "deploy", strlen("deploy")) == 0 ? slash + 1 : argument;
    self->kubectl = release_tool(release, "kubectl");
    tool_add(&self->kubectl, WORDS("kubectl"));
    tool_add_flag(&self->kubectl, "--namespace", self->namespace);
    tool_add_flag(&self->kubectl, "--context", self->context);
    for (const int64_t end_ms = session_now_ms() + self->kubectl.timeout_ms; session_now_ms() < end_ms;
         waiting_pause()) {
        EXIT_TRY(find_build(self));
        if (release->build != NULL) {
            return EXIT_DONE;
        }
    }
    return report(EXIT_REFUSED, "Kubernetes has made no ReplicaSet for deployment %s within --start-timeout",
                  self->name);
}

/* The answer lives only until the next look, because a release may ask for days. */
static bool is_replaced(struct release *release)
{
    struct kubernetes self = *(struct kubernetes *)release;
    const struct document_node *deployment;
    self.kubectl.memory = &release->waiting.session->memory;
    return get_deployment(&self, &deployment) == EXIT_DONE && !has(deployment, REVISION, self.revision);
}

static void show_log(struct release *release)
{
    struct kubernetes *self = (struct kubernetes *)release;
    char set[512];
    (void)snprintf(set, sizeof set, "replicaset/%s-%s", self->name, release->build);
    tool_show_log(&self->kubectl, WORDS("logs", set, "--tail", LOG_LINES), set);
}

/* A plain undo could deploy another rejected build, so this names the revision. */
static enum exit_code go_back(struct kubernetes *self)
{
    const struct document_node *deployment, *sets;
    EXIT_TRY(list_replica_sets(self, &sets));
    EXIT_TRY(get_deployment(self, &deployment));
    if (!is_observed(deployment) || !has(deployment, REVISION, self->revision)) {
        return report(EXIT_REPLACED, "somebody has changed deployment %s again, so it stays as it is", self->name);
    }
    for (const struct document_node *set = document_first(sets, ""); set != NULL; set = set->next) {
        if (has(set, "owner", self->name) && release_find(&self->release, document_text(set, "build")).is_current) {
            release_say(&self->release, "going back to build %s", document_text(set, "build"));
            return tool_run(&self->kubectl, WORDS("rollout", "undo", "deployment", self->name, "--to-revision",
                                                  document_text(set, "revision")));
        }
    }
    return report(EXIT_REFUSED, "deployment %s has no revision with the current build; apply that build, or a fix",
                  self->name);
}

static enum exit_code finish(struct release *release, bool has_won)
{
    struct kubernetes *self = (struct kubernetes *)release;
    EXIT_TRY(has_won ? EXIT_DONE : go_back(self));
    return tool_run(&self->kubectl, WORDS("rollout", "status", "deployment", self->name));
}

static enum exit_code run(const struct invocation *invocation)
{
    static const struct platform platform = {
        .prepare = prepare, .is_replaced = is_replaced, .show_log = show_log, .finish = finish};
    return release_run(invocation, &platform);
}

static const struct flag flags[] = {
    {"--namespace", "NAME", "as for kubectl", OPTION(STRING, struct kubernetes, namespace), .short_name = "-n"},
    {"--context", "NAME", "as for kubectl", OPTION(STRING, struct kubernetes, context)},
    RELEASE_SERVICE_FLAG,
    RELEASE_TIME_FLAGS,
    {.name = NULL},
};

const struct command command_release_kubernetes = {
    .words = "release kubernetes",
    .argument = "DEPLOYMENT",
    .summary = "After `kubectl apply`: follow the rollout, and take a rejected build back",
    .details = "The pods need their label pod-template-hash in QVT_BUILD.\n",
    .flags = flags,
    .options_size = sizeof(struct kubernetes),
    .run = run,
};
