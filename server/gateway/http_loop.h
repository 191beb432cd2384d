/* Drives a libmicrohttpd daemon (external epoll mode) from a libuv loop, without a thread. */
#ifndef QVT_SERVER_GATEWAY_HTTP_LOOP_H
#define QVT_SERVER_GATEWAY_HTTP_LOOP_H

#include <microhttpd.h>
#include <uv.h>

#include "qvt/status.h"
#include "server/gateway/turn.h"

enum { HTTP_LOOP_HANDLES = 2 + TURN_HANDLES };

/* The caller owns it. It must not move from http_loop_start until all handles are closed. Invariant: MHD_run is
 * never entered from its own callbacks. */
struct http_loop {
    struct MHD_Daemon *daemon; /* NULL: stopped */
    uv_poll_t poll;
    uv_timer_t timer;
    struct turn turn;
    size_t run_bytes;   /* the bytes of bodies that this run of the daemon has read */
    unsigned idle_runs; /* how often in a row the daemon wanted to run at once, and called none of our callbacks */
};

/* Begins to drive the daemon, which was started with MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME and no thread of its own.
 * `data` becomes the data of the handles. UNAVAILABLE: a handle cannot be made, and nothing is left behind. Call all
 * of these functions in the loop's thread. */
QVT_MUST_CHECK qvt_status http_loop_start(struct http_loop *loop, uv_loop_t *uv, struct MHD_Daemon *daemon, void *data);

/* Asks for one MHD_run before the loop sleeps again: after MHD_resume_connection or MHD_queue_response from outside of
 * MHD's callbacks, which wake nothing by themselves. Cheap, may be called any number of times in a turn. */
void http_loop_kick(struct http_loop *loop);

/* MHD's callbacks call this: the daemon makes progress, so it may run again at once. */
void http_loop_active(struct http_loop *loop);

/* Lets go of the daemon, which the caller may stop at once. on_closed comes for each of the HTTP_LOOP_HANDLES. */
void http_loop_stop(struct http_loop *loop, uv_close_cb on_closed);

#endif
