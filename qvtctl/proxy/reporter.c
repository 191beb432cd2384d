/* Sends the roster to the tracker with ReportProxy, about once a second, and sooner if a silo may wait for a change.
 * The answer says which silos drain, and whose pins have ended. Only one call runs at a time.
 *
 * If the tracker denies a report, the proxy calls GetProxies for a while, so it still learns of drains. If no
 * tracker answers, the roster records since when. */
#include "qvtctl/proxy/reporter.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/minmax.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/request.h"
#include "protobuf-c/quark/version/v1/version_tracker.aliases.h"

enum { REPORT_EVERY_MS = 900, DENIED_PAUSE_MS = 10000 };

/* A silo that drains without pinned users stops after two more reports. So these come sooner, for a while. */
enum { HURRY_EVERY_MS = 100, HURRY_FOR_MS = 3000 };

void reporter_init(struct reporter *reporter, const struct invocation *invocation, char *actor_type)
{
    *reporter = (struct reporter){.actor_type = actor_type, .poller.actor_type = actor_type};
    QVT_ASSERT(qvt_rpc_runtime_new(&reporter->poller.runtime, NULL) == QVT_OK);
    async_call_init(&reporter->call, invocation);
    entropy_fill(entropy_system(), &reporter->proxy_id, sizeof reporter->proxy_id);
    reporter->proxy_id |= 1;
}

/* ---- reports ---- */

static call_sum_message *describe_calls(struct arena *memory, const struct comparison_calls *calls)
{
    call_sum_message *sum = command_alloc(memory, sizeof *sum);
    quark__version__v1__call_sum__init(sum);
    sum->ok = calls->ok;
    sum->failed = calls->failed;

    sum->latency_buckets = command_alloc(memory, sizeof calls->buckets);
    for (size_t i = 0; i < COMPARISON_BUCKETS; i++) {
        sum->latency_buckets[i] = calls->buckets[i];
        if (calls->buckets[i] > 0) {
            sum->n_latency_buckets = i + 1;
        }
    }
    return sum;
}

static proxied_calls_message *describe_silo(struct arena *memory, const struct voter *voter,
                                            const struct roster_entry *entry, int64_t now_ms)
{
    proxied_calls_message *calls = command_alloc(memory, sizeof *calls);
    quark__version__v1__proxied_calls__init(calls);
    calls->incarnation = entry->incarnation;

    calls->totals = describe_calls(memory, &entry->totals);
    calls->earlier_users = describe_calls(memory, &entry->earlier_users);
    calls->uncompared = describe_calls(memory, &entry->uncompared);
    calls->excused = describe_calls(memory, &entry->excused);
    calls->placed = entry->placed;
    calls->unanswered = entry->unanswered;
    calls->warming = entry->votes_for == VOTES_FOR_TARGET && voter_is_warming(voter, &entry->process);

    calls->takes_pins = entry->takes_pins;
    calls->connected = entry->takes_pins && entry->is_connected;
    if (entry->pinned_ms != 0) {
        calls->pin_idle = request_new_duration(memory, (uint64_t)(now_ms - entry->pinned_ms));
    }
    if (entry->pin_users.has_lost) {
        const size_t size = sizeof entry->pin_users.lost;
        calls->lost_pins.data = memcpy(command_alloc(memory, size), entry->pin_users.lost, size);
        calls->lost_pins.len = size;
    }

    calls->busy_slots = roster_busy_slots(entry, now_ms);
    calls->routed = entry->is_routed;
    calls->idle = entry->is_idle;
    calls->closed_grpc_calls = entry->closed_grpc_calls;
    calls->starting = entry->is_starting;
    calls->taken_out = entry->is_taken_out;
    calls->failing = entry->health == HEALTH_FAILING;
    calls->never_passed = !entry->has_passed && entry->health != HEALTH_PASSING;
    if (calls->failing && entry->check_status >= 400) {
        calls->failed_check_status = entry->check_status;
    }
    return calls;
}

static void add_quiet_moves(report_proxy_request *request, struct arena *memory, const struct roster *roster,
                            const struct proxy_plan *plan)
{
    request->quiet_moves = command_alloc(memory, QVT_ROUTES_SLOTS * sizeof(quiet_move_message *));
    for (uint32_t slot = 0; slot < QVT_ROUTES_SLOTS; slot++) {
        if (roster->is_quiet[slot] && plan->slots[slot].move != 0) {
            quiet_move_message *move = request->quiet_moves[request->n_quiet_moves++] =
                command_alloc(memory, sizeof *move);
            quark__version__v1__quiet_move__init(move);
            move->slot = slot;
            move->target_term = plan->slots[slot].move;
        }
    }
}

