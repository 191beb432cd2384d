/* Compose creates and starts containers, because only it gives them their secrets and configs. It cannot stop a single
 * container of a service, so Docker does that. */
#include <signal.h>
#include <string.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"
#include "rules/rollouts/build_name.h"

enum { SAMPLE_TIMEOUT_MS = 60000 }; /* Ctrl-C waits for the sample, so a hanging Docker must not hold it for long */

/* ---- lists ---- */

static struct container read_container(const struct compose *self, const struct document_node *facts)
{
    struct container container = {.id = document_text(facts, "id"),
                                  .name = document_text(facts, "name"),
                                  .image_id = document_text(facts, "image"),
                                  .build = document_text(facts, "build"),
                                  .status = document_text(facts, "status"),
                                  .health = document_text(facts, "health"),
                                  .exit_code = document_text(facts, "code"),
                                  .started_at = document_text(facts, "started"),
                                  .mounts = document_first(facts, "mounts"),
                                  .networks = document_first(facts, "networks"),
                                  .runs = strcmp(document_text(facts, "runs"), "true") == 0,
                                  .has_restarted = strcmp(document_text(facts, "restarts"), "0") != 0,
                                  .has_endpoints = document_text(facts, "endpoints")[0] != '\0'};

    if (self->agent != NULL) {
        char *build = command_alloc(self->docker.memory, COMPOSE_BUILD_SIZE);
        compose_build_name(build, container.image_id, document_text(facts, "hash"));
        container.build = build;
    }
    return container;
}

enum outcome containers_list(const struct compose *self, const struct document_node *service, struct containers *out)
{
    static const char format[] =
        "- {id: {{json .Id}}, name: {{json (slice .Name 1)}}, image: {{json .Image}}, mounts: {{json .Mounts}}, "
        "networks: {{json .NetworkSettings.Networks}}, "
        "runs: {{.State.Running}}, status: {{.State.Status}}, code: {{.State.ExitCode}}, "
        "started: {{json .State.StartedAt}}, health: {{with index .State \"Health\"}}{{.Status}}{{end}} , "
        "restarts: {{.RestartCount}}, endpoints: \"{{range .Config.Env}}"
        "{{if and (eq (printf \"%.14s\" .) \"QVT_ENDPOINTS=\") (gt (len .) 14)}}set{{end}}{{end}}\", "
        "hash: {{json (index .Config.Labels \"com.docker.compose.config-hash\")}}, "
        "once: {{index .Config.Labels \"com.docker.compose.oneoff\"}}, build: {{range .Config.Env}}"
        "{{if eq (printf \"%.10s\" .) \"QVT_BUILD=\"}}{{json (slice . 10)}}{{end}}{{end}} }";
    const struct document_node *ids, *list;
    char *rest;

    *out = (struct containers){.count = 0};
    OUTCOME_TRY(tool_read(&self->compose, WORDS("ps", "--all", "--quiet", service->key), &ids));
    if (ids == NULL) {
        return OUTCOME_OK;
    }

    struct tool inspect = tool_extend(&self->docker, WORDS("inspect"));
    for (char *id = strtok_r(document_text(ids, ""), " ", &rest); id != NULL; id = strtok_r(NULL, " ", &rest)) {
        tool_add(&inspect, WORDS(id));
    }
    OUTCOME_TRY(tool_read(&inspect, WORDS("--format", format), &list));

    for (const struct document_node *each = document_first(list, ""); each != NULL; each = each->next) {
        if (strcmp(document_text(each, "once"), "True") != 0) {
            struct container *added = request_append(inspect.memory, (void **)&out->items, &out->count, sizeof *added);
            *added = read_container(self, each);
        }
    }
    return OUTCOME_OK;
}

bool containers_try_list(const struct compose *self, const struct document_node *service, struct containers *out)
{
    struct failure ignored = {.reason = ""};
    struct compose asking = *self;
    asking.docker.memory = asking.compose.memory = &self->release.session->memory;
    asking.docker.failure = asking.compose.failure = &ignored;
    return containers_list(&asking, service, out) == OUTCOME_OK;
}

bool container_is(const struct container *container, const char *status)
{
    return strcmp(container->status, status) == 0;
}

bool container_has_build(const struct container *container, const char *build)
{
    return build_has_plain_name(qvt_slice_text(build), qvt_slice_text(""), qvt_slice_text(container->build));
}

bool containers_have_id(const struct containers *all, const char *id)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->items[i].id, id) == 0) {
            return true;
        }
    }
    return false;
}

static size_t count_build(const struct containers *all, const char *build, bool must_run)
{
    size_t count = 0;
    for (size_t i = 0; i < all->count; i++) {
        if ((build == NULL || container_has_build(&all->items[i], build)) && (all->items[i].runs || !must_run)) {
            count++;
        }
    }
    return count;
}

size_t containers_count(const struct containers *all, const char *build)
{
    return count_build(all, build, false);
}

size_t containers_count_running(const struct containers *all, const char *build)
{
    return count_build(all, build, true);
}

void container_show_log(const struct compose *self, const struct container *container)
{
    tool_show_log(&self->docker, WORDS("logs", "--tail", LOG_LINES, container->id), container->name);
}

/* ---- creating ---- */

enum outcome containers_prepare_up(const struct compose *self, const struct document_node *service, size_t count,
                                   struct tool *out)
{
    *out = tool_extend(&self->compose, WORDS("up", "--no-deps"));
    if (count != 0) {
        char scale[COMPOSE_NAME_MAX];
        (void)snprintf(scale, sizeof scale, "%s=%zu", service->key, count);
        tool_add_flag(out, "--scale", scale);
    }
    OUTCOME_TRY(dependencies_add_providers(self, service, out));

