/* The files that belong to HAProxy's configuration. If a function returns false, it has reported the failure. */
#ifndef QVT_CLIENT_QVTCTL_PROXY_HAPROXY_FILES_H
#define QVT_CLIENT_QVTCTL_PROXY_HAPROXY_FILES_H

#include "client/qvtctl/proxy/haproxy/config.h"

/* Prints the configuration, with the lines of --include. */
bool files_print_config(FILE *out, const struct haproxy_config *config);

/* Writes the two files that the configuration names: an empty map, and the Lua action that lets a request wait. */
bool files_write(const struct haproxy_config *config);

#endif