static vote_message *describe_vote(struct arena *memory, const struct vote *vote)
{
    vote_message *out = command_alloc(memory, sizeof *out);
    quark__version__v1__vote__init(out);
    out->slot = vote->slot;
    out->kind = (Quark__Version__V1__VoteKind)vote->kind;
    out->status = vote->status;
    out->time_ms = vote->time_ms;
    out->warming = vote->is_warming;
    out->may_lack_login = vote->may_lack_login;
    out->missing_asset = vote->is_missing_asset;
    return out;
}

static char *copy_name(struct arena *memory, const char *name)
{
    return memcpy(command_alloc(memory, strlen(name) + 1), name, strlen(name) + 1);
}

static endpoint_calls_message *describe_batch(struct arena *memory, const struct voter_batch *batch, const char *name,
                                              enum side side)
{
    endpoint_calls_message *calls = command_alloc(memory, sizeof *calls);
    quark__version__v1__endpoint_calls__init(calls);
    calls->endpoint = copy_name(memory, name);
    calls->target = side == SIDE_TARGET;
    calls->calls = batch->calls;
    calls->worked_before = batch->worked_before;

    calls->votes = command_alloc(memory, (batch->count + 1) * sizeof(vote_message *));
    for (const struct vote *vote = batch->votes; vote < batch->votes + batch->count; vote++) {
        calls->votes[calls->n_votes++] = describe_vote(memory, vote);
    }
    if (batch->regression.kind != 0) {
        calls->regression = describe_vote(memory, &batch->regression);
    }
    return calls;
}

static endpoint_calls_message **describe_batches(struct arena *memory, const struct endpoint_table *table,
                                                 struct voter_batch batches[ENDPOINT_COUNT][SIDE_COUNT], size_t *count)
{
    endpoint_calls_message **list =
        command_alloc(memory, sizeof(endpoint_calls_message *) * SIDE_COUNT * ENDPOINT_COUNT);
    for (size_t index = 0; index < ENDPOINT_COUNT; index++) {
        for (enum side side = 0; side < SIDE_COUNT; side++) {
            const struct voter_batch *batch = &batches[index][side];
            if (batch->calls > 0 || batch->regression.kind != 0) {
                list[(*count)++] = describe_batch(memory, batch, endpoint_table_name(table, index), side);
            }
        }
    }
    return list;
}

/* If the report is lost, the slots vote with their next answers. */
static void add_votes(report_proxy_request *request, struct arena *memory, struct voter *voter)
{
    request->voted_rollout = voter->rollout;
    request->failing_endpoint = copy_name(memory, voter->failing.text);
    request->endpoints = describe_batches(memory, &voter->table, voter->batches, &request->n_endpoints);
    request->earlier_endpoints =
        describe_batches(memory, &voter->table, voter->earlier_batches, &request->n_earlier_endpoints);
    voter_clear_batches(voter);
}

static void add_left_requests(report_proxy_request *request, struct arena *memory, const struct roster *roster)
{
    request->hung_calls = roster_count_target_hangs(roster);
    if (request->hung_calls > 0) {
        request->hung_endpoint = copy_name(memory, left_endpoints_find_most_hung(&roster->left));
    }

    struct endpoint_set unanswered = {.count = 0};
    left_endpoints_list_unanswered(&roster->left, &roster->voter, LEFT_FOR_TRACKER, &unanswered);

    request->unanswered_endpoints = command_alloc(memory, ENDPOINT_SET_MAX * sizeof(char *));
    request->n_unanswered_endpoints = unanswered.count;
    for (size_t i = 0; i < unanswered.count; i++) {
        request->unanswered_endpoints[i] = copy_name(memory, unanswered.names[i].text);
    }
}

