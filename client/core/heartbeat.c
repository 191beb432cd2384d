#include "client/core/heartbeat.h"

#include "base/check.h"
#include "client/host/activity.h"
#include "client/core/client.h"
#include "client/host/homes/homes.h"

static qvt_status open_report(qvt_client *client)
{
    struct registration *registration = &client->registration;
    if (client->homes != NULL) {
        host_survey(client->homes->host, &client->facts.counts);
    }
    return facts_open_report(&client->facts, registration->silo->versions, activity_now_ms(), &registration->report);
}

qvt_status heartbeat_encode(qvt_client *client, struct buf *out)
{
    const struct registration *registration = &client->registration;
    const struct call_report *report = &registration->report;
    QVT_TRY(report->is_open ? QVT_OK : open_report(client));
    struct silo_name name = {.cluster = client->cluster,
                             .silo_id = registration->silo->options.silo_id,
                             .incarnation = registration->held.incarnation};
    qvt_health health;
    bool has_health = facts_read_health(&client->facts, &health);
    qvt_activity_totals totals = {.actors = 0};
    bool has_activity = facts_read_activity(&client->facts, &totals);
    bool is_empty = facts_is_empty(&client->facts);
    if (client->homes != NULL) {
        const struct host_counts homed = host_count(client->homes->host);
        totals.actors += homed.report.actors;
        totals.queue_depth += homed.waiting;
        totals.calls_in_flight += homed.busy;
        has_activity = true;
        is_empty = is_empty && homed.report.slots == 0 && homed.report.moving_slots == 0;
    }
    const struct silo_pulse pulse = {has_health ? &health : NULL, has_activity ? &totals : NULL, is_empty,
                                     report->number};
    QVT_TRY(silo_encode_heartbeat(out, &name, &pulse));
    return buf_append_slice(out, buf_slice(&report->calls));
}
