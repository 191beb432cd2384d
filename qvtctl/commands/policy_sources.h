/* Where the values of a policy come from. A policy that is NULL sets nothing. `general` is the cluster's default. */
#ifndef QVT_QVTCTL_COMMANDS_POLICY_SOURCES_H
#define QVT_QVTCTL_COMMANDS_POLICY_SOURCES_H

#include "qvtctl/cli/ask.h"
#include "protobuf-c/quark/version/v1/version_tracker.aliases.h"
#include "rules/rollouts/rollout_settings.h"

/* The policies as they were set. NULL: the call failed, as for ask_tracker. */
const list_policies_response *policy_ask_list(struct session *session);

/* NULL: the list is NULL, or has no such policy. */
const policy_message *policy_find(const list_policies_response *list, const char *name);

/* Prints a table of all keys with their values and sources. `in_force` is the answer of GetPolicy.
 * ignores_mode: as policy_effect_ignores_mode says of `own`. */
enum exit_code policy_show_sources(struct arena *memory, policy_message in_force, const policy_message *own,
                                   const policy_message *general, bool is_service, bool ignores_mode);

/* Prints a line for each key that `stored` inherits. Prints nothing if `stored` is NULL or the cluster's default. */
void policy_show_inherited(struct arena *memory, const policy_message *stored, const policy_message *general);

#endif
