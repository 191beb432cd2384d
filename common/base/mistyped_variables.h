/* Finds the environment variables whose names resemble those that a client reads (base/environment.h). */
#ifndef QVT_BASE_MISTYPED_VARIABLES_H
#define QVT_BASE_MISTYPED_VARIABLES_H

#include <stdbool.h>

#include "qvt/error.h"
#include "qvt/slice.h"

/* Finds the next variable that is set and looks like one of libqvt, but is not. Start with a cursor of 0. Other
 * variables that begin with QVT_ may be those of qvtd. The name is borrowed from the environment. */
bool mistyped_variables_next(size_t *cursor, qvt_slice *name);

/* A program that was given no endpoint calls this before it takes its default tracker. INVALID_ARGUMENT: a variable is
 * set whose name is a near miss of QVT_ENDPOINTS, so the operator has meant another tracker. */
QVT_MUST_CHECK qvt_status mistyped_variables_check_endpoints(qvt_error *error);

#endif
