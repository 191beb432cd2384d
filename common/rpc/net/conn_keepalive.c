#include "rpc/net/conn_private.h"

static uint64_t sooner(uint64_t left_ms, uint64_t right_ms)
{
    return left_ms < right_ms ? left_ms : right_ms;
}

uint64_t net_conn_keepalive(struct net_conn *conn, uint64_t now_ms, uint32_t silence_ms, uint32_t timeout_ms,
                            bool may_ask)
{
    if (!net_conn_is_read(conn)) {
        return silence_ms;
    }
    uint64_t heard_ms = conn->read_at_ms > conn->reading_ms ? conn->read_at_ms : conn->reading_ms;
    if (heard_ms >= conn->asked_ms) {
        conn->asked_ms = 0;
    }
    if (conn->asked_ms != 0) {
        uint64_t waited_ms = now_ms > conn->asked_ms ? now_ms - conn->asked_ms : 0;
        return waited_ms < timeout_ms ? sooner(timeout_ms - waited_ms, silence_ms) : 0;
    }
    uint64_t silent_ms = now_ms > heard_ms ? now_ms - heard_ms : 0;
    if (silent_ms < silence_ms) {
        return silence_ms - silent_ms;
    }
    /* Without memory for the PING, the next look tries again. */
    if (may_ask && http2_session_ping(conn->session) == QVT_OK) {
        conn->asked_ms =
            net_timer_loop_ms(conn->setup->loop->uv); /* the clock of read_at_ms, which may be a little behind */
        return sooner(timeout_ms, silence_ms);
    }
    return silence_ms;
}
