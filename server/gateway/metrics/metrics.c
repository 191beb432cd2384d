/* GET /metrics. Writes all families into one buffer, in Prometheus' text format: build, calls, clusters (cluster.c),
 * problems, credentials, store, connections, process, rollouts (rollout.c) and the calls of actors (traffic.c). A
 * long page is written in several turns. Without memory, the client gets an error and no
 * part of the page. */
#include "server/gateway/metrics/metrics.h"

#include <stdio.h>

#include "base/minmax.h"
#include "server/gateway/metrics/process_stats.h"
#include "server/identity/authorizer.h"
#include "server/api/problems/counts.h"

/* ---- calls ---- */

static void write_ended_calls(struct prometheus *prometheus, const struct call_metrics *calls)
{
    prometheus_family(prometheus, "qvt_calls_total", PROMETHEUS_COUNTER, "Calls that have ended, by gRPC code.");
    for (unsigned protocol = 0; protocol < CALL_PROTOCOLS; protocol++) {
        for (unsigned row = 0; row < CALL_ROWS; row++) {
            for (unsigned code = 0; code < CALL_CODES; code++) {
                if (calls->ended[protocol][row][code] == 0) {
                    continue;
                }
                prometheus_uint(prometheus,
                                PROMETHEUS_LABELS({"method", call_metrics_method(row)},
                                                  {"protocol", call_metrics_protocol((enum call_protocol)protocol)},
                                                  {"code", qvt_status_name((qvt_status)code)}),
                                calls->ended[protocol][row][code]);
            }
        }
    }
}

static uint64_t count_of(const struct histogram *histogram)
{
    uint64_t count = 0;
    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        count += histogram->counts[i];
    }
    return count;
}

static void write_times(struct prometheus *prometheus, const struct call_metrics *calls)
{
    prometheus_family(prometheus, "qvt_call_duration_seconds", PROMETHEUS_HISTOGRAM,
                      "From the whole request to its answer; without streams and finds answered from the cache.");
    for (unsigned protocol = 0; protocol < CALL_PROTOCOLS; protocol++) {
        for (unsigned row = 0; row < CALL_METHODS; row++) {
            const struct histogram *took = &calls->took_us[protocol][row];
            if (count_of(took) > 0) {
                prometheus_histogram(
                    prometheus,
                    PROMETHEUS_LABELS({"method", call_metrics_method(row)},
                                      {"protocol", call_metrics_protocol((enum call_protocol)protocol)}),
                    took, &histogram_times_us);
            }
        }
    }
}

static void write_refused_requests(struct prometheus *prometheus, const struct call_metrics *calls)
{
    prometheus_family(prometheus, "qvt_requests_refused_total", PROMETHEUS_COUNTER,
                      "Requests that did not reach their method: malformed, too large, unknown.");
    for (unsigned protocol = 0; protocol < CALL_PROTOCOLS; protocol++) {
        const char *name = call_metrics_protocol((enum call_protocol)protocol);
        prometheus_uint(prometheus, PROMETHEUS_LABELS({"protocol", name}), calls->refused[protocol]);
    }
}

static uint64_t count_finds(const struct call_metrics *calls)
{
    uint64_t finds = 0;
    for (unsigned protocol = 0; protocol < CALL_PROTOCOLS; protocol++) {
        for (unsigned code = 0; code < CALL_CODES; code++) {
            finds += calls->ended[protocol][QUARK_VERSION_V1_VERSION_TRACKER_FIND_COMPATIBLE_SILOS][code];
        }
    }
    return finds;
}

