/* Requests with large bodies wait in line. Each turn of the loop serves some of them, so that other requests are served in
 * between. The line stands still while those that were served hold too much memory. After many of them, the process gives
 * free memory back to the system. */
#ifndef QVT_SERVER_GATEWAY_WORK_QUEUE_H
#define QVT_SERVER_GATEWAY_WORK_QUEUE_H

#include "base/list.h"
#include "server/gateway/turn.h"

enum {
    LINE_BYTES_TO_TRIM = 16 * 1024 * 1024, /* after so many bytes of bodies, memory is given back */
    LINE_BYTES_MIN = 4 * 1024,             /* smaller bodies need not wait */
    LINE_BYTES_A_TURN = 64 * 1024,         /* of bodies; at least one is served */
    LINE_HELD_BYTES_MAX = 32 * 1024 * 1024 /* then no other one is served */
};

/* Embedded in what waits. Start with line_place_init. */
struct line_place {
    struct list in_line; /* alone: it does not wait */
    size_t body_bytes;
    size_t held_bytes; /* what it takes until it is answered */
};

/* Caller's memory, in place from line_init until TURN_HANDLES handles are closed. */
struct line {
    struct turn turn;
    struct list places;                      /* struct line_place.in_line */
    size_t used_bytes;                       /* of bodies, since memory was given back */
    size_t held_bytes;                       /* of all that were served */
    void (*serve)(struct line_place *place); /* may call line_hold */
};

void line_place_init(struct line_place *place);

/* data is that of the turn's handles. Loop thread, like all of these. */
void line_init(struct line *line, uv_loop_t *loop, void (*serve)(struct line_place *place), void *data);

/* Serves it in a later turn. */
void line_join(struct line *line, struct line_place *place, size_t body_bytes);

/* It was served, and takes so much memory until it leaves. */
void line_hold(struct line *line, struct line_place *place, size_t bytes);

/* It is answered, or gone, and its memory is free. Nothing happens if it neither waits nor holds memory. */
void line_leave(struct line *line, struct line_place *place);

/* Serves all that wait, now. */
void line_finish(struct line *line);

#endif
