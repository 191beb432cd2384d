/* The paths that are no methods of the API: /healthz, /readyz, /readyz/writes, /whoami, /openapi.json, /metrics,
 * /prometheus/targets and the console.
 *
 * The table at the end says for each page whether it needs a credential. intake.c asks it when the headers have
 * come, and dispatch.c lets it serve the request. The metrics and the targets may take several turns.
 *
 * A verb other than GET or HEAD gets 405. /metrics is refused to callers who may not read every cluster. */
#include "server/gateway/pages.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "json/writer.h"
#include "rpc/net/address.h"
#include "rules/cluster_name.h"
#include "rules/validate.h"
#include "server/gateway/console.h"
#include "server/gateway/metrics/metrics.h"
#include "server/gateway/metrics/targets.h"
#include "server/identity/authorizer.h"

/* ---- /readyz and /readyz/writes ---- */

static const char *status_of_fault(const qvt_error *fault)
{
    return fault->reason != NULL && strcmp(fault->reason, "WARMING_UP") == 0 ? "warming_up" : "failed";
}

static const char *status_of_cluster(const struct api_cluster *cluster)
{
    if (!cluster->ready) {
        return status_of_fault(&cluster->fault);
    }
    return cluster->age_ms > 0 ? "degraded" : "ready";
}

static void write_member(struct json_writer *writer, const char *quoted, const char *value)
{
    json_writer_name(writer, quoted);
    json_writer_string(writer, value);
}

static void write_cluster(struct json_writer *writer, const struct api_cluster *cluster)
{
    json_writer_begin_object(writer);
    write_member(writer, "\"cluster\"", cluster->name);
    write_member(writer, "\"status\"", status_of_cluster(cluster));
    json_writer_name(writer, "\"revision\"");
    json_writer_uint64(writer, cluster->head->revision);

    if (!cluster->ready) {
        write_member(writer, "\"message\"", cluster->fault.message);
    } else {
        json_writer_name(writer, "\"ageMs\"");
        json_writer_uint32(writer, cluster->age_ms);
    }
    json_writer_end_object(writer);
}

struct readiness {
    const char *status;
    const char *message; /* "" : none */
    uint32_t age_ms;     /* the highest age among the clusters */
    const char *refusal; /* why the store renews no leases for a degraded cluster; NULL: it refuses none */
    bool is_unreachable; /* the store does not answer for some cluster */
    size_t total;
    size_t ready;
};

static struct readiness survey_clusters(const struct api *api)
{
    struct readiness readiness = {.status = "ready", .message = "", .total = api_cluster_count(api)};
    for (size_t i = 0; i < readiness.total; i++) {
        struct api_cluster cluster;
        api_cluster_at(api, i, &cluster);
        if (cluster.ready) {
            readiness.ready++;
        }
        readiness.age_ms = max_u32(cluster.age_ms, readiness.age_ms);
        if (cluster.age_ms > 0 && !cluster.is_recovering) {
            readiness.is_unreachable = true;
        }
        if (cluster.age_ms > 0 && cluster.refusal[0] != '\0') {
            readiness.refusal = cluster.refusal;
        }
    }
    return readiness;
}

static struct readiness judge_readiness(const struct gateway *gateway, qvt_error *error)
{
    const struct api *api = gateway->options.api;
    struct readiness readiness = survey_clusters(api);

    if (gateway->leaving) {
        readiness.status = "draining";
        readiness.message = "the server is shutting down";
    } else if (api_ready(api, error) != QVT_OK) {
        readiness.status = status_of_fault(error);
        readiness.message = error->message;
    } else if (readiness.refusal != NULL) {
        (void)qvt_error_set(error, QVT_UNAVAILABLE, NULL, "this tracker cannot renew leases. %s", readiness.refusal);
        readiness.status = "degraded";
        readiness.message = error->message;
    } else if (readiness.is_unreachable) {
        readiness.status = "degraded";
        readiness.message = "the store is out of reach; answers say how old they are";
    } else if (readiness.age_ms > 0) {
        readiness.status = "degraded";
        readiness.message = "the store has lost data; finds use the last known silos until these have registered again";
    } else if (api_store_disk(api)->hung_s > 0) {
        readiness.status = "degraded";
        readiness.message = "the disk of the database hangs; finds go on, but nothing can be changed";
    } else if (!api_is_writable(api)) {
        const char *refusal = api_append_refusal(api);
        (void)qvt_error_set(error, QVT_UNAVAILABLE, NULL, "the store takes no writes. %s",
                            refusal[0] != '\0' ? refusal : "The log of qvtd says why");
        readiness.status = "degraded";
        readiness.message = error->message;
    }
    return readiness;
}

