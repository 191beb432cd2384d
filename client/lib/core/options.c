#include "client/lib/core/options.h"

#include <stdint.h>
#include <string.h>

#include "base/minmax.h"
#include "qvt/init.h"
#include "base/defaults.h"

qvt_status options_read(void *known, size_t known_size, const void *given, const char *name, qvt_error *error)
{
    uint32_t size;
    if (given == NULL) {
        return QVT_OK;
    }
    memcpy(&size, given, sizeof size);
    if (size < sizeof size || size > 4096) {
        return qvt_error_field(error, "size", "%s.size is %u; use the _INIT of the struct", name, (unsigned)size);
    }

    /* The copy comes first, so that the refusal below can reach the on_log of these options. */
    memcpy(known, given, min_size(size, known_size));

    const unsigned char *bytes = given;
    for (size_t i = known_size; i < size; i++) {
        if (bytes[i] != 0) {
            return qvt_error_field(error, "size", "%s sets members that this library does not know", name);
        }
    }
    return QVT_OK;
}

qvt_status options_write(void *out, const void *known, size_t known_size)
{
    uint32_t size;
    memcpy(&size, out, sizeof size);
    if (size < sizeof size || size > known_size) {
        return QVT_INVALID_ARGUMENT;
    }

    memcpy(out, known, size);
    memcpy(out, &size, sizeof size);
    return QVT_OK;
}

/* --- the defaults, for callers that cannot use the _INIT macros --- */

DEFINE_INIT(qvt_activity_options, QVT_ACTIVITY_OPTIONS_INIT)
DEFINE_INIT(qvt_client_options, QVT_CLIENT_OPTIONS_INIT)
DEFINE_INIT(qvt_call_options, QVT_CALL_OPTIONS_INIT)
DEFINE_INIT(qvt_find_request, QVT_FIND_REQUEST_INIT)
DEFINE_INIT(qvt_homes_options, QVT_HOMES_OPTIONS_INIT)
DEFINE_INIT(qvt_homes_report, QVT_HOMES_REPORT_INIT)
DEFINE_INIT(qvt_life_options, QVT_LIFE_OPTIONS_INIT)
DEFINE_INIT(qvt_silo_options, QVT_SILO_OPTIONS_INIT)
DEFINE_INIT(qvt_registration, QVT_REGISTRATION_INIT)
DEFINE_INIT(qvt_watch_options, QVT_WATCH_OPTIONS_INIT)
