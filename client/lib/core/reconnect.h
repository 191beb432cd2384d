/* Decides when the client leaves its tracker. Loop thread.
 *
 * One rule holds for every endpoint, because a name or a load balancer may stand for several trackers. If the tracker
 * is cut from its store, is silent, or is no tracker at all, the client reconnects, to another address if there is one.
 * Watches and heartbeats move to the new connection. The cache stays.
 *
 * Connections have numbers. A call or a stream names the one that it used, so that a late failure on an old connection
 * does not make the client leave a good one. */
#ifndef QVT_CLIENT_LIB_CORE_RECONNECT_H
#define QVT_CLIENT_LIB_CORE_RECONNECT_H

#include <stdbool.h>

#include "qvt/client.h"
#include "qvt/rpc/client.h"
#include "rules/reconnect_pace.h"

/* Starts zeroed. */
struct reconnect {
    unsigned connection; /* the number of the connection that new calls use, or wait for */
    bool is_connected;
    int64_t changed_ms; /* when the channel last changed its state or gave an address up */
    struct reconnect_pace pace;
};

void reconnect_on_channel_state(qvt_client *client, qvt_rpc_channel_state state);

/* The tracker on this connection is cut from its store, is unavailable, or is no tracker. The client leaves it, unless
 * it must wait (reconnect_wait_ms). Returns whether new calls use another connection now. */
bool reconnect_after_fault(qvt_client *client, unsigned connection);

/* No answer has come on this connection for silent_ms. The client leaves it, unless it spent most of that time
 * connecting. If it is still connecting, it tries the next address. Returns whether new calls use another connection
 * now. This ignores reconnect_wait_ms, because a lease may be shorter than that wait. */
bool reconnect_after_silence(qvt_client *client, unsigned connection, uint32_t silent_ms);

/* How long the client stays at a faulty tracker, because it has reconnected often. 0: it may leave now. */
uint32_t reconnect_wait_ms(const qvt_client *client);

/* How often the client may reconnect without a wait, if it has not done so for a while. */
size_t reconnect_burst_of(const qvt_client *client);

/* If the channel pauses between two attempts to connect, this ends the pause. */
void reconnect_end_pause(qvt_client *client);

#endif
