#include "client/lib/core/id_owner.h"

#include <stdio.h>

#include "base/check.h"
#include "client/lib/core/client.h"

/* A client that is freed waits for the answer, so that the log has both addresses. */
#define NOTICE_TIMEOUT_MS 1000

/* Always calls unary->on_done, possibly before it returns. */
static void ask(struct unary *unary, qvt_client *client, const char *silo_id, uint32_t timeout_ms, bool fail_fast)
{
    struct buf request = BUF_INIT;
    if (silo_encode_get(&request, client->cluster, silo_id) == QVT_OK) {
        unary_start(unary, &client->link, METHOD(GET_SILO), buf_slice(&request), timeout_ms, fail_fast);
    } else {
        qvt_error error;
        qvt_error_set(&error, QVT_NO_MEMORY, NULL, "no memory for the request");
        unary->on_done(unary, &error);
    }
    buf_deinit(&request);
}

/* --- for a thread that waits --- */

struct id_owner_call {
    struct job job;
    struct unary unary;
    qvt_client *client;
    const char *silo_id;
    uint32_t timeout_ms;
    struct id_owner *out;
    qvt_error *error;
    uv_sem_t is_answered;
};

static qvt_status on_answer(struct unary *unary, qvt_slice answer, qvt_error *error)
{
    return silo_decode_get(answer, LIST_ENTRY(unary, struct id_owner_call, unary)->out, error);
}

static void on_end(struct unary *unary, const qvt_error *error)
{
    struct id_owner_call *call = LIST_ENTRY(unary, struct id_owner_call, unary);
    *call->error = *error;
    uv_sem_post(&call->is_answered);
}

static void on_start(struct job *job)
{
    struct id_owner_call *call = LIST_ENTRY(job, struct id_owner_call, job);
    ask(&call->unary, call->client, call->silo_id, call->timeout_ms, false);
}

qvt_status id_owner_find(struct id_owner *out, qvt_client *client, const char *silo_id, uint32_t timeout_ms,
                         qvt_error *error)
{
    struct id_owner_call call = {
        .job.run = on_start,
        .unary = {.decode = on_answer, .on_done = on_end},
        .client = client,
        .silo_id = silo_id,
        .timeout_ms = timeout_ms,
        .out = out,
        .error = error,
    };
    *out = (struct id_owner){.lives = false};

    QVT_ASSERT(uv_sem_init(&call.is_answered, 0) == 0);
    loop_post(&client->loop, &call.job);
    uv_sem_wait(&call.is_answered);
    uv_sem_destroy(&call.is_answered);

    return error->status == QVT_NOT_FOUND ? QVT_OK : error->status;
}

/* --- for the log --- */

static qvt_status on_named(struct unary *unary, qvt_slice answer, qvt_error *error)
{
    return silo_decode_get(answer, &LIST_ENTRY(unary, struct id_owner_notice, unary)->taken_by, error);
}

static void on_asked(struct unary *unary, const qvt_error *error)
{
    struct id_owner_notice *notice = LIST_ENTRY(unary, struct id_owner_notice, unary);
    (void)error;
    notice->is_asking = false;
    log_silo_taken(notice->client, notice->silo_id, notice->address, notice->taken_by.address);
    client_on_notice(notice->client);
}

void id_owner_notice_write(struct id_owner_notice *notice, qvt_client *client, const qvt_silo_options *silo)
{
    if (notice->is_asking) {
        return;
    }

    *notice = (struct id_owner_notice){.unary = {.decode = on_named, .on_done = on_asked}, .client = client};
    notice->is_asking = true;
    snprintf(notice->silo_id, sizeof notice->silo_id, "%s", silo->silo_id);
    (void)address_with_port(qvt_slice_text(silo->address), silo->port, notice->address);
    ask(&notice->unary, client, notice->silo_id, NOTICE_TIMEOUT_MS, true);
}
