/* Errors as people read them: the message alone says which field is at fault. */
#ifndef QVT_RULES_ERROR_FIELD_H
#define QVT_RULES_ERROR_FIELD_H

#include "qvt/error.h"

/* Puts the field at fault in front of the message, unless the message mentions it. */
void error_field_show(qvt_error *error);

#endif
