/* How long a connection waits for its peer: for the answer to a PING, and for the peer to receive the last bytes. */
#include <errno.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/minmax.h"
#include "rpc/net/conn_private.h"

/* ---- keepalive ---- */

uint64_t net_conn_keepalive(struct net_conn *conn, uint64_t now_ms, uint32_t silence_ms, uint32_t timeout_ms,
                            bool may_ask)
{
    if (!net_conn_is_read(conn)) {
        return silence_ms;
    }

    uint64_t silent_since_ms = max_u64(conn->read_at_ms, conn->reading_ms);
    if (silent_since_ms >= conn->ping_sent_ms) {
        conn->ping_sent_ms = 0;
    }
    if (conn->ping_sent_ms != 0) {
        uint64_t waited_ms = now_ms > conn->ping_sent_ms ? now_ms - conn->ping_sent_ms : 0;
        return waited_ms < timeout_ms ? min_u64(timeout_ms - waited_ms, silence_ms) : 0;
    }

    uint64_t silent_ms = now_ms > silent_since_ms ? now_ms - silent_since_ms : 0;
    if (silent_ms < silence_ms) {
        return silence_ms - silent_ms;
    }

    /* Without memory for the PING, the next call tries again. */
    if (may_ask && http2_session_ping(conn->session) == QVT_OK) {
        /* This is the clock of read_at_ms, which may be a little behind now_ms. */
        conn->ping_sent_ms = net_timer_loop_ms(conn->setup->loop->uv);
        return min_u64(timeout_ms, silence_ms);
    }
    return silence_ms;
}

/* ---- the end of a connection ---- */

/* If a socket is closed while bytes of the peer are unread, the kernel resets it and drops what it has not
 * delivered. So the connection shuts its side first, and discards what comes until the peer closes its side too. If
 * the peer has received everything and does not close, the wait is short. */

enum {
    STEP_MS = 1000,               /* the wait for a peer that has received everything */
    STEPS_MAX = 60,               /* the wait, in steps, for a peer that acknowledges nothing more */
    FAREWELL_BYTES = 256,         /* a GOAWAY and TLS's close_notify; the close does not wait for these */
    DISCARD_MAX = 8 * 1024 * 1024 /* more than a peer may have sent before it heard of the end */
};

void net_conn_stop_discarding(struct net_conn *conn)
{
    net_timer_stop(&conn->setup->loop->timers, &conn->finish);
    conn->discarding = false;
    net_conn_close_socket(conn);
}

static void on_poll(uv_poll_t *handle, int status, int events)
{
    struct net_conn *conn = handle->data;
    (void)events;

    ssize_t len = 0;
    if (status >= 0) {
        len = recv(conn->fd, conn->setup->loop->read_buffer, NET_READ_CAP, 0);
    }
    if (len < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }

    if (len > 0) {
        conn->bytes_received += (uint64_t)len;
        conn->discarded += (size_t)len;
    }
    if (len <= 0 || conn->discarded > DISCARD_MAX) {
        net_conn_stop_discarding(conn);
    }
}

/* Bytes that the peer has not acknowledged. */
static int count_unacknowledged_bytes(const struct net_conn *conn)
{
    int count = 0;
    return ioctl(conn->fd, TIOCOUTQ, &count) == 0 ? count : 0;
}

static void on_step(struct net_timer *timer)
{
    struct net_conn *conn = LIST_ENTRY(timer, struct net_conn, finish);
    int undelivered = count_unacknowledged_bytes(conn);
    if (undelivered < conn->undelivered) {
        conn->finish_steps = 0;
    } else {
        conn->finish_steps++;
    }
    conn->undelivered = undelivered;

    if (undelivered > FAREWELL_BYTES && conn->finish_steps < STEPS_MAX) {
        net_timer_start(&conn->setup->loop->timers, timer, STEP_MS);
    } else {
        net_conn_stop_discarding(conn);
    }
}

bool net_conn_discard(struct net_conn *conn)
{
    if (shutdown(conn->fd, SHUT_WR) != 0) {
        return false;
    }

    int result = uv_poll_start(&conn->poll, UV_READABLE, on_poll);
    QVT_ASSERT(result == 0);
    conn->discarding = true;
    conn->finish.on_due = on_step;
    net_timer_start(&conn->setup->loop->timers, &conn->finish, STEP_MS);
    return true;
}

void net_conn_finish(struct net_conn *conn, bool patient)
{
    conn->finishing = patient || count_unacknowledged_bytes(conn) > FAREWELL_BYTES;
    net_conn_close(conn);
}
