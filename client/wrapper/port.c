#include "client/wrapper/port.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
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

int port_resolve(struct addrinfo **out, qvt_slice host, uint32_t port)
{
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    const int bracket = host.len >= 2 && host.data[0] == '[' ? 1 : 0;
    char name[300], service[12];
    snprintf(name, sizeof name, "%.*s", (int)host.len - 2 * bracket, (const char *)host.data + bracket);
    snprintf(service, sizeof service, "%u", (unsigned)port);
    return getaddrinfo(host.len == 0 ? NULL : name, service, &wanted, out);
}

enum port_state port_probe(const char *host, uint32_t port)
{
    struct addrinfo *addresses;
    enum port_state best = PORT_CLOSED;
    if (port_resolve(&addresses, qvt_slice_text(host), port) != 0) {
        return PORT_UNKNOWN;
    }
    for (const struct addrinfo *address = addresses; address != NULL && best != PORT_OPEN; address = address->ai_next) {
        const enum port_state state = try_address(address);
        best = state > best ? state : best;
    }
    freeaddrinfo(addresses);
    return best;
}

/* A line is "NUMBER: ADDRESS:PORT ADDRESS:PORT STATE ...", in hex digits. The state 1 is ESTABLISHED. */
static void read_clients(const char *path, uint32_t port, struct port_clients *open, struct port_clients *all)
{
    char line[256], own[5], other[5], state[3];
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return;
    }
    while (fgets(line, sizeof line, file) != NULL) {
        if (sscanf(line, "%*s %*[^:]:%4s %*[^:]:%4s %2s", own, other, state) == 3 && strtoul(own, NULL, 16) == port) {
            const uint16_t client = (uint16_t)strtoul(other, NULL, 16);
            all->bits[client / 64] |= UINT64_C(1) << client % 64;
            open->bits[client / 64] |= (uint64_t)(strcmp(state, "01") == 0) << client % 64;
        }
    }
    (void)fclose(file);
}

void port_list_clients(uint32_t port, struct port_clients *open, struct port_clients *all)
{
    *open = *all = (struct port_clients){{0}};
    read_clients("/proc/net/tcp", port, open, all);
    read_clients("/proc/net/tcp6", port, open, all);
}
