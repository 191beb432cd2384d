/* The values of the placeholders in templates/, such as @MAP@. Each function takes empty values, and fills them. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_PLACEHOLDERS_H
#define QVT_QVTCTL_PROXY_HAPROXY_PLACEHOLDERS_H

#include "qvtctl/proxy/haproxy/config.h"
#include "qvtctl/proxy/haproxy/template.h"

/* Sets what actions.lua may use: the names of the backend's parts, and the constants of names.h. */
void placeholders_for_actions(struct template_values *values, const struct haproxy_config *config);

/* Sets all placeholders. has_own_global says that --include has a section `global`.
 * The placeholder of a flag without a default has no value unless the flag was given. */
void placeholders_for_rules(struct template_values *values, const struct haproxy_config *config, bool has_own_global);

#endif
