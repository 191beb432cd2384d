/* What the log says of a store that fails, and of its clusters. */
#include "server/service/service_impl.h"

bool outage_is_news(struct outage *outage, bool fails, int64_t now_us)
{
    if (!fails) {
        *outage = (struct outage){.since_us = 0};
        return false;
    }
    outage->since_us = outage->since_us == 0 ? now_us : outage->since_us;
    if (outage->told || now_us - outage->since_us < REPLICA_SILENCE_US) {
        return false;
    }
    outage->told = true;
    return true;
}

static void note_load(struct cluster *cluster, int64_t now_us)
{
    qvt_error error;
    bool failed = replica_load_failed(cluster->replica) && replica_ready(cluster->replica, &error) != QVT_OK;
    /* The store has the cluster, and loading it may take long. Until then, nobody may read it as empty. */
    cluster->known_empty = cluster->known_empty && !(failed && cluster->listed);
    if (outage_is_news(&cluster->load_outage, failed, now_us)) {
        log_write(cluster->service->options.log, LOG_WARN, "records not loaded", log_text("cluster", cluster->name),
                  log_text("why", error.message));
    }
}

static void note_degraded(struct cluster *cluster)
{
    const struct log *log = cluster->service->options.log;
    uint32_t age_ms = replica_mirror_age_ms(cluster->replica);
    if (cluster->degraded == (age_ms > 0)) {
        return;
    }
    cluster->degraded = age_ms > 0;
    cluster->generation++;
    cluster->has_news = true;
    if (cluster->degraded) {
        log_write(log, LOG_WARN, "store out of reach", log_text("cluster", cluster->name), log_uint("age_ms", age_ms));
    } else {
        log_write(log, LOG_INFO, "store answers again", log_text("cluster", cluster->name));
    }
}

void service_note_store(struct service *service)
{
    const qvt_error *failure = &store_metrics(service->options.store)->failure;
    bool fails = failure->status != QVT_OK;
    if (service->store_fails == fails) {
        return;
    }
    service->store_fails = fails;
    if (fails) {
        log_write(service->options.log, LOG_ERROR, "store refuses writes",
                  log_text("code", qvt_status_name(failure->status)), log_text("why", failure->message));
    } else {
        log_write(service->options.log, LOG_INFO, "store takes writes again", log_text("code", "OK"));
    }
}

/* A pause that silos begin is a change, which has its own line. */
static void note_new_leases(struct cluster *cluster)
{
    int64_t renewed_us = replica_renewed_us(cluster->replica);
    if (cluster->renewed_us == renewed_us || replica_ready(cluster->replica, NULL) != QVT_OK) {
        return;
    }
    struct replica_rest rest = replica_rest(cluster->replica);
    if (rest.reason == REPLICA_REST_NEW_LEASES) {
        log_write(cluster->service->options.log, LOG_INFO, "leases began anew", log_text("cluster", cluster->name),
                  log_text("why", "silos could not be heard before"), log_int("ends_in_ms", rest.left_us / 1000));
    }
    cluster->renewed_us = renewed_us;
}

void cluster_note_state(struct cluster *cluster, int64_t now_us)
{
    note_load(cluster, now_us);
    note_degraded(cluster);
    note_new_leases(cluster);
}
