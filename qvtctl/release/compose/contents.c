/* The content of a config or secret may change without a new build. The release would then report success, although the
 * program still has the old content. Compose mounts a `file`, and copies any other content into the container. */
#include <string.h>
#include <sys/stat.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"
#include "json/time_text.h"

/* The header of a file in a tar archive (POSIX, ustar). */
enum { TAR_HEADER_BYTES = 512, TAR_TYPE_AT = 156, TAR_REGULAR_FILE = '0' };

struct kind {
    const char *name;
    const char *key;    /* in the file and in a service */
    const char *folder; /* where a relative target lies */
};

static bool is_written_since_start(const char *path, const struct container *container)
{
    struct stat file;
    int64_t seconds;
    int32_t nanos;
    if (stat(path, &file) != 0 || !time_text_read_timestamp(container->started_at, &seconds, &nanos)) {
        return false;
    }
    return file.st_mtim.tv_sec > seconds || (file.st_mtim.tv_sec == seconds && file.st_mtim.tv_nsec > nanos);
}

/* `docker cp` needs no program in the image. NULL: the container has no such file. */
static const char *read_copy(const struct compose *self, const struct container *container, const char *folder,
                             const char *target)
{
    char source[2 * COMPOSE_NAME_MAX];
    (void)snprintf(source, sizeof source, "%s:%s%s", container->id, target[0] == '/' ? "" : folder, target);

    const qvt_slice archive = tool_read_bytes(&self->docker, WORDS("cp", source, "-"));
    if (archive.len <= TAR_HEADER_BYTES || archive.data[TAR_TYPE_AT] != TAR_REGULAR_FILE) {
        return NULL;
    }
    return (const char *)archive.data + TAR_HEADER_BYTES; /* the archive has zeros behind the text */
}

/* Only Compose knows the variables of .env. It prints them as lines of NAME=VALUE, and a value may have several lines. */
static bool variable_differs(const struct compose *self, const char *name, const char *copy)
{
    const char *all = (const char *)tool_read_bytes(&self->compose, WORDS("config", "--environment")).data;
    for (const char *at = strstr(all, name); at != NULL; at = strstr(at + 1, name)) {
        if ((at == all || at[-1] == '\n') && at[strlen(name)] == '=') {
            const char *value = at + strlen(name) + 1;
            return strncmp(value, copy, strlen(copy)) != 0 || value[strlen(copy)] != '\n';
        }
    }
    return false;
}

/* `definition` is a member of the file's configs or secrets. */
static bool has_changed(const struct compose *self, const struct container *container, const struct kind *kind,
                        const struct document_node *definition, const char *target)
{
    if (document_find(definition, "file") != NULL) {
        return is_written_since_start(document_text(definition, "file"), container);
    }

    const char *copy = read_copy(self, container, kind->folder, target[0] != '\0' ? target : definition->key);
    if (copy == NULL) {
        return true;
    }

    const char *variable = document_text(definition, "environment");
    if (variable[0] != '\0') {
        return variable_differs(self, variable, copy);
    }
    return strcmp(copy, file_unescape(self, document_text(definition, "content"))) != 0;
}

static bool warn_of_kind(const struct compose *self, const struct container *container, const struct kind *kind)
{
    bool has_warned = false;
    for (const struct document_node *use = document_first(self->service, kind->key); use != NULL; use = use->next) {
        const char *name = document_text(use, use->kind == DOCUMENT_MAP ? "source" : "");
        const struct document_node *definition = document_find(document_find(self->file, kind->key), name);
        if (definition != NULL && has_changed(self, container, kind, definition, document_text(use, "target"))) {
            report_notice("warning: the %s %s has changed since %s started, but that makes no new build", kind->name,
                          name, container->name);
            has_warned = true;
        }
    }
    return has_warned;
}

bool contents_warn_of_changes(const struct compose *self, const struct container *container)
{
    const bool has_new_config = warn_of_kind(self, container, &(struct kind){"config", "configs", "/"});
    const bool has_new_secret = warn_of_kind(self, container, &(struct kind){"secret", "secrets", "/run/secrets/"});
    return has_new_config || has_new_secret;
}
