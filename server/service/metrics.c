#include "server/service/metrics.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/mirror/drain_view.h"
#include "server/mirror/rollout_record.h"
#include "server/service/service_impl.h"

const char *call_metrics_method(unsigned row)
{
    if (row < CALL_METHODS) {
        return quark_version_v1_version_tracker_methods[row].name;
    }
    return row == CALL_OTHER ? "other" : "unknown";
}

const char *call_metrics_protocol(enum call_protocol protocol)
{
    return protocol == CALL_GRPC ? "grpc" : "http";
}

void call_id_text(char out[CALL_ID_TEXT_MAX], const char *protocol, uint64_t id)
{
    snprintf(out, CALL_ID_TEXT_MAX, "%.8s-%" PRIu64, protocol, id);
}

static unsigned row_of(const qvt_rpc_method *method)
{
    const qvt_rpc_method *ours = quark_version_v1_version_tracker_methods;
    if (method == NULL) {
        return CALL_UNKNOWN;
    }
    return method->index < CALL_METHODS && &ours[method->index] == method ? method->index : CALL_OTHER;
}

static void log_call(const struct log *log, const struct service_call *call, unsigned row)
{
    char id[CALL_ID_TEXT_MAX];
    call_id_text(id, call_metrics_protocol(call->protocol), call->id);
    struct trace trace = {""};
    if (call->headers != NULL) {
        trace = trace_read(qvt_rpc_metadata_find(call->headers, TRACE_HEADER));
    }
    struct log_field fields[] = {
        log_text("call", id),
        log_text("method", call_metrics_method(row)),
        log_text("code", qvt_status_name(call->status)),
        log_text("peer", call->peer),
        log_slice("message", call->message),
        log_optional(TRACE_HEADER, qvt_slice_text(trace.parent)),
        log_uint("took_us", call->took_us),
    };
    unsigned count = sizeof(fields) / sizeof(fields[0]) - (call->took_us == UINT64_MAX ? 1 : 0);
    log_event(log, LOG_DEBUG, "call", fields, count);
}

void service_call_ended(struct service *service, const struct service_call *call)
{
    struct call_metrics *calls = &service->metrics.calls;
    unsigned row = row_of(call->method);
    calls->ended[call->protocol][row][qvt_status_to_grpc(call->status)]++;
    calls->refused[call->protocol] += call->served ? 0 : 1;
    if (call->took_us != UINT64_MAX && row < CALL_METHODS) {
        histogram_add(&calls->took_us[call->protocol][row], &histogram_times_us, call->took_us);
    }
    const struct log *log = service->options.log;
    if (log != NULL && log->level <= LOG_DEBUG) {
        log_call(log, call, row);
    }
}

void service_on_call_end(void *data, const qvt_rpc_call_end *end)
{
    const struct service_call call = {
        .protocol = CALL_GRPC,
        .id = qvt_rpc_server_call_id(end->call),
        .method = end->method,
        .status = end->status,
        .message = end->message,
        .peer = qvt_rpc_server_call_peer(end->call),
        .headers = qvt_rpc_server_call_metadata(end->call),
        .took_us = end->took_us,
        .served = end->served,
    };
    service_call_ended(data, &call);
}

/* ---- clusters ---- */

size_t service_cluster_count(const struct service *service)
{
    return service->cluster_count;
}

static size_t count_watchers(const struct cluster *cluster)
{
    size_t count = 0;
    for (const struct list *node = cluster->watchers.next; node != &cluster->watchers; node = node->next) {
        count++;
    }
    return count;
}

static void count_rollouts(const struct registry *registry, struct service_cluster *out)
{
    struct image *image = registry_record_after(registry, RECORD_ROLLOUT, qvt_slice_make(NULL, 0));
    for (; image != NULL && image_kind(image) == RECORD_ROLLOUT;
         image = registry_record_after(registry, RECORD_ROLLOUT, image_key(image))) {
        out->rollouts[rollout_state_of(image)]++;
    }
}

static void count_drains(const struct registry *registry, struct service_cluster *out)
{
    struct image *image = registry_record_after(registry, RECORD_DRAIN, qvt_slice_make(NULL, 0));
    for (; image != NULL && image_kind(image) == RECORD_DRAIN;
         image = registry_record_after(registry, RECORD_DRAIN, image_key(image))) {
        const struct registry_silo *silo = registry_silo(registry, image_key(image));
        const struct registry_drain drain = drain_view(image);
        bool is_there = silo != NULL && silo->status != PLACEMENT_DEAD;
        if (is_there && (drain_is_open(drain.phase) || registry_silo_drains(silo))) {
            out->drains[drain.phase]++;
        }
    }
}

void service_cluster_at(const struct service *service, size_t index, struct service_cluster *out)
{
    struct cluster *cluster = service->clusters[index];
    struct registry *registry = replica_registry(cluster->replica);
    const struct position *head = registry_head(registry);
    *out = (struct service_cluster){
        .name = cluster->name,
        .head = head,
        .counts = registry_counts(registry),
        .history_changes = head->revision + 1 - registry_history_first(registry),
        .history_bytes = registry_history_bytes(registry),
        .leases = replica_lease_count(cluster->replica),
        .watchers = count_watchers(cluster),
        .silos_expired = cluster->silos_expired,
        .age_ms = replica_age_ms(cluster->replica),
        .rest = replica_rest(cluster->replica),
        .slots = registry_count_homes(registry),
    };
    count_rollouts(registry, out);
    count_drains(registry, out);
    out->ready = replica_ready(cluster->replica, &out->fault) == QVT_OK;
}

const struct service_metrics *service_metrics(const struct service *service)
{
    return &service->metrics;
}

const struct store_metrics *service_store_metrics(const struct service *service)
{
    return store_metrics(service->options.store);
}
