/* qvtctl release compose: runs the containers of two builds in one Compose service.
 *
 * The build is a hash of the image and the service's settings. Compose passes it to new containers as QVT_BUILD, and
 * that variable tells the builds apart later. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/minmax.h"
#include "client/qvtctl/release/release.h"
#include "rules/rollouts/build_key.h"

#define NO_BUILD_YET "unknown"

enum { GRACE_MS = 30000 };

struct container {
    const char *id;
    const char *name;
    const char *build; /* "": it has no QVT_BUILD */
    bool runs;
    bool is_marked; /* for remove_marked */
};

struct containers {
    struct container *items;
    size_t count;
};

struct compose {
    struct release release;
    char *file;
    char *project;
    char *env_file;
    const char *name; /* the service's name in the Compose file */
    size_t scale;     /* 0: the Compose file sets no scale */
    struct tool compose;
    struct tool docker;
    struct containers before; /* the containers that existed before the release started any */
    char build[13];
};

/* ---- the name of the build ---- */

static uint64_t hash_text(const char *text, uint64_t seed)
{
    return XXH64(text, strlen(text), seed);
}

/* Keys that do not change what runs in a container. */
static bool is_ignored(const char *key)
{
    for (const char *const *ignored = WORDS("scale", "replicas", "build", "pull_policy", "depends_on", "profiles");
         *ignored != NULL; ignored++) {
        if (strcmp(key, *ignored) == 0) {
            return true;
        }
    }
    return false;
}

/* Adds up a hash of each text with its path, so the order of keys does not count. */
static uint64_t hash_settings(const struct document_node *node, uint64_t path, bool is_top)
{
    uint64_t sum = node->text != NULL ? hash_text(node->text, path) : 0, index = 0;
    for (const struct document_node *each = node->first; each != NULL; each = each->next) {
        if (each->key == NULL) {
            sum += hash_settings(each, hash_text("", path + ++index), false);
        } else if (!is_top || !is_ignored(each->key)) {
            sum += hash_settings(each, hash_text(each->key, path), is_top && strcmp(each->key, "deploy") == 0);
        }
    }
    return sum;
}

/* Builds or pulls only an image that is missing, as `up` does. */
static enum exit_code find_image(struct compose *self, const struct document_node *file,
                                 const struct document_node *service, const struct document_node **id)
{
    char unnamed[512];
    const char *image = document_text(service, "image"), *project = document_text(file, "name");
    if (image[0] == '\0' && project[0] == '\0') {
        return failure_add(self->release.failure, EXIT_USAGE,
                           "service %s needs `image:` beside `build:` with this version of Compose", self->name);
    }

    if (image[0] == '\0') {
        (void)snprintf(unnamed, sizeof unnamed, "%s-%s", project, self->name);
        image = unnamed;
    }

    const char *const *inspect = WORDS("image", "inspect", "--format", "{{json .Id}}", image);
    const char *policy = document_text(service, "pull_policy");
    if (strcmp(policy, "always") == 0 || strcmp(policy, "build") == 0 || !tool_succeeds(&self->docker, inspect)) {
        const bool builds = document_find(service, "build") != NULL && strcmp(policy, "always") != 0;
        EXIT_TRY(tool_run(&self->compose, WORDS(builds ? "build" : "pull", self->name)));
    }

    return tool_read(&self->docker, inspect, id);
}

static void set_build(const char *build)
{
    if (setenv("QVT_BUILD", build, 1) != 0) {
        command_end_without_memory();
    }
}

static enum exit_code name_build(struct compose *self, const struct document_node *file,
                                 const struct document_node *service)
{
    const struct document_node *image = NULL;
    EXIT_TRY(find_image(self, file, service, &image));

    uint64_t hash = hash_text(document_text(image, ""), hash_settings(service, 0, true));
    for (const struct document_node *config = document_first(service, "configs"); config != NULL;
         config = config->next) {
        hash = hash_text(
            document_text(document_find(document_find(file, "configs"), document_text(config, "source")), "content"),
            hash);
    }

    (void)snprintf(self->build, sizeof self->build, "%012" PRIx64, hash >> 16);
    self->release.build = self->build;
    set_build(self->build);
    return EXIT_DONE;
}

