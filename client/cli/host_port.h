/* An address with a port, as people type it: "HOST:PORT". */
#ifndef QVT_CLIENT_CLI_HOST_PORT_H
#define QVT_CLIENT_CLI_HOST_PORT_H

#include "client/cli/command.h"
#include "protobuf-c/quark/version/v1/silo.pb-c.h"
#include "qvt/slice.h"

struct host_port {
    qvt_slice host;
    uint32_t port; /* 0: none was typed */
};

/* "HOST", "HOST:PORT", "[::1]:PORT", or an IPv6 address alone. False: there is no such port. */
bool host_port_read(struct host_port *out, const char *text);

/* Moves the port that was typed in the address of the request's silo to its port. Otherwise a fault was reported. */
enum exit_code host_port_split(const struct invocation *invocation, const Quark__Version__V1__SiloInfo *silo);

#endif
