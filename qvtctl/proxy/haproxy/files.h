/* The files that belong to HAProxy's configuration. If a function returns false, it has reported the failure. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_FILES_H
#define QVT_QVTCTL_PROXY_HAPROXY_FILES_H

#include "qvtctl/proxy/haproxy/config.h"

/* Reads the lines of --include, if that is given, into an empty buffer. Deinit the buffer even after a failure. */
bool files_read_include(struct buf *lines, const struct haproxy_config *config);

/* Prints the configuration, with these lines. */
bool files_print_config(FILE *out, const struct haproxy_config *config);

/* Writes the two files that the configuration names: an empty map, and the Lua actions. */
bool files_write(const struct haproxy_config *config);

#endif
