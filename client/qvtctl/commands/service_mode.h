/* Recognizes a compatibility mode in the policy of a service. Such a mode has no effect, because finds read only the
 * policy of their actor type and the cluster's default. */
#ifndef QVT_CLIENT_QVTCTL_COMMANDS_SERVICE_MODE_H
#define QVT_CLIENT_QVTCTL_COMMANDS_SERVICE_MODE_H

#include "client/qvtctl/cli/ask.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"
#include "rules/rollouts/rollout_settings.h"

/* What tables show in place of such a mode. */
#define SERVICE_MODE_IGNORED "(ignored)"

/* Keeps the tracker's answers, so that a command asks for each list at most once. Set only the session. */
struct service_lookup {
    struct session *session;
    const Quark__Version__V1__ListServicesResponse *services;
    const Quark__Version__V1__ListSilosResponse *silos;
    bool has_failed;
};

/* Whether the policy sets a mode, and its name is that of a service but of no actor type. False if the policy is NULL,
 * if the service has no silo with a type, or if the tracker does not tell. */
bool service_mode_is_ignored(struct service_lookup *lookup, const policy_message *policy);

/* If so, prints a warning with the service's types and the command that sets their mode. */
void service_mode_warn(struct service_lookup *lookup, const policy_message *policy);

#endif
