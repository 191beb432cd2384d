#include "client/lib/core/plain_token.h"

#include <strings.h>

#include "base/check.h"
#include "base/environment.h"
#include "base/utf8.h"
#include "rpc/call/endpoint.h"
#include "rpc/net/address.h"

/* A name below localhost does not count, because some resolvers ask a name server for it. */
static bool is_loopback(const struct channel_endpoint *endpoint)
{
    if (endpoint->is_numeric) {
        return net_address_is_loopback(&endpoint->addresses[0].socket);
    }
    return strcasecmp(endpoint->host, "localhost") == 0;
}

qvt_status plain_token_check(const char *const *endpoints, size_t count, const char *tls_setting, qvt_error *error)
{
    bool is_allowed;
    if (environment_read_tls_off(&is_allowed) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the environment");
    }
    if (is_allowed) {
        return QVT_OK;
    }

    for (size_t i = 0; i < count; i++) {
        struct channel_endpoint endpoint;
        QVT_TRY(channel_endpoint_parse(&endpoint, endpoints[i], error));
        if (!is_loopback(&endpoint)) {
            return qvt_error_field(error, "token",
                                   "the token would go to %s without TLS: turn TLS on, as with %s, or allow plain "
                                   "text with QVT_CLIENT_TLS=false",
                                   UTF8_SHORT_TEXT(endpoint.text), tls_setting);
        }
    }
    return QVT_OK;
}
