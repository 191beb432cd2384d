/* The end of a connection whose peer still has to receive something.
 *
 * The kernel resets a socket that is closed while bytes of the peer are unread, and drops what it has not delivered. So
 * we shut our side first and throw away what comes, until the peer closes its side too. A peer that has everything and
 * does not close is not waited for long. */
#include <errno.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/check.h"
#include "rpc/net/conn_private.h"

enum {
    STEP_MS = 1000,               /* for a peer that has everything */
    STEPS_MAX = 60,               /* for one that takes nothing more */
    FAREWELL_BYTES = 256,         /* a GOAWAY and TLS's goodbye: nobody waits for these */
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
    ssize_t len = status < 0 ? 0 : recv(conn->fd, conn->setup->loop->read_buffer, NET_READ_CAP, 0);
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
static int count_undelivered(const struct net_conn *conn)
{
    int count = 0;
    return ioctl(conn->fd, SIOCOUTQ, &count) == 0 ? count : 0;
}

static void on_step(struct net_timer *timer)
{
    struct net_conn *conn = LIST_ENTRY(timer, struct net_conn, finish);
    int undelivered = count_undelivered(conn);
    conn->finish_steps = undelivered < conn->undelivered ? 0 : conn->finish_steps + 1;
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
    conn->finishing = patient || count_undelivered(conn) > FAREWELL_BYTES;
    net_conn_close(conn);
}
