#include "client/core/heartbeat.h"

#include "base/check.h"
#include "client/core/client.h"

static qvt_status open_report(qvt_client *client)
{
    struct registration *registration = &client->registration;
    const int64_t now_ms = coarse_now_ms();
    if (client->homes != NULL) {
        client->homes->add_to_report(client->homes, &client->facts.counts, now_ms);
    }
    return facts_open_report(&client->facts, registration->silo->versions, now_ms, &registration->report);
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
    struct silo_load load = {.is_empty = facts_is_empty(&client->facts)};
    bool has_load = facts_add_activity(&client->facts, &load);
    if (client->homes != NULL) {
        client->homes->add_to_heartbeat(client->homes, &load);
        has_load = true;
    }
    const struct silo_pulse pulse = {has_health ? &health : NULL, has_load ? &load.totals : NULL, load.is_empty,
                                     report->number};
    QVT_TRY(silo_encode_heartbeat(out, &name, &pulse));
    return buf_append_slice(out, buf_slice(&report->calls));
}
