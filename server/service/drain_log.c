/* One line when a drain begins, or has to wait, and one when it ends. */
#include "server/service/service_impl.h"

static void write_line(const struct cluster *cluster, const struct change *change, const struct registry_drain *drain)
{
    const struct log *log = cluster->service->options.log;
    if (drain->phase == DRAIN_QUEUED && drain->needed && !drain->forced) {
        log_write(log, LOG_INFO, "queued silo has callers", log_text("cluster", cluster->name),
                  log_slice("silo", drain->silo_id));
    } else if (drain->phase == DRAIN_QUEUED || drain->phase == DRAIN_ANNOUNCED) {
        log_write(log, LOG_INFO, drain->phase == DRAIN_QUEUED ? "drain queued" : "drain began",
                  log_text("cluster", cluster->name), log_slice("silo", drain->silo_id),
                  log_int("timeout_ms", drain->timeout_us / 1000), log_uint("forced", drain->forced ? 1 : 0),
                  log_slice("who", change->who), log_slice("why", change->why),
                  log_optional(TRACE_HEADER, change->traceparent));
    } else if (!drain_is_open(drain->phase)) {
        log_write(log, LOG_INFO, "drain ended", log_text("cluster", cluster->name), log_slice("silo", drain->silo_id),
                  log_text("phase", drain_phase_name(drain->phase)),
                  log_int("took_ms", (drain->changed_at_us - drain->started_at_us) / 1000),
                  log_optional(TRACE_HEADER, change->traceparent));
    }
}

void drain_log_note(const struct cluster *cluster, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_DRAIN) {
            const struct registry_drain drain = drain_view(change->puts[i]);
            write_line(cluster, change, &drain);
        }
    }
}
