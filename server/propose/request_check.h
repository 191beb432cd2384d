/* What the maps and choices of a request must look like before any rule reads them. */
#ifndef QVT_SERVER_PROPOSE_REQUEST_CHECK_H
#define QVT_SERVER_PROPOSE_REQUEST_CHECK_H

#include "quark/version/v1/policy.pb-c.h"
#include "quark/version/v1/silo.pb-c.h"
#include "qvt/error.h"
#include "rules/limits.h"
#include "rules/placement.h"
#include "rules/validate.h"
#include "server/record/silo_encode.h"

/* As in rules/validate.h: OK or INVALID_ARGUMENT with *error; `field` is the path to report. error may be NULL.
 * Pure. */

/* JOINING to DEAD, SCHEDULABLE to DRAINING; UNSPECIFIED too where `optional`. */
QVT_MUST_CHECK qvt_status validate_status(int value, bool optional, const char *field, qvt_error *error);
QVT_MUST_CHECK qvt_status validate_scheduling(int value, bool optional, const char *field, qvt_error *error);

/* Count and sizes, keys not empty. */
QVT_MUST_CHECK qvt_status validate_labels(const struct map *labels, const struct registry_limits *limits,
                                          const char *field, qvt_error *error);

/* Count, and every version parses. The names of the types are for draft_check_types. */
QVT_MUST_CHECK qvt_status validate_versions(const struct map *versions, const struct registry_limits *limits,
                                            const char *field, qvt_error *error);

/* For versions that validate_versions accepts. *is_homed: one of them asks for homes. */
QVT_MUST_CHECK qvt_status validate_homed(const struct map *versions, const struct registry_limits *limits,
                                         const char *field, bool *is_homed, qvt_error *error);

/* A silo has both peer_port and peer_certificate, or neither. With homed types it has both. */
QVT_MUST_CHECK qvt_status validate_peer(const Quark__Version__V1__SiloInfo *silo, bool is_homed, qvt_error *error);

/* The lease that a silo gets. If it asks for none or for 0, that is the default. Other values are moved into the
 * limits, and a negative one is refused. */
QVT_MUST_CHECK qvt_status validate_lease(const Google__Protobuf__Duration *asked, const struct registry_limits *limits,
                                         const char *field, uint32_t *lease_ms, qvt_error *error);

/* Everything of a policy but its actor type. */
QVT_MUST_CHECK qvt_status policy_check(const Quark__Version__V1__Policy *policy, qvt_error *error);

#endif
