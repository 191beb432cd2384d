#include "rules/error_field.h"

#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "qvt/slice.h"

void error_field_show(qvt_error *error)
{
    char message[QVT_ERROR_MESSAGE_MAX];
    if (error->field[0] == '\0' || strstr(error->message, error->field) != NULL) {
        return;
    }

    int len = snprintf(message, sizeof message, "%s: ", error->field);
    utf8_show(qvt_slice_text(error->message), UTF8_ONE_LINE, message + len, sizeof message - (size_t)len);
    memcpy(error->message, message, sizeof message);
}
