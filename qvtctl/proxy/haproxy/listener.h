/* Turns --listen into the addresses of HAProxy's `bind` line. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_LISTENER_H
#define QVT_QVTCTL_PROXY_HAPROXY_LISTENER_H

#include "qvtctl/proxy/haproxy/config.h"

enum { LISTENER_TEXT_SIZE = 2 * HAPROXY_NAME_MAX + sizeof "0.0.0.0:, v6only" };

/* If [::]:PORT would take IPv4 too, IPv4 gets a socket of its own. With a single socket, the client 192.0.2.1 would be
 * ::ffff:192.0.2.1 in X-Forwarded-For, in the log and as an id. If this machine's kernel has no IPv6, only the socket
 * for IPv4 is left. Any other address stays as it is. */
void listener_format_addresses(const struct haproxy_config *config, char out[LISTENER_TEXT_SIZE]);

#endif
