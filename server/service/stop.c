#include "server/service/stop.h"

#include "base/check.h"
#include "base/utf8.h"
#include "server/service/finds.h"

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
    ROW_ASSUMED = 9
};
enum { CALLER_NAME = 1, CALLER_FINDS = 2 };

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
