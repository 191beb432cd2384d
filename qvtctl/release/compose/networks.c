/* If the file has changed a network, `compose up` stops the containers on it, even with --no-recreate and --no-start.
 * It then fails to replace the network, which the proxy still uses, and the site stays down.
 *
 * Since 2.31, Compose labels each network with the SHA-256 of its settings as compact JSON. The release computes the
 * same hash. It cannot ask `compose --dry-run`, because some versions fail there for a file with secrets. */
#include <string.h>

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "base/hex.h"
#include "qvtctl/release/compose/compose.h"

/* `compose config --format json` indents each level by two blanks. */
#define SERVICES_LINE "\n  \"services\": {"
#define NETWORKS_LINE "\n  \"networks\": {"

enum { SHA256_BYTES = 32 };

/* What Docker has now. Each member is the first item of a list, or NULL. */
struct survey {
    const struct document_node *networks;   /* of all projects */
    const struct document_node *containers; /* the project's running containers */
};

/* ---- what Docker has ---- */

static enum outcome take_survey(const struct compose *self, struct survey *out)
{
    static const char network_format[] = "- {name: {{json .Name}}, "
                                         "project: {{json (.Label \"com.docker.compose.project\")}}, "
                                         "key: {{json (.Label \"com.docker.compose.network\")}}, "
                                         "hash: {{json (.Label \"com.docker.compose.config-hash\")}} }";
    static const char container_format[] = "- {service: {{json (.Label \"com.docker.compose.service\")}}, "
                                           "networks: {{json (split .Networks \",\")}} }";
    char filter[COMPOSE_NAME_MAX];
    (void)snprintf(filter, sizeof filter, "label=com.docker.compose.project=%s", document_text(self->file, "name"));

    const struct document_node *networks, *containers;
    OUTCOME_TRY(tool_read(&self->docker, WORDS("network", "ls", "--format", network_format), &networks));
    OUTCOME_TRY(tool_read(&self->docker, WORDS("ps", "--filter", filter, "--format", container_format), &containers));

    *out = (struct survey){document_first(networks, ""), document_first(containers, "")};
    return OUTCOME_OK;
}

/* Whether a container of the service runs on the network. NULL stands for any service of the project. */
static bool is_in_use(const struct survey *survey, const char *network, const char *service)
{
    for (const struct document_node *each = survey->containers; each != NULL; each = each->next) {
        for (const struct document_node *its = document_first(each, "networks"); its != NULL; its = its->next) {
            if (document_has_text(its, "", network) &&
                (service == NULL || document_has_text(each, "service", service))) {
                return true;
            }
        }
    }
    return false;
}

/* ---- what the file says ---- */

/* Copies the first object of a JSON text, without the white space between its tokens. */
static char *copy_compact_object(const struct compose *self, const char *json)
{
    char *copy = command_alloc(self->release.memory, strlen(json) + 1), *out = copy;
    bool is_in_string = false;
    size_t depth = 0;

    for (const char *at = json + strcspn(json, "{"); *at != '\0'; at++) {
        if (is_in_string || strchr(" \n", *at) == NULL) {
            *out++ = *at;
        }

        if (*at == '\\' && at[1] != '\0') {
            *out++ = *++at;
        } else if (*at == '"') {
            is_in_string = !is_in_string;
        } else if (!is_in_string && *at == '{') {
            depth++;
        } else if (!is_in_string && *at == '}' && --depth == 0) {
            break;
        }
    }
    return copy;
}

/* Reads only the networks. The reader is one for YAML, and would refuse some characters of a service's environment. */
static enum outcome parse_networks(const struct compose *self, const char *json, const struct document_node **out)
{
    struct failure *failure = self->release.failure;
    if (strstr(json, SERVICES_LINE) == NULL) {
        return failure_add(failure, OUTCOME_FAILED, "`docker compose config --format json` has not shown the settings");
    }