/* ---- the file ---- */

/* Version 1 of Compose prints some ports as "127.0.0.1:8000:80/tcp". */
static bool has_fixed_port(const struct document_node *service)
{
    for (const struct document_node *port = document_first(service, "ports"); port != NULL; port = port->next) {
        const char *colon = strchr(document_text(port, ""), ':');
        const char *published = colon != NULL ? colon + 1 : document_text(port, "published");
        if (strtol(published, NULL, 10) != 0 && strchr(published, '-') == NULL) {
            return true;
        }
    }
    return false;
}

/* Says why two builds of the service cannot run side by side. NULL: they can. */
static const char *find_fault(const struct document_node *service)
{
    if (strcmp(document_text(service, "environment QVT_BUILD"), NO_BUILD_YET) != 0) {
        return "needs `QVT_BUILD:` without a value in its environment";
    }
    if (document_find(service, "container_name") != NULL) {
        return "has a container_name, which two containers cannot share";
    }
    if (has_fixed_port(service)) {
        return "publishes a port, which two containers cannot share; let the proxy publish it";
    }
    if (strcmp(document_text(service, "network_mode"), "host") == 0) {
        return "uses the host's network, where two containers cannot share a port";
    }
    return NULL;
}

static enum exit_code prepare(struct release *release)
{
    struct compose *self = (struct compose *)release;
    const struct document_node *file;

    self->name = release->invocation->argument;
    self->docker = release_tool(release, "docker");
    self->compose = release_tool(release, "docker compose");
    tool_add(&self->docker, WORDS("docker"));
    if (tool_succeeds(&self->docker, WORDS("compose", "version"))) {
        tool_add(&self->compose, WORDS("docker", "compose"));
    } else {
        tool_add(&self->compose, WORDS("docker-compose"));
    }
    tool_add_flag(&self->compose, "--file", self->file);
    tool_add_flag(&self->compose, "--project-name", self->project);
    tool_add_flag(&self->compose, "--env-file", self->env_file);

    /* The settings go into the build's hash, so QVT_BUILD has a fixed value while Compose prints them. */
    set_build(NO_BUILD_YET);
    EXIT_TRY(tool_read(&self->compose, WORDS("--profile", "*", "config"), &file));
    const struct document_node *service = document_find(document_find(file, "services"), self->name);
    if (service == NULL || self->name[0] == '\0') {
        failure_advise(release->failure, "take a name from `docker compose config --services`");
        return failure_add(release->failure, EXIT_NOT_FOUND, "the Compose file has no service '%s'", self->name);
    }

    if (find_fault(service) != NULL) {
        return failure_add(release->failure, EXIT_USAGE, "service %s %s", self->name, find_fault(service));
    }

    release_name_service(release, document_text(service, "environment QVT_SERVICE"), release->invocation->argument);
    self->scale = max_size(strtoul(document_text(service, "scale"), NULL, 10),
                           strtoul(document_text(service, "deploy replicas"), NULL, 10));
    return name_build(self, file, service);
}

/* ---- containers ---- */

/* Leaves out the containers of `compose run`. */
static enum exit_code list_containers(struct compose *self, struct containers *out)
{
    static const char format[] =
        "- {id: {{json .Id}}, name: {{json (slice .Name 1)}}, runs: {{.State.Running}}, "
        "once: {{index .Config.Labels \"com.docker.compose.oneoff\"}}, build: {{range .Config.Env}}"
        "{{if eq (printf \"%.10s\" .) \"QVT_BUILD=\"}}{{json (slice . 10)}}{{end}}{{end}} }";
    struct tool inspect = release_tool(&self->release, "docker");
    const struct document_node *ids, *list = NULL;
    char *rest;

