#include "server/gateway/work_queue.h"

#include <malloc.h>

static bool may_serve(const struct line *line)
{
    return !list_is_empty(&line->places) && line->held_bytes < LINE_HELD_BYTES_MAX;
}

/* Returns the bytes of its body. */
static size_t serve_first(struct line *line)
{
    struct line_place *place = LIST_ENTRY(line->places.next, struct line_place, in_line);
    list_remove(&place->in_line);
    size_t bytes = place->body_bytes; /* serving may free the place */
    line->used_bytes += bytes;
    line->serve(place);
    return bytes;
}

static void on_turn(struct turn *turn)
{
    struct line *line = LIST_ENTRY(turn, struct line, turn);
    size_t served = 0;
    while (served < LINE_BYTES_A_TURN && may_serve(line)) {
        served += serve_first(line);
    }
    if (may_serve(line)) {
        turn_want(turn);
    }
}

void line_place_init(struct line_place *place)
{
    *place = (struct line_place){.body_bytes = 0};
    list_init(&place->in_line);
}

void line_init(struct line *line, uv_loop_t *loop, void (*serve)(struct line_place *place), void *data)
{
    *line = (struct line){.serve = serve};
    list_init(&line->places);
    turn_init(&line->turn, loop, on_turn, data);
}

void line_join(struct line *line, struct line_place *place, size_t body_bytes)
{
    place->body_bytes = body_bytes;
    list_push_back(&line->places, &place->in_line);
    if (may_serve(line)) {
        turn_want(&line->turn);
    }
}

void line_hold(struct line *line, struct line_place *place, size_t bytes)
{
    place->held_bytes = bytes;
    line->held_bytes += bytes;
}

void line_leave(struct line *line, struct line_place *place)
{
    list_remove(&place->in_line);
    line->held_bytes -= place->held_bytes;
    place->held_bytes = 0;
    if (line->used_bytes >= LINE_BYTES_TO_TRIM && line->held_bytes == 0 && list_is_empty(&line->places)) {
        line->used_bytes = 0;
        (void)malloc_trim(0);
    }
    if (may_serve(line)) {
        turn_want(&line->turn);
    }
}

void line_finish(struct line *line)
{
    while (!list_is_empty(&line->places)) {
        (void)serve_first(line);
    }
}
