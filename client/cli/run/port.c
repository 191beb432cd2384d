#include "client/cli/run/port.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

/* The address is that of this machine, so an answer comes at once or never. On Linux, SO_SNDTIMEO limits connect too. */
static bool connects(const struct addrinfo *address)
{
    const struct timeval timeout = {.tv_usec = 200000};
    const int probe = socket(address->ai_family, SOCK_STREAM, 0);
    if (probe < 0) {
        return false;
    }
    const bool is_open = setsockopt(probe, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
                         connect(probe, address->ai_addr, address->ai_addrlen) == 0;
    (void)close(probe);
    return is_open;
}

bool port_is_open(const char *host, uint32_t port)
{
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *addresses;
    char name[300], service[12];
    bool is_open = false;
    host += host[0] == '[' ? 1 : 0;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(host, "]"), host);
    snprintf(service, sizeof service, "%u", (unsigned)port);
    if (getaddrinfo(name, service, &wanted, &addresses) != 0) {
        return false;
    }
    for (const struct addrinfo *address = addresses; address != NULL && !is_open; address = address->ai_next) {
        is_open = connects(address);
    }
    freeaddrinfo(addresses);
    return is_open;
}
