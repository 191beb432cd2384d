#include "rules/capabilities.h"

#include "rules/incarnation.h"

qvt_status capabilities_check(qvt_slice silo_id, bool is_known, size_t type_count, qvt_error *error)
{
    if (!is_known) {
        return incarnation_refuse_unknown(silo_id, error);
    }
    if (type_count == 0) {
        return qvt_error_set(error, QVT_NOT_FOUND, "NO_VERSIONS", "silo \"%.*s\" has no versions", (int)silo_id.len,
                             (const char *)silo_id.data);
    }
    return QVT_OK;
}
