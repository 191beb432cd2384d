/* Connects a net_conn with its TLS session: the handshake, and encryption in both directions. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "rpc/net/conn_private.h"
#include "rpc/net/tls_names.h"

qvt_status net_conn_tls_init(struct net_conn *conn)
{
    const struct net_conn_setup *setup = conn->setup;
    if (setup->tls == NULL) {
        return QVT_OK;
    }
    conn->securing = true;
    return tls_session_new(&conn->tls, setup->tls, TLS_HTTP2, setup->tls_host);
}

/* Sends the output of the TLS session. UNAVAILABLE, NO_MEMORY. */
static qvt_status send_tls_output(struct net_conn *conn)
{
    struct buf *made = &conn->setup->loop->tls_out;
    qvt_status status = QVT_OK;
    if (made->len > 0) {
        status = net_conn_send_bytes(conn, buf_slice(made));
    }
    buf_clear(made);
    return status;
}

static void fail(struct net_conn *conn, qvt_status status)
{
    /* The output holds the alert with the reason. */
    (void)send_tls_output(conn);
    net_conn_end(conn, status, conn->tls->failure);
}

/* False: nothing more is to be done with the connection for now. */
static bool continue_handshake(struct net_conn *conn, qvt_slice *bytes)
{
    qvt_status status = tls_session_handshake(conn->tls, bytes, &conn->setup->loop->tls_out);
    if (status != QVT_OK) {
        fail(conn, status);
        return false;
    }

    status = send_tls_output(conn);
    if (status != QVT_OK) {
        net_conn_end(conn, status, "connection lost");
        return false;
    }
    if (!conn->tls->open) {
        net_conn_update_poll(conn);
        return false;
    }

    conn->securing = false;
    if (conn->setup->events->on_connected != NULL) {
        conn->setup->events->on_connected(conn, QVT_OK);
    }
    if (!conn->closing) {
        net_conn_flush(conn);
    }
    return !conn->closing && !conn->broken;
}

void net_conn_tls_start(struct net_conn *conn)
{
    qvt_slice none = qvt_slice_make(NULL, 0);
    (void)continue_handshake(conn, &none);
}

static void decrypt(struct net_conn *conn, qvt_slice bytes)
{
    struct net_loop *loop = conn->setup->loop;
    for (size_t len = 1; len > 0 && !conn->closing && !conn->broken;) {
        qvt_status status =
            tls_session_read(conn->tls, &bytes, loop->tls_plain, sizeof(loop->tls_plain), &len, &loop->tls_out);
        if (status != QVT_OK) {
            fail(conn, status);
            return;
        }

        status = send_tls_output(conn);
        if (status != QVT_OK) {
            net_conn_end(conn, status, "connection lost");
            return;
        }

        if (len > 0) {
            net_conn_receive(conn, qvt_slice_make(loop->tls_plain, len));
            net_conn_wipe_received(conn, loop->tls_plain, len);
        }
    }
}

void net_conn_tls_receive(struct net_conn *conn, qvt_slice bytes)
{
    if (conn->securing && !continue_handshake(conn, &bytes)) {
        return;
    }

    conn->decrypting = true;
    decrypt(conn, bytes);
    conn->decrypting = false;

    if (conn->lost) {
        conn->lost = false;
        net_conn_lose(conn);
        return;
    }
    /* The TLS session's own records may be waiting for the socket. */
    net_conn_update_poll(conn);
}

/* Puts pieces together, so that a record is as long as it may be. */
static qvt_status encrypt(struct net_conn *conn, const struct http2_output *output)
{
    struct net_loop *loop = conn->setup->loop;
    size_t len = 0;
    for (size_t i = 0; i < output->count; i++) {
        qvt_slice piece = output->pieces[i].bytes;
        while (piece.len > 0) {
            size_t room = sizeof(loop->tls_record) - len;
            size_t taken = min_size(piece.len, room);
            memcpy(loop->tls_record + len, piece.data, taken);
            piece = qvt_slice_make(piece.data + taken, piece.len - taken);
            len += taken;

            if (len == sizeof(loop->tls_record)) {
                QVT_TRY(tls_session_write(conn->tls, qvt_slice_make(loop->tls_record, len), &loop->tls_out));
                len = 0;
            }
        }
    }

    if (len == 0) {
        return QVT_OK;
    }
    return tls_session_write(conn->tls, qvt_slice_make(loop->tls_record, len), &loop->tls_out);
}

qvt_status net_conn_tls_send(struct net_conn *conn, const struct http2_output *output)
{
    qvt_status status = encrypt(conn, output);
    if (status != QVT_OK) {
        buf_clear(&conn->setup->loop->tls_out);
        return status;
    }
    return send_tls_output(conn);
}

void net_conn_tls_close(struct net_conn *conn)
{
    if (conn->tls != NULL && !conn->securing && !conn->broken && conn->pending.len == 0) {
        tls_session_close(conn->tls, &conn->setup->loop->tls_out);
        (void)send_tls_output(conn);
    }
}

qvt_status net_conn_copy_peer_names(struct net_conn *conn, qvt_rpc_peer_names **out)
{
    *out = NULL;
    if (conn->tls == NULL) {
        return QVT_OK;
    }
    return tls_names_of_peer(out, conn->tls->gnutls);
}
