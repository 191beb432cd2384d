#include "server/store/redis/credentials.h"

#include <stdlib.h>

#include "rpc/net/tls_credentials.h"

struct redis_tls {
    qvt_rpc_tls *made;
};

qvt_status redis_tls_new(struct redis_tls **out, const qvt_rpc_tls_client_options *options, qvt_error *error)
{
    struct redis_tls *tls = calloc(1, sizeof *tls);
    if (tls == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }

    qvt_status status = qvt_rpc_tls_new_client(&tls->made, options, error);
    if (status != QVT_OK) {
        free(tls);
        return status;
    }

    *out = tls;
    return QVT_OK;
}

qvt_rpc_tls *redis_tls_get(struct redis_tls *tls, const struct log *log)
{
    tls_credentials_renew(&tls->made, log);
    return tls->made;
}

void redis_tls_free(struct redis_tls *tls)
{
    if (tls != NULL) {
        qvt_rpc_tls_unref(tls->made);
        free(tls);
    }
}
