#include "credentials/caller.h"

#include <string.h>

static bool is_copied(const struct grant *grant, const char *cluster)
{
    return role_has_patterns(grant->role) && grant_covers(grant, cluster);
}

static size_t text_size(const char *text)
{
    return text == NULL ? 0 : strlen(text) + 1;
}

size_t caller_size(const struct credential *credential, const char *cluster)
{
    size_t size = sizeof(struct caller);
    for (size_t i = 0; i < credential->grant_count; i++) {
        const struct grant *grant = &credential->grants[i];
        if (is_copied(grant, cluster)) {
            size += sizeof *grant + text_size(grant->silos) + text_size(grant->types) + text_size(grant->services);
        }
    }
    return size;
}

/* Copies the text to the bytes before *end, and moves *end to its start. */
static const char *copy_before(char **end, const char *text)
{
    if (text == NULL) {
        return NULL;
    }

    *end -= text_size(text);
    return memcpy(*end, text, text_size(text));
}

const struct caller *caller_make(void *room, const struct credential *credential, const char *cluster)
{
    struct caller *caller = room;
    char *end = (char *)room + caller_size(credential, cluster);
    memcpy(caller->name, credential->name, text_size(credential->name));
    caller->role = ROLE_NONE;
    caller->grant_count = 0;

    for (size_t i = 0; i < credential->grant_count; i++) {
        const struct grant *grant = &credential->grants[i];
        if (grant->role > caller->role && grant_covers(grant, cluster)) {
            caller->role = grant->role;
        }
        if (is_copied(grant, cluster)) {
            const char *silos = copy_before(&end, grant->silos);
            const char *types = copy_before(&end, grant->types);
            const char *services = copy_before(&end, grant->services);
            caller->grants[caller->grant_count++] =
                (struct grant){.role = grant->role, .silos = silos, .types = types, .services = services};
        }
    }
    return caller;
}

static bool any_grant_matches(const struct caller *caller, enum role role,
                              bool (*matches)(const struct grant *, qvt_slice), qvt_slice name)
{
    bool found = !caller_is_limited(caller);
    for (size_t i = 0; !found && i < caller->grant_count; i++) {
        found = caller->grants[i].role == role && matches(&caller->grants[i], name);
    }
    return found;
}

bool caller_matches_silo(const struct caller *caller, enum role role, qvt_slice silo_id)
{
    return any_grant_matches(caller, role, grant_matches_silo, silo_id);
}

bool caller_matches_type(const struct caller *caller, enum role role, qvt_slice actor_type)
{
    return any_grant_matches(caller, role, grant_matches_type, actor_type);
}

bool caller_deploys_service(const struct caller *caller, qvt_slice service)
{
    return any_grant_matches(caller, ROLE_DEPLOYER, grant_matches_service, service);
}
