/* What the files of a connection share. */
#ifndef QVT_RPC_NET_CONN_PRIVATE_H
#define QVT_RPC_NET_CONN_PRIVATE_H

#include "rpc/net/conn.h"

/* Stops all traffic and tells the owner, once. */
void net_conn_end(struct net_conn *conn, qvt_status status, const char *reason);

/* Makes the poll handle wait for what the connection needs now. */
void net_conn_update_poll(struct net_conn *conn);

/* The socket takes no more bytes. A client still reads what the server sent before. A server reads at most the TLS
 * alert that says why, because its answers would reach nobody. Then the connection ends. */
void net_conn_lose(struct net_conn *conn);

/* Hands bytes in clear to the session, and sends what it answers. */
void net_conn_receive(struct net_conn *conn, qvt_slice bytes);

/* Wipes bytes in clear that were handled, if they may have held a token. */
void net_conn_wipe_received(const struct net_conn *conn, void *received, size_t len);

/* Sends the bytes after those that wait, and keeps what the socket does not take. UNAVAILABLE, NO_MEMORY. */
QVT_MUST_CHECK qvt_status net_conn_send_bytes(struct net_conn *conn, qvt_slice bytes);

/* The last step of a close. */
void net_conn_close_socket(struct net_conn *conn);

/* --- conn_timeout.c --- */

/* Shuts our side of the socket and throws away what comes; net_conn_close_socket follows. False: the socket is
 * broken. */
bool net_conn_discard(struct net_conn *conn);

/* Closes the socket now. */
void net_conn_stop_discarding(struct net_conn *conn);

/* --- conn_tls.c --- */

/* Makes the TLS session, when the setup wants one. NO_MEMORY, INTERNAL. */
QVT_MUST_CHECK qvt_status net_conn_tls_init(struct net_conn *conn);

/* Client: begins the handshake. */
void net_conn_tls_start(struct net_conn *conn);

/* Bytes have come from the socket. */
void net_conn_tls_receive(struct net_conn *conn, qvt_slice bytes);

/* Encrypts the batch and sends it, or keeps what the socket does not take. */
QVT_MUST_CHECK qvt_status net_conn_tls_send(struct net_conn *conn, const struct http2_output *output);

/* Ends the TLS session, if there is one. */
void net_conn_tls_close(struct net_conn *conn);

#endif
