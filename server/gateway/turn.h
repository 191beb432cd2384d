/* Runs a function after the loop has read the input of this turn, whenever in the turn it is asked for. */
#ifndef QVT_SERVER_GATEWAY_TURN_H
#define QVT_SERVER_GATEWAY_TURN_H

#include <stdbool.h>
#include <uv.h>

enum { TURN_HANDLES = 2 };

/* The caller owns it. It must not move from turn_init until both handles are closed. */
struct turn {
    uv_idle_t idle; /* active while the run is wanted: the loop does not sleep before it */
    uv_check_t check;
    void (*run)(struct turn *turn);
};

/* Keeps the loop alive only while a run is wanted. data is that of the handles. Loop thread, like all of these. */
void turn_init(struct turn *turn, uv_loop_t *loop, void (*run)(struct turn *turn), void *data);

/* Asks for one run. Asking again before it comes changes nothing. */
void turn_want(struct turn *turn);

/* Whether a run was asked for and has not begun. */
bool turn_is_wanted(const struct turn *turn);

/* The run is not needed any more. */
void turn_unwant(struct turn *turn);

/* on_closed comes for each of the TURN_HANDLES; NULL: not at all. */
void turn_close(struct turn *turn, uv_close_cb on_closed);

#endif
