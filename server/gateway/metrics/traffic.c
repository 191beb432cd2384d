/* The metrics of the calls that silos reported to this tracker, by actor type and version or build. */
#include "server/gateway/metrics/metrics.h"
#include "base/minmax.h"
#include "server/api/metrics.h"

/* A row has either a version, or a service and a build. The other texts are NULL. */
struct traffic_row {
    const char *cluster;
    const char *actor_type;
    const char *version;
    const char *service;
    const char *build;
    struct comparison_calls calls;
};

#define TRAFFIC_LABELS(row)                                                                                            \
    PROMETHEUS_LABELS({"cluster", (row)->cluster}, {"actor_type", (row)->actor_type}, {"version", (row)->version},     \
                      {"service", (row)->service}, {"build", (row)->build})

static void write_calls(struct prometheus *prometheus, const void *data)
{
    const struct traffic_row *row = data;
    prometheus_uint(prometheus, TRAFFIC_LABELS(row), comparison_count(&row->calls));
}

static void write_failed_calls(struct prometheus *prometheus, const void *data)
{
    const struct traffic_row *row = data;
    prometheus_uint(prometheus, TRAFFIC_LABELS(row), row->calls.failed);
}

/* Silos report no sum of their latencies, so each call counts with the middle of its bucket. */
static void write_latency(struct prometheus *prometheus, const void *data)
{
    const struct traffic_row *row = data;
    struct histogram histogram = {.sum = 0};
    for (unsigned i = 0; i < COMPARISON_BUCKETS; i++) {
        histogram.counts[min_u32(i, HISTOGRAM_BOUNDS)] += row->calls.buckets[i];
        histogram.sum += row->calls.buckets[i] * (i == 0 ? 500 : UINT64_C(750) << i);
    }
    prometheus_histogram(prometheus, TRAFFIC_LABELS(row), &histogram, &histogram_latencies_us);
}

static const struct metrics_family FAMILIES[] = {
    {"qvt_actor_calls_total", PROMETHEUS_COUNTER, "Calls of actors that silos reported to this tracker.", write_calls},
    {"qvt_actor_failed_calls_total", PROMETHEUS_COUNTER, "How many of those calls failed.", write_failed_calls},
    {"qvt_actor_call_duration_seconds", PROMETHEUS_HISTOGRAM, "How long those calls took. The sum is an estimate.",
     write_latency},
};

static struct traffic_row copy_counter(struct metrics_page *page, const char *cluster,
                                       const struct traffic_counter *counter)
{
    const bool is_build = counter->service[0] != '\0';
    return (struct traffic_row){
        .cluster = metrics_page_copy(page, cluster),
        .actor_type = metrics_page_copy(page, counter->actor_type),
        .version = metrics_page_copy(page, is_build ? NULL : counter->version),
        .service = metrics_page_copy(page, is_build ? counter->service : NULL),
        .build = metrics_page_copy(page, is_build ? counter->build : NULL),
        .calls = counter->calls,
    };
}

size_t metrics_traffic_rows_max(const struct api *api)
{
    const char *cluster;
    size_t most = 0;
    for (size_t i = 0; i < api_cluster_count(api); i++) {
        most += traffic_metrics_read(api, i, &cluster)->counters.count;
    }
    return most;
}

void metrics_traffic_read(struct metrics_page *page, const struct api *api)
{
    const char *cluster;
    size_t count = 0;
    struct traffic_row *rows = metrics_page_alloc(page, metrics_traffic_rows_max(api) * sizeof *rows);
    for (size_t i = 0; rows != NULL && i < api_cluster_count(api); i++) {
        const struct traffic *traffic = traffic_metrics_read(api, i, &cluster);
        const struct traffic_counter *counter;
        for (size_t cursor = 0; (counter = table_next(&traffic->counters, &cursor)) != NULL;) {
            rows[count++] = copy_counter(page, cluster, counter);
        }
    }

    page->traffic = (struct metrics_table){.families = FAMILIES,
                                           .family_count = sizeof FAMILIES / sizeof FAMILIES[0],
                                           .rows = rows,
                                           .row_count = count,
                                           .row_size = sizeof *rows};
}
