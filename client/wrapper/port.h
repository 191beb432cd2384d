/* Asks whether a program listens. */
#ifndef QVT_CLIENT_WRAPPER_PORT_H
#define QVT_CLIENT_WRAPPER_PORT_H

#include <stdint.h>

enum port_state {
    PORT_CLOSED,  /* all addresses of the host refuse a TCP connection */
    PORT_UNKNOWN, /* there is no clear answer, such as when the program is too busy */
    PORT_OPEN     /* one address takes the connection at once */
};

/* The host may be in brackets. Blocks while a name is looked up. */
enum port_state port_probe(const char *host, uint32_t port);

#endif