/* Without a plan, the report says that this proxy leaves. */
static void send_report(struct reporter *reporter, struct roster *roster, const struct proxy_plan *plan, int64_t now_ms)
{
    struct arena *memory = &reporter->call.memory;
    report_proxy_request *request = command_alloc(memory, sizeof *request);
    quark__version__v1__report_proxy_request__init(request);
    request->cluster = reporter->call.settings.cluster;
    request->actor_type = reporter->actor_type;
    request->proxy_id = reporter->proxy_id;
    request->report = ++reporter->number;
    request->leaving = plan == NULL;
    request->stopped = reporter->has_stopped;
    request->check_bytes = reporter->check_bytes;
    request->pins = reporter->has_pins;
    request->rollout = plan != NULL && plan->has_pins ? plan->rollout : 0;
    request->checked_revision = plan != NULL && plan->awaits_starts ? plan->answer.position.revision : 0;

    request->silos = command_alloc(memory, (roster->count + 1) * sizeof(proxied_calls_message *));
    for (size_t i = 0; i < roster->count; i++) {
        if (roster->entries[i]->incarnation != 0) {
            request->silos[request->n_silos++] = describe_silo(memory, &roster->voter, roster->entries[i], now_ms);
        }
    }

    const char *given_up = lasting_hangs_find_worst(&roster->lasting_hangs, roster->now_s);
    if (given_up != NULL) {
        request->given_up_endpoint = copy_name(memory, given_up);
    }
    if (plan != NULL) {
        add_quiet_moves(request, memory, roster, plan);
    }
    if (roster->voter.rollout != 0) {
        add_votes(request, memory, &roster->voter);
        add_left_requests(request, memory, roster);
    }

    async_call_send(&reporter->call, METHOD(REPORT_PROXY), &request->base,
                    &quark__version__v1__report_proxy_response__descriptor);
}

/* A proxy that may not report still needs to know which slots to hold, and which streams to close. */
static void send_get_proxies(struct reporter *reporter, const struct roster *roster)
{
    struct arena *memory = &reporter->call.memory;
    get_proxies_request *request = command_alloc(memory, sizeof *request);
    quark__version__v1__get_proxies_request__init(request);
    request->cluster = reporter->call.settings.cluster;
    request->actor_type = reporter->actor_type;

    request->incarnations = command_alloc(memory, (roster->count + 1) * sizeof *request->incarnations);
    for (size_t i = 0; i < roster->count; i++) {
        if (roster->entries[i]->incarnation != 0) {
            request->incarnations[request->n_incarnations++] = roster->entries[i]->incarnation;
        }
    }

    async_call_send(&reporter->call, METHOD(GET_PROXIES), &request->base,
                    &quark__version__v1__get_proxies_response__descriptor);
}

static uint64_t mix(uint64_t digest, uint64_t value)
{
    return (digest ^ value) * UINT64_C(0x100000001B3);
}

/* The digest changes when a report may tell a silo something new, or when its answer may tell the router something
 * new. */
static uint64_t digest_of(const struct roster *roster, const struct proxy_plan *plan)
{
    uint64_t digest = plan->rollout;
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_entry *entry = roster->entries[i];
        digest = mix(mix(digest, entry->incarnation), entry->is_routed + 2u * (entry->is_idle && entry->is_draining));
        digest = mix(digest, (entry->is_idle && !entry->is_routed) + 2u * (entry->pinned_ms != 0));
        digest = mix(mix(digest, entry->is_starting), entry->health);
    }
    for (size_t slot = 0; slot < QVT_ROUTES_SLOTS; slot++) {
        digest = mix(mix(digest, plan->slots[slot].move), roster->is_quiet[slot]);
    }
    return digest;
}

bool reporter_send_if_due(struct reporter *reporter, struct roster *roster, const struct proxy_plan *plan,
                          int64_t now_ms)
{
    const uint64_t digest = digest_of(roster, plan);
    reporter->has_pins = plan->has_pins;

    const uint64_t revision = plan->answer.position.revision;
    bool may_drain = false; /* a silo has pins but no slots, and the tracker has not said yet whether it drains */
    bool hurries = false;
    for (const struct plan_server *server = plan->servers; server < plan->servers + plan->server_count; server++) {
        const struct roster_entry *entry = roster_find(roster, server->name);
        if (entry != NULL && entry->takes_pins && !server->has_slots) {
            may_drain |= !entry->is_draining && revision != reporter->answered_revision;
            hurries |= entry->is_draining && entry->pinned_ms == 0 && now_ms - reporter->revised_ms < HURRY_FOR_MS;
        }
    }

    int64_t pause_ms = REPORT_EVERY_MS;
    if (may_drain || digest != reporter->digest) {
        pause_ms = 0;
    } else if (hurries) {
        pause_ms = HURRY_EVERY_MS;
    }
    if (reporter->call.is_running || now_ms - reporter->sent_ms < pause_ms) {
        return !may_drain;
    }

    if (revision != reporter->sent_revision) {
        reporter->revised_ms = now_ms;
    }
    reporter->sent_revision = revision;
    reporter->digest = digest;
    reporter->sent_ms = now_ms;
    if (roster->unanswered_ms == 0) {
        roster->unanswered_ms = now_ms;
    }

    if (reporter->denied_ms != 0 && now_ms - reporter->denied_ms < DENIED_PAUSE_MS) {
        send_get_proxies(reporter, roster);
    } else {
        send_report(reporter, roster, plan, now_ms);
    }
    return !may_drain;
}

