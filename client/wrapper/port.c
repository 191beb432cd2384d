#include "client/wrapper/port.h"

#include <errno.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

/* The address is that of this machine, so an answer comes at once or never. On Linux, SO_SNDTIMEO limits connect too. */
static enum port_state try_address(const struct addrinfo *address)
{
    const struct timeval timeout = {.tv_usec = 200000};
    const int probe = socket(address->ai_family, SOCK_STREAM, 0);
    if (probe < 0) {
        return PORT_UNKNOWN;
    }
    const bool is_open = setsockopt(probe, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
                         connect(probe, address->ai_addr, address->ai_addrlen) == 0;
    const enum port_state state = is_open ? PORT_OPEN : errno == ECONNREFUSED ? PORT_CLOSED : PORT_UNKNOWN;
    (void)close(probe);
    return state;
}

enum port_state port_probe(const char *host, uint32_t port)
{
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *addresses;
    char name[300], service[12];
    enum port_state best = PORT_CLOSED;
    host += host[0] == '[' ? 1 : 0;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(host, "]"), host);
    snprintf(service, sizeof service, "%u", (unsigned)port);
    if (getaddrinfo(name, service, &wanted, &addresses) != 0) {
        return PORT_UNKNOWN;
    }
    for (const struct addrinfo *address = addresses; address != NULL && best != PORT_OPEN; address = address->ai_next) {
        const enum port_state state = try_address(address);
        best = state > best ? state : best;
    }
    freeaddrinfo(addresses);
    return best;
}