    char *text = copy_compact_object(self, command_or_empty(strstr(json, NETWORKS_LINE)));
    if (text[0] == '\0') {
        return OUTCOME_OK;
    }
    FILE *file = fmemopen(text, strlen(text), "r");
    if (file == NULL) {
        command_end_without_memory();
    }

    struct document_node *documents;
    struct document_error error;
    const bool is_read = document_read(file, self->release.memory, &documents, &error);
    (void)fclose(file);
    if (!is_read) {
        return failure_add(failure, OUTCOME_FAILED, "cannot read the networks of the Compose file: %s", error.message);
    }

    *out = document_first(documents, "");
    return OUTCOME_OK;
}

/* Returns the text that Compose hashes, or NULL if the JSON lacks the network. The hash needs Compose's own bytes, so
 * this parses nothing. It finds the network by its indentation. */
static const char *find_settings(const struct compose *self, const char *json, const char *key)
{
    const char *networks = strstr(json, NETWORKS_LINE);
    if (networks == NULL) {
        return NULL;
    }

    char line[COMPOSE_NAME_MAX];
    (void)snprintf(line, sizeof line, "\n    \"%s\": {", key);
    const char *network = strstr(networks, line);
    if (network == NULL) {
        return NULL;
    }
    return file_unescape(self, copy_compact_object(self, network));
}

/* Compose never replaces a network that has no hash. */
static bool fits_hash(const char *settings, const char *hash)
{
    uint8_t digest[SHA256_BYTES] = {0};
    char text[2 * SHA256_BYTES + 1];
    (void)gnutls_hash_fast(GNUTLS_DIG_SHA256, settings, strlen(settings), digest);
    *hex_write(text, digest, sizeof digest) = '\0';
    return hash[0] == '\0' || strcmp(hash, text) == 0;
}

/* ---- the checks ---- */

static enum outcome refuse_change(const struct compose *self)
{
    failure_advise(self->release.failure,
                   "undo that change and release again; to change a network, run `%s && %s`, "
                   "which takes the site away and starts your file's build without a trial",
                   tool_command(&self->plain_compose, WORDS("down")),
                   tool_command(&self->plain_compose, WORDS("up", "-d")));
    return failure_add(self->release.failure, OUTCOME_BAD_USAGE,
                       "a release cannot change a network while containers run on it");
}

/* `wanted` is a member of the file's networks, and `existing` is Docker's network of the same name. */
static enum outcome check_settings(const struct compose *self, const char *json, const struct document_node *wanted,
                                   const struct document_node *existing)
{
    struct failure *failure = self->release.failure;
    const char *name = document_text(wanted, "name"), *settings = find_settings(self, json, wanted->key);
    if (settings == NULL) {
        return failure_add(failure, OUTCOME_FAILED,
                           "`docker compose config --format json` has not shown the network %s", name);
    }
    if (fits_hash(settings, document_text(existing, "hash"))) {
        return OUTCOME_OK;
    }

    if (!document_has_text(existing, "project", document_text(self->file, "name"))) {
        failure_advise(failure, "give that network only its `name` and `external: true`, and release again");
        return failure_add(failure, OUTCOME_BAD_USAGE,
                           "the project %s has made the network %s with other settings, so Compose may replace it",
                           document_text(existing, "project"), name);
    }

    (void)failure_add(failure, OUTCOME_BAD_USAGE, "the file has changed the settings of the network %s", name);
    return refuse_change(self);
}

static enum outcome check_network(const struct compose *self, const struct survey *survey, const char *json,
                                  const struct document_node *wanted)
{
    const char *name = document_text(wanted, "name"), *earlier_name = NULL;
    for (const struct document_node *each = survey->networks; each != NULL; each = each->next) {
        if (!is_in_use(survey, document_text(each, "name"), NULL)) {
            continue;
        }

        if (document_has_text(each, "name", name)) {
            return check_settings(self, json, wanted, each);
        }
        if (document_has_text(each, "project", document_text(self->file, "name")) &&
            document_has_text(each, "key", wanted->key)) {
            earlier_name = document_text(each, "name");
        }
    }
    if (earlier_name == NULL) {
        return OUTCOME_OK;
    }

    (void)failure_add(self->release.failure, OUTCOME_BAD_USAGE, "the file has changed the name of the network %s to %s",
                      earlier_name, name);
    return refuse_change(self);
}

