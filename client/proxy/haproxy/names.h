/* The names in HAProxy's configuration. Names from the tracker are encoded, so that they mean nothing to HAProxy. */
#ifndef QVT_CLIENT_PROXY_HAPROXY_NAMES_H
#define QVT_CLIENT_PROXY_HAPROXY_NAMES_H

#include <stdbool.h>

#include "base/buf.h"

/* The map has a server's name for each slot, or one of these two words: no silo serves the slot, or the slot is held. */
#define HAPROXY_NO_SERVER "-"
#define HAPROXY_WAIT "qvt:wait"

/* These are the map's further keys. A later place of a slot has one + for each place before it, as in 113++. */
#define HAPROXY_DIGEST_KEY "1024" /* has the digest of the other entries */
#define HAPROXY_READY_KEY "ready" /* exists if some slot has a server */
#define HAPROXY_HOMES_KEY "homes" /* exists if the type has homes */
#define HAPROXY_READS "/reads"    /* behind a held slot: has the server for GET and HEAD */

/* With pins, a server's name has the pin for its new users, and a TAG has its server. So has BUILD/TAG, also if the pin holds only
 * within the build. */
#define HAPROXY_BUILD "/build"    /* behind a server's name: has its BUILD */
#define HAPROXY_TESTERS "tester/" /* before a token: is like a slot. Alone: exists if the proxy knows the rollouts */

/* What the log says of a request's user. For a pin that holds, it has the pin's rollout instead. */
#define HAPROXY_USER_TESTER "tester"
#define HAPROXY_USER_NEW "new"       /* the answer has the user's first pin */
#define HAPROXY_USER_BROKEN "broken" /* the request's pin did not hold */
#define HAPROXY_USER_ISSUED "issued" /* without pins: the silo has answered with a new id */

/* Behind the name of the variable: a second variable, which has the words `cookie` and `header` for pins, and `rooms`. */
#define HAPROXY_AFFINITY "_AFFINITY"

/* The servers of the configuration. */
#define HAPROXY_NEXT_SERVER "qvt:next"       /* with a number; leads back into HAProxy, for another try */
#define HAPROXY_OPTIONS_SERVER "qvt:options" /* gets no requests; it loads the files of the server options */
#define HAPROXY_RESCUE_SERVER "qvt:rescue"   /* the fallback, for the time in which nobody fills the map */

/* The other sections have these texts behind the backend's name. */
#define HAPROXY_IN ":in"
#define HAPROXY_AGAIN ":again"
#define HAPROXY_PROBES ":probes"
#define HAPROXY_STREAMS ":streams" /* its table has the keys SLOT/SERVER/CLIENT:PORT/REQUEST-NUMBER[/room[USER]] */

/* Short names for the things that belong to one backend. */
struct haproxy_names {
    char file[64];                            /* its files have this name, with .map and .lua */
    char ring[sizeof "qvt.0123456789abcdef"]; /* the ring buffer with the log of its requests */
    char variable[sizeof "QVT_01234567"];     /* the environment variable with FALLBACK;SERVER-OPTIONS */
    char earlier_map[80];                     /* its map, in a configuration of 0.3.0 or earlier */
};

struct haproxy_names haproxy_names_of(const char *backend);

uint64_t haproxy_hash(const char *seed, const char *text);

/* Whether the text is not empty, and has only letters, digits, `.`, `-`, `_` and the `others`. */
bool haproxy_is_plain(const char *text, const char *others);

/* Appends the text. Each byte that is not plain becomes a colon and two hex digits. Ends qvtctl if memory runs out. */
void haproxy_encode(struct buf *out, const char *text);

/* Whether the server is one of the configuration, and not one that qvtctl has added. */
bool haproxy_is_own_server(const char *name);
bool haproxy_is_next_server(const char *name);

#endif
