#include "server/gateway/caller.h"

#include <assert.h>
#include <stdio.h>
#include <strings.h>

#include "base/secrets.h"
#include "server/gateway/browser.h"
#include "server/gateway/pages.h"
#include "server/identity/guard.h"

/* MHD keeps the header in its own memory and frees it without overwriting it, so the credential is wiped here. */
static enum MHD_Result wipe_authorization(void *data, enum MHD_ValueKind kind, const char *name, const char *value)
{
    (void)data;
    (void)kind;
    if (value != NULL && strcasecmp(name, MHD_HTTP_HEADER_AUTHORIZATION) == 0) {
        secrets_wipe((void *)(uintptr_t)value, strlen(value));
    }
    return MHD_YES;
}

void caller_identify(struct request *request)
{
    struct guard *guard = request->gateway->options.guard;
    char peer[NET_ADDRESS_TEXT_MAX];
    qvt_error error;
    if (guard == NULL) {
        return;
    }
    request_peer(request, peer);
    const struct guard_shown shown = {
        .authorization = qvt_slice_text(request_header(request, MHD_HTTP_HEADER_AUTHORIZATION)),
        .names = request_peer_names(request),
        .peer = peer,
    };
    if (pages_are_open(request) || browser_is_preflight(request)) {
        request->unary.caller = guard_recognize(guard, &shown);
    } else if (guard_identify(guard, NULL, &shown, &request->unary.caller, &error) != QVT_OK) {
        request_keep_refusal(request, &error);
    }
    (void)MHD_get_connection_values(request->connection, MHD_HEADER_KIND, wipe_authorization, NULL);
}

void gateway_describe_caller(const qvt_rpc_unary *unary, struct service_caller *out)
{
    const struct request *request = (const struct request *)unary;
    static_assert(sizeof(out->peer) >= NET_ADDRESS_TEXT_MAX, "an address has room");
    request_peer(request, out->peer);
    out->trace = trace_read(qvt_slice_text(request_header(request, TRACE_HEADER)));
    snprintf(out->certificate, sizeof(out->certificate), "%s", request_peer_names(request)->common_name);
}

bool caller_reads_all(const struct request *request)
{
    const struct guard *guard = request->gateway->options.guard;
    return guard == NULL || guard_reads_all(guard, request->unary.caller);
}

bool caller_admit_metrics(struct request *request)
{
    struct guard *guard = request->gateway->options.guard;
    qvt_error error;
    if (guard == NULL || guard_admit_read(guard, request->unary.caller, "GET /metrics", NULL, &error) == QVT_OK) {
        return true;
    }
    request_fail(request, &error);
    return false;
}
