#include "server/gateway/lingering_close.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"

/* While the gateway closes, the first check comes early, because the process waits for it. */
enum { CHECK_EVERY_MS = 1000, EARLY_CHECK_MS = 50, CHECKS_MAX = 5 };

struct lingering_socket {
    struct gateway *gateway;
    uv_poll_t poll;
    uv_timer_t timer;
    int fd;
    unsigned checks;
    bool has_sent; /* the client has sent bytes since the last check */
    unsigned open_handles;
};

static void on_handle_closed(uv_handle_t *handle)
{
    struct lingering_socket *socket = handle->data;
    struct gateway *gateway = socket->gateway;
    if (--socket->open_handles == 0) {
        free(socket);
        gateway->lingering_sockets--;
        gateway_closed_one(gateway);
    }
}

static void close_socket(struct lingering_socket *socket)
{
    uv_close((uv_handle_t *)&socket->poll, on_handle_closed);
    uv_close((uv_handle_t *)&socket->timer, on_handle_closed);
    close(socket->fd);
}

/* The FIN that ends our side counts like a byte. */
static bool is_delivered(int fd)
{
    int unacknowledged = 0;
    return ioctl(fd, TIOCOUTQ, &unacknowledged) != 0 || unacknowledged <= 1;
}

/* Whether the gateway closes and the client does not have its whole answer yet. */
static bool is_last_answer(const struct gateway *gateway, int fd)
{
    return gateway->on_closed != NULL && !is_delivered(fd);
}

static void on_bytes(uv_poll_t *poll, int status, int events)
{
    struct lingering_socket *socket = poll->data;
    char unwanted[16 * 1024];
    (void)events;

    ssize_t len = 0;
    if (status >= 0) {
        len = recv(socket->fd, unwanted, sizeof(unwanted), 0);
    }
    if (status == 0 && len == 0 && is_last_answer(socket->gateway, socket->fd)) {
        /* Nothing more comes from the client. on_check_timer closes the socket when the client has the whole answer. */
        uv_poll_stop(poll);
        return;
    }

    if (len == 0 || (len < 0 && errno != EAGAIN && errno != EINTR)) {
        close_socket(socket);
    }
    socket->has_sent = true;
}

static void on_check_timer(uv_timer_t *timer)
{
    struct lingering_socket *socket = timer->data;
    socket->checks++;
    if ((!socket->has_sent && is_delivered(socket->fd)) || socket->checks == CHECKS_MAX) {
        close_socket(socket);
    }
    socket->has_sent = false;
}

/* A socket need not linger if the client has closed its side. When the gateway closes, the daemon shuts both sides,
 * which looks the same. Then it lingers only while an answer is on its way, because in a container the answer is
 * lost when the process ends. */
static bool is_needed(const struct gateway *gateway, int fd)
{
    char byte = 0;
    ssize_t len = recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (len < 0 && errno != EAGAIN) {
        return false;
    }
    if (len > 0) {
        return true;
    }

    if (gateway->on_closed != NULL) {
        return is_last_answer(gateway, fd);
    }
    return len < 0;
}

void lingering_close_begin(struct gateway *gateway, int fd)
{
    if (!is_needed(gateway, fd)) {
        return;
    }

    struct lingering_socket *socket = calloc(1, sizeof(*socket));
    int own = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (socket == NULL || own < 0 || uv_poll_init(gateway->options.loop, &socket->poll, own) != 0) {
        free(socket);
        if (own >= 0) {
            close(own);
        }
        return;
    }

    (void)shutdown(own, SHUT_WR);
    socket->gateway = gateway;
    socket->fd = own;
    socket->open_handles = 2;
    socket->poll.data = socket->timer.data = socket;
    gateway->lingering_sockets++;
    gateway->open_parts++;

    uv_timer_init(gateway->options.loop, &socket->timer);
    uv_timer_start(&socket->timer, on_check_timer, gateway->on_closed != NULL ? EARLY_CHECK_MS : CHECK_EVERY_MS,
                   CHECK_EVERY_MS);
    int result = uv_poll_start(&socket->poll, UV_READABLE, on_bytes);
    QVT_ASSERT(result == 0);
}
