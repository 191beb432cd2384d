/* Reads the settings from `compose config`, so Compose itself resolves overrides, includes, anchors and variables. */
#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"
#include "base/utf8.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"

#define NO_BUILD_YET "unknown"

enum { STABLE_HASH_MINOR = 29 }; /* see warn_of_early_compose */

const struct document_node *file_find_service(const struct compose *self, const char *name)
{
    if (name[0] == '\0' || strchr(name, ' ') != NULL) {
        return NULL;
    }
    return document_find(document_find(self->file, "services"), name);
}

size_t file_read_scale(const struct document_node *service, size_t otherwise)
{
    const size_t scale = max_size(strtoul(document_text(service, "scale"), NULL, 10),
                                  strtoul(document_text(service, "deploy replicas"), NULL, 10));
    return scale != 0 ? scale : otherwise;
}

char *file_unescape(const struct compose *self, const char *text)
{
    char *copy = command_alloc(self->release.memory, strlen(text) + 1);
    for (char *out = copy; *text != '\0'; text++) {
        if (text[0] == '$' && text[1] == '$') {
            text++;
        }
        *out++ = *text;
    }
    return copy;
}

/* ---- what a service runs ---- */

/* Skips the words that the text has in this order, and returns the rest. A word of the text may have a folder before
 * it, or a port behind it. */
static const char *const *skip_words(const char *text, const char *const *words)
{
    while (*text != '\0' && *words != NULL) {
        const size_t len = strcspn(text, " \t\n\"'/:");
        if (qvt_slice_equal(qvt_slice_make(text, len), qvt_slice_text(*words))) {
            words++;
        }
        text += max_size(len, 1);
    }
    return words;
}

/* Whether the service's command line has these words in this order. Each part of it is a list or one text. */
static bool runs_words(const struct document_node *service, const char *const *words)
{
    for (const char *const *part = WORDS("entrypoint", "command"); *part != NULL; part++) {
        words = skip_words(document_text(service, *part), words);
        for (const struct document_node *item = document_first(service, *part); item != NULL; item = item->next) {
            words = skip_words(document_text(item, ""), words);
        }
    }
    return *words == NULL;
}

bool file_runs_wrapper(const struct document_node *service)
{
    return runs_words(service, WORDS("qvtctl", "silo", "run"));
}

/* Whether each container registers its own silo, with the wrapper or with a library such as libqvt. */
static bool registers_itself(const struct document_node *service)
{
    return document_find(service, "environment QVT_BUILD") != NULL || file_runs_wrapper(service);
}

static const struct document_node *find_agent(const struct compose *self, const struct document_node *service)
{
    for (const struct document_node *each = document_first(self->file, "services"); each != NULL; each = each->next) {
        if (runs_words(each, WORDS("agent", "compose", service->key))) {
            return each;
        }
    }
    return NULL;
}

bool file_is_guarded(const struct compose *self, const struct document_node *service)
{
    return registers_itself(service) || find_agent(self, service) != NULL;
}

bool file_is_part_of_qvt(const struct document_node *service)
{
    return runs_words(service, WORDS("agent", "compose")) || runs_words(service, WORDS("route", "haproxy")) ||
           runs_words(service, WORDS("qvtd"));
}

/* ---- settings that cannot work ---- */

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

/* Whether the service has an address of this kind, for itself or on one of its networks. */
static bool has_fixed_address(const struct document_node *service, const char *key)
{
    for (const struct document_node *each = document_first(service, "networks"); each != NULL; each = each->next) {
        if (document_text(each, key)[0] != '\0') {
            return true;
        }
    }
    return document_text(service, key)[0] != '\0';
}

