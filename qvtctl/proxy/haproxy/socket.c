/* Sends commands to HAProxy over its Unix socket, and reads the answers.
 *
 * haproxy_open connects, switches to HAProxy's interactive mode, and checks that the socket has the level "admin".
 * In that mode the connection stays open, and each answer ends with a prompt. haproxy_ask sends one command, and
 * reads up to the prompt. The functions at the end of the file parse answers.
 *
 * A command fails with DEADLINE_EXCEEDED after the socket's timeout. The next command then first reads the answer
 * that is still due. A lost connection gives UNAVAILABLE, and a missing right gives PERMISSION_DENIED. An unexpected
 * answer gives FAILED_PRECONDITION. If memory runs out, the program ends. */
#include "qvtctl/proxy/haproxy/socket.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/check.h"
#include "base/minmax.h"
#include "qvtctl/cli/session.h"

/* In its interactive mode, HAProxy ends each answer with this. */
#define PROMPT "\n> "
#define PROMPT_LEN (sizeof PROMPT - 1)

enum { READ_BYTES = 16384, ANSWER_BYTES_MAX = 256 << 20 };

static qvt_status fail_by_errno(const struct haproxy_socket *socket, const char *what, qvt_error *error)
{
    return qvt_error_set(error, errno == EACCES ? QVT_PERMISSION_DENIED : QVT_UNAVAILABLE, NULL,
                         "cannot %s HAProxy's socket %s: %s", what, socket->path, strerror(errno));
}

static qvt_status refuse_stranger(const struct haproxy_socket *socket, qvt_error *error)
{
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL,
                         "%s does not answer as HAProxy does; name the path of a `stats socket`", socket->path);
}

static qvt_status await(const struct haproxy_socket *socket, short events, int64_t end_ms, qvt_error *error)
{
    struct pollfd wanted = {.fd = socket->fd, .events = events};
    for (int64_t left_ms; (left_ms = end_ms - session_now_ms()) > 0;) {
        if (poll(&wanted, 1, (int)shorter_of(left_ms, INT32_MAX)) > 0) {
            return QVT_OK;
        }
    }
    return qvt_error_set(error, QVT_DEADLINE_EXCEEDED, NULL,
                         "no answer from %s in %u ms: HAProxy hangs, or the socket is not HAProxy's", socket->path,
                         socket->timeout_ms);
}

static qvt_status send_all(const struct haproxy_socket *socket, qvt_slice bytes, int64_t end_ms, qvt_error *error)
{
    for (size_t sent = 0; sent < bytes.len;) {
        QVT_TRY(await(socket, POLLOUT, end_ms, error));
        const ssize_t len = send(socket->fd, bytes.data + sent, bytes.len - sent, MSG_NOSIGNAL);
        if (len < 0 && errno != EAGAIN && errno != EINTR) {
            return fail_by_errno(socket, "write to", error);
        }
        if (len > 0) {
            sent += (size_t)len;
        }
    }
    return QVT_OK;
}

static qvt_status receive_some(struct haproxy_socket *socket, int64_t end_ms, qvt_error *error)
{
    struct buf *received = &socket->received;
    if (received->len > ANSWER_BYTES_MAX) {
        return refuse_stranger(socket, error);
    }
    if (buf_reserve(received, READ_BYTES) != QVT_OK) {
        command_end_without_memory();
    }

    QVT_TRY(await(socket, POLLIN, end_ms, error));
    const ssize_t len = recv(socket->fd, received->data + received->len, READ_BYTES, 0);
    if (len == 0) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL,
                             "%s closed the connection: HAProxy has stopped, or the socket is not HAProxy's",
                             socket->path);
    }
    if (len < 0 && errno != EAGAIN && errno != EINTR) {
        return fail_by_errno(socket, "read from", error);
    }

    if (len > 0) {
        received->len += (size_t)len;
    }
    return QVT_OK;
}

static bool ends_with_prompt(const struct buf *received)
{
    return received->len >= PROMPT_LEN && memcmp(received->data + received->len - PROMPT_LEN, PROMPT, PROMPT_LEN) == 0;
}

/* HAProxy answers each line of a command's payload with "+ ". */
static qvt_status receive_answer(struct haproxy_socket *socket, int64_t end_ms, qvt_error *error)
{
    socket->is_answer_due = true;
    while (!ends_with_prompt(&socket->received)) {
        QVT_TRY(receive_some(socket, end_ms, error));
    }
    socket->is_answer_due = false;

    char *text = (char *)socket->received.data;
    size_t len = socket->received.len - PROMPT_LEN;
    while (len > 0 && text[len - 1] == '\n') {
        len--;
    }
    text[len] = '\0';
    socket->answer = text + strspn(text, "\n+ ");
    return QVT_OK;
}

