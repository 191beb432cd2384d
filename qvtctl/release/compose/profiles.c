/* The released service, its workers and its agent may have profiles that are off. So the release turns all profiles on.
 *
 * Compose may be unable to load a profile on this host. For example, a service for developers may lack its env_file.
 * `compose up` ignores such a profile while it is off, so the release leaves it out too. */
#include <string.h>

#include "qvtctl/release/compose/compose.h"

struct profile {
    const char *name;
    bool is_on;
};

struct profiles {
    struct profile *items;
    size_t count;
};

static void add_profile(const struct compose *self, struct profiles *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->items[i].name, name) == 0) {
            return;
        }
    }

    struct profile *added = request_append(self->release.memory, (void **)&all->items, &all->count, sizeof *added);
    *added = (struct profile){.name = name};
}

/* Two profiles may exclude each other, as with one container_name. So those of the enabled services come first. */
static enum outcome list_profiles(const struct compose *self, struct profiles *out)
{
    const struct document_node *file;
    OUTCOME_TRY(tool_read(&self->plain_compose, WORDS("config"), &file));
    for (const struct document_node *each = document_first(file, "services"); each != NULL; each = each->next) {
        for (const struct document_node *its = document_first(each, "profiles"); its != NULL; its = its->next) {
            add_profile(self, out, document_text(its, ""));
        }
    }

    const qvt_slice lines = tool_read_bytes(&self->plain_compose, WORDS("config", "--profiles"));
    char *names = request_copy_text(self->release.memory, (const char *)lines.data), *rest;
    for (char *name = strtok_r(names, "\n", &rest); name != NULL; name = strtok_r(NULL, "\n", &rest)) {
        add_profile(self, out, name);
    }
    return OUTCOME_OK;
}

/* Turns the profile on, if Compose can load it beside those that are on already. */
static bool try_profile(struct compose *self, const char *name)
{
    const struct tool wider = tool_extend(&self->compose, WORDS("--profile", name));
    if (!tool_succeeds(&wider, WORDS("config", "--quiet"))) {
        return false;
    }

    self->compose = wider;
    return true;
}

/* Returns whether it has turned on a further profile. */
static bool try_remaining_profiles(struct compose *self, struct profiles *all)
{
    bool has_added = false;
    for (size_t i = 0; i < all->count; i++) {
        if (!all->items[i].is_on && try_profile(self, all->items[i].name)) {
            all->items[i].is_on = true;
            has_added = true;
        }
    }
    return has_added;
}

enum outcome profiles_choose(struct compose *self)
{
    self->compose = tool_extend(&self->plain_compose, WORDS(NULL));
    if (try_profile(self, "*")) {
        return OUTCOME_OK;
    }

    struct profiles all = {.count = 0};
    OUTCOME_TRY(list_profiles(self, &all));
    while (try_remaining_profiles(self, &all)) {
        /* A profile may load now, because it depends on a service of one that came later in the list. */
    }

    for (size_t i = 0; i < all.count; i++) {
        if (!all.items[i].is_on) {
            release_print(&self->release, "leaving out the profile %s, because `%s` fails", all.items[i].name,
                          tool_command(&self->compose, WORDS("--profile", all.items[i].name, "config", "--quiet")));
        }
    }
    return OUTCOME_OK;
}
