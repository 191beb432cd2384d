/* The table that the `policy` commands print. */
#ifndef QVT_QVTCTL_COMMANDS_POLICY_H
#define QVT_QVTCTL_COMMANDS_POLICY_H

#include "qvtctl/commands/policy_effect.h"

/* Prints one row for each policy. `general` is the cluster's default, or NULL. If lookup is NULL, each mode is shown as it is stored. */
enum exit_code policy_show_table(policy_message *const *policies, size_t count, const policy_message *general,
                                 struct service_lookup *lookup);

#endif
