/* Private to server/gateway: TLS before the HTTP daemon, which does not speak it.
 *
 * Each accepted connection completes its handshake here. The daemon gets one end of a socket pair with the first byte
 * of a request, because it keeps tens of KiB for a connection. From then on, bytes are relayed between the two
 * sockets. */
#ifndef QVT_SERVER_GATEWAY_TLS_FRONT_H
#define QVT_SERVER_GATEWAY_TLS_FRONT_H

#include <sys/socket.h>

#include "base/list.h"
#include "base/log.h"
#include "rpc/net/tls_session.h"

struct gateway;

/* What all connections over TLS share. Read the counters only. */
struct tls_front {
    uint64_t handshakes_done;
    uint64_t handshakes_failed;
    uint64_t unused_closed;
    struct list relays; /* one for each connection */
    size_t relay_count;
    struct list unused; /* relays that have not had a byte of a request; the oldest comes first */
    size_t unused_count;
    struct log_pace failed; /* handshakes that failed */
    struct log_pace closed; /* connections that were closed for being unused */
    char bytes[TLS_RECORD_BYTES];
    char plain[TLS_RECORD_BYTES];
};

void tls_front_init(struct tls_front *front);

/* Takes the accepted socket. Its relay is one of gateway->open_parts until it is gone. */
void tls_front_accept(struct gateway *gateway, int fd, const struct sockaddr_storage *peer);

/* Whether a connection still holds bytes of an answer, because its client is slow. */
bool tls_front_has_answers(const struct tls_front *front);

/* The socket of the client with this address; -1: it is closed. O(connections). */
int tls_front_client_socket(const struct tls_front *front, const struct sockaddr *peer);

/* Whether the client with this address has closed its connection. O(connections). */
bool tls_front_has_client_gone(const struct tls_front *front, const struct sockaddr *peer);

/* After the daemon has ended: lets each connection go when its client has taken what the daemon sent, or after some
 * seconds. */
void tls_front_finish(struct tls_front *front);

#endif