/* Only clusters that are not simply ready are listed: there may be a thousand. */
static void write_clusters(struct json_writer *writer, const struct api *api)
{
    json_writer_name(writer, "\"clusters\"");
    json_writer_begin_array(writer);
    for (size_t i = 0; i < api_cluster_count(api); i++) {
        struct api_cluster cluster;
        api_cluster_at(api, i, &cluster);
        if (!cluster.ready || cluster.age_ms > 0) {
            write_cluster(writer, &cluster);
        }
    }
    json_writer_end_array(writer);
}

static void write_details(struct json_writer *writer, const struct readiness *readiness, const struct api *api)
{
    if (readiness->message[0] != '\0') {
        write_member(writer, "\"message\"", readiness->message);
    }

    json_writer_name(writer, "\"ageMs\"");
    json_writer_uint32(writer, readiness->age_ms);
    json_writer_name(writer, "\"clustersTotal\"");
    json_writer_uint32(writer, (uint32_t)readiness->total);
    json_writer_name(writer, "\"clustersReady\"");
    json_writer_uint32(writer, (uint32_t)readiness->ready);
    write_clusters(writer, api);
}

static bool caller_reads_all(const struct request *request)
{
    const struct authorizer *authorizer = request->gateway->options.authorizer;
    return authorizer == NULL || authorizer_reads_all(authorizer, request->unary.caller);
}

static qvt_status write_readiness(struct buf *out, const struct readiness *readiness, const struct request *request)
{
    struct json_writer writer;
    json_writer_init(&writer, out);
    json_writer_begin_object(&writer);
    write_member(&writer, "\"status\"", readiness->status);
    if (caller_reads_all(request)) {
        write_details(&writer, readiness, request->gateway->options.api);
    }
    json_writer_end_object(&writer);

    QVT_TRY(writer.status);
    return buf_append_byte(out, '\n');
}

/* The body is the same for both pages. The status code says whether the tracker can serve reads, or writes. */
static void answer_readiness(struct request *request, bool for_writes)
{
    const struct gateway *gateway = request->gateway;
    qvt_error error;
    struct buf body = BUF_INIT;
    struct readiness readiness = judge_readiness(gateway, &error);

    const struct api *api = gateway->options.api;
    bool can_serve;
    if (for_writes) {
        can_serve = api_is_writable(api);
    } else {
        can_serve = api_ready(api, NULL) == QVT_OK;
    }

    qvt_status status = write_readiness(&body, &readiness, request);
    request_answer(request, status, can_serve && !gateway->leaving ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE,
                   "application/json", &body);
}

/* 200 while every cluster can be read: the status is "ready", or "degraded" if the store has a fault or has lost
 * data. Otherwise 503, with "warming_up", "draining" or "failed". A caller who may read all clusters also learns
 * which of them are the reason. */
static void serve_readiness(struct request *request)
{
    answer_readiness(request, false);
}

/* The same body, with 200 only while api_is_writable is true. */
static void serve_write_readiness(struct request *request)
{
    answer_readiness(request, true);
}

/* ---- /whoami ---- */

/* Writes the two parts of "HOST:PORT" as members. Writes nothing while the port is not open. */
static void write_address(struct json_writer *writer, const char *host_name, const char *port_name, const char *address)
{
    const char *colon = address != NULL ? strrchr(address, ':') : NULL;
    if (colon == NULL) {
        return;
    }

    char host[NET_ADDRESS_TEXT_MAX];
    (void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address), address);
    write_member(writer, host_name, host);
    write_member(writer, port_name, colon + 1);
}

/* Writes a deployer's patterns, as the lines of its credential have them. The console shows only matching buttons. */
static void write_deploys(struct json_writer *writer, const struct credential *credential, const char *cluster)
{
    json_writer_name(writer, "\"deploys\"");
    json_writer_begin_array(writer);

    for (size_t i = 0; i < credential->grant_count; i++) {
        const struct grant *grant = &credential->grants[i];
        if (grant->role == ROLE_DEPLOYER && grant_covers(grant, cluster)) {
            json_writer_begin_object(writer);
            json_writer_name(writer, "\"silos\"");
            json_writer_string(writer, grant->silos == NULL ? "" : grant->silos);
            json_writer_name(writer, "\"types\"");
            json_writer_string(writer, grant->types);
            if (grant->services != NULL) {
                json_writer_name(writer, "\"services\"");
                json_writer_string(writer, grant->services);
            }
            json_writer_end_object(writer);
        }
    }

    json_writer_end_array(writer);
}

/* Tells callers their name, and their role in the `cluster` of the query. The answer has no `name` if the caller has
 * no credential, and no `role` if the caller may not read the cluster. An answer with a role also has the hosts and
 * ports on which the tracker listens. */
