/* Private to server/gateway: takes requests from libmicrohttpd, which calls these functions with the gateway as
 * data. */
#ifndef QVT_SERVER_GATEWAY_INTAKE_H
#define QVT_SERVER_GATEWAY_INTAKE_H

#include "server/gateway/request.h"

/* The daemon's memory for each connection. It must hold the first line, the parameters and the headers of a request,
 * and the headers of the answer. */
enum { INTAKE_HEAD_MEMORY = 32 * 1024 };

/* Makes the socket context of a new connection, and takes the names, which may be NULL. NULL: there is no memory, so the
 * connection is closed at its first request. */
struct connection_state *intake_open_connection(qvt_rpc_peer_names *peer_names);

/* NULL is fine. */
void intake_close_connection(struct connection_state *state);

/* The first line of a request has come. Makes the struct request, which is the context of the other two. */
void *intake_on_target(void *data, const char *target, struct MHD_Connection *connection);

/* The headers have come, or a piece of the body, or its end; or the connection was resumed because the answer is
 * there. */
enum MHD_Result intake_on_request(void *data, struct MHD_Connection *connection, const char *url, const char *method,
                                  const char *version, const char *upload, size_t *upload_len, void **context);

/* Serves a request that waited in gateway->large_requests. */
void intake_on_turn(struct work_item *item);

/* The answer is sent, or the client has left. */
void intake_on_completed(void *data, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode code);

#endif