    *out = (struct containers){.count = 0};
    EXIT_TRY(tool_read(&self->compose, WORDS("ps", "--all", "--quiet", self->name), &ids));

    tool_add(&inspect, WORDS("docker", "inspect"));
    for (char *id = strtok_r(document_text(ids, ""), " ", &rest); id != NULL; id = strtok_r(NULL, " ", &rest)) {
        tool_add(&inspect, WORDS(id));
    }
    if (ids != NULL) {
        EXIT_TRY(tool_read(&inspect, WORDS("--format", format), &list));
    }

    for (const struct document_node *each = document_first(list, ""); each != NULL; each = each->next) {
        if (strcmp(document_text(each, "once"), "True") != 0) {
            *(struct container *)request_append(inspect.memory, (void **)&out->items, &out->count, sizeof *out->items) =
                (struct container){document_text(each, "id"), document_text(each, "name"), document_text(each, "build"),
                                   strcmp(document_text(each, "runs"), "true") == 0, false};
        }
    }
    return EXIT_DONE;
}

static bool has_build(const struct container *container, const char *build)
{
    return build_is_called(qvt_slice_text(build), qvt_slice_text(""), qvt_slice_text(container->build));
}

static size_t count_build(const struct containers *all, const char *build, bool must_run)
{
    size_t count = 0;
    for (size_t i = 0; i < all->count; i++) {
        if (has_build(&all->items[i], build) && (all->items[i].runs || !must_run)) {
            count++;
        }
    }
    return count;
}

static enum exit_code start_stopped(struct release *release)
{
    struct compose *self = (struct compose *)release;
    struct containers all;
    EXIT_TRY(list_containers(self, &all));

    for (size_t i = 0; i < all.count; i++) {
        if (has_build(&all.items[i], self->build) && !all.items[i].runs) {
            const struct document_node *echo;
            EXIT_TRY(tool_read(&self->docker, WORDS("start", all.items[i].id), &echo));
        }
    }
    return EXIT_DONE;
}

/* If the file has no scale, the service keeps as many containers as it has. */
static size_t find_scale(const struct compose *self)
{
    size_t most = max_size(count_build(&self->before, self->build, false), 1);
    for (size_t i = 0; i < self->before.count; i++) {
        most = max_size(most, count_build(&self->before, self->before.items[i].build, true));
    }
    return self->scale != 0 ? self->scale : most;
}

/* The last step of a rollout needs the service's whole size, so a smaller scale applies only afterwards.
 * `up` would also start the stopped containers of other builds, so it only creates containers. */
static enum exit_code start(struct release *release)
{
    struct compose *self = (struct compose *)release;
    EXIT_TRY(list_containers(self, &self->before));

    const service_message *service = release->seen.is_current ? NULL : release->seen.service;
    const size_t wanted = max_size(find_scale(self), service != NULL ? service->size : 0);
    const size_t own = count_build(&self->before, self->build, false);
    if (own < wanted) {
        char scale[512];
        (void)snprintf(scale, sizeof scale, "%s=%zu", self->name, self->before.count + wanted - own);
        EXIT_TRY(tool_run(&self->compose, WORDS("up", "--no-start", "--no-deps", "--no-recreate", "--no-build",
                                                "--scale", scale, self->name)));
    }

    return start_stopped(release);
}

static void show_log(struct release *release)
{
    struct compose *self = (struct compose *)release;
    struct containers all;
    (void)list_containers(self, &all);
    for (size_t i = 0; i < all.count; i++) {
        if (has_build(&all.items[i], self->build)) {
            tool_show_log(&self->docker, WORDS("logs", "--tail", LOG_LINES, all.items[i].id), all.items[i].name);
        }
    }
}

