#include "qvtctl/commands/policy_change.h"

#include <string.h>

#include "quark/version/v1/version_tracker.fields.h"

void policy_change_add(struct policy_change *change, struct arena *memory, const char *name,
                       const policy_message *policy)
{
    struct policy_write *write = request_append(memory, (void **)&change->writes, &change->count, sizeof *write);
    *write = (struct policy_write){name, policy};
}

static const struct policy_write *find_write(const struct policy_change *change, const char *name)
{
    for (size_t i = 0; i < change->count; i++) {
        if (strcmp(change->writes[i].name, name) == 0) {
            return &change->writes[i];
        }
    }
    return NULL;
}

const policy_message *policy_change_result(const struct policy_change *change, const char *name)
{
    const struct policy_write *write = find_write(change, name);
    if (write != NULL) {
        return write->policy;
    }
    return policy_find(change->before, name);
}

static bool has_key(struct arena *memory, const policy_message *policy, const char *path)
{
    return policy_key_differs(memory, NULL, policy, path);
}

bool policy_change_names(const struct policy_change *change, struct arena *memory, const char *name, const char *path)
{
    const bool is_own = has_key(memory, policy_find(change->before, name), path) ||
                        has_key(memory, policy_change_result(change, name), path);
    const struct policy_write *write = find_write(change, is_own ? name : "");
    if (write == NULL) {
        return false;
    }

    if (change->edit != NULL) {
        return policy_edit_names(change->edit, path);
    }
    return has_key(memory, write->policy, path);
}

static bool is_meant(const struct policy_change *change, struct arena *memory, const harm_message *harm)
{
    switch ((int)harm->kind) {
    case HARM_KIND_DROPS_APPROVAL: return policy_change_names(change, memory, harm->subject, "rollout.steps");
    case HARM_KIND_DROPS_KEEP_CURRENT:
        return policy_change_names(change, memory, harm->subject, "rollout.keep_current");
    default: return false;
    }
}

enum exit_code policy_change_confirm(const struct policy_change *change, struct harm_check *check,
                                     const ProtobufCMessage *request)
{
    harm_find(check, request);

    size_t kept = 0;
    for (size_t i = 0; i < check->count; i++) {
        if (!is_meant(change, &check->session->memory, check->harms[i])) {
            check->harms[kept++] = check->harms[i];
        }
    }
    check->count = kept;

    return harm_confirm(check);
}
