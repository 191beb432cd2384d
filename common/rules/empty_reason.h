/* Says in words why a find gets no silo. */
#ifndef QVT_RULES_EMPTY_REASON_H
#define QVT_RULES_EMPTY_REASON_H

#include "quark/version/v1/version_tracker.fields.h"

/* Returns a static clause, such as "no silo has the type". A reason of a newer tracker gets a general one. */
const char *empty_reason_describe(enum proto_empty_reason reason);

#endif
