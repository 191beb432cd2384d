/* A TCP connection that carries an HTTP/2 session, for servers and clients.
 *
 * When the socket is readable, its bytes go to the session, through conn_tls.c if there is TLS. The session's output
 * is written at once after a read, and otherwise before the loop sleeps. What the socket does not take waits in
 * `pending`. A connection gets a bounded number of bytes in each turn, and is not read while its backlog is too
 * large.
 *
 * An error of the socket or the protocol calls on_ended once, and the owner then closes the connection. A close
 * inside an event of the session waits until that event has returned. */
#include "rpc/net/conn.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/minmax.h"
#include "base/secrets.h"
#include "rpc/net/conn_private.h"
#include "rpc/net/socket.h"

/* ---- opening and closing ---- */

static void init(struct net_conn *conn, const struct net_conn_setup *setup, int fd, const struct sockaddr_storage *peer)
{
    *conn = (struct net_conn){.fd = fd, .setup = setup, .pending = BUF_INIT};
    conn->read_at_ms = conn->wrote_at_ms = net_timer_loop_ms(setup->loop->uv);
    list_init(&conn->unflushed);
    net_address_format(conn->peer, peer);
}

static qvt_status make_session(struct net_conn *conn)
{
    const struct net_conn_setup *setup = conn->setup;
    struct http2_options options = *setup->options;
    int on = 1;
    /* Failure only costs latency. */
    (void)setsockopt(conn->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    options.pool = &setup->loop->pool;
    return http2_session_new(&conn->session, setup->role, &options, setup->http2_events, conn);
}

/* net_conn_enter and net_conn_leave stand around everything that runs the session. A close waits until the leave. */
static void net_conn_enter(struct net_conn *conn)
{
    QVT_ASSERT(!conn->busy);
    conn->busy = true;
}

static void on_poll_closed(uv_handle_t *handle)
{
    struct net_conn *conn = handle->data;
    buf_deinit(&conn->pending);
    struct tls_session *tls = conn->tls;
    conn->setup->events->on_closed(conn);
    tls_session_free(tls);
}

void net_conn_close_socket(struct net_conn *conn)
{
    uv_close((uv_handle_t *)&conn->poll, on_poll_closed);
    close(conn->fd);
    conn->fd = -1;
}

static void close_now(struct net_conn *conn)
{
    list_remove(&conn->unflushed);
    struct http2_session *session = conn->session;
    http2_session_free(session);
    conn->session = NULL;
    net_conn_tls_close(conn);
    if (!conn->finishing || !net_conn_discard(conn)) {
        net_conn_close_socket(conn);
    }
}

static void net_conn_leave(struct net_conn *conn)
{
    conn->busy = false;
    if (conn->closing) {
        close_now(conn);
    }
}

void net_conn_close(struct net_conn *conn)
{
    if (conn->discarding) {
        net_conn_stop_discarding(conn);
    }
    if (conn->closing) {
        return;
    }
    conn->closing = true;
    if (!conn->busy) {
        close_now(conn);
    }
}

void net_conn_close_soon(struct net_conn *conn)
{
    if (conn->closing) {
        return;
    }
    conn->doomed = true;
    conn->broken = true;
    if (list_is_empty(&conn->unflushed)) {
        list_push_back(&conn->setup->loop->unflushed, &conn->unflushed);
    }
}

void net_conn_end(struct net_conn *conn, qvt_status status, const char *reason)
{
    if (conn->broken || conn->closing) {
        return;
    }
    conn->broken = true;
    net_conn_update_poll(conn);
    conn->setup->events->on_ended(conn, status, reason);
}

static void finish_connect(struct net_conn *conn)
{
    int error = 0;
    socklen_t len = sizeof(error);
    conn->connecting = false;

    qvt_status status = QVT_UNAVAILABLE;
    if (getsockopt(conn->fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 && error == 0) {
        status = make_session(conn);
    }

    conn->broken = status != QVT_OK;
    net_conn_update_poll(conn);

    if (status == QVT_OK && conn->securing) {
        net_conn_tls_start(conn);
        return;
    }
    if (status == QVT_OK) {
        net_conn_on_output(conn);
    }
    conn->setup->events->on_connected(conn, status);
}

static bool net_conn_read(struct net_conn *conn);

static void net_conn_write_ready(struct net_conn *conn);

static void on_poll(uv_poll_t *handle, int status, int events)
{
    struct net_conn *conn = handle->data;
    if (conn->connecting) {
        finish_connect(conn);
        return;
    }
    if (status < 0) {
        /* libuv has stopped the handle. */
        conn->poll_events = 0;
        net_conn_lose(conn);
        return;
    }

    if ((events & UV_WRITABLE) != 0) {
        net_conn_write_ready(conn);
    }
    if ((events & UV_READABLE) != 0 && !conn->broken && !conn->closing) {
        (void)net_conn_read(conn);
    }
}

static void record_poll_changes(struct net_conn *conn, int events)
{
    const struct net_conn_setup *setup = conn->setup;
    int added = events & ~conn->poll_events;
    if ((added & UV_READABLE) != 0) {
        conn->reading_ms = net_timer_loop_ms(setup->loop->uv);
    }

    if ((added & UV_WRITABLE) != 0 && !conn->connecting) {
        /* The loop's time may be that of a turn which has lasted long. */
        conn->wrote_at_ms = net_timer_now_ms();
        if (setup->events->on_blocked != NULL) {
            setup->events->on_blocked(conn);
        }
    }
}

void net_conn_update_poll(struct net_conn *conn)
{
    int events = 0;
    /* The handle of a doomed connection keeps the loop running until the close. */
    if (conn->closing || conn->doomed) {
        return;
    }

    bool blocked = net_conn_is_blocked(conn);
    if (conn->connecting || (blocked && !conn->broken)) {
        events |= UV_WRITABLE;
    }
    if (!conn->connecting && !conn->broken &&
        !(blocked && http2_session_backlog(conn->session) > conn->setup->max_queued)) {
        events |= UV_READABLE;
    }

    if (events == conn->poll_events) {
        return;
    }
    record_poll_changes(conn, events);
    conn->poll_events = events;
    int result;
    if (events == 0) {
        result = uv_poll_stop(&conn->poll);
    } else {
        result = uv_poll_start(&conn->poll, events, on_poll);
    }
    QVT_ASSERT(result == 0);
}

static qvt_status start_poll(struct net_conn *conn)
{
    int result = uv_poll_init(conn->setup->loop->uv, &conn->poll, conn->fd);
    if (result != 0) {
        return result == UV_ENOMEM ? QVT_NO_MEMORY : QVT_UNAVAILABLE;
    }
    conn->poll.data = conn;
    net_conn_update_poll(conn);
    return QVT_OK;
}

qvt_status net_conn_accept(struct net_conn *conn, const struct net_conn_setup *setup, int fd,
                           const struct sockaddr_storage *peer)
{
    init(conn, setup, fd, peer);
    qvt_status status = net_conn_tls_init(conn);
    if (status == QVT_OK) {
        status = make_session(conn);
    }
    if (status == QVT_OK) {
        status = start_poll(conn);
    }

    if (status != QVT_OK) {
        http2_session_free(conn->session);
        tls_session_free(conn->tls);
        conn->session = NULL;
        close(fd);
        return status;
    }

    net_conn_on_output(conn);
    return QVT_OK;
}

/* UNAVAILABLE when it failed at once. */
static qvt_status begin_connect(int fd, const struct sockaddr_storage *address)
{
    socklen_t len = address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int result = 0;
    do {
        result = connect(fd, (const struct sockaddr *)address, len);
    } while (result != 0 && errno == EINTR);
    return result == 0 || errno == EINPROGRESS ? QVT_OK : QVT_UNAVAILABLE;
}

qvt_status net_conn_connect(struct net_conn *conn, const struct net_conn_setup *setup,
                            const struct sockaddr_storage *address)
{
    int fd = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return descriptors_are_out(errno) ? QVT_RESOURCE_EXHAUSTED : QVT_UNAVAILABLE;
    }

    init(conn, setup, fd, address);
    conn->connecting = true;
    qvt_status status = net_conn_tls_init(conn);
    if (status == QVT_OK && !net_socket_prepare(fd)) {
        status = QVT_UNAVAILABLE;
    }
    if (status == QVT_OK) {
        status = begin_connect(fd, address);
    }
    if (status == QVT_OK) {
        status = start_poll(conn);
    }

    if (status != QVT_OK) {
        tls_session_free(conn->tls);
        close(fd);
    }
    return status;
}

/* ---- reading and writing ---- */

enum {
    TLS_ALERT_BYTES = 7, /* the length of a TLS alert; a frame of HTTP/2 is longer */
    PENDING_KEEP = 4096, /* a buffer that grew larger than this is not kept for the next time */
    LONG_READ = 16 * 1024,
    SHORT_READ = 2048,      /* what each connection still gets in a turn whose long reads have brought TURN_BYTES */
    TURN_BYTES = 256 * 1024 /* the bytes of one turn, so that a fast connection cannot delay others for long */
};

void net_conn_on_output(void *data)
{
    struct net_conn *conn = data;
    if (!conn->broken && !conn->closing && list_is_empty(&conn->unflushed)) {
        list_push_back(&conn->setup->loop->unflushed, &conn->unflushed);
    }
}

/* Whether these first bytes are a request or an answer of HTTP/1.1. That happens if somebody uses the wrong port. */
static bool is_http1(const struct net_conn *conn, qvt_slice bytes)
{
    if (conn->setup->role == HTTP2_CLIENT) {
        return qvt_slice_starts_with(bytes, qvt_slice_text("HTTP/1."));
    }
    return bytes.len >= 3 && bytes.data[0] >= 'A' && bytes.data[0] <= 'Z' && memcmp(bytes.data, "PRI", 3) != 0;
}

void net_conn_receive(struct net_conn *conn, qvt_slice bytes)
{
    bool http1 = !conn->has_received && is_http1(conn, bytes);
    conn->has_received = true;
    if (http1 && conn->setup->role == HTTP2_CLIENT) {
        net_conn_end(conn, QVT_UNAVAILABLE, "the server speaks HTTP/1.1 on this port, not gRPC");
        return;
    }

    net_conn_enter(conn);
    qvt_status status = http2_session_receive(conn->session, bytes);
    if (status == QVT_OK && !conn->closing && conn->setup->events->on_received != NULL) {
        conn->setup->events->on_received(conn);
    }
    net_conn_leave(conn);
    if (conn->closing) {
        return;
    }

    /* Sends ready answers now, while their data are still in the processor's cache. After an error, this sends the
     * GOAWAY with the reason before the connection ends. */
    net_conn_flush(conn);
    if (status != QVT_OK) {
        net_conn_end(conn, status, http1 ? "the client speaks HTTP/1.1, not gRPC" : "protocol violated");
    }
}

void net_conn_wipe_received(const struct net_conn *conn, void *received, size_t len)
{
    if (conn->setup->loop->pool.holds_secrets) {
        secrets_wipe(received, len);
    }
}

/* Reads once from the socket, and handles its bytes or its end. Returns whether bytes came. */
static bool net_conn_read(struct net_conn *conn)
{
    struct net_loop *loop = conn->setup->loop;
    char *buffer = loop->read_buffer;
    ssize_t len = recv(conn->fd, buffer, loop->turn_bytes < TURN_BYTES ? NET_READ_CAP : SHORT_READ, 0);
    if (len >= LONG_READ) {
        loop->turn_bytes += (size_t)len;
    }

    if (len > 0) {
        qvt_slice bytes = qvt_slice_make(buffer, (size_t)len);
        conn->bytes_received += bytes.len;
        conn->read_at_ms = net_timer_loop_ms(conn->setup->loop->uv);
        if (conn->tls == NULL) {
            net_conn_receive(conn, bytes);
            net_conn_wipe_received(conn, buffer, bytes.len);
        } else {
            net_conn_tls_receive(conn, bytes);
        }
    } else if (len == 0 && conn->bytes_received == TLS_ALERT_BYTES && conn->tls == NULL) {
        /* qvtctl searches the error for "seems to speak TLS", and adds its advice. */
        net_conn_end(conn, QVT_UNAVAILABLE, "closed by the peer, which seems to speak TLS");
    } else if (len == 0) {
        net_conn_end(conn, QVT_UNAVAILABLE, "closed by the peer");
    } else if (errno != EAGAIN && errno != EINTR) {
        net_conn_end(conn, QVT_UNAVAILABLE, "connection lost");
    }

    return len > 0;
}

void net_conn_lose(struct net_conn *conn)
{
    bool is_client = conn->setup->role == HTTP2_CLIENT;
    conn->mute = true;
    if (conn->decrypting && is_client) {
        /* What is being decrypted comes first. */
        conn->lost = true;
        return;
    }

    bool more = !conn->decrypting && (is_client || conn->tls != NULL);
    while (more && !conn->broken && !conn->closing) {
        more = net_conn_read(conn) && is_client;
    }
    net_conn_end(conn, QVT_UNAVAILABLE, "connection lost");
}

/* MSG_NOSIGNAL: a library must not raise SIGPIPE. */
static ssize_t send_once(int fd, struct iovec *pieces, size_t count)
{
    if (count == 1) {
        return send(fd, pieces->iov_base, pieces->iov_len, MSG_NOSIGNAL);
    }
    /* The count is a size_t in glibc and an int in musl. */
    struct msghdr message = {.msg_iov = pieces, .msg_iovlen = (uint16_t)count};
    return sendmsg(fd, &message, MSG_NOSIGNAL);
}

/* The bytes the socket took, 0 when it takes none; -1 when it is broken. */
static ssize_t send_pieces(struct net_conn *conn, struct iovec *pieces, size_t count)
{
    ssize_t sent = 0;
    do {
        sent = send_once(conn->fd, pieces, count);
    } while (sent < 0 && errno == EINTR);
    if (sent < 0) {
        return errno == EAGAIN ? 0 : -1;
    }

    conn->bytes_sent += (uint64_t)sent;
    conn->wrote_at_ms = net_timer_loop_ms(conn->setup->loop->uv);
    return sent;
}

static struct iovec piece_of(qvt_slice bytes)
{
    /* The kernel only reads. */
    union {
        const uint8_t *given;
        void *taken;
    } base = {bytes.data};
    return (struct iovec){base.taken, bytes.len};
}

/* Sends the pieces after the bytes that wait, and keeps what the socket does not take. */
static qvt_status send_or_keep(struct net_conn *conn, struct iovec *pieces, size_t count)
{
    ssize_t sent = 0;
    if (conn->pending.len == 0) {
        sent = send_pieces(conn, pieces, count);
    }
    if (sent < 0) {
        return QVT_UNAVAILABLE;
    }

    size_t skip = (size_t)sent;
    for (size_t i = 0; i < count; i++) {
        size_t skipped = min_size(skip, pieces[i].iov_len);
        skip -= skipped;
        QVT_TRY(buf_append(&conn->pending, (const char *)pieces[i].iov_base + skipped, pieces[i].iov_len - skipped));
    }
    return QVT_OK;
}

qvt_status net_conn_send_bytes(struct net_conn *conn, qvt_slice bytes)
{
    struct iovec piece = piece_of(bytes);
    return send_or_keep(conn, &piece, 1);
}

static qvt_status send_output(struct net_conn *conn, const struct http2_output *output)
{
    if (conn->tls != NULL) {
        return net_conn_tls_send(conn, output);
    }

    struct iovec pieces[HTTP2_OUTPUT_PIECES];
    for (size_t i = 0; i < output->count; i++) {
        pieces[i] = piece_of(output->pieces[i].bytes);
    }
    return send_or_keep(conn, pieces, output->count);
}

/* *more: the batch was not all that there is to send, and the socket took it. */
static qvt_status send_batch(struct net_conn *conn, struct http2_output *output, bool *more)
{
    *more = false;
    net_conn_enter(conn);

    qvt_status status = http2_session_send(conn->session, output);
    if (output->total > 0) {
        qvt_status sent = send_output(conn, output);
        if (status == QVT_OK) {
            status = sent;
        }
        *more = status == QVT_OK && conn->pending.len == 0 && http2_session_wants_send(conn->session);
    }

    http2_output_clear(output);
    net_conn_leave(conn);
    return status;
}

/* If the socket is not blocked and the session still has messages, they wait for the peer's window. Records when
 * that wait began. */
static void record_window_wait(struct net_conn *conn)
{
    uint64_t sent = http2_session_sent(conn->session);
    bool waits = !net_conn_is_blocked(conn) && http2_session_queued(conn->session) > 0;
    bool waited = conn->shut_ms != 0;
    if (waits == waited && (!waits || sent == conn->messages_sent)) {
        return;
    }

    conn->messages_sent = sent;
    conn->shut_ms = waits ? net_timer_now_ms() : 0;
    if (waits && !waited && conn->setup->events->on_blocked != NULL) {
        conn->setup->events->on_blocked(conn);
    }
}

void net_conn_flush(struct net_conn *conn)
{
    list_remove(&conn->unflushed);
    if (conn->doomed) {
        net_conn_close(conn);
        return;
    }

    qvt_status status = QVT_OK;
    bool more = conn->pending.len == 0 && !conn->securing && !conn->yielded && !conn->mute;
    const uint64_t sent_before = conn->bytes_sent;
    while (more && !conn->broken && !conn->closing && !conn->yielded) {
        if (conn->bytes_sent - sent_before >= TURN_BYTES) {
            net_conn_yield(conn);
            break;
        }
        status = send_batch(conn, &conn->setup->loop->output, &more);
    }

    if (conn->closing) {
        return;
    }
    if (status == QVT_UNAVAILABLE) {
        net_conn_lose(conn);
        return;
    }
    if (status != QVT_OK) {
        net_conn_end(conn, status, "connection lost");
        return;
    }

    record_window_wait(conn);
    net_conn_update_poll(conn);
    if (!conn->broken && !conn->closing && conn->pending.len == 0 && http2_session_is_done(conn->session)) {
        net_conn_end(conn, QVT_OK, "session done");
    }
}

static void write_pending_bytes(struct net_conn *conn)
{
    struct buf *pending = &conn->pending;
    if (pending->len == 0) {
        net_conn_flush(conn);
        return;
    }

    struct iovec rest = {pending->data + conn->pending_sent, pending->len - conn->pending_sent};
    ssize_t sent = send_pieces(conn, &rest, 1);
    if (sent < 0) {
        net_conn_lose(conn);
        return;
    }

    conn->pending_sent += (size_t)sent;
    if (conn->pending_sent < pending->len) {
        return;
    }

    conn->pending_sent = 0;
    buf_clear(pending);
    if (pending->cap > PENDING_KEEP) {
        buf_deinit(pending);
    }
    net_conn_flush(conn);
}

/* The socket takes bytes, or a turn has begun after net_conn_yield. Sends first, so that on_turn finds room for
 * new answers. */
static void net_conn_write_ready(struct net_conn *conn)
{
    bool was_yielded = conn->yielded;
    conn->yielded = false;
    write_pending_bytes(conn);

    if (was_yielded && !conn->broken && !conn->closing && conn->setup->events->on_turn != NULL) {
        net_conn_enter(conn);
        conn->setup->events->on_turn(conn);
        net_conn_leave(conn);
        net_conn_update_poll(conn);
    }
}
