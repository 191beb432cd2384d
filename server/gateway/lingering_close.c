#include "server/gateway/lingering_close.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"

/* While the gateway closes, the first look comes early, because the process waits for it. */
enum { LOOK_EVERY_MS = 1000, EARLY_LOOK_MS = 50, LOOKS_MAX = 5 };

struct farewell {
    struct gateway *gateway;
    uv_poll_t poll;
    uv_timer_t timer;
    int fd;
    unsigned looks;
    bool has_sent; /* the client has, since the last look */
    unsigned open_handles;
};

static void on_handle_closed(uv_handle_t *handle)
{
    struct farewell *farewell = handle->data;
    struct gateway *gateway = farewell->gateway;
    if (--farewell->open_handles == 0) {
        free(farewell);
        gateway->farewells--;
        gateway_closed_one(gateway);
    }
}

static void end_farewell(struct farewell *farewell)
{
    uv_close((uv_handle_t *)&farewell->poll, on_handle_closed);
    uv_close((uv_handle_t *)&farewell->timer, on_handle_closed);
    close(farewell->fd);
}

/* The FIN that ends our side counts like a byte. */
static bool is_delivered(int fd)
{
    int unacknowledged = 0;
    return ioctl(fd, SIOCOUTQ, &unacknowledged) != 0 || unacknowledged <= 1;
}

/* Whether the gateway closes and the client does not have its whole answer yet. */
static bool is_last_answer(const struct gateway *gateway, int fd)
{
    return gateway->on_closed != NULL && !is_delivered(fd);
}

static void on_bytes(uv_poll_t *poll, int status, int events)
{
    struct farewell *farewell = poll->data;
    char unwanted[16 * 1024];
    (void)events;
    ssize_t len = status < 0 ? 0 : recv(farewell->fd, unwanted, sizeof(unwanted), 0);
    if (status == 0 && len == 0 && is_last_answer(farewell->gateway, farewell->fd)) {
        /* Nothing more comes from the client. on_look ends the farewell when the client has the whole answer. */
        uv_poll_stop(poll);
        return;
    }
    if (len == 0 || (len < 0 && errno != EAGAIN && errno != EINTR)) {
        end_farewell(farewell);
    }
    farewell->has_sent = true;
}

static void on_look(uv_timer_t *timer)
{
    struct farewell *farewell = timer->data;
    if ((!farewell->has_sent && is_delivered(farewell->fd)) || ++farewell->looks == LOOKS_MAX) {
        end_farewell(farewell);
    }
    farewell->has_sent = false;
}

/* Not when the client has closed its side. When the gateway closes, the daemon has shut both sides, which looks the
 * same. Then only answers that are on their way matter: in a container, they are lost when the process ends. */
static bool is_needed(const struct gateway *gateway, int fd)
{
    char byte = 0;
    ssize_t len = recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (len < 0 && errno != EAGAIN) {
        return false;
    }
    return len > 0 || (gateway->on_closed != NULL ? is_last_answer(gateway, fd) : len < 0);
}

void farewell_begin(struct gateway *gateway, int fd)
{
    if (!is_needed(gateway, fd)) {
        return;
    }
    struct farewell *farewell = calloc(1, sizeof(*farewell));
    int own = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (farewell == NULL || own < 0 || uv_poll_init(gateway->options.loop, &farewell->poll, own) != 0) {
        free(farewell);
        if (own >= 0) {
            close(own);
        }
        return;
    }
    (void)shutdown(own, SHUT_WR);
    farewell->gateway = gateway;
    farewell->fd = own;
    farewell->open_handles = 2;
    farewell->poll.data = farewell->timer.data = farewell;
    gateway->farewells++;
    gateway->open_parts++;
    uv_timer_init(gateway->options.loop, &farewell->timer);
    uv_timer_start(&farewell->timer, on_look, gateway->on_closed != NULL ? EARLY_LOOK_MS : LOOK_EVERY_MS,
                   LOOK_EVERY_MS);
    int result = uv_poll_start(&farewell->poll, UV_READABLE, on_bytes);
    QVT_ASSERT(result == 0);
}
