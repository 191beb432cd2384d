#include "rpc/net/tls_trial.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/minmax.h"

/* The bytes that one side has sent to the other. */
struct pipe {
    struct buf bytes;
    size_t taken;
};

static ssize_t push(gnutls_transport_ptr_t pointer, const void *bytes, size_t len)
{
    struct pipe *pipe = pointer;
    if (buf_append(&pipe->bytes, bytes, len) != QVT_OK) {
        errno = ENOMEM;
        return -1;
    }
    return (ssize_t)len;
}

static ssize_t pull(gnutls_transport_ptr_t pointer, void *bytes, size_t size)
{
    struct pipe *pipe = pointer;
    size_t left = pipe->bytes.len - pipe->taken;
    size_t len = min_size(left, size);
    if (len == 0) {
        errno = EAGAIN;
        return -1;
    }

    memcpy(bytes, pipe->bytes.data + pipe->taken, len);
    pipe->taken += len;
    return (ssize_t)len;
}

static int accept_peer(gnutls_session_t session)
{
    (void)session;
    return 0;
}

static int open_side(gnutls_session_t *out, unsigned side, const qvt_rpc_tls *credentials, struct pipe *from,
                     struct pipe *to)
{
    int code = gnutls_init(out, side | GNUTLS_NONBLOCK);
    if (code < 0) {
        *out = NULL;
        return code;
    }

    gnutls_transport_set_ptr2(*out, from, to);
    gnutls_transport_set_pull_function(*out, pull);
    gnutls_transport_set_push_function(*out, push);
    gnutls_handshake_set_timeout(*out, 0);
    gnutls_session_set_verify_function(*out, accept_peer);

    code = gnutls_priority_set(*out, credentials->priority);
    if (code < 0) {
        return code;
    }
    return gnutls_credentials_set(*out, GNUTLS_CRD_CERTIFICATE, credentials->certificate);
}

/* The client ends only after it has checked the server's signature. A handshake has three round trips at most. */
static int shake_hands(gnutls_session_t client, gnutls_session_t server)
{
    int code = gnutls_handshake(client);
    for (int trip = 0; trip < 3 && code == GNUTLS_E_AGAIN; trip++) {
        code = gnutls_handshake(server);
        if (code == 0 || code == GNUTLS_E_AGAIN) {
            code = gnutls_handshake(client);
        }
    }
    return code == GNUTLS_E_PUSH_ERROR ? GNUTLS_E_MEMORY_ERROR : code;
}

int tls_trial_run(const qvt_rpc_tls *credentials)
{
    struct pipe to_server = {BUF_INIT, 0}, to_client = {BUF_INIT, 0};
    gnutls_session_t client = NULL, server = NULL;

    int code = open_side(&client, GNUTLS_CLIENT, credentials, &to_client, &to_server);
    if (code >= 0) {
        code = open_side(&server, GNUTLS_SERVER, credentials, &to_server, &to_client);
    }
    if (code >= 0) {
        code = shake_hands(client, server);
    }

    gnutls_deinit(client);
    gnutls_deinit(server);
    buf_deinit(&to_server.bytes);
    buf_deinit(&to_client.bytes);
    return code;
}
