/* HAProxy's configuration for one actor type, and the names in it. Names from the tracker are encoded, so that they mean
 * nothing to HAProxy. */
#ifndef QVT_CLIENT_CLI_HAPROXY_CONFIG_H
#define QVT_CLIENT_CLI_HAPROXY_CONFIG_H

#include <stdbool.h>
#include <stdio.h>

#include "base/buf.h"

/* The map has a server's name for each slot, or this if no silo serves the slot. */
#define HAPROXY_NO_SERVER "-"

/* The key of the map's entry that has the digest of the other entries. */
#define HAPROXY_DIGEST_KEY "1024"

enum { HAPROXY_MAP_NAME_MAX = 80 };

/* Everything borrowed. */
struct haproxy_config {
    const char *actor_type;
    const char *backend;
    const char *socket;
    const char *listen;
    /* Where requests have the actor's id. The first one that a request has counts. NULL or 0: not there. */
    const char *header;
    uint32_t path_segment;
    const char *cookie;
    bool is_grpc;
};

/* Whether the text is not empty, and has only letters, digits, `.`, `-`, `_` and the `others`. */
bool haproxy_is_plain(const char *text, const char *others);

/* Appends the text. Each byte that is not plain becomes the mark and two hex digits. Ends qvtctl if memory runs out. */
void haproxy_encode(struct buf *out, const char *text, char mark);

/* The name of the backend's map. */
void haproxy_map_name(char out[HAPROXY_MAP_NAME_MAX], const char *backend);

void haproxy_config_print(FILE *out, const struct haproxy_config *config);

#endif
