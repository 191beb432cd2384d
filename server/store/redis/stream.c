/* Moves bytes to and from Redis on a libuv socket, and encrypts them if the connection uses TLS.
 *
 * redis_stream_connect begins to connect. The owner gets on_open after the connection and any TLS handshake have
 * succeeded. It then appends commands to `out`, and calls redis_stream_flush. Only one write runs at a time, and
 * later bytes wait until it has ended. Received bytes go to on_bytes.
 *
 * If connecting, reading or TLS fails, the owner gets on_lost with the reason. A failed write shows itself as a
 * failed read. This file does not reconnect: the owner closes the stream, and gets on_closed when it is freed. */
#include "server/store/redis/stream.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

/* Buffers up to this size are kept. To allocate 100 KB for each append costs more than to fill them. */
#define KEPT_BYTES (512u << 10)

/* A subscription sends nothing: only the kernel's probes find out that the other end is gone. */
enum { KEEPALIVE_S = 10 };

static void on_closed(uv_handle_t *handle)
{
    struct redis_stream *stream = handle->data;
    const struct redis_stream_events *events = stream->events;
    void *data = stream->data;
    buf_deinit(&stream->out);
    buf_deinit(&stream->writing);
    buf_deinit(&stream->sealed);
    tls_session_free(stream->tls);
    free(stream);
    events->on_closed(data);
}

void redis_stream_close(struct redis_stream *stream)
{
    uv_close((uv_handle_t *)&stream->tcp, on_closed);
}

static bool is_closing(const struct redis_stream *stream)
{
    return uv_is_closing((const uv_handle_t *)&stream->tcp) != 0;
}

static void give_room(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct redis_stream *stream = handle->data;
    (void)suggested;
    *out = uv_buf_init(stream->in, sizeof stream->in);
}

/* ---- sending ---- */

/* A write that failed needs no answer: reading fails as well, and tells why. */
static void on_written(uv_write_t *write, int status)
{
    struct redis_stream *stream = write->data;
    buf_clear(&stream->writing);
    if (status == 0 && !is_closing(stream)) {
        redis_stream_flush(stream);
    }
}

static void start_write(struct redis_stream *stream, struct buf *from)
{
    if (stream->writing.len > 0 || from->len == 0) {
        return;
    }

    if (stream->writing.cap > KEPT_BYTES) {
        buf_deinit(&stream->writing);
    }
    struct buf out = *from;
    *from = stream->writing;
    stream->writing = out;

    uv_buf_t bytes = uv_buf_init((char *)out.data, (unsigned)out.len);
    (void)uv_write(&stream->write, (uv_stream_t *)&stream->tcp, &bytes, 1, on_written);
}

/* Shuts the socket down, so that the next read reports the loss. */
static void cut(const struct redis_stream *stream)
{
    uv_os_fd_t fd;
    if (uv_fileno((const uv_handle_t *)&stream->tcp, &fd) == 0) {
        (void)shutdown(fd, SHUT_RDWR);
    }
}

void redis_stream_flush(struct redis_stream *stream)
{
    if (stream->tls == NULL) {
        start_write(stream, &stream->out);
        return;
    }

    if (stream->writing.len == 0 && stream->tls->open && stream->out.len > 0) {
        if (tls_session_write(stream->tls, buf_slice(&stream->out), &stream->sealed) != QVT_OK) {
            cut(stream);
        }
        buf_clear(&stream->out);
    }
    start_write(stream, &stream->sealed);
}

/* ---- receiving ---- */

/* What the session had to say, an alert for example, is sent if the socket takes it at once. */
static void lose_session(struct redis_stream *stream)
{
    uv_buf_t last = uv_buf_init((char *)stream->sealed.data, (unsigned)stream->sealed.len);
    if (stream->writing.len == 0 && last.len > 0) {
        (void)uv_try_write((uv_stream_t *)&stream->tcp, &last, 1);
    }
    stream->events->on_lost(stream->data, stream->tls->failure[0] != '\0' ? stream->tls->failure : "out of memory");
}

static void handshake(struct redis_stream *stream, qvt_slice *bytes)
{
    if (tls_session_handshake(stream->tls, bytes, &stream->sealed) != QVT_OK) {
        lose_session(stream);
        return;
    }

    start_write(stream, &stream->sealed);
    if (stream->tls->open) {
        stream->events->on_open(stream->data);
    }
}

static void decrypt(struct redis_stream *stream, qvt_slice bytes)
{
    size_t len = 1;
    if (!stream->tls->open) {
        handshake(stream, &bytes);
    }

    while (!is_closing(stream) && stream->tls->open && len > 0) {
        if (tls_session_read(stream->tls, &bytes, stream->plain, TLS_RECORD_BYTES, &len, &stream->sealed) != QVT_OK) {
            lose_session(stream);
            return;
        }
        if (len > 0) {
            stream->events->on_bytes(stream->data, qvt_slice_make(stream->plain, len));
        }
    }

    if (!is_closing(stream)) {
        start_write(stream, &stream->sealed);
    }
}

static void on_read(uv_stream_t *tcp, ssize_t count, const uv_buf_t *room)
{
    struct redis_stream *stream = tcp->data;
    if (count > 0 && stream->tls != NULL) {
        decrypt(stream, qvt_slice_make(room->base, (size_t)count));
    } else if (count > 0) {
        stream->events->on_bytes(stream->data, qvt_slice_make(room->base, (size_t)count));
    } else if (count < 0) {
        stream->events->on_lost(stream->data, count == UV_EOF ? "Server closed the connection" : strerror((int)-count));
    }
}

/* ---- connecting ---- */

static void on_connect(uv_connect_t *connect, int status)
{
    struct redis_stream *stream = connect->data;
    qvt_slice nothing = qvt_slice_make(NULL, 0);
    if (is_closing(stream)) {
        return;
    }

    if (status != 0 || uv_read_start((uv_stream_t *)&stream->tcp, give_room, on_read) != 0) {
        stream->events->on_lost(stream->data, "it cannot be reached");
        return;
    }

    (void)uv_tcp_nodelay(&stream->tcp, 1);
    (void)uv_tcp_keepalive(&stream->tcp, 1, KEEPALIVE_S);
    if (stream->tls != NULL) {
        handshake(stream, &nothing);
    } else {
        stream->events->on_open(stream->data);
    }
}

qvt_status redis_stream_new(struct redis_stream **out, uv_loop_t *loop, qvt_rpc_tls *tls, const char *host,
                            const struct redis_stream_events *events, void *data)
{
    struct redis_stream *stream = calloc(1, sizeof *stream + (tls == NULL ? 0 : TLS_RECORD_BYTES));
    if (stream == NULL) {
        return QVT_NO_MEMORY;
    }

    qvt_status status = QVT_OK;
    if (tls != NULL) {
        status = tls_session_new(&stream->tls, tls, TLS_NAMELESS, host);
    }
    if (status != QVT_OK || uv_tcp_init(loop, &stream->tcp) != 0) {
        tls_session_free(stream->tls);
        free(stream);
        return QVT_NO_MEMORY;
    }

    stream->events = events;
    stream->data = data;
    stream->tcp.data = stream->connect.data = stream->write.data = stream;
    *out = stream;
    return QVT_OK;
}

qvt_status redis_stream_connect(struct redis_stream *stream, const struct sockaddr *address)
{
    return uv_tcp_connect(&stream->connect, &stream->tcp, address, on_connect) == 0 ? QVT_OK : QVT_UNAVAILABLE;
}
