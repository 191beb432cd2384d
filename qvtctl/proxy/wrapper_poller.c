#include "qvtctl/proxy/wrapper_poller.h"

#include <stdlib.h>
#include <string.h>

#include "qvt/quark/peer/v1/silo_peer.fields.h"
#include "qvt/quark/peer/v1/silo_peer.methods.h"
#include "qvt/rpc/blocking.h"
#include "base/check.h"
#include "base/wire.h"
#include "qvtctl/cli/output/report.h"
#include "rules/homes/home.h"

enum {
    ENDPOINT_SIZE = 2 * INET6_ADDRSTRLEN,
    ASK_EVERY_MS = 300,
    ASK_SOON_MS = 5,               /* the pause while a slot waits for its new holder */
    FRESH_MS = HOME_KEEP_MS - 1000 /* the rest is for a hold to reach the proxy */
};

struct polled_wrapper {
    struct polled_wrapper *next;
    uint64_t incarnation;
    uint32_t port;
    qvt_rpc_tls *tls;
    qvt_rpc_channel *channel;     /* NULL until the first call */
    char endpoint[ENDPOINT_SIZE]; /* where the channel leads */
    bool is_asking, has_answer, is_late, has_failed;
    int64_t asked_ms;
    struct roster_keep_answer keep_answer;
};

static void remove_wrapper(const struct wrapper_poller *poller, struct polled_wrapper **place)
{
    struct polled_wrapper *wrapper = *place;
    *place = wrapper->next;
    qvt_rpc_tls_unref(wrapper->tls);
    if (wrapper->channel != NULL) {
        qvt_rpc_channel_close_blocking(poller->runtime, wrapper->channel);
    }
    free(wrapper);
}

void wrapper_poller_deinit(struct wrapper_poller *poller)
{
    while (poller->first != NULL) {
        remove_wrapper(poller, &poller->first);
    }
    qvt_rpc_runtime_free(poller->runtime);
}

void wrapper_poller_add(struct wrapper_poller *poller, uint64_t incarnation, uint32_t port, const char *certificate)
{
    qvt_rpc_tls_client_options options = QVT_RPC_TLS_CLIENT_OPTIONS_INIT;
    struct polled_wrapper *wrapper = poller->first;
    qvt_rpc_tls *tls;
    while (wrapper != NULL && wrapper->incarnation != incarnation) {
        wrapper = wrapper->next;
    }

    if (wrapper != NULL && port != 0) {
        wrapper->port = port;
    }

    options.authority_pem = qvt_slice_text(certificate);
    options.server_name = HOME_PEER_NAME;
    if (wrapper != NULL || port == 0 || qvt_rpc_tls_new_client(&tls, &options, NULL) != QVT_OK) {
        return;
    }

    wrapper = malloc(sizeof *wrapper);
    if (wrapper == NULL) {
        command_end_without_memory();
    }
    *wrapper = (struct polled_wrapper){.next = poller->first, .incarnation = incarnation, .port = port, .tls = tls};
    poller->first = wrapper;
}

static void on_kept(qvt_rpc_client_call *call, qvt_slice message, void *data)
{
    struct polled_wrapper *wrapper = data;
    struct wire_field fields[KEPT_SLOTS_FIELD_LATE + 1];
    (void)call;
    if (wire_read_fields(message, fields, KEPT_SLOTS_FIELD_LATE + 1) &&
        fields[KEPT_SLOTS_FIELD_KEPT].bytes.len == HOME_SLOTS) {
        memcpy(wrapper->keep_answer.kept, fields[KEPT_SLOTS_FIELD_KEPT].bytes.data, HOME_SLOTS);
        wrapper->is_late = fields[KEPT_SLOTS_FIELD_LATE].value != 0;
        wrapper->has_answer = true;
    }
}

/* A connection that stays silent may be dead, so the next call gets a new one. */
static void on_end(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data)
{
    struct polled_wrapper *wrapper = data;
    const qvt_status status = result->error->status;
    (void)call;

    if (status == QVT_DEADLINE_EXCEEDED && qvt_rpc_channel_get_state(wrapper->channel) == QVT_RPC_CHANNEL_READY) {
        qvt_rpc_channel_try_next(wrapper->channel);
    }

    if (status != QVT_OK && status != QVT_CANCELLED && !wrapper->has_failed) {
        report_notice("warning: a silo does not say on its peer port which slots it keeps: %s", result->error->message);
    }

    wrapper->has_failed = status != QVT_OK;
    wrapper->is_asking = false;
}

/* A wrapper keeps its incarnation if it moves to another address and peer port. No call may be under way. */
static qvt_status open_channel(const struct wrapper_poller *poller, struct polled_wrapper *wrapper, const char *address)
{
    char endpoint[ENDPOINT_SIZE];
    snprintf(endpoint, sizeof endpoint, "%.*s:%u", (int)(strrchr(address, ':') - address), address, wrapper->port);
    if (wrapper->channel != NULL && strcmp(endpoint, wrapper->endpoint) == 0) {
        return QVT_OK;
    }

    if (wrapper->channel != NULL) {
        qvt_rpc_channel_close_blocking(poller->runtime, wrapper->channel);
        wrapper->channel = NULL;
    }

    qvt_rpc_channel_options options = QVT_RPC_CHANNEL_OPTIONS_INIT;
    options.tls = wrapper->tls;
    options.connect_timeout_ms = options.backoff_max_ms = FRESH_MS;
    memcpy(wrapper->endpoint, endpoint, sizeof endpoint);
    return qvt_rpc_channel_new(&wrapper->channel, poller->runtime, &(const char *){endpoint}, 1, &options, NULL);
}

