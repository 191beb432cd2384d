/* Compose hands an anonymous volume on when it replaces a container. A release adds a container instead, and Docker
 * gives that one a new volume. So uploads in such a volume would vanish from the site. */
#include <ctype.h>
#include <string.h>

#include "base/utf8.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"

enum { ANONYMOUS_NAME_LEN = 64 };

static bool has_random_name(const struct document_node *mount)
{
    const char *name = document_text(mount, "Name");
    return strlen(name) == ANONYMOUS_NAME_LEN && strspn(name, "0123456789abcdef") == ANONYMOUS_NAME_LEN;
}

static qvt_slice trim_slash(const char *path)
{
    size_t len = strlen(path);
    if (len > 0 && path[len - 1] == '/') {
        len--;
    }
    return qvt_slice_make(path, len);
}

static bool may_start_empty(const struct compose *self, const struct document_node *mount)
{
    for (size_t i = 0; i < self->empty_volumes.count; i++) {
        if (qvt_slice_equal(trim_slash(self->empty_volumes.items[i]),
                            trim_slash(document_text(mount, "Destination")))) {
            return true;
        }
    }
    return false;
}

/* Returns the container's mount that has the same value at `key` as the model, or NULL. */
static const struct document_node *find_mount(const struct container *container, const struct document_node *model,
                                              const char *key)
{
    const struct document_node *mount = container->mounts;
    while (mount != NULL && strcmp(document_text(mount, key), document_text(model, key)) != 0) {
        mount = mount->next;
    }
    return mount;
}

/* The file may name a volume that was anonymous, or take it by `volumes_from`. Docker has not removed such a volume
 * with the sample. */
static bool outlasts_sample(const struct compose *self, const struct document_node *mount)
{
    return tool_succeeds(&self->docker, WORDS("volume", "inspect", document_text(mount, "Name")));
}

/* Prints the volumes that the earlier containers have at the mount's path. Returns the one to keep, or NULL. */
static const char *show_earlier_volumes(const struct compose *self, const struct document_node *mount)
{
    const char *kept = NULL;
    bool are_several = false;
    for (size_t i = 0; i < self->before.count; i++) {
        const struct container *container = &self->before.items[i];
        const char *name = document_text(find_mount(container, mount, "Destination"), "Name");
        if (name[0] == '\0') {
            continue;
        }

        report_notice("%s keeps %s in the volume %s", container->name, document_text(mount, "Destination"), name);
        are_several |= kept != NULL && strcmp(kept, name) != 0;
        if (kept == NULL || container->runs) {
            kept = name;
        }
    }

    if (are_several) {
        report_notice("the lines below keep one of these volumes, so copy the files of the others into it");
    }
    return kept;
}

/* Makes a key such as "shop-var-uploads" from the service and the path. */
static void make_volume_key(const struct compose *self, const char *path, char out[COMPOSE_NAME_MAX])
{
    (void)snprintf(out, COMPOSE_NAME_MAX, "%s%s", self->service->key, path);
    for (char *at = out; *at != '\0'; at++) {
        if (!isalnum((unsigned char)*at) && strchr("._", *at) == NULL) {
            *at = '-';
        }
    }
}

/* The lines that name the volumes, and the flags that accept them. */
struct remedy {
    char mounts[4 * FAILURE_TEXT_MAX];
    char volumes[4 * FAILURE_TEXT_MAX];
    char flags[FAILURE_TEXT_MAX];
};

static void add_remedy(struct remedy *remedy, const struct compose *self, const struct document_node *mount)
{
    const char *path = document_text(mount, "Destination");
    char key[COMPOSE_NAME_MAX];
    make_volume_key(self, path, key);
    (void)utf8_append(remedy->mounts, sizeof remedy->mounts, "      - %s:%s\n", key, UTF8_SHORT_TEXT(path));
    (void)utf8_append(remedy->flags, sizeof remedy->flags, " --empty-volume %s", UTF8_WORD(qvt_slice_text(path)));

    const char *kept = show_earlier_volumes(self, mount);
    if (kept != NULL) {
        (void)utf8_append(remedy->volumes, sizeof remedy->volumes, "  %s: {external: true, name: \"%s\"}\n", key, kept);
    } else {
        (void)utf8_append(remedy->volumes, sizeof remedy->volumes, "  %s: {}\n", key);
    }
}

/* Whether the sample has a volume that an earlier container has at the mount's path. */
static bool keeps_files(const struct compose *self, const struct container *sample, const struct document_node *mount)
{
    for (size_t i = 0; i < self->before.count; i++) {
        const struct document_node *earlier = find_mount(&self->before.items[i], mount, "Destination");
        if (document_text(earlier, "Name")[0] != '\0' && find_mount(sample, earlier, "Name") != NULL) {
            return true;
        }
    }
    return false;
}

/* Adds the fault and its remedy, unless the path has them already, or may start empty. */
static void refuse_path(struct remedy *remedy, const struct compose *self, const struct document_node *mount)
{
    const char *path = document_text(mount, "Destination");
    char line_end[FAILURE_TEXT_MAX];
    (void)utf8_format(line_end, sizeof line_end, ":%s\n", UTF8_SHORT_TEXT(path));
    if (may_start_empty(self, mount) || strstr(remedy->mounts, line_end) != NULL) {
        return;
    }

    add_remedy(remedy, self, mount);
    (void)failure_add(self->release.failure, OUTCOME_BAD_USAGE,
                      "%s is an anonymous volume, so each new container would start without its files", path);
}

enum outcome volumes_refuse_anonymous(const struct compose *self, const struct container *sample)
{
    struct failure *failure = self->release.failure;
    struct remedy remedy = {.flags = ""};
    for (const struct document_node *mount = sample->mounts; mount != NULL; mount = mount->next) {
        if (has_random_name(mount) && !outlasts_sample(self, mount)) {
            refuse_path(&remedy, self, mount);
        }
    }

    /* The new image or file may have dropped such a volume, or may have put an empty one in its place. */
    for (size_t i = 0; i < self->before.count; i++) {
        const struct container *old = &self->before.items[i];
        for (const struct document_node *mount = old->mounts; mount != NULL; mount = mount->next) {
            if (has_random_name(mount) && !container_has_build(old, self->build) && !keeps_files(self, sample, mount)) {
                refuse_path(&remedy, self, mount);
            }
        }
    }
    if (remedy.flags[0] == '\0') {
        return OUTCOME_OK;
    }

    report_notice("to keep the files, add these lines to the Compose file; they replace any entry for the same path:");
    fprintf(stderr, "\nservices:\n  %s:\n    volumes:\n%svolumes:\n%s\n", self->service->key, remedy.mounts,
            remedy.volumes);

    failure_advise(failure, "for data, add the lines above and release again; for code or a cache, run `%s%s`",
                   self->release.command, remedy.flags);
    return failure_add(failure, OUTCOME_BAD_USAGE, "nothing was changed");
}

void volumes_warn_of_left(const struct compose *self, const struct container *successor)
{
    for (size_t i = 0; i < self->before.count; i++) {
        const struct container *old = &self->before.items[i];
        if (container_has_build(old, self->build)) {
            continue;
        }

        for (const struct document_node *mount = old->mounts; mount != NULL; mount = mount->next) {
            if (has_random_name(mount) && !may_start_empty(self, mount) &&
                find_mount(successor, mount, "Name") == NULL) {
                report_notice(
                    "warning: the new containers lack the files that %s has in %s; these stay in the anonymous "
                    "volume %s, which the file can name with `external: true`",
                    old->name, document_text(mount, "Destination"), document_text(mount, "Name"));
            }
        }
    }
}
