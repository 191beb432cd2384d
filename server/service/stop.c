#include "server/service/methods/stop_check.h"

#include "base/check.h"
#include "base/utf8.h"
#include "server/service/answer.h"
#include "server/service/find/demand.h"

/* Fields of StopCheckRow and Caller (proto/quark/version/v1/version_tracker.proto). */
enum {
    ROW_RESULT = 1,
    ROW_ACTOR_TYPE = 2,
    ROW_VERSION = 3,
    ROW_RANGE = 4,
    ROW_MODE = 5,
    ROW_CALLERS = 6,
    ROW_SILOS_BEFORE = 7,
    ROW_SILOS_LEFT = 8,
    ROW_ASSUMED = 9,
    ROW_WHY = 10
};
enum { CALLER_NAME = 1, CALLER_FINDS = 2 };

/* A request that waits for the other trackers. Lives in the call's memory. */
struct waiting_request {
    struct cluster *cluster;
    qvt_rpc_unary *unary;
    const void *request;
    stop_go_on go_on;
};

static void on_heard(void *data, qvt_status status)
{
    const struct waiting_request *waiting = data;
    struct service *service = waiting->cluster->service;
    qvt_error error;
    waiting->cluster->reading--;
    if (service->on_closed != NULL) {
        (void)service_refuse_stopping(&error);
        answer_fail(waiting->unary, &error);
        return;
    }
    waiting->go_on(service, waiting->unary, waiting->request, status == QVT_OK);
}

void stop_ask_others(struct service *service, qvt_rpc_unary *unary, const char *cluster_requested, const void *request,
                     stop_go_on go_on)
{
    const char *name = NULL;
    struct cluster *cluster = NULL;
    qvt_error error;
    if (cluster_look_up(service, cluster_requested, &name, &cluster, &error) != QVT_OK) {
        answer_fail(unary, &error);
        return;
    }
    if (cluster == NULL) {
        go_on(service, unary, request, true);
        return;
    }
    struct waiting_request *waiting = qvt_rpc_unary_alloc(unary, sizeof *waiting);
    if (waiting == NULL) {
        answer_fail_without_memory(unary);
        return;
    }
    *waiting = (struct waiting_request){cluster, unary, request, go_on};
    cluster->reading++;
    exchange_ask(&finds_demand(cluster)->exchange, on_heard, waiting);
}

qvt_status stop_judge(struct stop_check *out, const struct cluster *cluster, struct stop_plan *plan, qvt_error *error)
{
    struct demand *demand = finds_demand(cluster);
    plan->wall_us = demand_now_us(demand);
    plan->demand = demand;
    qvt_status status = stop_check(out, plan);
    return status == QVT_OK ? status : qvt_error_set(error, status, NULL, "out of memory for the stop check");
}

void stop_encode_caller(struct encoder *encoder, uint32_t field, const struct question_caller *caller)
{
    size_t mark = encode_begin(encoder);
    encode_bytes(encoder, CALLER_NAME, caller->name);
    encode_uint(encoder, CALLER_FINDS, caller->finds);
    encode_end(encoder, field, mark);
}

static const char *words_of(enum stop_cause cause)
{
    switch (cause) {
    case STOP_CAUSE_TO_TARGET: return "would go to the target of the open rollout, which has not earned them yet";
    case STOP_CAUSE_TO_THIRD: return "would go to a version that the open rollout does not try";
    case STOP_CAUSE_TO_ROLLED_BACK: return "would go to a version that was rolled back";
    case STOP_CAUSE_LAST_OF_TARGET: return "would lose their last silo, so the rollout could not go on";
    default: return "would have no silo left";
    }
}

qvt_status stop_describe_cause(const struct stop_row *row, struct buf *out)
{
    QVT_TRY(buf_printf(out, "the actors of \"%s\" %s ", UTF8_SHORT(row->actor_type), UTF8_SHORT(row->version)));
    if (row->cause == STOP_CAUSE_BELOW_HALF) {
        return buf_printf(out, "would keep less than half of the silos that they need (%u)",
                          (unsigned)row->silos_needed);
    }
    return buf_printf(out, "%s", words_of(row->cause));
}

static void encode_row(struct encoder *encoder, const struct stop_check *check, const struct stop_row *row)
{
    encode_uint(encoder, ROW_RESULT, row->result);
    encode_bytes(encoder, ROW_ACTOR_TYPE, row->actor_type);
    encode_bytes(encoder, ROW_VERSION, row->version);
    encode_bytes(encoder, ROW_RANGE, row->range);
    encode_uint(encoder, ROW_MODE, row->mode);
    for (size_t i = 0; i < row->caller_count; i++) {
        stop_encode_caller(encoder, ROW_CALLERS, &check->callers[row->first_caller + i]);
    }
    encode_uint(encoder, ROW_SILOS_BEFORE, row->silos_before);
    encode_uint(encoder, ROW_SILOS_LEFT, row->silos_left);
    encode_uint(encoder, ROW_ASSUMED, row->assumed);
    if (row->cause != STOP_CAUSE_QUESTION) {
        size_t mark = encode_begin(encoder);
        encode_note(encoder, stop_describe_cause(row, encoder->out));
        encode_end(encoder, ROW_WHY, mark);
    }
}

void stop_encode_rows(struct encoder *encoder, uint32_t field, const struct stop_check *check)
{
    for (size_t i = 0; i < check->row_count; i++) {
        size_t mark = encode_begin(encoder);
        encode_row(encoder, check, &check->rows[i]);
        encode_end(encoder, field, mark);
    }
}

void stop_encode_warnings(struct encoder *encoder, uint32_t field, const struct stop_check *check)
{
    for (size_t i = 0; i < check->rolled_back_count; i++) {
        size_t mark = encode_begin(encoder);
        encode_note(
            encoder,
            buf_printf(encoder->out,
                       "the silos of \"%s\" that remain have a version that was rolled back, and its actors go to them",
                       UTF8_SHORT(check->rolled_back[i])));
        encode_end(encoder, field, mark);
    }
}
