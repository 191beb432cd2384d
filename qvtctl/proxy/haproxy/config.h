/* HAProxy's configuration for one actor type. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_CONFIG_H
#define QVT_QVTCTL_PROXY_HAPROXY_CONFIG_H

#include <stdio.h>

#include "qvtctl/proxy/haproxy/names.h"
#include "google/protobuf/duration.pb-c.h"

enum { HAPROXY_NAME_MAX = 256, HAPROXY_OPTIONS_MAX = 1000 };

/* The defaults of the timeouts. They are macros, so that the help can quote them. */
#define HAPROXY_HEADER_TIMEOUT_S 10
#define HAPROXY_CONNECT_TIMEOUT_S 3
#define HAPROXY_IDLE_TIMEOUT_S 60
#define HAPROXY_GRPC_IDLE_TIMEOUT_H 1 /* gRPC streams may be quiet for long */

/* HAProxy waits at most so long for a request's body, before it passes the request on. */
enum { HAPROXY_UPLOAD_WAIT_MS = 100 };

/* The Unix socket of the second frontend, as two descriptors that each process of HAProxy inherits. 0: HAProxy makes
 * the socket. */
struct haproxy_retry_socket {
    int listener;
    int file;
};

/* The flags of `route haproxy` that shape the configuration. Everything is borrowed. */
struct haproxy_config {
    const char *actor_type;
    const char *backend;
    const char *socket;
    const char *folder; /* has the files of files.h */
    struct haproxy_retry_socket retry_socket;
    const char *listen;
    const char *check_host;
    const char *server_options; /* may be empty */
    protobuf_c_boolean is_grpc;
    protobuf_c_boolean is_run; /* qvtctl runs this HAProxy */
    protobuf_c_boolean has_pins;
    bool pins_by_cookie; /* the proxy sets a cookie of its own for the pin */
    bool pins_by_header; /* the pin is a prefix of the id in `header` */

    /* The other members are NULL or 0 if their flag was not given. The first five say where requests have the actor's
     * id. */
    const char *header;
    uint32_t path_segment;
    const char *query;
    const char *cookie;
    protobuf_c_boolean by_client_address;
    const char *pin_cookie;
    const char *cookie_attributes;
    const char *check_path;
    char *fallback;
    char *listen_options;
    const char *status_listen;
    const char *access_log;
    const char *include;
    uint32_t max_connections;
    Google__Protobuf__Duration *connect_timeout, *client_timeout, *server_timeout, *header_timeout;
};

/* Sets has_pins, pins_by_cookie and pins_by_header from the flags. Call it before `header` gets its default. */
void haproxy_config_choose_pin_carriers(struct haproxy_config *config);

/* An id in the path or the query names a room: something whose users must all be on one silo. */
static inline bool haproxy_config_has_rooms(const struct haproxy_config *config)
{
    return config->path_segment > 0 || config->query != NULL;
}

/* If somebody else runs HAProxy, it may start while no qvtctl fills the map. A server for the fallback then answers. */
static inline bool haproxy_config_has_rescue_server(const struct haproxy_config *config)
{
    return config->fallback != NULL && !config->is_run;
}

/* Whether --listen-options has this word. */
bool haproxy_config_has_listen_option(const struct haproxy_config *config, const char *option);

/* Whether --listen-options has the word `ssl`. */
bool haproxy_config_listens_with_tls(const struct haproxy_config *config);

/* own_lines go to the end of the frontend. From a line `global` on, they go before it. */
void haproxy_config_print(FILE *out, const struct haproxy_config *config, qvt_slice own_lines);

#endif
