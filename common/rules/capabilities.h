/* Which silos show their actor types. */
#ifndef QVT_RULES_CAPABILITIES_H
#define QVT_RULES_CAPABILITIES_H

#include "qvt/error.h"
#include "qvt/slice.h"
#include "rules/placement.h"

/* Whether the list of capabilities shows the silo. */
static inline bool capabilities_are_listed(enum proto_silo_status status, size_t type_count)
{
    return status == SILO_STATUS_ACTIVE && type_count > 0;
}

/* Whether a request for this one silo gets an answer. NOT_FOUND: SILO_NOT_FOUND, or NO_VERSIONS. Pure. */
QVT_MUST_CHECK qvt_status capabilities_check(qvt_slice silo_id, bool is_known, size_t type_count, qvt_error *error);

#endif
