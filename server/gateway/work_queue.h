/* A queue for large work: requests with large bodies, or long answers. Each turn of the loop serves some items, so
 * that other requests are served in between. The queue stops while the served items hold too much memory. After many
 * of them, the process gives free memory back to the system. */
#ifndef QVT_SERVER_GATEWAY_WORK_QUEUE_H
#define QVT_SERVER_GATEWAY_WORK_QUEUE_H

#include "base/list.h"
#include "server/gateway/turn.h"

enum {
    WORK_QUEUE_BYTES_TO_TRIM = 16 * 1024 * 1024, /* after so many bytes of bodies, memory is given back */
    WORK_QUEUE_BYTES_MIN = 4 * 1024,             /* smaller bodies need not wait */
    WORK_QUEUE_BYTES_A_TURN = 64 * 1024,         /* a turn serves so many bytes of bodies, and at least one item */
    WORK_QUEUE_HELD_BYTES_MAX = 32 * 1024 * 1024 /* the queue stops while served items hold this much */
};

/* Embedded in what waits. Start with work_item_init. */
struct work_item {
    struct list in_queue; /* linked to itself if the item does not wait */
    size_t body_bytes;
    size_t held_bytes; /* the memory that the item holds until it is answered */
};

/* The caller owns it. It must not move from work_queue_init until TURN_HANDLES handles are closed. */
struct work_queue {
    struct turn turn;
    struct list items;                     /* struct work_item.in_queue */
    size_t used_bytes;                     /* the bytes of bodies served since memory was given back */
    size_t held_bytes;                     /* the memory that all served items hold */
    void (*serve)(struct work_item *item); /* may call work_queue_hold */
};

void work_item_init(struct work_item *item);

/* `data` becomes the data of the turn's handles. Call all of these functions in the loop's thread. */
void work_queue_init(struct work_queue *queue, uv_loop_t *loop, void (*serve)(struct work_item *item), void *data);

/* Serves the item in a later turn. */
void work_queue_add(struct work_queue *queue, struct work_item *item, size_t body_bytes);

/* The item was served, and holds so much memory until it is removed. */
void work_queue_hold(struct work_queue *queue, struct work_item *item, size_t bytes);

/* The item is answered or gone, and its memory is free. Does nothing if it neither waits nor holds memory. */
void work_queue_remove(struct work_queue *queue, struct work_item *item);

/* Serves all items that wait, now. */
void work_queue_finish(struct work_queue *queue);

#endif
