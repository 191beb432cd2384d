#include "client/cache/pursuit.h"

#include <stdlib.h>

#include "client/core/client.h"

#define PAUSE_MAX_MS 64u

struct pursuit {
    struct list node; /* in client.pursuits while it pauses */
    qvt_client *client;
    struct arena arena;
    qvt_find_request request;
    qvt_position min_position;
    qvt_find_result *last; /* NULL: it has not paused yet, and has no timer */
    uv_timer_t timer;
    uint32_t pause_ms;
    int64_t end_us;
    struct trace trace;
    qvt_find_done *on_done;
    void *data;
};

struct pursuit *pursuit_new(const struct call *call, const qvt_find_request *request, qvt_find_done *on_done,
                            void *data)
{
    struct pursuit *pursuit = malloc(sizeof *pursuit);
    if (pursuit == NULL) {
        return NULL;
    }
    *pursuit =
        (struct pursuit){.client = call->client, .request = *request, .pause_ms = 1, .on_done = on_done, .data = data};
    pursuit->end_us = monotonic_us() + (int64_t)call->timeout_ms * 1000;
    pursuit->trace = trace_read(qvt_slice_text(call->traceparent));
    list_init(&pursuit->node);
    arena_init(&pursuit->arena, SIZE_MAX / 2);
    qvt_find_request *copy = &pursuit->request;
    const char **const texts[] = {&copy->actor_type, &copy->version, &copy->range, &copy->actor_id, &copy->caller};
    copy->size = sizeof *copy;
    if (copy->min_position != NULL) {
        pursuit->min_position = *copy->min_position;
        copy->min_position = &pursuit->min_position;
    }
    if (copy_texts(&pursuit->arena, texts, sizeof texts / sizeof texts[0]) != QVT_OK) {
        pursuit_free(pursuit);
        return NULL;
    }
    return pursuit;
}

void pursuit_free(struct pursuit *pursuit)
{
    if (pursuit != NULL) {
        arena_deinit(&pursuit->arena);
        free(pursuit);
    }
}

static void on_closed(uv_handle_t *timer)
{
    pursuit_free(timer->data);
}

static void end_with_last(struct pursuit *pursuit)
{
    qvt_error error;
    qvt_error_clear(&error);
    if (pursuit->client->is_leaving) {
        qvt_error_set(&error, QVT_CANCELLED, NULL, "the client is being freed");
        qvt_find_result_free(pursuit->last);
        pursuit->last = NULL;
    }
    list_remove(&pursuit->node);
    uv_close((uv_handle_t *)&pursuit->timer, on_closed);
    pursuit->on_done(pursuit->data, pursuit->last, &error);
}

static uint32_t left_ms(const struct pursuit *pursuit)
{
    const int64_t left_us = pursuit->end_us - monotonic_us();
    return left_us > 0 ? (uint32_t)((left_us + 999) / 1000) : 0;
}

static void on_pause_over(uv_timer_t *timer)
{
    struct pursuit *pursuit = timer->data;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.timeout_ms = left_ms(pursuit);
    call.fail_fast = true;
    call.traceparent = pursuit->trace.parent;
    list_remove(&pursuit->node);
    if (call.timeout_ms == 0 ||
        qvt_client_find_async(pursuit->client, &pursuit->request, &call, pursuit_on_result, pursuit) != QVT_OK) {
        end_with_last(pursuit);
    }
}

static void begin_pause(struct pursuit *pursuit)
{
    const uint32_t most_ms = left_ms(pursuit);
    list_push_back(&pursuit->client->pursuits, &pursuit->node);
    uv_timer_start(&pursuit->timer, on_pause_over, pursuit->pause_ms < most_ms ? pursuit->pause_ms : most_ms, 0);
    pursuit->pause_ms *= pursuit->pause_ms < PAUSE_MAX_MS ? 2 : 1;
}

void pursuit_on_result(void *data, qvt_find_result *result, const qvt_error *error)
{
    struct pursuit *pursuit = data;
    if (pursuit->last == NULL) {
        if (result == NULL || !result_is_moving(result) || pursuit->client->is_leaving) {
            pursuit->on_done(pursuit->data, result, error);
            pursuit_free(pursuit);
            return;
        }
        uv_timer_init(&pursuit->client->loop.uv, &pursuit->timer);
        pursuit->timer.data = pursuit;
    }
    if (result != NULL) {
        qvt_find_result_free(pursuit->last);
        pursuit->last = result;
    }
    if (result_is_moving(pursuit->last) && !pursuit->client->is_leaving) {
        begin_pause(pursuit);
    } else {
        end_with_last(pursuit);
    }
}

void pursuit_end_all(qvt_client *client)
{
    while (!list_is_empty(&client->pursuits)) {
        end_with_last(LIST_ENTRY(client->pursuits.next, struct pursuit, node));
    }
}
