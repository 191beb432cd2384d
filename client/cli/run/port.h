/* Asks whether a program listens. */
#ifndef QVT_CLIENT_CLI_RUN_PORT_H
#define QVT_CLIENT_CLI_RUN_PORT_H

#include <stdbool.h>
#include <stdint.h>

/* Whether an address of the host takes a TCP connection at once. The host may be in brackets. Blocks while a name is looked up. */
bool port_is_open(const char *host, uint32_t port);

#endif
