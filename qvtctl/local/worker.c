#include "qvtctl/local/worker.h"

#include <string.h>

#include <gnutls/gnutls.h>

#include "qvtctl/local/next_attempt.h"

/* A process without the secret can make qvtctl keep only so much. */
enum { HELLO_BYTES_MAX = 128 };

static bool greet(struct worker *worker, const struct worker_context *context, const struct line_hello *hello,
                  struct buf *out)
{
    const qvt_slice secret = hello->secret;
    if (secret.len != WORKER_SECRET_LEN || gnutls_memcmp(secret.data, context->secret, secret.len) != 0) {
        return false;
    }

    worker->has_secret = true;
    return buf_printf(out, "hello\t%d\t%s\n", LINE_PROTOCOL, context->proof) == QVT_OK &&
           hello->protocol == LINE_PROTOCOL;
}

static bool take_line(struct worker *worker, struct worker_context *context, char *text, size_t len, struct buf *out)
{
    struct line line;
    if (!line_read(&line, text, len)) {
        return false;
    }
    if (!worker->has_secret) {
        return line.kind == LINE_HELLO && greet(worker, context, &line.hello, out);
    }

    worker->has_asked |= line.kind == LINE_NEED || line.kind == LINE_NEXT;
    worker->has_counted |= line.kind == LINE_BEGIN;
    switch (line.kind) {
    case LINE_HELLO: return false;
    case LINE_NEED: return next_attempt_prepare(out, &context->needs, &line.need) == QVT_OK;
    case LINE_NEXT: return next_attempt_answer(out, &context->needs, &line.next) == QVT_OK;
    case LINE_BEGIN: return served_begin(&context->served, &worker->requests, &line.begin);
    case LINE_END: served_end(&context->served, &worker->requests, &line.end); return true;
    }
    return false;
}

/* `len` does not include the newline. */
static bool is_too_long(const struct worker *worker, size_t len)
{
    return len >= (worker->has_secret ? LINE_BYTES_MAX : HELLO_BYTES_MAX);
}

bool worker_receive(struct worker *worker, struct worker_context *context, qvt_slice bytes, struct buf *out)
{
    struct buf *unread = &worker->unread;
    if (buf_append_slice(unread, bytes) != QVT_OK) {
        return false;
    }

    size_t taken = 0;
    while (taken < unread->len) {
        char *text = (char *)unread->data + taken;
        const char *newline = memchr(text, '\n', unread->len - taken);
        if (newline == NULL) {
            break;
        }

        const size_t len = (size_t)(newline - text);
        if (is_too_long(worker, len) || !take_line(worker, context, text, len, out)) {
            return false;
        }
        taken += len + 1;
    }

    buf_drop_front(unread, taken);
    return !is_too_long(worker, unread->len);
}

void worker_deinit(struct worker *worker, struct worker_context *context)
{
    served_end_all(&context->served, &worker->requests);
    buf_deinit(&worker->unread);
}
