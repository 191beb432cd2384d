/* The files of this folder, as the build embeds them. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_TEMPLATES_EMBEDDED_H
#define QVT_QVTCTL_PROXY_HAPROXY_TEMPLATES_EMBEDDED_H

#include <stddef.h>
#include <stdint.h>

/* All .cfg.in files, one after the other. */
extern const uint8_t haproxy_rules[];
extern const size_t haproxy_rules_len;

/* actions.lua */
extern const uint8_t haproxy_actions[];
extern const size_t haproxy_actions_len;

#endif
