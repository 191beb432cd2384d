#include "server/gateway/work_queue.h"

#include "base/portable.h"

static bool may_serve(const struct work_queue *queue)
{
    return !list_is_empty(&queue->items) && queue->held_bytes < WORK_QUEUE_HELD_BYTES_MAX;
}

/* Returns the size of the served item's body. */
static size_t serve_first(struct work_queue *queue)
{
    struct work_item *item = LIST_ENTRY(queue->items.next, struct work_item, in_queue);
    list_remove(&item->in_queue);
    size_t bytes = item->body_bytes; /* serving may free the item */
    queue->used_bytes += bytes;
    queue->serve(item);
    return bytes;
}

static void on_turn(struct turn *turn)
{
    struct work_queue *queue = LIST_ENTRY(turn, struct work_queue, turn);
    size_t served = 0;
    while (served < WORK_QUEUE_BYTES_A_TURN && may_serve(queue)) {
        served += serve_first(queue);
    }
    if (may_serve(queue)) {
        turn_want(turn);
    }
}

void work_item_init(struct work_item *item)
{
    *item = (struct work_item){.body_bytes = 0};
    list_init(&item->in_queue);
}

void work_queue_init(struct work_queue *queue, uv_loop_t *loop, void (*serve)(struct work_item *item), void *data)
{
    *queue = (struct work_queue){.serve = serve};
    list_init(&queue->items);
    turn_init(&queue->turn, loop, on_turn, data);
}

void work_queue_add(struct work_queue *queue, struct work_item *item, size_t body_bytes)
{
    item->body_bytes = body_bytes;
    list_push_back(&queue->items, &item->in_queue);
    if (may_serve(queue)) {
        turn_want(&queue->turn);
    }
}

void work_queue_hold(struct work_queue *queue, struct work_item *item, size_t bytes)
{
    item->held_bytes = bytes;
    queue->held_bytes += bytes;
}

void work_queue_remove(struct work_queue *queue, struct work_item *item)
{
    list_remove(&item->in_queue);
    queue->held_bytes -= item->held_bytes;
    item->held_bytes = 0;

    if (queue->used_bytes >= WORK_QUEUE_BYTES_TO_TRIM && queue->held_bytes == 0 && list_is_empty(&queue->items)) {
        queue->used_bytes = 0;
        portable_heap_trim();
    }
    if (may_serve(queue)) {
        turn_want(&queue->turn);
    }
}

void work_queue_finish(struct work_queue *queue)
{
    while (!list_is_empty(&queue->items)) {
        (void)serve_first(queue);
    }
}