qvt_status haproxy_ask(struct haproxy_socket *socket, qvt_error *error, const char *format, ...)
{
    const int64_t end_ms = session_now_ms() + socket->timeout_ms;
    va_list arguments;
    if (socket->is_answer_due) {
        QVT_TRY(receive_answer(socket, end_ms, error));
    }
    buf_clear(&socket->received);

    va_start(arguments, format);
    const int len = vsnprintf(socket->command, sizeof socket->command - 1, format, arguments);
    va_end(arguments);
    QVT_ASSERT(len > 0 && (size_t)len < sizeof socket->command - 1);
    memcpy(socket->command + len, "\n", 2);

    QVT_TRY(send_all(socket, qvt_slice_text(socket->command), end_ms, error));
    return receive_answer(socket, end_ms, error);
}

qvt_status haproxy_send(struct haproxy_socket *socket, const char *line, qvt_error *error)
{
    return send_all(socket, qvt_slice_text(line), session_now_ms() + socket->timeout_ms, error);
}

qvt_status haproxy_expect(const struct haproxy_socket *socket, const char *start, qvt_error *error)
{
    if (start[0] == '\0' ? socket->answer[0] == '\0' : strncmp(socket->answer, start, strlen(start)) == 0) {
        return QVT_OK;
    }
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, NULL, "HAProxy answers \"%.*s\" to `%.*s`",
                         (int)strcspn(socket->answer, "\n"), socket->answer, (int)strcspn(socket->command, "\n"),
                         socket->command);
}

static qvt_status connect_to_path(struct haproxy_socket *out, qvt_error *error)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s", out->path);
    out->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (out->fd < 0 || connect(out->fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        return fail_by_errno(out, "connect to", error);
    }
    return QVT_OK;
}

/* HAProxy answers with the prompt and nothing else, so the first other byte shows that this is another program. */
static qvt_status begin_interactive_mode(struct haproxy_socket *socket, qvt_error *error)
{
    const int64_t end_ms = session_now_ms() + socket->timeout_ms;
    const struct buf *received = &socket->received;
    QVT_TRY(send_all(socket, qvt_slice_text("prompt\n"), end_ms, error));
    while (received->len < PROMPT_LEN) {
        QVT_TRY(receive_some(socket, end_ms, error));
        if (received->len > PROMPT_LEN || memcmp(received->data, PROMPT, received->len) != 0) {
            return refuse_stranger(socket, error);
        }
    }
    return QVT_OK;
}

qvt_status haproxy_open(struct haproxy_socket *socket, const char *path, uint32_t timeout_ms, qvt_error *error)
{
    *socket = (struct haproxy_socket){.path = path, .timeout_ms = timeout_ms, .fd = -1};
    QVT_TRY(connect_to_path(socket, error));
    QVT_TRY(begin_interactive_mode(socket, error));

    QVT_TRY(haproxy_ask(socket, error, "show cli level"));
    if (strcmp(socket->answer, "admin") != 0) {
        return qvt_error_set(error, QVT_PERMISSION_DENIED, NULL,
                             "HAProxy's socket %s may not change servers; add `level admin` to its `stats socket` line",
                             path);
    }
    return QVT_OK;
}

void haproxy_close(struct haproxy_socket *socket)
{
    if (socket->fd >= 0) {
        (void)close(socket->fd);
    }
    buf_deinit(&socket->received);
}

char *haproxy_cut_value(char **rest, const char *name)
{
    char *value = strstr(*rest, name);
    if (value == NULL) {
        return NULL;
    }
    value += strlen(name);
    *rest = value + strcspn(value, " ");
    if (**rest != '\0') {
        *(*rest)++ = '\0';
    }
    return value;
}

bool haproxy_next_table_row(char **text, struct haproxy_table_row *out)
{
    for (char *line; (line = strtok_r(*text, "\n", text)) != NULL;) {
        char *key = haproxy_cut_value(&line, "key=");
        const char *requests = haproxy_cut_value(&line, "conn_cur=");
        if (key != NULL && requests != NULL) {
            *out = (struct haproxy_table_row){.key = key, .requests = strtol(requests, NULL, 10)};
            return true;
        }
    }
    return false;
}