static void serve_whoami(struct request *request)
{
    const struct authorizer *authorizer = request->gateway->options.authorizer;
    const char *asked = MHD_lookup_connection_value(request->connection, MHD_GET_ARGUMENT_KIND, "cluster");
    const char *cluster = cluster_name_or_default(asked);
    qvt_error error;
    if (validate_cluster(qvt_slice_text(cluster), "cluster", &error) != QVT_OK) {
        request_fail(request, &error);
        return;
    }

    const char *name = NULL;
    enum role role = ROLE_ADMIN;
    if (authorizer != NULL) {
        name = authorizer_name(authorizer, request->unary.caller);
        role = authorizer_role(authorizer, request->unary.caller, cluster);
    }

    struct buf body = BUF_INIT;
    struct json_writer writer;
    json_writer_init(&writer, &body);
    json_writer_begin_object(&writer);
    if (name != NULL) {
        json_writer_name(&writer, "\"name\"");
        json_writer_string(&writer, name);
    }

    if (role != ROLE_NONE) {
        json_writer_name(&writer, "\"role\"");
        json_writer_string(&writer, role_name(role));
        if (role == ROLE_DEPLOYER) {
            write_deploys(&writer, authorizer_credential(authorizer, request->unary.caller), cluster);
        }
        write_address(&writer, "\"grpcHost\"", "\"grpcPort\"", qvt_rpc_server_address(request->gateway->options.grpc));
        write_address(&writer, "\"httpHost\"", "\"httpPort\"", gateway_address(request->gateway));
    }
    json_writer_end_object(&writer);

    qvt_status written = writer.status;
    if (written == QVT_OK) {
        written = buf_append_byte(&body, '\n');
    }
    request_answer(request, written, MHD_HTTP_OK, "application/json", &body);
}

/* ---- the other pages ---- */

static void serve_health(struct request *request)
{
    request_answer_static(request, "application/json", qvt_slice_text("{\"status\":\"ok\"}\n"));
}

static void serve_openapi(struct request *request)
{
    request_answer_static(request, "application/json", qvt_slice_make(openapi_json, openapi_json_len));
}

static void serve_metrics(struct request *request)
{
    struct authorizer *authorizer = request->gateway->options.authorizer;
    qvt_error error;
    if (authorizer != NULL &&
        authorizer_admit_read(authorizer, request->unary.caller, "GET /metrics", NULL, &error) != QVT_OK) {
        request_fail(request, &error);
        return;
    }
    metrics_serve(request);
}

/* ---- which page a path names ---- */

/* Probes and browsers have no credential, so some pages are open. These say nothing about clusters to callers without
 * one. */
enum access {
    ACCESS_GUARDED,
    ACCESS_OPEN,
    ACCESS_OPEN_WITHOUT_TOKEN /* a wrong token is refused and counted */
};

static const struct page {
    const char *path;
    enum access access;
    void (*serve)(struct request *request);
} PAGES[] = {{"/healthz", ACCESS_OPEN, serve_health},
             {"/readyz", ACCESS_OPEN, serve_readiness},
             {"/readyz/writes", ACCESS_OPEN, serve_write_readiness},
             {"/metrics", ACCESS_GUARDED, serve_metrics},
             {"/prometheus/targets", ACCESS_GUARDED, targets_serve},
             {"/openapi.json", ACCESS_OPEN, serve_openapi},
             {"/whoami", ACCESS_OPEN_WITHOUT_TOKEN, serve_whoami}};

static const struct page *find_page(const struct request *request)
{
    static const struct page CONSOLE = {NULL, ACCESS_OPEN, console_serve};
    for (size_t i = 0; i < sizeof(PAGES) / sizeof(PAGES[0]); i++) {
        if (request_path_is(request, PAGES[i].path)) {
            return &PAGES[i];
        }
    }
    return console_find(request) != NULL ? &CONSOLE : NULL;
}

bool pages_are_open(const struct request *request)
{
    const struct page *page = find_page(request);
    if (page == NULL || page->access == ACCESS_GUARDED) {
        return false;
    }
    return page->access == ACCESS_OPEN || request_header(request, MHD_HTTP_HEADER_AUTHORIZATION) == NULL;
}

bool pages_serve(struct request *request)
{
    const struct page *page = find_page(request);
    if (page == NULL) {
        return false;
    }

    request->is_page = true;
    if (request->refusal != NULL) {
        request_fail(request, request->refusal);
    } else if (strcmp(request->method, MHD_HTTP_METHOD_GET) == 0 ||
               strcmp(request->method, MHD_HTTP_METHOD_HEAD) == 0) {
        page->serve(request);
    } else {
        request_refuse_method(request, "GET, HEAD");
    }
    return true;
}
