/* qvtctl release kubernetes: follows what `kubectl apply` has begun, and takes a rejected build back.
 *
 * The build is the pod-template-hash of the ReplicaSet that has the Deployment's revision. The Deployment starts and
 * stops all pods, and the readiness of the silos tells it when. */
#include <ctype.h>
#include <string.h>

#include "base/utf8.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/release/release.h"

#define HASH_FIELD "metadata.labels['pod-template-hash']"
#define REVISION "metadata annotations deployment.kubernetes.io/revision"

struct kubernetes {
    struct release release;
    char *namespace;
    char *context;
    char *name;
    const char *container; /* the container that runs the silo */
    const char *revision;  /* the Deployment's revision that has the release's build */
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

static bool has_text(const struct document_node *node, const char *keys, const char *text)
{
    return strcmp(document_text(node, keys), text) == 0;
}

/* Whether the controller has given the last change its revision. If a change also sets the replicas, the controller
 * first only scales the old pods. No pod counts as updated then. */
static bool is_observed(const struct document_node *deployment)
{
    return has_text(deployment, "status observedGeneration", document_text(deployment, "metadata generation")) &&
           !has_text(deployment, "status updatedReplicas", "");
}

/* Whether all pods have the template and are available. Pods that are ending do not count. */
static bool is_complete(const struct document_node *deployment)
{
    const char *wanted = document_text(deployment, "spec replicas");
    return has_text(deployment, "status replicas", wanted) && has_text(deployment, "status updatedReplicas", wanted) &&
           has_text(deployment, "status availableReplicas", wanted);
}

/* Gets the Deployment when the controller has seen its last change, which may be an autoscaler's. */
static enum exit_code get_observed(const struct kubernetes *self, const struct document_node **out)
{
    for (const int64_t end_ms = session_now_ms() + self->kubectl.timeout_ms;; waiting_pause()) {
        EXIT_TRY(get_deployment(self, out));
        if (has_text(*out, "spec paused", "true")) {
            return report(EXIT_REFUSED, "deployment %s is paused; `kubectl rollout resume` lets it go on", self->name);
        }

        if (is_observed(*out)) {
            return EXIT_DONE;
        }
        if (session_now_ms() >= end_ms) {
            return report(EXIT_REFUSED,
                          "Kubernetes has made no pod from the template of deployment %s within --start-timeout",
                          self->name);
        }
    }
}

/* NULL: the container has no such variable. */
static const struct document_node *find_variable(const struct document_node *container, const char *keys,
                                                 const char *text)
{
    const struct document_node *variable = document_first(container, "env");
    while (variable != NULL && !has_text(variable, keys, text)) {
        variable = variable->next;
    }
    return variable;
}

static enum exit_code find_container(struct kubernetes *self, const struct document_node *deployment)
{
    const struct document_node *container = document_first(deployment, "spec template spec containers");
    for (; container != NULL; container = container->next) {
        if (find_variable(container, "valueFrom fieldRef fieldPath", HASH_FIELD) != NULL) {
            self->container = document_text(container, "name");
            release_name_service(&self->release,
                                 document_text(find_variable(container, "name", "QVT_SERVICE"), "value"), self->name);
            return EXIT_DONE;
        }
    }
    return report(EXIT_REFUSED, "no container of deployment %s takes QVT_BUILD from the field " HASH_FIELD, self->name);
}

static enum exit_code find_build(struct kubernetes *self)
{
    const struct document_node *deployment, *sets;
    EXIT_TRY(get_observed(self, &deployment));
    EXIT_TRY(find_container(self, deployment));
    EXIT_TRY(list_replica_sets(self, &sets));

    self->revision = document_text(deployment, REVISION);
    for (const struct document_node *set = document_first(sets, ""); set != NULL; set = set->next) {
        if (has_text(set, "owner", self->name) && has_text(set, "revision", self->revision)) {
            self->release.build = document_text(set, "build");
            return EXIT_DONE;
        }
    }

