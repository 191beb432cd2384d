#include "client/lib/core/query.h"

static void finish(struct query *query, const qvt_error *error)
{
    client_record_error(query->client, error);
    query->on_done(query, error);
}

static void fail(struct query *query, qvt_status status, const char *message)
{
    qvt_error error;
    qvt_error_set(&error, status, NULL, "%s", message);
    finish(query, &error);
}

static void send_round(struct query *query)
{
    query->is_aged = false;
    unary_start(&query->unary, &query->client->link, query->method, buf_slice(&query->request), query->timeout_ms,
                query->fail_fast);
}

static qvt_status on_answer(struct unary *unary, qvt_slice answer, qvt_error *error)
{
    struct query *query = LIST_ENTRY(unary, struct query, unary);
    return query->decode(query, answer, error);
}

/* Sets timeout_ms to the time that is left. Returns false if none is left. */
static bool update_timeout(struct query *query)
{
    int64_t left_us = query->end_us - monotonic_us();
    query->timeout_ms = left_us <= 0 ? 0 : (uint32_t)((left_us + 999) / 1000);
    return query->timeout_ms > 0;
}

static void ask_again(struct query *query)
{
    query->again = false;
    buf_clear(&query->request);
    if (!update_timeout(query)) {
        fail(query, QVT_DEADLINE_EXCEEDED, "the answer was not complete in time");
    } else if (query->encode(query, &query->request) != QVT_OK) {
        fail(query, QVT_NO_MEMORY, "no memory for the request");
    } else {
        send_round(query);
    }
}

static void on_round(struct unary *unary, const qvt_error *error)
{
    struct query *query = LIST_ENTRY(unary, struct query, unary);
    if (error->status == QVT_OK && query->again) {
        ask_again(query);
        return;
    }

    if (query->is_aged) {
        (void)reconnect_after_fault(query->client, unary->connection);
    }
    finish(query, error);
}

static void on_start(struct job *job)
{
    struct query *query = LIST_ENTRY(job, struct query, job);
    if (query->client->is_leaving) {
        fail(query, QVT_CANCELLED, "the client is being freed");
    } else if (!update_timeout(query)) {
        fail(query, QVT_DEADLINE_EXCEEDED, "timed out before the request could be sent");
    } else {
        send_round(query);
    }
}

qvt_status query_start(struct query *query, struct call *call)
{
    query->job.run = on_start;
    query->unary.decode = on_answer;
    query->unary.on_done = on_round;
    query->client = call->client;
    query->request = (struct buf)BUF_INIT;
    query->end_us = monotonic_us() + (int64_t)call->timeout_ms * 1000;
    query->unary.trace = trace_read(qvt_slice_text(call->traceparent));
    query->fail_fast = call->fail_fast;
    query->again = false;

    if (query->encode(query, &query->request) != QVT_OK) {
        query_deinit(query);
        return qvt_error_set(call->error, QVT_NO_MEMORY, NULL, "no memory for the request");
    }

    loop_post(&call->client->loop, &query->job);
    return QVT_OK;
}

void query_deinit(struct query *query)
{
    buf_deinit(&query->request);
}
