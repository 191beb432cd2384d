/* An address as users type it in a flag or a URL. */
#ifndef QVT_QVTCTL_CLI_HOST_PORT_H
#define QVT_QVTCTL_CLI_HOST_PORT_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/slice.h"

struct host_port {
    qvt_slice host; /* points into the text */
    uint32_t port;  /* 0: none was typed */
};

/* Reads "HOST", "HOST:PORT", "[::1]:PORT", or an IPv6 address alone. False: there is no such port. */
bool host_port_read(struct host_port *out, const char *text);

#endif
