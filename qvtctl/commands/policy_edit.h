/* The change that `policy update` makes to a stored policy. */
#ifndef QVT_QVTCTL_COMMANDS_POLICY_EDIT_H
#define QVT_QVTCTL_COMMANDS_POLICY_EDIT_H

#include "qvtctl/commands/policy_flags.h"

struct policy_edit {
    const policy_message *values; /* what the flags set */
    const char *
        *paths; /* the keys that the user has named, such as "rollout.max_load". A key without a value is removed */
    size_t count;
};

/* Reads the command line, after policy_flags_read. A failure is reported. */
enum exit_code policy_edit_read(struct policy_edit *edit, const struct invocation *invocation);

/* Whether the edit sets or removes the key with this path. */
bool policy_edit_names(const struct policy_edit *edit, const char *path);

/* Returns a changed copy of the policy, which keeps even the fields that this program does not know. `stored` is as
 * ListPolicies has it, or NULL. The copy borrows from it. */
policy_message *policy_edit_apply(const struct policy_edit *edit, struct arena *memory, const policy_message *stored);

#endif
