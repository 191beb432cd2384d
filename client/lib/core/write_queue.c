#include "client/lib/core/write_queue.h"

#include "base/check.h"
#include "client/lib/core/loop.h"

static void on_alarm(uv_timer_t *timer);

static void set_alarm(struct write_queue *queue, int64_t at_us)
{
    int64_t left_us = at_us - monotonic_us();
    queue->alarm_us = at_us;
    uv_timer_start(&queue->timer, on_alarm, left_us > 0 ? (uint64_t)(left_us + 999) / 1000 : 0, 0);
}

/* Ends the writes whose time is over, and sets the timer for the others. on_done may free a write. */
static void on_alarm(uv_timer_t *timer)
{
    struct write_queue *queue = timer->data;
    struct list *next;
    qvt_error error;
    qvt_error_set(&error, QVT_DEADLINE_EXCEEDED, NULL, "timed out while an earlier write was under way");

    queue->alarm_us = 0;
    for (struct list *node = queue->waiting.next; node != &queue->waiting; node = next) {
        struct write *write = LIST_ENTRY(node, struct write, node);
        next = node->next;
        if (write->deadline_us != 0 && write->deadline_us <= monotonic_us()) {
            list_remove(node);
            write->on_done(write, &error);
        } else if (write->deadline_us != 0 && (queue->alarm_us == 0 || write->deadline_us < queue->alarm_us)) {
            set_alarm(queue, write->deadline_us);
        }
    }
}

void write_queue_init(struct write_queue *queue, uv_loop_t *loop)
{
    list_init(&queue->waiting);
    queue->alarm_us = 0;
    QVT_ASSERT(uv_timer_init(loop, &queue->timer) == 0);
    queue->timer.data = queue;
}

void write_queue_push(struct write_queue *queue, struct write *write)
{
    list_push_back(&queue->waiting, &write->node);
    if (write->deadline_us != 0 && (queue->alarm_us == 0 || write->deadline_us < queue->alarm_us)) {
        set_alarm(queue, write->deadline_us);
    }
}

struct write *write_queue_pop(struct write_queue *queue)
{
    if (list_is_empty(&queue->waiting)) {
        return NULL;
    }
    struct write *write = LIST_ENTRY(queue->waiting.next, struct write, node);
    list_remove(&write->node);
    return write;
}

uint32_t write_time_left(const struct write *write, qvt_error *error)
{
    if (write->deadline_us == 0) {
        return write->timeout_ms;
    }

    int64_t left_us = write->deadline_us - monotonic_us();
    if (left_us <= 0) {
        qvt_error_set(error, QVT_DEADLINE_EXCEEDED, NULL, "timed out before the write could be sent");
        return 0;
    }
    return (uint32_t)((left_us + 999) / 1000);
}

uint32_t write_begin_time(struct write *write)
{
    if (write->deadline_us == 0) {
        write->deadline_us = monotonic_us() + (int64_t)write->timeout_ms * 1000;
    }
    return write_time_left(write, NULL);
}

void write_queue_end(struct write_queue *queue, bool only_fail_fast, const qvt_error *error)
{
    struct list *next;
    for (struct list *node = queue->waiting.next; node != &queue->waiting; node = next) {
        struct write *write = LIST_ENTRY(node, struct write, node);
        next = node->next;
        if (write->fail_fast || !only_fail_fast) {
            list_remove(node);
            write->on_done(write, error);
        }
    }
}

void write_queue_close(struct write_queue *queue)
{
    QVT_ASSERT(list_is_empty(&queue->waiting));
    uv_close((uv_handle_t *)&queue->timer, NULL);
}
