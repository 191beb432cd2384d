#include "rpc/call/endpoint.h"

#include <string.h>

#include "base/entropy.h"
#include "base/secrets.h"
#include "rpc/net/address.h"

/* ---- the text ---- */

static const char name_characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
static const char ipv6_characters[] = "0123456789abcdefABCDEF:.";

static bool is_made_of(const char *text, size_t len, const char *characters)
{
    return len > 0 && strspn(text, characters) >= len;
}

/* The host inside the brackets, or all that stands before the last colon. */
static bool split_host(const char *text, const char *colon, const char **host, size_t *len)
{
    size_t all = (size_t)(colon - text);
    if (text[0] == '[') {
        *host = text + 1;
        *len = all < 2 ? 0 : all - 2;
        return all > 2 && text[all - 1] == ']' && is_made_of(*host, *len, ipv6_characters);
    }

    *host = text;
    *len = all;
    return is_made_of(text, all, name_characters);
}

/* Why split_host has failed, or has found a host that is too long. Continues a sentence about the endpoint. */
static const char *explain_host(const char *text, size_t host_len)
{
    const bool has_many_colons = strchr(text, ':') != strrchr(text, ':');
    if (host_len == 0) {
        return "has no name or address before the port";
    }
    if (has_many_colons && strchr(text, '%') != NULL) {
        return "has an IPv6 zone, which endpoints do not support: give an address that needs no zone";
    }
    if (has_many_colons || text[0] == '[') {
        return "is not [IPV6-ADDRESS]:PORT, and other hosts have no colon or bracket";
    }
    return "has an invalid host name: a name is at most 253 of A-Z a-z 0-9 . _ -";
}

/* Users know the prefixes http:// and dns:/// from other gRPC programs. */
static const char *skip_scheme(const char *text, const char *scheme)
{
    return strncmp(text, scheme, strlen(scheme)) == 0 ? text + strlen(scheme) : text;
}

qvt_status channel_endpoint_parse(struct channel_endpoint *out, const char *given, qvt_error *error)
{
    if (secrets_may_have_password(given)) {
        return qvt_error_field(error, "endpoint", "an endpoint has a login in it: write HOST:PORT only");
    }

    char text[CHANNEL_ENDPOINT_MAX];
    const char *behind_dns = skip_scheme(given, "dns:///");
    const char *begin = skip_scheme(behind_dns, "http://");
    size_t text_len = strlen(begin);
    if (begin > behind_dns && text_len > 0 && begin[text_len - 1] == '/') {
        text_len--;
    }
    if (text_len >= sizeof(text)) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" is too long", given);
    }
    memcpy(text, begin, text_len);
    text[text_len] = '\0';

    const char *colon = strrchr(text, ':');
    const char *host = NULL;
    size_t host_len = 0;
    uint16_t port = 0;
    if (strstr(text, "://") != NULL) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" is a URL: write HOST:PORT only", text);
    }
    if (text[strcspn(text, " \t\r\n,\"'")] != '\0') {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" has a blank, comma or quote in it", text);
    }
    if (colon == NULL || !net_address_parse_port(colon + 1, &port) || port == 0) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" has no port from 1 to 65535: write HOST:PORT", text);
    }
    if (!split_host(text, colon, &host, &host_len) || host_len >= sizeof(out->host)) {
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" %s", text, explain_host(text, host_len));
    }

    memset(out, 0, sizeof(*out));
    out->spreads = behind_dns > given;
    memcpy(out->text, text, text_len);
    memcpy(out->host, host, host_len);
    out->port = port;
    out->is_numeric = net_address_parse(&out->addresses[0].socket, text) == QVT_OK;
    out->address_count = out->is_numeric ? 1 : 0;
    return QVT_OK;
}

/* ---- the addresses ---- */

static uint64_t last_attempt_at(const struct channel_endpoint *endpoint, const struct sockaddr_storage *address)
{
    for (size_t i = 0; i < endpoint->address_count; i++) {
        if (net_address_equal(&endpoint->addresses[i].socket, address)) {
            return endpoint->addresses[i].attempt;
        }
    }
    return 0;
}

void channel_endpoint_set_addresses(struct channel_endpoint *endpoint, const struct net_answer *answer)
{
    struct endpoint_address addresses[NET_LOOKUP_ADDRESSES_MAX];
    size_t first = 0;
    if (endpoint->spreads && answer->count > 1) {
        first = (size_t)(entropy_u64(entropy_system()) % answer->count);
    }

    for (size_t i = 0; i < answer->count; i++) {
        addresses[i].socket = answer->addresses[(first + i) % answer->count];
        addresses[i].attempt = last_attempt_at(endpoint, &addresses[i].socket);
    }

    memcpy(endpoint->addresses, addresses, answer->count * sizeof addresses[0]);
    endpoint->address_count = answer->count;
}

struct endpoint_address *channel_endpoint_next_address(struct channel_endpoint *endpoint, uint64_t attempt)
{
    struct endpoint_address *next = NULL;
    for (size_t i = 0; i < endpoint->address_count; i++) {
        struct endpoint_address *address = &endpoint->addresses[i];
        if (address->attempt <= attempt && (next == NULL || address->attempt < next->attempt)) {
            next = address;
        }
    }
    return next;
}