/* Says why two builds of the service cannot run side by side. NULL: they can. */
static const char *find_fault(const struct compose *self)
{
    const struct document_node *service = self->service;
    if (self->agent == NULL && strcmp(document_text(service, "environment QVT_BUILD"), NO_BUILD_YET) != 0) {
        return "needs `QVT_BUILD:` without a value in its environment";
    }
    if (document_find(service, "container_name") != NULL) {
        return "has a container_name, which two containers cannot share";
    }
    if (document_first(service, "pre_start") != NULL) {
        return "has pre_start hooks, which Compose skips while an old container runs; make each a service that "
               "depends_on names with service_completed_successfully";
    }
    if (has_fixed_port(service)) {
        return "publishes a port, which two containers cannot share; let the proxy publish it, or call the silos "
               "from a container on their network";
    }
    if (has_fixed_address(service, "ipv4_address") || has_fixed_address(service, "ipv6_address")) {
        return "has an ipv4_address or ipv6_address, which two containers cannot share; give it to the proxy";
    }
    if (has_fixed_address(service, "mac_address")) {
        return "has a mac_address, which two containers cannot share; remove it, or give it to the proxy";
    }

    const char *mode = document_text(service, "network_mode");
    if (strcmp(mode, "host") == 0) {
        return "uses the host's network by its network_mode, and two containers cannot share a port there";
    }
    if (strchr(mode, ':') != NULL) {
        return "uses another container's network by its network_mode, and two containers cannot share a port there";
    }
    if (mode[0] != '\0' && self->agent != NULL) {
        return "has a network_mode, but the proxy and the agent find its containers only in `networks`";
    }
    return NULL;
}

/* Version 1 of Compose does not print the default network. */
static const struct document_node *first_network(const struct document_node *service)
{
    static const struct document_node default_network = {.key = "default"};
    const struct document_node *first = document_first(service, "networks");
    return first != NULL ? first : &default_network;
}

/* Two keys of the file may stand for one network of Docker. */
static const char *name_network(const struct compose *self, const struct document_node *network)
{
    const char *name = document_text(document_find(document_find(self->file, "networks"), network->key), "name");
    return name[0] != '\0' ? name : network->key;
}

bool file_joins_network(const struct compose *self, const char *name)
{
    for (const struct document_node *each = first_network(self->service); each != NULL; each = each->next) {
        if (strcmp(name_network(self, each), name) == 0) {
            return true;
        }
    }
    return false;
}

bool file_shares_network(const struct compose *self, const struct document_node *other)
{
    if (document_find(other, "network_mode") != NULL) {
        return false;
    }

    for (const struct document_node *each = first_network(other); each != NULL; each = each->next) {
        if (file_joins_network(self, name_network(self, each))) {
            return true;
        }
    }
    return false;
}

/* Whether `other` is the agent or a proxy of the service, and cannot reach it. */
static bool lacks_network(const struct compose *self, const struct document_node *other)
{
    if (other != self->agent && !runs_words(other, WORDS("route", "haproxy", self->service->key))) {
        return false;
    }

    /* The file does not tell which networks a service with a network_mode reaches. */
    return document_find(other, "network_mode") == NULL && !file_shares_network(self, other);
}

static enum outcome check_shared_networks(const struct compose *self)
{
    struct tool restart = tool_extend(&self->plain_compose, WORDS("up", "-d", "--no-deps"));
    char names[FAILURE_TEXT_MAX] = "";
    for (const struct document_node *each = document_first(self->file, "services"); each != NULL; each = each->next) {
        if (lacks_network(self, each)) {
            tool_add(&restart, WORDS(each->key));
            (void)utf8_append(names, sizeof names, "%s%s", names[0] == '\0' ? "" : " and ", each->key);
        }
    }
    if (names[0] == '\0') {
        return OUTCOME_OK;
    }

    failure_advise(self->release.failure,
                   "add the network %s to %s (QVT_APP_NETWORK in qvt.env), and run `%s`; requests then fail until a "
                   "container of %s runs on that network",
                   first_network(self->service)->key, names, tool_command(&restart, WORDS(NULL)), self->service->key);
    return failure_add(self->release.failure, OUTCOME_BAD_USAGE, "service %s shares no network with %s",
                       self->service->key, names);
}

static enum outcome check_own_network(const struct compose *self, const struct document_node *other)
{
    char mode[COMPOSE_NAME_MAX];
    (void)snprintf(mode, sizeof mode, "service:%s", self->service->key);
    if (strcmp(document_text(other, "network_mode"), mode) == 0) {
        return failure_add(
            self->release.failure, OUTCOME_BAD_USAGE,
            "service %s would lose its network with the old container, because it has `network_mode: %s`", other->key,
            mode);
    }
    return OUTCOME_OK;
}

static enum outcome check_service(const struct compose *self)
{
    const char *name = self->service->key;
    if (!file_is_guarded(self, self->service)) {
        return failure_add(
            self->release.failure, OUTCOME_BAD_USAGE,
            "service %s needs `QVT_BUILD:` without a value in its environment if its program registers itself, as with "
            "libqvt; any other program needs `qvtctl silo run` too, or a service that runs "
            "`qvtctl agent compose %s:PORT`",
            name, name);
    }

