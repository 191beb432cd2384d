/* hiredis 0.14 speaks no TLS. So it connects, formats the commands and reads the answers, and the bytes between go
 * through a session of ours. */
#include "qvtctl/cli/redis_link.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "rpc/net/tls_session.h"

struct redis_link {
    redisContext *context;
    struct tls_session *tls; /* NULL: cleartext */
    const char *fault;       /* why the link failed; NULL: hiredis has the reason */
    struct buf out;          /* TLS: what is to be sent */
    char in[TLS_RECORD_BYTES];
    char plain[TLS_RECORD_BYTES];
};

const char *redis_link_fault(const struct redis_link *link)
{
    return link->fault != NULL ? link->fault : link->context->errstr;
}

static bool fail(struct redis_link *link, const char *why)
{
    link->fault = why;
    return false;
}

/* ---- bytes ---- */

static bool fail_errno(struct redis_link *link)
{
    return fail(link, errno == EAGAIN ? "no answer in time" : strerror(errno));
}

static bool send_out(struct redis_link *link)
{
    size_t sent = 0;
    while (sent < link->out.len) {
        ssize_t count = write(link->context->fd, link->out.data + sent, link->out.len - sent);
        if (count < 0 && errno != EINTR) {
            return fail_errno(link);
        }
        if (count > 0) {
            sent += (size_t)count;
        }
    }

    buf_clear(&link->out);
    return true;
}

static bool receive(struct redis_link *link, qvt_slice *out)
{
    ssize_t count = -1;
    do {
        count = read(link->context->fd, link->in, sizeof link->in);
    } while (count < 0 && errno == EINTR);
    if (count < 0) {
        return fail_errno(link);
    }
    if (count == 0) {
        return fail(link, "Server closed the connection");
    }

    *out = qvt_slice_make(link->in, (size_t)count);
    return true;
}

static bool fail_session(struct redis_link *link)
{
    (void)send_out(link);
    return fail(link, link->tls->failure[0] == '\0' ? "out of memory" : link->tls->failure);
}

/* Bytes right behind the handshake can only be a ticket, because Redis does not speak first. */
static bool shake_hands(struct redis_link *link)
{
    qvt_slice bytes = qvt_slice_make(NULL, 0);
    while (true) {
        if (tls_session_handshake(link->tls, &bytes, &link->out) != QVT_OK) {
            return fail_session(link);
        }
        if (!send_out(link)) {
            return false;
        }

        if (link->tls->open) {
            return true;
        }
        if (!receive(link, &bytes)) {
            return false;
        }
    }
}

/* ---- connecting ---- */

qvt_status redis_link_new(struct redis_link **out, const char *host, int port, const char *first_host,
                          struct timeval timeout, qvt_rpc_tls *tls, qvt_error *error)
{
    struct redis_link *link = calloc(1, sizeof *link);
    if (link != NULL) {
        link->context = redisConnectWithTimeout(host, port, timeout);
    }
    if (link == NULL || link->context == NULL ||
        (tls != NULL && tls_session_new(&link->tls, tls, TLS_NAMELESS, host) != QVT_OK)) {
        redis_link_free(link);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    if (tls != NULL) {
        tls_session_add_alias(link->tls, first_host);
    }

    if (link->context->err != 0 || redisSetTimeout(link->context, timeout) != REDIS_OK ||
        (tls != NULL && !shake_hands(link))) {
        qvt_status status = qvt_error_set(error, QVT_UNAVAILABLE, NULL, "%s", redis_link_fault(link));
        redis_link_free(link);
        return status;
    }

    *out = link;
    return QVT_OK;
}

void redis_link_free(struct redis_link *link)
{
    if (link == NULL) {
        return;
    }
    redisFree(link->context);
    tls_session_free(link->tls);
    buf_deinit(&link->out);
    free(link);
}

/* ---- asking ---- */

/* Feeds the reader with what has come. */
static bool read_from_socket(struct redis_link *link)
{
    qvt_slice bytes;
    size_t len = 1;
    if (!receive(link, &bytes)) {
        return false;
    }

    while (len > 0) {
        if (tls_session_read(link->tls, &bytes, link->plain, sizeof link->plain, &len, &link->out) != QVT_OK) {
            return fail_session(link);
        }
        if (redisReaderFeed(link->context->reader, link->plain, len) != REDIS_OK) {
            return fail(link, link->context->reader->errstr);
        }
    }
    return true;
}

static redisReply *ask_over_tls(struct redis_link *link, const char *command, size_t len)
{
    void *reply = NULL;
    if (tls_session_write(link->tls, qvt_slice_make(command, len), &link->out) != QVT_OK) {
        (void)fail_session(link);
        return NULL;
    }

    bool is_ok = send_out(link);
    if (!is_ok && errno != EAGAIN) {
        /* A server that does not accept our certificate closes the connection. Its reason was sent before that. */
        (void)read_from_socket(link);
    }

    while (is_ok && reply == NULL) {
        if (redisReaderGetReply(link->context->reader, &reply) != REDIS_OK) {
            is_ok = fail(link, link->context->reader->errstr);
        } else if (reply == NULL) {
            is_ok = read_from_socket(link);
        }
    }
    return reply;
}

redisReply *redis_link_ask(struct redis_link *link, const char *format, ...)
{
    va_list arguments;
    redisReply *reply = NULL;

    va_start(arguments, format);
    if (link->tls == NULL) {
        reply = redisvCommand(link->context, format, arguments);
    } else {
        char *command = NULL;
        int len = redisvFormatCommand(&command, format, arguments);
        if (len < 0) {
            (void)fail(link, "out of memory");
        } else {
            reply = ask_over_tls(link, command, (size_t)len);
        }
        redisFreeCommand(command);
    }
    va_end(arguments);
    return reply;
}
