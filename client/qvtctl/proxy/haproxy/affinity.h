/* Prints the rules of HAProxy's backend that keep a user with a silo: ids, slots, pins and cookies. */
#ifndef QVT_CLIENT_QVTCTL_PROXY_HAPROXY_AFFINITY_H
#define QVT_CLIENT_QVTCTL_PROXY_HAPROXY_AFFINITY_H

#include "client/qvtctl/proxy/haproxy/config.h"

/* `map` is the converter that looks into the map, without its closing parenthesis. It must stand in single quotes. */

/* These rules set txn.qvt_slot. They also set txn.qvt_room if the id is in the path or the query. */
void affinity_print_slot_rules(FILE *out, const struct haproxy_config *config);

/* These rules replace txn.qvt_server for testers and pinned users. */
void affinity_print_server_rules(FILE *out, const struct haproxy_config *config, const char *map);

void affinity_print_answer_rules(FILE *out, const struct haproxy_config *config, const char *map);

#endif