    return report(EXIT_REFUSED, "deployment %s has no ReplicaSet of its revision %s", self->name, self->revision);
}

static enum exit_code prepare(struct release *release)
{
    struct kubernetes *self = (struct kubernetes *)release;
    char *argument = release->invocation->argument, *slash = strchr(argument, '/');
    const bool has_kind = slash != NULL && strncmp(argument, "deploy", strlen("deploy")) == 0;
    self->name = has_kind ? slash + 1 : argument;
    if (!isalnum((unsigned char)self->name[0]) || strchr(self->name, '/') != NULL) {
        return report(EXIT_USAGE, "'%s' is no name of a Deployment", UTF8_SHORT_TEXT(argument));
    }

    self->kubectl = release_tool(release, "kubectl");
    tool_add(&self->kubectl, WORDS("kubectl"));
    tool_add_flag(&self->kubectl, "--namespace", self->namespace);
    tool_add_flag(&self->kubectl, "--context", self->context);
    return find_build(self);
}

/* The answer lives only until the next look, because a release may ask for days. */
static bool is_replaced(struct release *release)
{
    struct kubernetes self = *(struct kubernetes *)release;
    const struct document_node *deployment;
    self.kubectl.memory = &release->waiting.session->memory;
    return get_deployment(&self, &deployment) == EXIT_DONE && !has_text(deployment, REVISION, self.revision);
}

static void show_log(struct release *release)
{
    struct kubernetes *self = (struct kubernetes *)release;
    char set[512];

    (void)snprintf(set, sizeof set, "replicaset/%s-%s", self->name, release->build);
    tool_show_log(&self->kubectl, WORDS("logs", set, "--container", self->container, "--tail", LOG_LINES), set);
}

/* A plain undo could deploy another rejected build, so this names the revision. */
static enum exit_code undo_rollout(struct kubernetes *self)
{
    const struct document_node *deployment, *sets;
    EXIT_TRY(list_replica_sets(self, &sets));
    EXIT_TRY(get_observed(self, &deployment));
    if (!has_text(deployment, REVISION, self->revision)) {
        return report(EXIT_REPLACED, "somebody has changed deployment %s again, so it stays as it is", self->name);
    }

    for (const struct document_node *set = document_first(sets, ""); set != NULL; set = set->next) {
        if (has_text(set, "owner", self->name) &&
            release_find(&self->release, document_text(set, "build")).is_current) {
            release_print(&self->release, "going back to build %s", document_text(set, "build"));
            return tool_run(&self->kubectl, WORDS("rollout", "undo", "deployment", self->name, "--to-revision",
                                                  document_text(set, "revision")));
        }
    }

    return report(EXIT_REFUSED, "deployment %s has no revision with the current build; apply that build, or a fix",
                  self->name);
}

/* `kubectl rollout status` would fail after a rollout that took longer than progressDeadlineSeconds. */
static enum exit_code wait_for_pods(const struct kubernetes *self)
{
    const struct document_node *deployment;
    const int64_t end_ms = session_now_ms() + self->kubectl.timeout_ms;
    release_print(&self->release, "waiting for the pods of deployment %s", self->name);

    for (const char *revision = self->revision; session_now_ms() < end_ms; waiting_pause()) {
        EXIT_TRY(get_observed(self, &deployment));
        if (revision == NULL) {
            revision = document_text(deployment, REVISION);
        }
        if (!has_text(deployment, REVISION, revision)) {
            return report(EXIT_REPLACED, "a later release has changed deployment %s", self->name);
        }
        if (is_complete(deployment)) {
            return EXIT_DONE;
        }
    }
    return report(EXIT_REFUSED, "not all pods of deployment %s have become ready within --start-timeout", self->name);
}

static enum exit_code finish(struct release *release, bool has_won)
{
    struct kubernetes *self = (struct kubernetes *)release;
    if (!has_won) {
        EXIT_TRY(undo_rollout(self));
        self->revision = NULL; /* an undo gets a new revision */
    }
    return wait_for_pods(self);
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
