#include "rpc/net/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool net_address_parse_port(const char *text, uint16_t *out)
{
    size_t len = strlen(text);
    if (len == 0 || len > 5 || strspn(text, "0123456789") != len) {
        return false;
    }
    unsigned long port = strtoul(text, NULL, 10);
    *out = (uint16_t)port;
    return port <= UINT16_MAX;
}

static bool parse_host4(const char *host, uint16_t port, struct sockaddr_storage *out)
{
    struct sockaddr_in *address = (struct sockaddr_in *)out;
    address->sin_family = AF_INET;
    address->sin_port = htons(port);
    return inet_pton(AF_INET, host, &address->sin_addr) == 1;
}

static bool parse_host6(char *host, size_t len, uint16_t port, struct sockaddr_storage *out)
{
    struct sockaddr_in6 *address = (struct sockaddr_in6 *)out;
    if (len < 2 || host[0] != '[' || host[len - 1] != ']') {
        return false;
    }
    host[len - 1] = '\0';
    address->sin6_family = AF_INET6;
    address->sin6_port = htons(port);
    return inet_pton(AF_INET6, host + 1, &address->sin6_addr) == 1;
}

qvt_status net_address_parse(struct sockaddr_storage *out, const char *text)
{
    char host[NET_ADDRESS_TEXT_MAX];
    uint16_t port = 0;
    const char *colon = strrchr(text, ':');
    size_t len = colon == NULL ? 0 : (size_t)(colon - text);
    if (colon == NULL || len >= sizeof(host) || !net_address_parse_port(colon + 1, &port)) {
        return QVT_INVALID_ARGUMENT;
    }

    memcpy(host, text, len);
    host[len] = '\0';
    memset(out, 0, sizeof(*out));

    bool parsed;
    if (host[0] == '[') {
        parsed = parse_host6(host, len, port, out);
    } else {
        parsed = parse_host4(host, port, out);
    }
    return parsed ? QVT_OK : QVT_INVALID_ARGUMENT;
}

void net_address_format(char out[NET_ADDRESS_TEXT_MAX], const struct sockaddr_storage *address)
{
    char host[INET6_ADDRSTRLEN] = "";
    out[0] = '\0';
    if (address->ss_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
        inet_ntop(AF_INET, &v4->sin_addr, host, sizeof(host));
        snprintf(out, NET_ADDRESS_TEXT_MAX, "%s:%u", host, (unsigned)ntohs(v4->sin_port));
    } else if (address->ss_family == AF_INET6) {
        const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
        inet_ntop(AF_INET6, &v6->sin6_addr, host, sizeof(host));
        snprintf(out, NET_ADDRESS_TEXT_MAX, "[%s]:%u", host, (unsigned)ntohs(v6->sin6_port));
    }
}

bool net_address_equal(const struct sockaddr_storage *one, const struct sockaddr_storage *other)
{
    char one_text[NET_ADDRESS_TEXT_MAX];
    char other_text[NET_ADDRESS_TEXT_MAX];
    net_address_format(one_text, one);
    net_address_format(other_text, other);
    return strcmp(one_text, other_text) == 0;
}

bool net_address_is_loopback(const struct sockaddr_storage *address)
{
    enum { LOOPBACK_NET = 127, FIRST_OF_IPV4 = 12 };
    if (address->ss_family == AF_INET) {
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == LOOPBACK_NET;
    }
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)address)->sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(v6) || (IN6_IS_ADDR_V4MAPPED(v6) && v6->s6_addr[FIRST_OF_IPV4] == LOOPBACK_NET);
}
