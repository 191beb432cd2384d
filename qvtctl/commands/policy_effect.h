/* Recognizes the keys of a policy that will not act, and names the command that would. */
#ifndef QVT_QVTCTL_COMMANDS_POLICY_EFFECT_H
#define QVT_QVTCTL_COMMANDS_POLICY_EFFECT_H

#include "qvtctl/commands/policy_change.h"

/* What tables show in place of a mode that has no effect. */
#define POLICY_MODE_IGNORED "(ignored)"

/* Keeps the tracker's answers, so that a command asks for each list at most once. Set only the session. */
struct service_lookup {
    struct session *session;
    const list_services_response *services;
    const list_silos_response *silos;
    bool has_failed;
};

/* Whether the policy sets a mode, and its name is that of a service but of no actor type. False if the policy is NULL,
 * if the service has no silo with a type, or if the tracker does not tell. */
bool policy_effect_ignores_mode(struct service_lookup *lookup, const policy_message *policy);

/* Call it before the write. Reports EXIT_USAGE if the user asks for a key that would have no effect in its policy. It
 * also fails if no tracker answers. */
enum exit_code policy_effect_check(struct service_lookup *lookup, const struct policy_change *change);

/* Whether this stored policy has such a key, so that policy_effect_check lets only an export write it again. */
bool policy_effect_needs_export(struct service_lookup *lookup, const policy_message *policy);

/* Warns of the keys that are in the wrong policy, and of those that come too late for an open rollout. */
void policy_effect_warn(struct service_lookup *lookup, const struct policy_change *change);

#endif
