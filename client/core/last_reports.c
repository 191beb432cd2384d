#include "client/core/last_reports.h"

#include "client/core/client.h"
#include "client/core/heartbeat.h"

#define PATIENCE_MS 1000u

static void send_report(struct registration *registration);

static qvt_status ignore_answer(struct unary *unary, qvt_slice answer, qvt_error *error)
{
    (void)unary, (void)answer, (void)error;
    return QVT_OK;
}

static void on_reported(struct unary *unary, const qvt_error *error)
{
    struct registration *registration = LIST_ENTRY(unary, struct registration, last_reports.call);
    struct last_reports *last = &registration->last_reports;
    last->is_asking = false;
    if (error->status == QVT_OK) {
        call_report_answered(&registration->report, last->number);
    }
    if (error->status == QVT_OK && last->is_repeated) {
        send_report(registration);
    } else {
        last->on_done(registration, error);
    }
}

/* False: there is nothing to report, or no way to. An open report without calls is skipped, because no tracker misses it. */
static bool prepare(struct registration *registration, struct buf *request)
{
    struct call_report *report = &registration->report;
    if (registration->shown.state != QVT_SILO_REGISTERED || !link_is_connected(&registration->client->link)) {
        return false;
    }
    if (!report->has_calls) {
        call_report_answered(report, report->number);
    }
    registration->last_reports.is_repeated = report->is_open;
    return heartbeat_encode(registration->client, request) == QVT_OK && report->has_calls;
}

static void send_report(struct registration *registration)
{
    struct last_reports *last = &registration->last_reports;
    struct buf request = BUF_INIT;
    const int64_t left_ms = (last->until_us - monotonic_us()) / 1000;
    if (left_ms > 0 && prepare(registration, &request)) {
        last->number = registration->report.number;
        last->is_asking = true;
        unary_start(&last->call, &registration->client->link, METHOD(HEARTBEAT), buf_slice(&request), (uint32_t)left_ms,
                    true);
    } else {
        qvt_error none;
        qvt_error_clear(&none);
        last->on_done(registration, &none);
    }
    buf_deinit(&request);
}

void last_reports_send(struct registration *registration, uint32_t timeout_ms,
                       void (*on_done)(struct registration *registration, const qvt_error *error))
{
    struct last_reports *last = &registration->last_reports;
    const uint32_t time_ms = timeout_ms / 2 < PATIENCE_MS ? timeout_ms / 2 : PATIENCE_MS;
    last->call.decode = ignore_answer;
    last->call.on_done = on_reported;
    last->until_us = monotonic_us() + (int64_t)time_ms * 1000;
    last->on_done = on_done;
    send_report(registration);
}
