/* Asks whether a program listens. */
#ifndef QVT_CLIENT_WRAPPER_PORT_H
#define QVT_CLIENT_WRAPPER_PORT_H

#include <stdint.h>

enum port_state {
    PORT_CLOSED,  /* all addresses of the host refuse a TCP connection */
    PORT_UNKNOWN, /* such as when the program is too busy to take it */
    PORT_OPEN     /* one of them takes it at once */
};

/* The host may be in brackets. Blocks while a name is looked up. */
enum port_state port_probe(const char *host, uint32_t port);

#endif
