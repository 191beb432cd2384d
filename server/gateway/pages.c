#include "server/gateway/pages.h"

#include <string.h>

#include "server/gateway/caller.h"
#include "server/gateway/console.h"
#include "server/gateway/metrics/metrics.h"
#include "server/gateway/readiness.h"
#include "server/gateway/whoami.h"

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
    if (caller_admit_metrics(request)) {
        metrics_page_serve(request);
    }
}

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
             {"/readyz", ACCESS_OPEN, readiness_serve},
             {"/readyz/writes", ACCESS_OPEN, readiness_serve_writes},
             {"/metrics", ACCESS_GUARDED, serve_metrics},
             {"/openapi.json", ACCESS_OPEN, serve_openapi},
             {"/whoami", ACCESS_OPEN_WITHOUT_TOKEN, whoami_serve}};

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
