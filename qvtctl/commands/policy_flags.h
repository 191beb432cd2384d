/* The flags of `policy set` and `policy update`, and the keys that they stand for. */
#ifndef QVT_QVTCTL_COMMANDS_POLICY_FLAGS_H
#define QVT_QVTCTL_COMMANDS_POLICY_FLAGS_H

#include "qvtctl/cli/shell_line.h"
#include "qvtctl/commands/policy_diff.h"
#include "rules/rollouts/rollout_settings.h"

struct policy_options {
    struct text_list removed;
    protobuf_c_boolean yes;
    char *steps;
    Google__Protobuf__Duration *step_time;
    char *ramp_basis_points; /* a text, because the request cannot tell 0 from a missing flag */
};

/* The first flag is --remove, which `policy set` does not have. */
extern const struct flag policy_update_flags[];
#define POLICY_SET_FLAGS (&policy_update_flags[1])

/* Puts the values of the options into the request's policy, which it creates if no flag has done so. A failure is reported. */
enum exit_code policy_flags_read(const struct invocation *invocation);

/* The flag that sets the key, such as "--keep-current". */
const char *policy_flag_of(const struct policy_difference *key);

/* Appends the flags of `policy update` that give the key its value `after`, which comes from this policy. */
void policy_flags_write(struct shell_line *flags, const struct policy_difference *key, const policy_message *policy);

#endif
