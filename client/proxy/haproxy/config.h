/* HAProxy's configuration for one actor type, and the names in it. Names from the tracker are encoded, so that they mean
 * nothing to HAProxy. */
#ifndef QVT_CLIENT_PROXY_HAPROXY_CONFIG_H
#define QVT_CLIENT_PROXY_HAPROXY_CONFIG_H

#include <stdbool.h>
#include <stdio.h>

#include "base/buf.h"

/* The map has a server's name for each slot, or this if no silo serves the slot. */
#define HAPROXY_NO_SERVER "-"

/* The key of the map's entry that has the digest of the other entries. */
#define HAPROXY_DIGEST_KEY "1024"

/* The configuration has servers that lead back into HAProxy. Those whose names begin with the first text send a request to the
 * next silo of its route. The other one tries the map again a moment later, and the map names it for a slot that is held. */
#define HAPROXY_NEXT_SERVER "qvt:next"
#define HAPROXY_WAIT_SERVER "qvt:wait"
#define HAPROXY_OPTIONS_SERVER "qvt:options" /* a server without requests; it loads the files of the server options */

/* Behind the backend's name: the table of WebSockets and event streams. Its keys are SLOT/SERVER/CLIENT-ADDRESS:PORT. */
#define HAPROXY_STREAMS ":streams"

enum {
    HAPROXY_MAP_NAME_MAX = 80,
    HAPROXY_RING_NAME_MAX = sizeof "qvt.0123456789abcdef",
    HAPROXY_PLACE_STEP = 2048 /* the map has the silo at each place under the key slot + place * this */
};

/* All texts are borrowed. */
struct haproxy_config {
    const char *actor_type;
    const char *backend;
    const char *socket;
    const char *listen;
    /* Where requests have the actor's id. The first one that a request has counts. NULL or 0: not there. */
    const char *header;
    uint32_t path_segment;
    const char *cookie;
    const char *server_options; /* "": none */
    const char *fallback;       /* HOST:PORT, or NULL */
    bool is_grpc;
};

/* Whether the text is not empty, and has only letters, digits, `.`, `-`, `_` and the `others`. */
bool haproxy_is_plain(const char *text, const char *others);

/* Appends the text. Each byte that is not plain becomes a colon and two hex digits. Ends qvtctl if memory runs out. */
void haproxy_encode(struct buf *out, const char *text);

/* Whether the server is one of the configuration, and not that of a silo. */
bool haproxy_is_own_server(const char *name);
bool haproxy_is_next_server(const char *name);

/* The name of the backend's map. */
void haproxy_map_name(char out[HAPROXY_MAP_NAME_MAX], const char *backend);

/* The name of the ring buffer in which HAProxy logs the backend's requests. requests.h has the form of the lines. */
void haproxy_ring_name(char out[HAPROXY_RING_NAME_MAX], const char *backend);

void haproxy_config_print(FILE *out, const struct haproxy_config *config);

#endif
