/* Conditions on the etag of a record, as writes have them in `if_match`. */
#ifndef QVT_RULES_ETAG_H
#define QVT_RULES_ETAG_H

#include <stdbool.h>

#include "qvt/slice.h"

/* Whether a record with this etag meets the condition; an empty etag: there is no record.
 *   ""       always
 *   "A"      the etag is A
 *   "A, B"   it is one of these
 *   "*"      there is a record
 *   "!..."   what follows is not met: "!*" wants no record */
bool etag_meets(const char *condition, qvt_slice etag);

#endif