static qvt_status start_call(const struct wrapper_poller *poller, struct polled_wrapper *wrapper, const char *address,
                             qvt_slice busy, struct buf *request)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_kept, .on_end = on_end};
    static const qvt_rpc_call_options options = {.size = sizeof options, .timeout_ms = FRESH_MS};
    qvt_rpc_client_call *call;

    QVT_TRY(open_channel(poller, wrapper, address));
    QVT_TRY(wire_put_text(request, KEEP_REQUEST_FIELD_ACTOR_TYPE, qvt_slice_text(poller->actor_type)));
    QVT_TRY(wire_put_uint(request, KEEP_REQUEST_FIELD_INCARNATION, wrapper->incarnation));
    QVT_TRY(wire_put_bytes(request, KEEP_REQUEST_FIELD_BUSY, busy));
    return qvt_rpc_client_call_unary(&call, wrapper->channel,
                                     &quark_peer_v1_silo_peer_methods[QUARK_PEER_V1_SILO_PEER_KEEP_SLOTS],
                                     buf_slice(request), &options, &callbacks, wrapper);
}

/* Applies the answer to the last call, if it has come. Slots do not wait for a wrapper that cannot be reached. Returns
 * whether a slot has stopped waiting. */
static bool apply_answer(struct polled_wrapper *wrapper, struct roster *roster, struct roster_entry *entry)
{
    if (wrapper->has_answer) {
        entry->keep_answer = wrapper->keep_answer;
        entry->cuts_requests = wrapper->is_late;
    }

    bool has_ended_wait = false;
    for (size_t slot = 0; slot < HOME_SLOTS; slot++) {
        struct roster_arrival *arrival = &roster->arrivals[slot];
        const bool is_kept =
            wrapper->has_answer && wrapper->keep_answer.kept[slot] && wrapper->asked_ms >= arrival->since_ms;
        if (arrival->holder == wrapper->incarnation && arrival->since_ms != 0 && (is_kept || wrapper->has_failed)) {
            arrival->since_ms = 0;
            has_ended_wait = true;
        }
    }

    wrapper->has_answer = false;
    return has_ended_wait;
}

/* A tracker may answer again before the routes are new. So the calls go on while the plan has a slot that the silo does
 * not keep. */
static void ask_if_due(const struct wrapper_poller *poller, struct polled_wrapper *wrapper, const struct roster *roster,
                       const struct proxy_plan *plan, size_t server, int64_t now_ms)
{
    const struct roster_entry *entry = roster_find(roster, plan->servers[server].name);
    bool is_wanted = roster->is_cut_off || entry->is_draining || wrapper->has_failed;
    bool is_awaited = false;
    uint8_t busy[HOME_SLOTS];

    for (size_t slot = 0; slot < HOME_SLOTS; slot++) {
        const bool is_own = plan->slots[slot].count > 0 && plan->slots[slot].servers[0] == server;
        busy[slot] = is_own && roster->may_write[slot];
        is_wanted |= is_own && entry->keep_answer.until_ms != 0 && !entry->keep_answer.kept[slot];
        is_awaited |= is_own && roster->arrivals[slot].since_ms != 0;
    }

    const int64_t pause_ms = is_awaited ? ASK_SOON_MS : ASK_EVERY_MS;
    if ((is_wanted || is_awaited) && !wrapper->is_asking && now_ms - wrapper->asked_ms >= pause_ms) {
        struct buf request = BUF_INIT;
        wrapper->asked_ms = now_ms;
        wrapper->keep_answer =
            (struct roster_keep_answer){.until_ms = now_ms + FRESH_MS, .is_promise = roster->is_cut_off};
        wrapper->is_asking = start_call(poller, wrapper, plan->servers[server].address,
                                        qvt_slice_make(busy, roster->is_cut_off ? sizeof busy : 0), &request) == QVT_OK;
        buf_deinit(&request);
    }
}

bool wrapper_poller_poll(struct wrapper_poller *poller, struct roster *roster, const struct proxy_plan *plan,
                         int64_t now_ms)
{
    bool has_ended_wait = false;
    (void)uv_run(qvt_rpc_runtime_loop(poller->runtime), UV_RUN_NOWAIT);

    for (struct polled_wrapper **place = &poller->first; *place != NULL;) {
        size_t server = 0;
        while (server < plan->server_count && plan->servers[server].incarnation != (*place)->incarnation) {
            server++;
        }

        if (server == plan->server_count) {
            remove_wrapper(poller, place);
        } else {
            has_ended_wait |= apply_answer(*place, roster, roster_find(roster, plan->servers[server].name));
            ask_if_due(poller, *place, roster, plan, server, now_ms);
            place = &(*place)->next;
        }
    }

    (void)uv_run(qvt_rpc_runtime_loop(poller->runtime), UV_RUN_NOWAIT);
    return has_ended_wait;
}