void reporter_deinit(struct reporter *reporter, struct roster *roster)
{
    (void)async_call_finish(&reporter->call, true);
    if (reporter->number > 0) {
        send_report(reporter, roster, NULL, session_now_ms());
    }
    async_call_deinit(&reporter->call);
    wrapper_poller_deinit(&reporter->poller);
}

/* ---- answers ---- */

/* An unreachable tracker causes no warning here, because libqvt logs that. */
static void record_failure(struct reporter *reporter, const qvt_error *error)
{
    if (error->status == QVT_PERMISSION_DENIED) {
        reporter->denied_ms = session_now_ms();
    }
    if (error->status != reporter->warned && !session_is_unreachable(error->status)) {
        report_notice("warning: the tracker refuses the proxy's reports: %s; so it does not count these requests, and "
                      "drains and moves do not wait for them",
                      error->message);
        reporter->warned = error->status;
    }
}

/* Returns whether this is the first answer. */
static bool record_first_answer(struct roster *roster)
{
    if (roster->known_ms != 0) {
        return false;
    }
    roster->known_ms = session_now_ms();
    return true;
}

/* Returns whether the entry has changed. */
static bool update_entry(struct roster_entry *entry, const proxied_silo_message *silo)
{
    const bool is_same = entry->is_described && entry->is_draining == silo->draining &&
                         entry->is_rolled_back == silo->rolled_back && entry->holds_moves == silo->holds_moves &&
                         entry->holds_drain == silo->holds_drain && entry->keeps_pins == silo->keeps_pins &&
                         entry->has_ended_pins == silo->pins_ended && entry->is_drain_ending == silo->drain_ending;

    entry->pin_users.idle_limit_ms = command_milliseconds(silo->pin_idle_limit, 0);
    entry->is_described = true;
    entry->keeps_pins = silo->keeps_pins;
    entry->has_ended_pins = silo->pins_ended;
    entry->is_draining = silo->draining;
    entry->is_rolled_back = silo->rolled_back;
    entry->holds_moves = silo->holds_moves;
    entry->holds_drain = silo->holds_drain;

    entry->is_drain_ending = silo->drain_ending;
    if (!silo->draining) {
        entry->closed_grpc_calls = 0;
    }
    return !is_same;
}

static bool update_roster(struct reporter *reporter, struct roster *roster, proxied_silo_message *const *silos,
                          size_t count)
{
    const bool is_first = record_first_answer(roster);
    bool is_changed = is_first || roster->is_cut_off;
    roster->unanswered_ms = 0;

    for (size_t i = 0; i < count; i++) {
        wrapper_poller_add(&reporter->poller, silos[i]->incarnation, silos[i]->peer_port, silos[i]->peer_certificate);
        for (size_t j = 0; j < roster->count; j++) {
            if (roster->entries[j]->incarnation == silos[i]->incarnation) {
                is_changed |= update_entry(roster->entries[j], silos[i]);
            }
        }
    }
    return is_changed;
}

bool reporter_apply_answer(struct reporter *reporter, struct roster *roster)
{
    struct async_call *call = &reporter->call;
    if (!async_call_finish(call, false)) {
        return false;
    }

    reporter->answered_revision = reporter->sent_revision;
    if (call->answer == NULL) {
        record_failure(reporter, &call->error);
        if (call->error.status == QVT_PERMISSION_DENIED && call->method == METHOD(REPORT_PROXY)) {
            reporter->sent_ms = 0; /* the question follows at once */
            return true;
        }
        if (session_is_unreachable(call->error.status)) {
            return false;
        }
        return record_first_answer(roster);
    }

    if (call->method == METHOD(GET_PROXIES)) {
        const get_proxies_response *answer = (const void *)call->answer;
        return update_roster(reporter, roster, answer->silos, answer->n_silos);
    }

    const report_proxy_response *answer = (const void *)call->answer;
    reporter->denied_ms = 0;
    reporter->warned = QVT_OK;
    roster->moved.have_pins_ended = answer->users_moved;
    const struct endpoint_list tolerated = {answer->tolerated_endpoints, answer->n_tolerated_endpoints};
    roster->voter.tolerated = endpoint_list_copy(&reporter->tolerated, tolerated);
    return update_roster(reporter, roster, answer->silos, answer->n_silos);
}
