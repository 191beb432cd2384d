#include <errno.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "base/check.h"
#include "base/secrets.h"
#include "rpc/net/conn_private.h"

enum {
    TLS_ALERT_BYTES = 7, /* the length of a TLS alert; a frame of HTTP/2 is longer */
    PENDING_KEEP = 4096, /* a buffer that grew larger than this is not kept for the next time */
    LONG_READ = 16 * 1024,
    SHORT_READ = 2048,      /* what each connection still gets in a turn whose long reads have brought TURN_BYTES */
    TURN_BYTES = 256 * 1024 /* sent in one turn: nobody waits long for a connection that takes all it can get */
};

void net_conn_on_output(void *data)
{
    struct net_conn *conn = data;
    if (!conn->broken && !conn->closing && list_is_empty(&conn->unflushed)) {
        list_push_back(&conn->setup->loop->unflushed, &conn->unflushed);
    }
}

/* Whether these first bytes are a request or an answer of HTTP/1.1: somebody has taken the port for another one. */
static bool is_http1(const struct net_conn *conn, qvt_slice bytes)
{
    bool is_client = conn->setup->role == HTTP2_CLIENT;
    return is_client
               ? qvt_slice_starts_with(bytes, qvt_slice_text("HTTP/1."))
               : bytes.len >= 3 && bytes.data[0] >= 'A' && bytes.data[0] <= 'Z' && memcmp(bytes.data, "PRI", 3) != 0;
}

void net_conn_receive(struct net_conn *conn, qvt_slice bytes)
{
    bool http1 = !conn->heard && is_http1(conn, bytes);
    conn->heard = true;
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
    /* Answers that are ready leave while what they were made of is still in the processor's cache; a GOAWAY that says
     * what was wrong leaves before the end. */
    net_conn_flush(conn);
    if (status != QVT_OK) {
        net_conn_end(conn, status, http1 ? "the client speaks HTTP/1.1, not gRPC" : "protocol violated");
    }
}

void net_conn_forget(const struct net_conn *conn, void *received, size_t len)
{
    if (conn->setup->loop->pool.holds_secrets) {
        secrets_wipe(received, len);
    }
}

bool net_conn_read(struct net_conn *conn)
{
    struct net_loop *loop = conn->setup->loop;
    char *buffer = loop->read_buffer;
    ssize_t len = recv(conn->fd, buffer, loop->turn_bytes < TURN_BYTES ? NET_READ_CAP : SHORT_READ, 0);
    loop->turn_bytes += len >= LONG_READ ? (size_t)len : 0;
    if (len > 0) {
        qvt_slice bytes = qvt_slice_make(buffer, (size_t)len);
        conn->bytes_received += bytes.len;
        conn->read_at_ms = net_timer_loop_ms(conn->setup->loop->uv);
        if (conn->tls == NULL) {
            net_conn_receive(conn, bytes);
            net_conn_forget(conn, buffer, bytes.len);
        } else {
            net_conn_tls_receive(conn, bytes);
        }
    } else if (len == 0) {
        net_conn_end(conn, QVT_UNAVAILABLE,
                     conn->bytes_received == TLS_ALERT_BYTES && conn->tls == NULL
                         ? "closed by the peer, which seems to speak TLS"
                         : "closed by the peer");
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
    struct msghdr message = {.msg_iov = pieces, .msg_iovlen = count};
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
    ssize_t sent = conn->pending.len == 0 ? send_pieces(conn, pieces, count) : 0;
    if (sent < 0) {
        return QVT_UNAVAILABLE;
    }
    size_t skip = (size_t)sent;
    for (size_t i = 0; i < count; i++) {
        size_t skipped = skip < pieces[i].iov_len ? skip : pieces[i].iov_len;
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
        qvt_status sent = conn->tls == NULL ? send_output(conn, output) : net_conn_tls_send(conn, output);
        status = status == QVT_OK ? sent : status;
        *more = status == QVT_OK && conn->pending.len == 0 && http2_session_wants_send(conn->session);
    }
    http2_output_clear(output);
    net_conn_leave(conn);
    return status;
}

/* What the session still has, while the socket takes all, waits for the peer's window. */
static void note_window(struct net_conn *conn)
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
    note_window(conn);
    net_conn_update_poll(conn);
    if (!conn->broken && !conn->closing && conn->pending.len == 0 && http2_session_is_done(conn->session)) {
        net_conn_end(conn, QVT_OK, "session done");
    }
}

static void write_pending(struct net_conn *conn)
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

/* The session's next bytes first, so that what the turn adds finds room. */
void net_conn_write_ready(struct net_conn *conn)
{
    bool was_yielded = conn->yielded;
    conn->yielded = false;
    write_pending(conn);
    if (was_yielded && !conn->broken && !conn->closing && conn->setup->events->on_turn != NULL) {
        net_conn_enter(conn);
        conn->setup->events->on_turn(conn);
        net_conn_leave(conn);
        net_conn_update_poll(conn);
    }
}
