#include "server/gateway/http_loop.h"

#include "base/list.h"

/* A daemon that wants to run at once so often, without calling us, waits for a peer. It runs again a millisecond later,
 * because it would keep the processor busy otherwise. */
enum { IDLE_RUNS_MAX = 64 };

static void on_timer(uv_timer_t *timer);

/* If the daemon has more to do, it does so in a turn and not by a timer: libuv 1.44 runs a timer that is due at once in
 * the same turn of the loop, again and again, until whole bodies are read. */
static void run(struct http_loop *loop)
{
    turn_unwant(&loop->turn);
    loop->run_bytes = 0;
    MHD_run(loop->daemon);

    MHD_UNSIGNED_LONG_LONG timeout = 0;
    if (MHD_get_timeout(loop->daemon, &timeout) != MHD_YES) {
        uv_timer_stop(&loop->timer);
        return;
    }

    if (timeout == 0) {
        loop->idle_runs++;
        if (loop->idle_runs <= IDLE_RUNS_MAX) {
            uv_timer_stop(&loop->timer);
            turn_want(&loop->turn);
            return;
        }
    }

    uv_timer_start(&loop->timer, on_timer, timeout == 0 ? 1 : timeout, 0);
}

static void on_timer(uv_timer_t *timer)
{
    run(LIST_ENTRY(timer, struct http_loop, timer));
}

/* A daemon that has more to do runs once in each turn of the loop, after the input of others was read. */
static void on_poll(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    struct http_loop *loop = LIST_ENTRY(poll, struct http_loop, poll);
    loop->idle_runs = 0;
    if (!turn_is_wanted(&loop->turn)) {
        run(loop);
    }
}

static void on_turn(struct turn *turn)
{
    run(LIST_ENTRY(turn, struct http_loop, turn));
}

qvt_status http_loop_start(struct http_loop *loop, uv_loop_t *uv, struct MHD_Daemon *daemon, void *data)
{
    const union MHD_DaemonInfo *info = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD);
    *loop = (struct http_loop){.daemon = daemon};
    if (info == NULL || uv_poll_init(uv, &loop->poll, info->epoll_fd) != 0) {
        return QVT_UNAVAILABLE;
    }

    uv_timer_init(uv, &loop->timer);
    turn_init(&loop->turn, uv, on_turn, data);
    loop->poll.data = loop->timer.data = data;
    uv_poll_start(&loop->poll, UV_READABLE, on_poll);
    http_loop_kick(loop);
    return QVT_OK;
}

void http_loop_kick(struct http_loop *loop)
{
    if (loop->daemon != NULL) {
        turn_want(&loop->turn);
    }
}

void http_loop_active(struct http_loop *loop)
{
    loop->idle_runs = 0;
}

void http_loop_stop(struct http_loop *loop, uv_close_cb on_closed)
{
    loop->daemon = NULL;
    uv_close((uv_handle_t *)&loop->poll, on_closed);
    uv_close((uv_handle_t *)&loop->timer, on_closed);
    turn_close(&loop->turn, on_closed);
}