/* Docker kills a container after `grace_s`, or after its stop_grace_period if that is 0. Volumes stay. */
static enum exit_code remove_marked(const struct release *release, const struct containers *all, unsigned grace_s)
{
    struct tool stop = release_tool(release, "docker stop"), rm = release_tool(release, "docker rm");
    const struct document_node *echo;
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
            release_print(release, "removing %s", all->items[i].name);
            tool_add(&stop, WORDS(all->items[i].id));
            tool_add(&rm, WORDS(all->items[i].id));
            has_any = true;
        }
    }

    if (!has_any) {
        return EXIT_DONE;
    }
    EXIT_TRY(tool_read(&stop, WORDS(NULL), &echo));
    return tool_read(&rm, WORDS(NULL), &echo);
}

/* How long a program may take to end after its drain. The stop_grace_period is much longer, and a program that hangs
 * would use it all. */
static unsigned grace_after_drain_s(const struct release *release)
{
    return 1 + (command_milliseconds(release->drain_time, GRACE_MS) - 1) / 1000;
}

static enum exit_code stop(struct release *release, const char *build)
{
    struct containers all;
    EXIT_TRY(list_containers((struct compose *)release, &all));
    for (size_t i = 0; i < all.count; i++) {
        all.items[i].is_marked = has_build(&all.items[i], build);
    }
    return remove_marked(release, &all, grace_after_drain_s(release));
}

/* Whether the container belongs to an earlier build that has no silo. */
static bool is_left_over(const struct compose *self, const struct container *container)
{
    if (count_build(&self->before, container->build, false) == 0) {
        return false;
    }

    /* If the container has no QVT_BUILD, its silo has drained with the losers. */
    if (container->build[0] == '\0') {
        return !self->release.keep;
    }
    return release_find(&self->release, container->build).silo_count == 0;
}

static enum exit_code finish(struct release *release, bool has_won)
{
    struct compose *self = (struct compose *)release;
    struct containers all = {.count = 0};
    size_t own = 0;

    if (has_won) {
        EXIT_TRY(list_containers(self, &all));
    }

    for (size_t i = 0; i < all.count; i++) {
        all.items[i].is_marked = !has_build(&all.items[i], self->build) && is_left_over(self, &all.items[i]);
    }
    EXIT_TRY(remove_marked(release, &all, grace_after_drain_s(release)));

    /* The rollout may have needed more containers than the scale asks for. */
    for (size_t i = 0; i < all.count; i++) {
        const bool is_own = has_build(&all.items[i], self->build);
        if (is_own) {
            own++;
        }
        all.items[i].is_marked = is_own && own > find_scale(self);
    }
    return remove_marked(release, &all, 0); /* these containers drain when they get the signal */
}

/* ---- the command ---- */

static enum exit_code run(const struct invocation *invocation)
{
    static const struct platform platform = {.prepare = prepare,
                                             .start = start,
                                             .start_stopped = start_stopped,
                                             .show_log = show_log,
                                             .stop = stop,
                                             .stop_name = "docker stop",
                                             .finish = finish};
    return release_run(invocation, &platform);
}

static const struct flag flags[] = {
    {"--file", "FILE", "as for Compose; name several files in $COMPOSE_FILE", OPTION(STRING, struct compose, file),
     .short_name = "-f"},
    {"--project-name", "NAME", "as for Compose", OPTION(STRING, struct compose, project), .short_name = "-p"},
    {"--env-file", "FILE", "as for Compose", OPTION(STRING, struct compose, env_file)},
    RELEASE_SERVICE_FLAG,
    RELEASE_TIME_FLAGS,
    RELEASE_STOP_FLAGS,
    {.name = NULL},
};

const struct command command_release_compose = {
    .words = "release compose",
    .argument = "SERVICE",
    .summary = "Start a changed Compose service beside the old one, and remove the loser",
    .details = "Use it in place of `docker compose up -d SERVICE`. A changed image or setting is a new build.\n"
               "The service needs `QVT_BUILD:` without a value in its environment.\n",
    .flags = flags,
    .options_size = sizeof(struct compose),
    .run = run,
};
