#define _GNU_SOURCE /* accept4 */
#include "rpc/net/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/descriptors.h"
#include "rpc/net/socket.h"

enum {
    BACKLOG = 1024,
    ACCEPT_BURST = 16, /* connections taken in one turn, so that a storm of them does not starve the others */
    PAUSE_MS = 50
};

static int accept_socket(struct net_listener *listener, struct sockaddr_storage *peer)
{
    socklen_t len = sizeof(*peer);
    return accept4(listener->fd, (struct sockaddr *)peer, &len, SOCK_CLOEXEC);
}

static int open_spare(void)
{
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

/* Uses the spare descriptor to accept the connection and close it. Otherwise it would wake the loop for ever. */
static void refuse_one_conn(struct net_listener *listener)
{
    struct sockaddr_storage peer = {0};
    close(listener->spare_fd);
    int fd = accept_socket(listener, &peer);
    if (fd >= 0) {
        close(fd);
    }
    listener->spare_fd = open_spare();

    if (fd >= 0 && listener->on_refused != NULL) {
        listener->on_refused(listener, &peer);
    }
}

static void on_poll(uv_poll_t *handle, int status, int events);

static void watch(struct net_listener *listener)
{
    int result = uv_poll_start(&listener->poll, UV_READABLE, on_poll);
    QVT_ASSERT(result == 0);
}

static void on_pause_over(uv_timer_t *handle)
{
    watch(handle->data);
}

/* Accepts one connection. Returns whether to try another one at once. */
static bool accept_next(struct net_listener *listener)
{
    struct sockaddr_storage peer = {0};
    int fd = accept_socket(listener, &peer);

    if (fd < 0 && descriptors_are_out(errno) && listener->spare_fd >= 0) {
        refuse_one_conn(listener);
    } else if (fd < 0) {
        if (descriptors_are_out(errno) || errno == ENOBUFS || errno == ENOMEM) {
            /* The connection stays in the queue, and would wake the loop again at once. */
            uv_poll_stop(&listener->poll);
            uv_timer_start(&listener->pause, on_pause_over, PAUSE_MS, 0);
        }
        /* Otherwise nobody waits, or the next turn tries again. */
        return false;
    } else if (net_socket_prepare(fd)) {
        listener->on_accept(listener, fd, &peer);
    } else {
        close(fd);
    }

    return true;
}

static void on_poll(uv_poll_t *handle, int status, int events)
{
    (void)status;
    (void)events;
    struct net_listener *listener = handle->data;
    if (listener->spare_fd < 0) {
        /* No descriptor was free when the spare one was last reopened. */
        listener->spare_fd = open_spare();
    }

    for (int i = 0; i < ACCEPT_BURST && listener->fd >= 0; i++) {
        if (!accept_next(listener)) {
            break;
        }
    }
}

void net_listener_accept_waiting(struct net_listener *listener)
{
    for (int i = 0; i < BACKLOG; i++) {
        if (!accept_next(listener)) {
            break;
        }
    }
}

static bool bind_and_listen(int fd, const struct sockaddr_storage *address)
{
    socklen_t len = address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int on = 1;
    return net_socket_prepare(fd) && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
           bind(fd, (const struct sockaddr *)address, len) == 0 && listen(fd, BACKLOG) == 0;
}

static bool start(struct net_listener *listener, uv_loop_t *uv)
{
    struct sockaddr_storage real = {0};
    socklen_t len = sizeof(real);
    if (getsockname(listener->fd, (struct sockaddr *)&real, &len) != 0) {
        return false;
    }
    net_address_format(listener->address, &real);

    int result = uv_poll_init(uv, &listener->poll, listener->fd);
    if (result != 0) {
        errno = -result;
        return false;
    }

    uv_timer_init(uv, &listener->pause);
    listener->poll.data = listener->pause.data = listener;
    listener->handles_open = 2;
    watch(listener);
    listener->spare_fd = open_spare();
    return true;
}

static qvt_status refuse(qvt_error *error, const char *text)
{
    return qvt_error_set(error, QVT_UNAVAILABLE, "LISTEN_FAILED", "cannot listen on %s: %s", text, strerror(errno));
}

qvt_status net_listener_open(struct net_listener *listener, uv_loop_t *uv, const char *text, qvt_error *error)
{
    struct sockaddr_storage address;
    if (net_address_parse(&address, text) != QVT_OK) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s is not ADDR:PORT with a numeric address", text);
    }

    listener->fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener->fd < 0) {
        return refuse(error, text);
    }
    if (!bind_and_listen(listener->fd, &address) || !start(listener, uv)) {
        qvt_status status = refuse(error, text);
        close(listener->fd);
        return status;
    }
    return QVT_OK;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct net_listener *listener = handle->data;
    if (--listener->handles_open == 0) {
        listener->on_closed(listener);
    }
}

void net_listener_close(struct net_listener *listener)
{
    uv_close((uv_handle_t *)&listener->poll, on_handle_closed);
    uv_close((uv_handle_t *)&listener->pause, on_handle_closed);
    close(listener->fd);
    listener->fd = -1;
    if (listener->spare_fd >= 0) {
        close(listener->spare_fd);
    }
}
