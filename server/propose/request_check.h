/* What the maps and choices of a request must look like before any rule reads them. */
#ifndef QVT_SERVER_PROPOSE_REQUEST_CHECK_H
#define QVT_SERVER_PROPOSE_REQUEST_CHECK_H

#include "quark/version/v1/policy.aliases.h"
#include "quark/version/v1/silo.aliases.h"
#include "qvt/error.h"
#include "rules/limits.h"
#include "rules/placement.h"
#include "rules/validate.h"
#include "server/record/silo_encode.h"

#define INSTANCE_ID_LEN 16u

/* As in rules/validate.h, each function returns OK, or INVALID_ARGUMENT with *error. `field` is the path to report.
 * error may be NULL. The functions have no other effect. */

/* These accept JOINING to DEAD, and SCHEDULABLE to DRAINING. If `optional`, they accept UNSPECIFIED too. */
QVT_MUST_CHECK qvt_status validate_status(int value, bool optional, const char *field, qvt_error *error);
QVT_MUST_CHECK qvt_status validate_scheduling(int value, bool optional, const char *field, qvt_error *error);

/* Checks the number and the sizes of the labels, and that no key is empty. */
QVT_MUST_CHECK qvt_status validate_labels(const struct map *labels, const struct cluster_limits *limits,
                                          const char *field, qvt_error *error);

/* Checks the number of types, and that every version parses. draft_check_types checks the names of the types. */
QVT_MUST_CHECK qvt_status validate_versions(const struct map *versions, const struct cluster_limits *limits,
                                            const char *field, qvt_error *error);

/* Sets *lease_ms to the lease that a silo gets. If the silo asks for none or for 0, it gets the default. Other values
 * are clamped to the limits, and a negative one is refused. */
QVT_MUST_CHECK qvt_status validate_lease(const Google__Protobuf__Duration *asked, const struct cluster_limits *limits,
                                         const char *field, uint32_t *lease_ms, qvt_error *error);

/* Checks all fields of a policy except its actor type. */
QVT_MUST_CHECK qvt_status policy_check(const policy_message *policy, qvt_error *error);

/* ---- new names. A name that the cluster has already stays valid ---- */

struct draft;
struct silo_view;

/* Whether the silo may register with its id, region, zone, shard group and build id. silo: its record; NULL: it has none. */
QVT_MUST_CHECK qvt_status draft_check_names(const struct draft *draft, const silo_info_message *asked,
                                            const struct silo_view *silo);

/* As validate_address, unless the silo lives at that address already. */
QVT_MUST_CHECK qvt_status draft_check_address(const struct draft *draft, qvt_slice silo_id, qvt_slice address);

/* Checks the assembly name and the build id of each type. The versions have passed validate_versions. */
QVT_MUST_CHECK qvt_status draft_check_descriptions(const struct draft *draft, const struct map *versions,
                                                   const struct silo_view *silo, const char *field);

/* As validate_new_type, if no silo and no policy has the actor type. */
QVT_MUST_CHECK qvt_status draft_check_type(const struct draft *draft, qvt_slice actor_type, const char *field);
QVT_MUST_CHECK qvt_status draft_check_types(const struct draft *draft, const struct map *versions, const char *field);

#endif