/* The file may move the service and its proxy or database to another network. A release would move only the service. */
static enum outcome check_neighbour(const struct compose *self, const struct survey *survey,
                                    const struct document_node *container)
{
    const struct document_node *other = file_find_service(self, document_text(container, "service"));
    if (other == NULL || other == self->service || !file_shares_network(self, other)) {
        return OUTCOME_OK;
    }

    const char *left = NULL;
    for (const struct document_node *its = document_first(container, "networks"); its != NULL; its = its->next) {
        const char *name = document_text(its, "");
        if (file_joins_network(self, name)) {
            return OUTCOME_OK;
        }
        if (is_in_use(survey, name, self->service->key)) {
            left = name;
        }
    }
    if (left == NULL) {
        return OUTCOME_OK;
    }

    (void)failure_add(self->release.failure, OUTCOME_BAD_USAGE,
                      "the file has changed the network between %s and %s, which is still %s", self->service->key,
                      other->key, left);
    return refuse_change(self);
}

enum outcome networks_check_unchanged(const struct compose *self, const struct document_node *service)
{
    /* Version 1 of Compose prints no project. It stops no container for a changed network. */
    if (document_find(self->file, "name") == NULL) {
        return OUTCOME_OK;
    }

    struct survey survey;
    OUTCOME_TRY(take_survey(self, &survey));

    /* Compose prints the networks of the service and of its dependencies. `up --no-deps` handles the same ones. */
    const struct document_node *networks = NULL;
    const char *json =
        (const char *)tool_read_bytes(&self->compose, WORDS("config", "--format", "json", service->key)).data;
    OUTCOME_TRY(parse_networks(self, json, &networks));

    for (const struct document_node *each = document_first(networks, ""); each != NULL; each = each->next) {
        if (!document_has_text(each, "external", "true")) {
            OUTCOME_TRY(check_network(self, &survey, json, each));
        }
    }
    for (const struct document_node *each = survey.containers; each != NULL; each = each->next) {
        OUTCOME_TRY(check_neighbour(self, &survey, each));
    }
    return OUTCOME_OK;
}

/* ---- networks that were removed ---- */

static bool lists_id(const struct document_node *ids, const char *id)
{
    for (const struct document_node *each = document_first(ids, ""); each != NULL; each = each->next) {
        if (document_has_text(each, "", id)) {
            return true;
        }
    }
    return false;
}

/* A container that has run remembers the ids of its networks, so a new network of the same name does not help it.
 * Docker finds only its own network `bridge` by name. */
static bool has_lost_network(const struct container *container, const struct document_node *ids)
{
    for (const struct document_node *each = container->networks; each != NULL; each = each->next) {
        const char *id = document_text(each, "NetworkID");
        if (id[0] != '\0' && strcmp(each->key, "bridge") != 0 && !lists_id(ids, id)) {
            return true;
        }
    }
    return false;
}

enum outcome networks_mark_stranded(const struct compose *self, struct containers *all)
{
    const struct document_node *ids = NULL;
    if (containers_count_running(all, NULL) < all->count) {
        OUTCOME_TRY(tool_read(&self->docker, WORDS("network", "ls", "--no-trunc", "--format", "- {{json .ID}}"), &ids));
    }

    for (size_t i = 0; i < all->count; i++) {
        struct container *container = &all->items[i];
        container->is_marked = !container->runs && has_lost_network(container, ids);
        if (container->is_marked) {
            release_print(&self->release, "replacing the stopped container %s, because its network was removed",
                          container->name);
        }
    }
    return OUTCOME_OK;
}
