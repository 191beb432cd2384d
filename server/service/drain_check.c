#include "server/service/drain_check.h"

#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/service/find/demand.h"

enum { ROWS_NAMED = 3, CALLERS_NAMED = 3 };

qvt_status drain_check(struct stop_check *out, const struct cluster *cluster, const qvt_slice *silo_id,
                       qvt_error *error)
{
    struct stop_plan plan = {
        .registry = replica_registry(cluster->replica), .silo_ids = silo_id, .silo_count = 1, .looks_for_need = true};
    return stop_judge(out, cluster, &plan, error);
}

/* `"OrderActor" 1.0.0 for web-1, web-2` */
static qvt_status describe_question(const struct stop_check *check, const struct stop_row *row, struct buf *out)
{
    qvt_slice version = row->version.len > 0 ? row->version : row->range;
    QVT_TRY(buf_printf(out, "\"%.*s\"%s%.*s", (int)row->actor_type.len, (const char *)row->actor_type.data,
                       version.len == 0 ? "" : " ", (int)version.len, (const char *)version.data));
    for (size_t i = 0; i < row->caller_count && i < CALLERS_NAMED; i++) {
        qvt_slice name = check->callers[row->first_caller + i].name;
        if (name.len > 0) {
            QVT_TRY(buf_printf(out, "%s%.*s", i == 0 ? " for " : ", ", (int)name.len, (const char *)name.data));
        }
    }
    return row->caller_count > CALLERS_NAMED ? buf_printf(out, " and others") : QVT_OK;
}

static qvt_status describe_row(const struct stop_check *check, size_t index, struct buf *out)
{
    const struct stop_row *row = &check->rows[index];
    QVT_TRY(buf_printf(out, "%s", index == 0 ? "" : "; "));
    if (row->cause != STOP_CAUSE_QUESTION) {
        return stop_describe_cause(row, out);
    }
    if (index == 0 || check->rows[index - 1].cause != STOP_CAUSE_QUESTION) {
        QVT_TRY(buf_printf(out, "callers would have no silo left: "));
    }
    return describe_question(check, row, out);
}

static qvt_status describe_rows(const struct stop_check *check, struct buf *out)
{
    size_t blocked = 0;
    for (size_t i = 0; i < check->row_count && check->rows[i].result == STOP_BLOCKED; i++) {
        if (blocked++ < ROWS_NAMED) {
            QVT_TRY(describe_row(check, i, out));
        }
    }
    return blocked > ROWS_NAMED ? buf_printf(out, "; and %zu more", blocked - ROWS_NAMED) : QVT_OK;
}

void drain_describe_blocked(const struct stop_check *check, char out[OPEN_DRAIN_WHY_MAX])
{
    struct buf text = BUF_INIT;
    const char *rows = "the stop check says BLOCKED";
    if (describe_rows(check, &text) == QVT_OK && buf_append_byte(&text, 0) == QVT_OK) {
        rows = (const char *)text.data;
    }
    utf8_show(qvt_slice_text(rows), UTF8_ONE_LINE, out, OPEN_DRAIN_WHY_MAX);
    buf_deinit(&text);
}

/* Whether a caller may still need the silo, although the tracker does not know the caller any more. Another silo of the same
 * version could serve that caller, whatever it asked. */
static bool may_have_lost_caller(const struct cluster *cluster, const struct registry_drain *drain,
                                 const struct stop_check *check)
{
    struct demand *demand = upgrade_demand(cluster->upgrade);
    return drain->needed && check->is_last_of_version && drain->started_at_us < check->counted_since_us &&
           !demand_is_known(demand, demand_now_us(demand));
}

/* Without memory for the check, the silo waits. */
void drain_check_stop(void *data, struct open_drain *open)
{
    struct stop_check check;
    qvt_error error;
    open->why[0] = '\0';
    if (drain_check(&check, data, &open->drain.silo_id, &error) != QVT_OK) {
        (void)snprintf(open->why, sizeof open->why, "%s", error.message);
        return;
    }
    open->is_needed = check.is_needed;
    if (check.result == STOP_BLOCKED) {
        drain_describe_blocked(&check, open->why);
    } else if (may_have_lost_caller(data, &open->drain, &check)) {
        (void)snprintf(open->why, sizeof open->why,
                       "callers needed this silo, and the tracker has not counted finds for 10 minutes yet");
    }
    stop_check_deinit(&check);
}

void drain_ask_others(void *data, exchange_on_heard on_heard, void *on_heard_data)
{
    exchange_ask(&finds_demand(data)->exchange, on_heard, on_heard_data);
}
