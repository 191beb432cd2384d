#include "rpc/call/channel.h"

#include <netdb.h>
#include <stdbool.h>
#include <string.h>

#include "base/entropy.h"
#include "rpc/net/address.h"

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

/* Other programs want http:// in front, and gRPC's own dns:/// */
static const char *skip_scheme(const char *text, const char *scheme)
{
    return strncmp(text, scheme, strlen(scheme)) == 0 ? text + strlen(scheme) : text;
}

qvt_status channel_endpoint_parse(struct channel_endpoint *out, const char *given, qvt_error *error)
{
    char text[CHANNEL_ENDPOINT_MAX];
    const char *behind_dns = skip_scheme(given, "dns:///");
    const char *begin = skip_scheme(behind_dns, "http://");
    size_t text_len = strlen(begin);
    text_len -= begin > behind_dns && text_len > 0 && begin[text_len - 1] == '/' ? 1 : 0;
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
        return qvt_error_field(error, "endpoint", "endpoint \"%s\" has no name or address before the port", text);
    }
    memset(out, 0, sizeof(*out));
    out->spreads = behind_dns > given;
    memcpy(out->text, text, text_len);
    memcpy(out->host, host, host_len);
    memcpy(out->port, colon + 1, strlen(colon + 1));
    return QVT_OK;
}

/* Many silos have one name for all trackers. Each begins with another address. */
static void spread(struct channel_round *round)
{
    struct sockaddr_storage before[CHANNEL_ADDRESSES_MAX];
    size_t first = (size_t)(entropy_u64(entropy_system()) % round->address_count);
    memcpy(before, round->addresses, sizeof(before));
    for (size_t i = 0; i < round->address_count; i++) {
        round->addresses[i] = before[(first + i) % round->address_count];
    }
}

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    qvt_rpc_channel *channel = request->data;
    struct channel_round *round = &channel->round;
    bool stale = channel->is_resolve_stale;
    channel->is_resolving = false;
    channel->is_resolve_stale = false;
    if (!stale && status != 0) {
        channel_attempt_failed(channel, uv_strerror(status));
    } else {
        for (const struct addrinfo *each = stale ? NULL : found;
             each != NULL && round->address_count < CHANNEL_ADDRESSES_MAX; each = each->ai_next) {
            memcpy(&round->addresses[round->address_count++], each->ai_addr, each->ai_addrlen);
        }
        if (round->address_count > 1 && channel->endpoints[channel->endpoint].spreads) {
            spread(round);
        }
        channel_step_soon(channel);
    }
    uv_freeaddrinfo(found);
}

/* While an abandoned lookup is under way, its end repeats the step. */
void channel_resolve(qvt_rpc_channel *channel)
{
    const struct channel_endpoint *endpoint = &channel->endpoints[channel->endpoint];
    if (net_address_parse(&channel->round.addresses[0], endpoint->text) == QVT_OK) {
        channel->round.address_count = 1;
        channel_step_soon(channel);
        return;
    }
    if (channel->is_resolving) {
        channel->round.resolved = false;
        return;
    }
    struct addrinfo hints;
    memset(&hints, 0, sizeof(hints));
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    channel->resolving.data = channel;
    int result =
        uv_getaddrinfo(channel->runtime->uv, &channel->resolving, on_resolved, endpoint->host, endpoint->port, &hints);
    if (result != 0) {
        channel_attempt_failed(channel, uv_strerror(result));
        return;
    }
    channel->is_resolving = true;
}
