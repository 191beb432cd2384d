#include "qvtctl/wrapper/identity.h"

#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "qvtctl/cli/request.h"
#include "rpc/call/endpoint.h"

/* Docker mounts /etc/hostname from a folder that has the container's id as its name. */
void identity_find_container(char out[CONTAINER_SHORT_ID_SIZE])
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
                snprintf(out, CONTAINER_SHORT_ID_SIZE, "%.12s", id);
            }
        }
    }
    (void)fclose(mounts);
}

char *identity_find_id(struct arena *memory, uint32_t port)
{
    struct utsname host = {.nodename = ""};
    char container[CONTAINER_SHORT_ID_SIZE], id[sizeof host.nodename + 32];
    (void)uname(&host);
    identity_find_container(container);

    const bool is_unique = container[0] == '\0' || strcmp(container, host.nodename) == 0;
    snprintf(id, sizeof id, "%s_%u%s%s", host.nodename, (unsigned)port, is_unique ? "" : "_",
             is_unique ? "" : container);
    return request_copy_text(memory, port != 0 ? id : host.nodename);
}

/* The kinds of route, worst first. Many programs listen only on IPv4. */
enum route { ROUTE_NONE, ROUTE_LOOPBACK, ROUTE_IPV6, ROUTE_IPV4 };

/* A UDP socket gets its source address when it connects, and sends nothing. */
static enum route find_source(struct sockaddr_storage *source, const struct sockaddr_storage *tracker)
{
    socklen_t size = sizeof *source;
    const int probe = socket(tracker->ss_family, SOCK_DGRAM, 0);
    if (probe < 0) {
        return ROUTE_NONE;
    }

    const bool has_route = connect(probe, (const struct sockaddr *)tracker, sizeof *tracker) == 0 &&
                           getsockname(probe, (struct sockaddr *)source, &size) == 0;
    (void)close(probe);

    if (!has_route) {
        return ROUTE_NONE;
    }
    if (net_address_is_loopback(source)) {
        return ROUTE_LOOPBACK;
    }
    return tracker->ss_family == AF_INET ? ROUTE_IPV4 : ROUTE_IPV6;
}

bool identity_find_address(char out[NET_ADDRESS_TEXT_MAX], const qvt_client_options *client)
{
    enum route best = ROUTE_NONE;
    bool lacks_answer = false;

    for (size_t i = 0; i < client->endpoint_count && best != ROUTE_IPV4; i++) {
        struct channel_endpoint endpoint;
        struct net_answer trackers;
        if (channel_endpoint_parse(&endpoint, client->endpoints[i], NULL) != QVT_OK) {
            continue;
        }

        net_lookup_briefly(&trackers, endpoint.host, endpoint.port);
        lacks_answer |= net_answer_is_missing(&trackers);
        for (size_t j = 0; j < trackers.count; j++) {
            struct sockaddr_storage source;
            const enum route route = find_source(&source, &trackers.addresses[j]);
            if (route > best && uv_ip_name((struct sockaddr *)&source, out, NET_ADDRESS_TEXT_MAX) == 0) {
                best = route;
            }
        }
    }

    if (best == ROUTE_LOOPBACK) {
        /* A name without an answer may be on another machine. Proxies there could not reach a loopback address. */
        snprintf(out, NET_ADDRESS_TEXT_MAX, "127.0.0.1");
        return !lacks_answer;
    }
    return best != ROUTE_NONE;
}