static void write_calls(struct prometheus *prometheus, const struct api_metrics *metrics)
{
    write_ended_calls(prometheus, &metrics->calls);
    write_times(prometheus, &metrics->calls);
    write_refused_requests(prometheus, &metrics->calls);

    prometheus_single(prometheus, "qvt_finds_total", PROMETHEUS_COUNTER, "FindCompatibleSilos calls.",
                      count_finds(&metrics->calls));
    prometheus_single(prometheus, "qvt_finds_from_cache_total", PROMETHEUS_COUNTER,
                      "FindCompatibleSilos calls answered from the bytes of an earlier answer.",
                      metrics->finds_from_cache);

    prometheus_single(prometheus, "qvt_heartbeats_total", PROMETHEUS_COUNTER, "Heartbeats answered, on streams too.",
                      metrics->heartbeats);
    prometheus_single(prometheus, "qvt_silo_ids_contested_total", PROMETHEUS_COUNTER,
                      "Registrations that show that two processes use one silo id.", metrics->contested_ids);

    prometheus_single(prometheus, "qvt_watches_total", PROMETHEUS_COUNTER, "Watches begun.", metrics->watches_total);
    prometheus_single(prometheus, "qvt_watches_stalled_total", PROMETHEUS_COUNTER,
                      "Watches ended because their client took no byte for too long.", metrics->watches_stalled);

    prometheus_single(prometheus, "qvt_histories_lost_total", PROMETHEUS_COUNTER,
                      "Times that the store had another history of a cluster than before.", metrics->histories_lost);
    prometheus_single(prometheus, "qvt_decisions_maybe_lost_total", PROMETHEUS_COUNTER,
                      "Times that the tracker found a cluster empty, and then met a silo from another history.",
                      metrics->decisions_maybe_lost);
}

/* ---- credentials, store, connections and process ---- */

static void write_auth(struct prometheus *prometheus, const struct authorizer *authorizer)
{
    if (authorizer == NULL) {
        return;
    }

    prometheus_family(prometheus, "qvt_auth_failures_total", PROMETHEUS_COUNTER,
                      "Calls refused for who their caller is or is not, by ErrorInfo reason.");
    for (int reason = 0; reason < DENIAL_REASONS; reason++) {
        prometheus_uint(prometheus,
                        PROMETHEUS_LABELS({"reason", authorizer_reason_name((enum authorizer_reason)reason)}),
                        authorizer_failures(authorizer, (enum authorizer_reason)reason));
    }

    prometheus_single(prometheus, "qvt_auth_credentials", PROMETHEUS_GAUGE, "Credentials in force.",
                      authorizer_credential_count(authorizer));
    prometheus_family(prometheus, "qvt_auth_reloads_total", PROMETHEUS_COUNTER,
                      "How often the credentials were read again; failed: those before stayed in force.");
    prometheus_uint(prometheus, PROMETHEUS_LABELS({"outcome", "loaded"}), authorizer_reloads(authorizer, true));
    prometheus_uint(prometheus, PROMETHEUS_LABELS({"outcome", "failed"}), authorizer_reloads(authorizer, false));
}

static void write_store(struct prometheus *prometheus, const struct store_metrics *metrics)
{
    static const char *const OUTCOMES[] = {[STORE_APPENDED] = "appended",
                                           [STORE_CONFLICT] = "conflict",
                                           [STORE_UNMET] = "unmet",
                                           [STORE_FAILED] = "failed",
                                           [STORE_UNCERTAIN] = "uncertain"};

    prometheus_family(prometheus, "qvt_store_appends_total", PROMETHEUS_COUNTER, "Appends to the store, by outcome.");
    for (unsigned i = 0; i < sizeof(OUTCOMES) / sizeof(OUTCOMES[0]); i++) {
        prometheus_uint(prometheus, PROMETHEUS_LABELS({"outcome", OUTCOMES[i]}), metrics->appends[i]);
    }

    prometheus_family(prometheus, "qvt_store_append_duration_seconds", PROMETHEUS_HISTOGRAM,
                      "From the append to its commit.");
    prometheus_histogram(prometheus, NULL, &metrics->append_us, &histogram_times_us);
    prometheus_family(prometheus, "qvt_store_append_changes", PROMETHEUS_HISTOGRAM, "Changes committed by one append.");
    prometheus_histogram(prometheus, NULL, &metrics->append_changes, &histogram_sizes);
}