    /* If the file has changed a volume, Compose asks whether to delete it. It takes an empty input for a no. */
    out->has_no_input = true;

    /* Somebody may have edited the file during a build, a migration or the rollout. */
    return networks_check_unchanged(self, service);
}

static enum outcome create_and_remove_sample(const struct compose *self, struct container *out)
{
    struct containers before, after;
    OUTCOME_TRY(containers_list(self, self->service, &before));

    struct tool up;
    OUTCOME_TRY(containers_prepare_up(self, self->service, before.count + 1, &up));

    /* Compose may fail after it has created the container. */
    const enum outcome outcome =
        tool_run_quietly(&up, WORDS("--no-start", "--no-recreate", "--no-build", self->service->key));
    OUTCOME_TRY(containers_list(self, self->service, &after));

    for (size_t i = 0; i < after.count; i++) {
        *out = after.items[i];
        if (container_is(out, "created") && !containers_have_id(&before, out->id)) {
            /* This removes only the anonymous volumes that Docker has just made for the sample. */
            OUTCOME_TRY(tool_run_quietly(&self->docker, WORDS("rm", "--volumes", out->id)));
            return outcome;
        }
    }

    (void)failure_add(self->release.failure, OUTCOME_FAILED, "Compose has created no container of %s",
                      self->service->key);
    return OUTCOME_FAILED;
}

/* `compose start` would run a sample that was left behind. So signals wait until it is gone. */
enum outcome containers_take_sample(const struct compose *self, struct container *out)
{
    struct compose detached = *self;
    detached.docker.is_detached = detached.compose.is_detached = true;
    detached.docker.timeout_ms = detached.compose.timeout_ms = SAMPLE_TIMEOUT_MS;
    detached.docker.timeout_name = detached.compose.timeout_name = "a minute";

    sigset_t stops, before;
    (void)sigemptyset(&stops);
    (void)sigaddset(&stops, SIGHUP);
    (void)sigaddset(&stops, SIGINT);
    (void)sigaddset(&stops, SIGTERM);

    (void)sigprocmask(SIG_BLOCK, &stops, &before);
    const enum outcome outcome = create_and_remove_sample(&detached, out);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return outcome;
}

/* ---- removing ---- */

static void add_variable(const struct compose *self, struct tool *exec, const struct document_node *variable)
{
    const char *value = file_unescape(self, document_text(variable, ""));
    const size_t size = strlen(variable->key) + strlen(value) + sizeof "=";
    char *pair = command_alloc(exec->memory, size);
    (void)snprintf(pair, size, "%s=%s", variable->key, value);
    tool_add_flag(exec, "--env", variable->is_null ? variable->key : pair);
}

static bool run_hook(const struct compose *self, const struct document_node *hook, const struct container *container)
{
    struct failure ignored = {.reason = ""};
    struct tool exec = tool_extend(&self->docker, WORDS("exec"));
    exec.failure = &ignored;

    tool_add_flag(&exec, "--user", document_text(hook, "user"));
    tool_add_flag(&exec, "--workdir", document_text(hook, "working_dir"));
    if (strcmp(document_text(hook, "privileged"), "true") == 0) {
        tool_add(&exec, WORDS("--privileged"));
    }
    for (const struct document_node *each = document_first(hook, "environment"); each != NULL; each = each->next) {
        add_variable(self, &exec, each);
    }

    tool_add(&exec, WORDS(container->id));
    for (const struct document_node *word = document_first(hook, "command"); word != NULL; word = word->next) {
        tool_add(&exec, WORDS(file_unescape(self, document_text(word, ""))));
    }
    return tool_run_quietly(&exec, WORDS(NULL)) == OUTCOME_OK;
}

/* Docker does not know these hooks. A failure is only a warning, because a broken build must still stop. */
static void run_pre_stop(const struct compose *self, const struct container *container)
{
    for (const struct document_node *hook = document_first(self->service, "pre_stop"); hook != NULL;
         hook = hook->next) {
        if (container_is(container, "running") && !run_hook(self, hook, container)) {
            report_notice("warning: a pre_stop hook has failed in %s", container->name);
        }
    }
}

enum outcome containers_remove_marked(const struct compose *self, const struct containers *all, unsigned grace_s)
{
    const struct release *release = &self->release;
    struct tool stop = release_tool(release, "docker stop"), rm = release_tool(release, "docker rm");
    char grace[16];
    bool has_any = false;

    tool_add(&stop, WORDS("docker", "stop"));
    tool_add(&rm, WORDS("docker", "rm"));
    if (grace_s != 0) {
        (void)snprintf(grace, sizeof grace, "%u", grace_s);
        tool_add_flag(&stop, "-t", grace);
        stop.timeout_ms += grace_s * INT64_C(1000);
    } else {
        stop.timeout_ms = INT64_MAX;
    }

    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].is_marked) {
            if (compose_prints_details()) {
                release_print(release, "removing %s", all->items[i].name);
            }
            run_pre_stop(self, &all->items[i]);
            tool_add(&stop, WORDS(all->items[i].id));
            tool_add(&rm, WORDS(all->items[i].id));
            has_any = true;
        }
    }

    if (!has_any) {
        return OUTCOME_OK;
    }
    OUTCOME_TRY(tool_run_quietly(&stop, WORDS(NULL)));
    return tool_run_quietly(&rm, WORDS(NULL));
}
