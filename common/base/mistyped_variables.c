#include "base/mistyped_variables.h"

#include <string.h>

#include "base/environment.h"
#include "base/typos.h"
#include "base/utf8.h"

extern char **environ;

bool mistyped_variables_next(size_t *cursor, qvt_slice *name)
{
    static const char *const beginnings[] = {"QVT_END", "QVT_TOK", "QVT_CLI", "QVT_CLU"};
    while (environ != NULL && environ[*cursor] != NULL) {
        const char *variable = environ[(*cursor)++];
        *name = qvt_slice_make(variable, strcspn(variable, "="));
        const bool is_read = environment_is_variable(*name);

        for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++) {
            if (qvt_slice_starts_with(*name, qvt_slice_text(beginnings[i])) && !is_read &&
                !environment_is_service_link(variable)) {
                return true;
            }
        }
    }
    return false;
}

qvt_status mistyped_variables_check_endpoints(qvt_error *error)
{
    for (char **variable = environ; variable != NULL && *variable != NULL; variable++) {
        const qvt_slice name = qvt_slice_make(*variable, strcspn(*variable, "="));
        if (!environment_is_variable(name) && typos_is_near_miss(name, ENVIRONMENT_ENDPOINTS)) {
            return qvt_error_field(
                error, "endpoints",
                "%s is set, but QVT_ENDPOINTS names no tracker: rename the variable to QVT_ENDPOINTS, or unset it",
                UTF8_SHORT(name));
        }
    }
    return QVT_OK;
}