static void write_disk(struct prometheus *prometheus, const struct store_disk *disk)
{
    prometheus_single(prometheus, "qvt_store_hung_seconds", PROMETHEUS_GAUGE,
                      "How long the disk of the database has not answered; 0 below 10 s.", disk->hung_s);
    prometheus_single(prometheus, "qvt_store_deleted", PROMETHEUS_GAUGE,
                      "1 if the tracker has given up its deleted or replaced database, and saves nothing.",
                      disk->mishaps.given_up != NULL ? 1 : 0);
}

/* One value for each protocol. */
static void write_pair(struct prometheus *prometheus, const char *name, enum prometheus_type type, const char *help,
                       uint64_t grpc, uint64_t http)
{
    prometheus_family(prometheus, name, type, help);
    prometheus_uint(prometheus, PROMETHEUS_LABELS({"protocol", "grpc"}), grpc);
    prometheus_uint(prometheus, PROMETHEUS_LABELS({"protocol", "http"}), http);
}

static void write_answers(struct prometheus *prometheus, const struct gateway_counters *http)
{
    prometheus_family(prometheus, "qvt_http_requests_total", PROMETHEUS_COUNTER,
                      "HTTP requests that have ended, pages too, by status code.");
    for (unsigned code = 0; code < GATEWAY_CODES; code++) {
        if (http->answers[code] > 0) {
            char text[8];
            snprintf(text, sizeof(text), "%u", code + GATEWAY_CODE_MIN);
            prometheus_uint(prometheus, PROMETHEUS_LABELS({"code", text}), http->answers[code]);
        }
    }
}

static void write_limits(struct prometheus *prometheus, const qvt_rpc_server *grpc)
{
    prometheus_family(prometheus, "qvt_grpc_limits_passed_total", PROMETHEUS_COUNTER,
                      "Times that gRPC clients passed a limit, by limit.");
    for (unsigned i = 0; i < QVT_RPC_LIMIT_COUNT; i++) {
        prometheus_uint(prometheus, PROMETHEUS_LABELS({"limit", qvt_rpc_limit_name((qvt_rpc_limit)i)}),
                        qvt_rpc_server_limit_count(grpc, (qvt_rpc_limit)i));
    }
}

static void write_handshakes(struct prometheus *prometheus, const char *protocol, uint64_t done, uint64_t failed)
{
    prometheus_uint(prometheus, PROMETHEUS_LABELS({"protocol", protocol}, {"outcome", "ok"}), done);
    prometheus_uint(prometheus, PROMETHEUS_LABELS({"protocol", protocol}, {"outcome", "failed"}), failed);
}

static void write_tls(struct prometheus *prometheus, const struct gateway *gateway, const qvt_rpc_server_counters *grpc)
{
    prometheus_family(prometheus, "qvt_tls_handshakes_total", PROMETHEUS_COUNTER, "TLS handshakes, by outcome.");
    write_handshakes(prometheus, "grpc", grpc->handshakes_done, grpc->handshakes_failed);
    write_handshakes(prometheus, "http", gateway->front.handshakes_done, gateway->front.handshakes_failed);
    prometheus_single(prometheus, "qvt_tls_unused_connections_closed_total", PROMETHEUS_COUNTER,
                      "HTTP connections over TLS that were closed because too many had sent no request.",
                      gateway->front.unused_closed);

    int64_t expires_at = qvt_rpc_tls_expires_at(gateway->options.tls);
    prometheus_single(prometheus, "qvt_tls_certificate_expires_seconds", PROMETHEUS_GAUGE,
                      "When the server's certificate ends, since the epoch.", (uint64_t)max_i64(expires_at, 0));
}

