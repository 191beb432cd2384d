#include "client/wrapper/identity.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "client/cli/request.h"
#include "client/wrapper/port.h"
#include "rpc/call/channel.h"

/* Docker mounts /etc/hostname from a folder that has the container's id as its name. Writes the short id, or "". */
static void read_container_id(char out[13])
{
    char line[1024];
    FILE *mounts = fopen("/proc/self/mountinfo", "re");
    out[0] = '\0';
    if (mounts == NULL) {
        return;
    }
    while (fgets(line, sizeof line, mounts) != NULL) {
        const char *id = strstr(line, " /etc/hostname ") != NULL ? line : NULL;
        while (id != NULL && (id = strstr(id, "containers/")) != NULL) {
            id += strlen("containers/");
            if (strspn(id, "0123456789abcdef") == 64) {
                snprintf(out, 13, "%.12s", id);
            }
        }
    }
    (void)fclose(mounts);
}

char *identity_find_id(struct arena *memory, uint32_t port)
{
    struct utsname host = {.nodename = ""};
    char container[13], id[sizeof host.nodename + 32];
    (void)uname(&host);
    read_container_id(container);
    const bool is_unique = container[0] == '\0' || strcmp(container, host.nodename) == 0;
    snprintf(id, sizeof id, "%s_%u%s%s", host.nodename, (unsigned)port, is_unique ? "" : "_",
             is_unique ? "" : container);
    return request_copy_text(memory, port != 0 ? id : host.nodename);
}

/* A later one is better. Many programs listen only on IPv4. */
enum route { ROUTE_NONE, ROUTE_LOOPBACK, ROUTE_IPV6, ROUTE_IPV4 };

/* A UDP socket gets its source address when it connects, and sends nothing. */
static enum route find_source(struct sockaddr_storage *source, const struct addrinfo *tracker)
{
    socklen_t size = sizeof *source;
    const int probe = socket(tracker->ai_family, SOCK_DGRAM, 0);
    if (probe < 0) {
        return ROUTE_NONE;
    }
    const bool has_route = connect(probe, tracker->ai_addr, tracker->ai_addrlen) == 0 &&
                           getsockname(probe, (struct sockaddr *)source, &size) == 0;
    (void)close(probe);
    return !has_route                        ? ROUTE_NONE
           : net_address_is_loopback(source) ? ROUTE_LOOPBACK
           : tracker->ai_family == AF_INET   ? ROUTE_IPV4
                                             : ROUTE_IPV6;
}

bool identity_find_address(char out[NET_ADDRESS_TEXT_MAX], const qvt_client_options *client)
{
    enum route best = ROUTE_NONE;
    for (size_t i = 0; i < client->endpoint_count && best != ROUTE_IPV4; i++) {
        struct channel_endpoint endpoint;
        qvt_error error;
        uint16_t port;
        struct addrinfo *trackers;
        if (channel_endpoint_parse(&endpoint, client->endpoints[i], &error) != QVT_OK ||
            !net_address_parse_port(endpoint.port, &port) ||
            port_resolve(&trackers, qvt_slice_text(endpoint.host), port) != 0) {
            continue;
        }
        for (const struct addrinfo *tracker = trackers; tracker != NULL; tracker = tracker->ai_next) {
            struct sockaddr_storage source;
            const enum route route = find_source(&source, tracker);
            if (route > best && getnameinfo((struct sockaddr *)&source, tracker->ai_addrlen, out, NET_ADDRESS_TEXT_MAX,
                                            NULL, 0, NI_NUMERICHOST) == 0) {
                best = route;
            }
        }
        freeaddrinfo(trackers);
    }
    if (best == ROUTE_LOOPBACK) {
        snprintf(out, NET_ADDRESS_TEXT_MAX, "127.0.0.1");
    }
    return best != ROUTE_NONE;
}