    const char *fault = find_fault(self);
    if (fault != NULL) {
        return failure_add(self->release.failure, OUTCOME_BAD_USAGE, "service %s %s", name, fault);
    }

    /* The wrapper may register any address, so the proxy may reach it in another way. */
    if (self->agent == NULL) {
        return OUTCOME_OK;
    }
    for (const struct document_node *each = document_first(self->file, "services"); each != NULL; each = each->next) {
        OUTCOME_TRY(check_own_network(self, each));
    }
    return check_shared_networks(self);
}

/* ---- reading ---- */

void file_set_build(const char *build)
{
    if (build == NULL) {
        (void)unsetenv("QVT_BUILD");
    } else if (setenv("QVT_BUILD", build, 1) != 0) {
        command_end_without_memory();
    }
}

/* The settings go into the build's hash, so QVT_BUILD has a fixed value while Compose reads them. Returns its earlier
 * value, or NULL. */
static const char *set_fixed_build(const struct compose *self)
{
    const char *before = getenv("QVT_BUILD");
    if (before != NULL) {
        before = request_copy_text(self->release.memory, before);
    }

    file_set_build(NO_BUILD_YET);
    return before;
}

enum outcome file_read(const struct compose *self, const struct document_node **out)
{
    const char *before = set_fixed_build(self);
    const enum outcome outcome = tool_read(&self->compose, WORDS("config"), out);
    file_set_build(before);
    return outcome;
}

/* The provenance of an image has the time of its build, and containerd's image store counts it in the image's id. The
 * same source would then be a new build each time. A value that the user has set stays. */
static void turn_off_provenance(void)
{
    if (setenv("BUILDX_NO_DEFAULT_ATTESTATIONS", "1", 0) != 0) {
        command_end_without_memory();
    }
}

static enum outcome choose_tools(struct compose *self)
{
    self->docker = release_tool(&self->release, "docker");
    tool_add(&self->docker, WORDS("docker"));

    struct tool *plain = &self->plain_compose;
    *plain = release_tool(&self->release, "docker compose");
    if (tool_succeeds(&self->docker, WORDS("compose", "version"))) {
        tool_add(plain, WORDS("docker", "compose"));
    } else {
        tool_add(plain, WORDS("docker-compose"));
    }

    for (size_t i = 0; i < self->files.count; i++) {
        tool_add_flag(plain, "--file", self->files.items[i]);
    }
    tool_add_flag(plain, "--project-name", self->project);
    for (size_t i = 0; i < self->env_files.count; i++) {
        tool_add_flag(plain, "--env-file", self->env_files.items[i]);
    }

    const char *before = set_fixed_build(self);
    const enum outcome outcome = profiles_choose(self);
    file_set_build(before);
    return outcome;
}

/* Early versions of Compose 2 count depends_on in a container's hash, but leave it out with --no-deps. */
static void warn_of_early_compose(const struct compose *self)
{
    if (document_first(self->service, "depends_on") == NULL) {
        return;
    }

    const char *version = command_or_empty(tool_read_line(&self->plain_compose, WORDS("version", "--short")));
    if (strncmp(version, "2.", 2) == 0 && strtol(version + 2, NULL, 10) < STABLE_HASH_MINOR) {
        report_notice(
            "warning: with Compose %s, the next `up -d` may replace the released containers; 2.29.7 keeps them",
            version);
    }
}

enum outcome file_open(struct compose *self)
{
    const char *name = self->release.invocation->argument;
    OUTCOME_TRY(choose_tools(self));
    turn_off_provenance();
    OUTCOME_TRY(file_read(self, &self->file));

    self->service = file_find_service(self, name);
    if (self->service == NULL) {
        failure_advise(self->release.failure, "take a name from `%s`",
                       tool_command(&self->plain_compose, WORDS("config", "--services")));
        return failure_add(self->release.failure, OUTCOME_NOT_FOUND, "the Compose file has no service '%s'", name);
    }

    if (registers_itself(self->service)) {
        file_set_build(NO_BUILD_YET);
    } else {
        self->agent = find_agent(self, self->service);
        warn_of_early_compose(self);
    }
    return check_service(self);
}