static void write_transport(struct prometheus *prometheus, const struct gateway *gateway)
{
    const struct gateway_counters *http = &gateway->counters;
    qvt_rpc_server_counters grpc;
    qvt_rpc_server_read_counters(gateway->options.grpc, &grpc);

    write_pair(prometheus, "qvt_connections", PROMETHEUS_GAUGE, "Open connections.", grpc.connections_open,
               http->connections_open);
    write_pair(prometheus, "qvt_connections_total", PROMETHEUS_COUNTER, "Connections accepted.", grpc.connections_total,
               http->connections_total);
    write_pair(prometheus, "qvt_calls_open", PROMETHEUS_GAUGE, "Calls under way, streams too.", grpc.calls_open,
               http->requests_open);
    write_pair(prometheus, "qvt_received_bytes_total", PROMETHEUS_COUNTER, "Bytes received; of HTTP only bodies.",
               grpc.bytes_received, http->bytes_received);
    write_pair(prometheus, "qvt_sent_bytes_total", PROMETHEUS_COUNTER, "Bytes sent; of HTTP only bodies.",
               grpc.bytes_sent, http->bytes_sent);

    prometheus_single(prometheus, "qvt_http_answer_bytes", PROMETHEUS_GAUGE,
                      "Memory of the HTTP answers that are being written, or wait for their clients.",
                      gateway->answers.bytes);
    write_answers(prometheus, http);
    write_limits(prometheus, gateway->options.grpc);
    if (gateway->options.tls != NULL) {
        write_tls(prometheus, gateway, &grpc);
    }
}

static void write_process(struct prometheus *prometheus)
{
    struct process_stats stats;
    process_stats_read(&stats);

    prometheus_family(prometheus, "process_cpu_seconds_total", PROMETHEUS_COUNTER, "Processor time, user and system.");
    prometheus_time_us(prometheus, NULL, stats.cpu_us);
    prometheus_single(prometheus, "process_resident_memory_bytes", PROMETHEUS_GAUGE, "Resident memory.",
                      stats.resident_bytes);
    prometheus_single(prometheus, "process_virtual_memory_bytes", PROMETHEUS_GAUGE, "Virtual memory.",
                      stats.virtual_bytes);
    prometheus_single(prometheus, "process_open_fds", PROMETHEUS_GAUGE, "Open file descriptors.", stats.open_fds);
    prometheus_single(prometheus, "process_max_fds", PROMETHEUS_GAUGE, "How many it may open.", stats.max_fds);
    prometheus_family(prometheus, "process_start_time_seconds", PROMETHEUS_GAUGE, "When it started, since the epoch.");
    prometheus_time_us(prometheus, NULL, stats.started_us);
}

static void write_build(struct prometheus *prometheus, const struct gateway *gateway)
{
    prometheus_family(prometheus, "qvt_build_info", PROMETHEUS_GAUGE, "1; the version is in the label.");
    prometheus_uint(prometheus, PROMETHEUS_LABELS({"version", QVT_VERSION}), 1);
    bool ready = !gateway->leaving && api_ready(gateway->options.api, NULL) == QVT_OK;
    prometheus_single(prometheus, "qvt_ready", PROMETHEUS_GAUGE, "1 while /readyz answers 200.", ready ? 1 : 0);
}

static void write_problem_count(void *prometheus, const struct problem_count *count)
{
    prometheus_uint(
        prometheus,
        PROMETHEUS_LABELS({"cluster", count->cluster}, {"kind", count->kind}, {"severity", count->severity}),
        count->problems);
}

static void write_problems(struct prometheus *prometheus, const struct api *api)
{
    prometheus_family(prometheus, "qvt_problems", PROMETHEUS_GAUGE,
                      "The problems that the status lists, by kind and severity. Kinds without any are left out.");
    const qvt_status status = problem_counts_each(api, write_problem_count, prometheus);
    if (prometheus->status == QVT_OK) {
        prometheus->status = status;
    }
}

/* ---- the page ---- */

enum { BYTES_A_TURN = 256 * 1024, USUAL_ROW_BYTES = 4096 };

