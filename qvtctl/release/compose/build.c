/* A build is an image with the settings of its service.
 *
 * Without an agent, the release hashes the settings, and Compose passes the result to new containers as QVT_BUILD.
 * Trackers have stored these names, so the hash must not change. The agent takes Compose's own hash from a label. The
 * release reads that label from a sample container, so that both find the same name with each version of Compose. */
#include <inttypes.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"

/* ---- settings ---- */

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

static bool is_built_alike(const struct compose *self, const struct document_node *other)
{
    const struct document_node *ours = document_find(self->service, "build"), *theirs = document_find(other, "build");
    return ours != NULL && theirs != NULL && hash_settings(ours, 0, false) == hash_settings(theirs, 0, false);
}

/* ---- images ---- */

/* Returns the name with its tag. "": the service has only `build`, and version 1 of Compose prints no project. */
static const char *name_image(const struct compose *self, const struct document_node *service)
{
    const char *image = document_text(service, "image"), *project = document_text(self->file, "name");
    const char *slash = strrchr(image, '/');
    if (strchr(slash != NULL ? slash : image, ':') != NULL) {
        return image;
    }

    char *name = command_alloc(self->release.memory, COMPOSE_NAME_MAX);
    if (image[0] != '\0') {
        (void)snprintf(name, COMPOSE_NAME_MAX, "%s:latest", image);
    } else if (project[0] != '\0') {
        (void)snprintf(name, COMPOSE_NAME_MAX, "%s-%s:latest", project, service->key);
    }
    return name;
}

/* "": Docker lacks the image. */
static const char *inspect_image(const struct compose *self, const struct document_node *service, const char *format)
{
    const char *image = name_image(self, service);
    return command_or_empty(tool_read_line(&self->docker, WORDS("image", "inspect", "--format", format, image)));
}

const char *build_read_image_id(const struct compose *self, const struct document_node *service)
{
    return inspect_image(self, service, "{{.Id}}");
}

/* Builds or pulls only an image that is missing, as `up` does. */
static enum outcome find_image(struct compose *self)
{
    const struct document_node *service = self->service, *id;
    const char *image = name_image(self, service);
    if (image[0] == '\0') {
        return failure_add(self->release.failure, OUTCOME_BAD_USAGE,
                           "service %s needs `image:` beside `build:` with this version of Compose", service->key);
    }

    const char *const *inspect = WORDS("image", "inspect", "--format", "{{json .Id}}", image);
    const char *policy = document_text(service, "pull_policy");
    if (strcmp(policy, "always") == 0 || strcmp(policy, "build") == 0 || !tool_succeeds(&self->docker, inspect)) {
        const bool builds = document_find(service, "build") != NULL && strcmp(policy, "always") != 0;
        OUTCOME_TRY(tool_run(&self->compose, WORDS(builds ? "build" : "pull", service->key)));
    }

    OUTCOME_TRY(tool_read(&self->docker, inspect, &id));
    self->image_id = document_text(id, "");
    return OUTCOME_OK;
}

bool build_is_shared(const struct compose *self, const struct document_node *other)
{
    return strcmp(name_image(self, self->service), name_image(self, other)) == 0 || is_built_alike(self, other);
}

/* The ids of such images may differ, because Compose labels each image with its service. */
static bool has_same_content(const struct compose *self, const struct document_node *other)
{
    static const char content[] = "{{json .RootFS}} {{json .Config.Env}}";
    return strcmp(inspect_image(self, self->service, content), inspect_image(self, other, content)) == 0;
}

/* After `compose build SERVICE`, a migration with an image of its own would still run the old code. */
enum outcome build_align_image(const struct compose *self, const struct document_node *other)
{
    if (!is_built_alike(self, other) || has_same_content(self, other)) {
        return OUTCOME_OK;
    }

    if (compose_prints_details()) {
        release_print(&self->release, "building %s, which has the same `build` as %s", other->key, self->service->key);
    }
    OUTCOME_TRY(tool_run(&self->compose, WORDS("build", other->key)));

    if (name_image(self, other)[0] != '\0' && !has_same_content(self, other)) {
        report_notice("warning: the images of %s and %s differ; `%s` makes both from the same sources",
                      self->service->key, other->key,
                      tool_command(&self->plain_compose, WORDS("build", self->service->key, other->key)));
    }
    return OUTCOME_OK;
}

/* ---- the name of the build ---- */

static void name_without_agent(struct compose *self)
{
    const struct document_node *configs = document_find(self->file, "configs");
    uint64_t hash = hash_text(self->image_id, hash_settings(self->service, 0, true));
    for (const struct document_node *use = document_first(self->service, "configs"); use != NULL; use = use->next) {
        hash = hash_text(document_text(document_find(configs, document_text(use, "source")), "content"), hash);
    }

    (void)snprintf(self->build, sizeof self->build, "%012" PRIx64, hash >> 16);
    file_set_build(self->build);
}

/* Compose's hash includes the variables of providers. If these change at each run, no container gets the sample's
 * build. */
static enum outcome check_providers(const struct compose *self)
{
    struct tool providers = {.memory = self->release.memory};
    OUTCOME_TRY(dependencies_add_providers(self, self->service, &providers));
    if (providers.count == 0) {
        return OUTCOME_OK;
    }

    struct container second;
    OUTCOME_TRY(containers_take_sample(self, &second));
    if (strcmp(second.build, self->build) == 0) {
        return OUTCOME_OK;
    }
    return failure_add(self->release.failure, OUTCOME_BAD_USAGE,
                       "service %s depends on a provider whose variables change at each run, so the agent would take "
                       "each container for another build; use `qvtctl silo run` in place of the agent",
                       self->service->key);
}

/* Without earlier containers, no files can be lost. A sample might then also need services that do not run yet. */
static enum outcome identify_without_agent(struct compose *self)
{
    name_without_agent(self);
    if (self->before.count == 0) {
        return OUTCOME_OK;
    }

    struct container sample;
    OUTCOME_TRY(containers_take_sample(self, &sample));
    return volumes_refuse_anonymous(self, &sample);
}

enum outcome build_identify(struct compose *self)
{
    OUTCOME_TRY(find_image(self));
    if (self->agent == NULL) {
        return identify_without_agent(self);
    }

    struct container sample;
    OUTCOME_TRY(containers_take_sample(self, &sample));
    (void)snprintf(self->build, sizeof self->build, "%s", sample.build);
    OUTCOME_TRY(volumes_refuse_anonymous(self, &sample));
    return check_providers(self);
}

enum outcome build_check_unchanged(const struct compose *self)
{
    const struct document_node *file;
    OUTCOME_TRY(file_read(self, &file));

    const struct document_node *service = document_find(document_find(file, "services"), self->service->key);
    if (service == NULL || hash_settings(service, 0, true) != hash_settings(self->service, 0, true) ||
        strcmp(build_read_image_id(self, service), self->image_id) != 0) {
        return failure_add(self->release.failure, OUTCOME_FAILED,
                           "the image or the settings of %s have changed during the release", self->service->key);
    }
    return OUTCOME_OK;
}