void *metrics_page_alloc(struct metrics_page *page, size_t size)
{
    void *memory = arena_alloc(&page->copies, size);
    if (memory == NULL) {
        page->prometheus.status = QVT_NO_MEMORY;
    }
    return memory;
}

const char *metrics_page_copy(struct metrics_page *page, const char *text)
{
    if (text == NULL) {
        return NULL;
    }

    const char *copy = arena_copy_text(&page->copies, qvt_slice_text(text));
    if (copy == NULL) {
        page->prometheus.status = QVT_NO_MEMORY;
    }
    return copy;
}

/* Writes samples until the page has end_len bytes. Returns whether the table has more to write. */
static bool write_table(struct prometheus *prometheus, struct metrics_table *table, size_t end_len)
{
    while (table->family < table->family_count && prometheus->status == QVT_OK) {
        const struct metrics_family *family = &table->families[table->family];
        if (prometheus->out->len >= end_len) {
            return true;
        }

        if (table->row == 0) {
            prometheus_family(prometheus, family->name, family->type, family->help);
        }
        if (table->row < table->row_count) {
            family->write(prometheus, (const char *)table->rows + table->row++ * table->row_size);
        } else {
            table->family++;
            table->row = 0;
        }
    }
    return false;
}

/* Makes room for all rows at once, because a buffer that grows later copies megabytes while other requests wait. */
static void make_room(struct metrics_page *page, size_t bytes)
{
    if (page->prometheus.status == QVT_OK) {
        page->prometheus.status = buf_reserve(&page->body, bytes);
    }
}

/* As write_table. The rows are copied only now, so that the first turn of a long page stays short. */
static bool write_traffic(struct metrics_page *page, const struct api *api, size_t end_len)
{
    if (page->traffic.families == NULL) {
        metrics_traffic_read(page, api);
    }
    return write_table(&page->prometheus, &page->traffic, end_len);
}

void metrics_continue(struct request *request)
{
    struct metrics_page *page = request->metrics;
    struct prometheus *prometheus = &page->prometheus;
    const size_t end_len = page->body.len + BYTES_A_TURN;
    if (write_table(prometheus, &page->rollouts, end_len) ||
        write_traffic(page, request->gateway->options.api, end_len)) {
        answer_memory_set_writing(request, page->body.cap + page->copies.used);
        work_queue_add(&request->gateway->long_answers, &request->answer_item, WORK_QUEUE_BYTES_A_TURN);
        return;
    }

    arena_deinit(&page->copies);
    request_answer(request, prometheus->status, MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", &page->body);
}

void metrics_serve(struct request *request)
{
    const struct gateway *gateway = request->gateway;
    const struct api *api = gateway->options.api;
    struct metrics_page *page = arena_alloc(&request->memory, sizeof *page);
    if (page == NULL) {
        request_refuse(request, 0, QVT_NO_MEMORY, NULL, "out of memory for the answer");
        return;
    }

    *page = (struct metrics_page){.body = BUF_INIT, .prometheus = {&page->body, QVT_OK, NULL}};
    arena_init(&page->copies, SIZE_MAX);

    write_build(&page->prometheus, gateway);
    write_calls(&page->prometheus, api_metrics(api));
    metrics_clusters_write(&page->prometheus, api);
    write_problems(&page->prometheus, api);
    write_auth(&page->prometheus, gateway->options.authorizer);
    write_store(&page->prometheus, api_store_metrics(api));
    write_disk(&page->prometheus, api_store_disk(api));
    write_transport(&page->prometheus, gateway);
    write_process(&page->prometheus);

    metrics_rollouts_read(page, api);
    const size_t rest_bytes = (page->rollouts.row_count + metrics_traffic_rows_max(api)) * USUAL_ROW_BYTES;
    if (!answer_memory_reserve(request, page->body.len + rest_bytes, metrics_serve)) {
        arena_deinit(&page->copies);
        buf_deinit(&page->body);
        return;
    }

    make_room(page, rest_bytes);
    request->metrics = page;
    metrics_continue(request);
}
