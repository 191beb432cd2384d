/* ReportProxy and GetProxies. Both are answered from the mirror, because the store does not keep reports. */
#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "rules/guard/votes.h"
#include "rules/homes/home.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/rollouts/ended_pins.h"
#include "server/mirror/rollouts/lineup.h"
#include "server/mirror/rollouts/owner.h"
#include "server/mirror/rollouts/service.h"
#include "server/mirror/rollouts/type_state.h"
#include "server/record/message_time.h"
#include "server/control/guard/starting.h"
#include "server/api/handlers.h"
#include "server/api/read.h"

#define IDLE_MAX_US (INT32_MAX * INT64_C(1000))

/* NULL: nobody has created the cluster, so it has no silos. */
static struct proxies *proxies_of(const struct read *read)
{
    return read->cluster == NULL ? NULL : controller_proxies(read->cluster->controller);
}

static void encode_use(struct read *read, const char *actor_type, const struct silo_view *silo)
{
    const report_proxy_request *report;
    bool is_routed = false, is_busy = false, is_taken_out = false, has_never_passed = false;
    uint32_t failed_check_status = 0;
    for (size_t cursor = 0; (report = proxies_next(proxies_of(read), actor_type, &cursor)) != NULL;) {
        const proxied_calls_message *calls = proxy_report_find(report, silo->incarnation);
        if (calls != NULL) {
            is_routed |= calls->routed != 0;
            is_busy |= !calls->idle;
            is_taken_out |= calls->taken_out != 0;
            has_never_passed |= calls->never_passed != 0;
            failed_check_status = max_u32(failed_check_status, calls->failed_check_status);
        }
    }

    encode_uint(&read->encoder, PROXIED_SILO_FIELD_ROUTED, is_routed);
    encode_uint(&read->encoder, PROXIED_SILO_FIELD_BUSY, is_busy);
    encode_uint(&read->encoder, PROXIED_SILO_FIELD_STARTING,
                starting_includes_silo(proxies_of(read), silo, actor_type));
    encode_uint(&read->encoder, PROXIED_SILO_FIELD_TAKEN_OUT, is_taken_out);
    encode_uint(&read->encoder, PROXIED_SILO_FIELD_FAILED_CHECK_STATUS, failed_check_status);
    encode_uint(&read->encoder, PROXIED_SILO_FIELD_NEVER_PASSED,
                has_never_passed && starting_is_possible(proxies_of(read), silo));
}

static bool lacks_reports(const struct proxies *proxies, const char *actor_type)
{
    const struct seen_proxy *missing[PROXIES_MAX];
    size_t count = proxy_presence_missing(&proxies->presence, proxies->checked_us, missing);
    while (count > 0 && strcmp(missing[count - 1]->actor_type, actor_type) != 0) {
        count--;
    }
    return count > 0;
}

static bool have_proxies_stopped(const struct proxies *proxies, const char *actor_type)
{
    size_t cursor = 0;
    return proxies_next(proxies, actor_type, &cursor) == NULL &&
           proxy_presence_have_all_stopped(&proxies->presence, actor_type, proxies->checked_us);
}

static uint32_t highest_check_bytes(const struct proxies *proxies, const char *actor_type)
{
    const report_proxy_request *report;
    uint32_t highest = 0;
    for (size_t cursor = 0; (report = proxies_next(proxies, actor_type, &cursor)) != NULL;) {
        if (!report->pins) {
            continue;
        }
        if (report->check_bytes == 0) {
            return 0;
        }
        highest = max_u32(highest, report->check_bytes);
    }
    return highest;
}

static void encode_lost_pins(struct read *read, const char *actor_type, const struct silo_view *silo)
{
    const report_proxy_request *report;
    uint8_t users[VOTES_BITMAP_BYTES] = {0};
    bool has_any = false;
    for (size_t cursor = 0; (report = proxies_next(proxies_of(read), actor_type, &cursor)) != NULL;) {
        const proxied_calls_message *calls = proxy_report_find(report, silo->incarnation);
        if (calls != NULL && calls->lost_pins.len > 0) {
            votes_merge_bitmap(users, qvt_slice_make(calls->lost_pins.data, calls->lost_pins.len));
            has_any = true;
        }
    }

    if (has_any) {
        encode_bytes(&read->encoder, PINNED_USERS_FIELD_LOST_PINS, qvt_slice_make(users, sizeof users));
    }
}

/* The last report of a proxy that leaves may be the only one that mentions a pin. */
static void encode_pinned_users(struct read *read, const char *actor_type, const struct silo_view *silo)
{
    struct encoder *encoder = &read->encoder;
    const struct proxies *proxies = controller_proxies(read->cluster->controller);
    int64_t idle_us = INT64_MAX, oldest_us = 0;
    uint64_t digest = 0;
    bool is_taken = false, is_connected = false;

    for (const struct proxy *proxy = proxies->list; proxy < proxies->list + proxies->count; proxy++) {
        if (!proxy->report->pins || strcmp(proxy->report->actor_type, actor_type) != 0) {
            continue;
        }

        const proxied_calls_message *calls = proxy_report_find(proxy->report, silo->incarnation);
        const int64_t age_us = later_of(proxies->checked_us - proxy->heard_us, 0);
        if (!proxy->report->leaving) {
            digest ^= proxy->report->proxy_id;
        }
        if (calls != NULL && calls->pin_idle != NULL) {
            idle_us = shorter_of(idle_us, later_of(shorter_of(duration_us(calls->pin_idle), IDLE_MAX_US), 0) + age_us);
        }
        if (calls != NULL && calls->takes_pins && !proxy->report->leaving) {
            is_taken = true;
            is_connected |= calls->connected;
            oldest_us = later_of(oldest_us, age_us);
        }
    }

    const int64_t left_us = drains_fixed_left_us(controller_drains(read->cluster->controller), silo->id);
    const size_t offset = encode_begin(encoder);
    encode_uint(encoder, PINNED_USERS_FIELD_TAKEN, is_taken);
    encode_uint(encoder, PINNED_USERS_FIELD_CONNECTED, is_connected);
    if (idle_us != INT64_MAX) {
        encode_time_us(encoder, PINNED_USERS_FIELD_IDLE, idle_us);
    }
    encode_time_us(encoder, PINNED_USERS_FIELD_REPORT_AGE, oldest_us);
    encode_uint(encoder, PINNED_USERS_FIELD_PROXIES_DIGEST, digest);
    encode_uint(encoder, PINNED_USERS_FIELD_LACKS_REPORTS, lacks_reports(proxies, actor_type));
    encode_uint(encoder, PINNED_USERS_FIELD_DRAIN, mirror_drain_pins(read->mirror, silo));
    if (left_us >= 0) {
        encode_time_us(encoder, PINNED_USERS_FIELD_DRAIN_LEFT, left_us);
    }
    encode_uint(encoder, PINNED_USERS_FIELD_PROXIES_STOPPED, have_proxies_stopped(proxies, actor_type));
    encode_uint(encoder, PINNED_USERS_FIELD_CHECK_BYTES, highest_check_bytes(proxies, actor_type));
    encode_lost_pins(read, actor_type, silo);
    encode_end(encoder, PROXIED_SILO_FIELD_PINNED_USERS, offset);
}

/* A proxy that may not report asks with GetProxies. If no proxy of the type has ever reported, the silo knows of no
 * pins, and would not wait until they end. */
static bool keeps_pins(const struct read *read, const struct silo_view *silo, const char *actor_type)
{
    const struct proxy_presence *presence = &controller_proxies(read->cluster->controller)->presence;
    const enum proto_drain_pins pins = mirror_drain_pins(read->mirror, silo);
    for (size_t i = 0; pins == DRAIN_PINS_KEPT && i < presence->count; i++) {
        if (strcmp(presence->list[i].actor_type, actor_type) == 0) {
            return true;
        }
    }
    return pins == DRAIN_PINS_AWAITED;
}

static bool is_rolled_back(const struct mirror *mirror, const struct silo_view *silo, qvt_slice actor_type)
{
    const struct placement_build *build = mirror_silo_build(mirror, silo);
    const struct mirror_type_state *state = mirror_type_state(mirror, actor_type);
    const struct semver *version = mirror_silo_semver(mirror, silo, actor_type);
    if (build != NULL) {
        return build->standing == STANDING_REJECTED;
    }
    return state != NULL && version != NULL && !placement_is(state->placement.current, version) &&
           !placement_is(state->placement.target, version) && placement_was_rolled_back(&state->placement, version);
}

static void encode_silo(struct read *read, uint64_t incarnation, const char *actor_type, bool shows_use)
{
    struct encoder *encoder = &read->encoder;
    const struct silo_view *silo = mirror_silo_with(read->mirror, incarnation);
    if (silo == NULL) {
        return;
    }

    const size_t offset = encode_begin(encoder);
    encode_uint(encoder, PROXIED_SILO_FIELD_INCARNATION, incarnation);
    encode_uint(encoder, PROXIED_SILO_FIELD_DRAINING, mirror_silo_drains(silo));
    encode_uint(encoder, PROXIED_SILO_FIELD_DRAIN_ENDING,
                drains_is_ending(controller_drains(read->cluster->controller), silo));
    encode_uint(encoder, PROXIED_SILO_FIELD_ROLLED_BACK,
                is_rolled_back(read->mirror, silo, qvt_slice_text(actor_type)));

    const bool holds_moves = silo_view_has_label(silo, HOME_LABEL_HOLD_MOVES);
    const bool holds_drain = silo_view_has_label(silo, HOME_LABEL_HOLD_DRAIN);
    encode_uint(encoder, PROXIED_SILO_FIELD_HOLDS_MOVES, holds_moves);
    encode_uint(encoder, PROXIED_SILO_FIELD_HOLDS_DRAIN, holds_drain);
    struct wire_field info[SILO_INFO_FIELD_PEER_CERTIFICATE + 1];
    if ((holds_moves || holds_drain) && wire_read_fields(image_value(silo->image), info, sizeof info / sizeof *info)) {
        encode_uint(encoder, PROXIED_SILO_FIELD_PEER_PORT, silo->peer_port);
        encode_bytes(encoder, PROXIED_SILO_FIELD_PEER_CERTIFICATE, info[SILO_INFO_FIELD_PEER_CERTIFICATE].bytes);
    }

    if (shows_use) {
        encode_use(read, actor_type, silo);
    }
    encode_uint(encoder, PROXIED_SILO_FIELD_KEEPS_PINS, keeps_pins(read, silo, actor_type));
    encode_uint(encoder, PROXIED_SILO_FIELD_PINS_ENDED, mirror_rollout_ends_pins(read->mirror, silo));
    if (silo_view_has_label(silo, DRAIN_LABEL_HOLD_PINS)) {
        encode_time_us(encoder, PROXIED_SILO_FIELD_PIN_IDLE_LIMIT, drain_pin_idle_us(silo));
        if (shows_use) {
            encode_pinned_users(read, actor_type, silo);
        }
    }
    encode_end(encoder, ANSWER_BODY, offset);
}

static qvt_status check_count(size_t count, size_t most, const char *field, qvt_error *error)
{
    if (count > most) {
        return qvt_error_field(error, field, "%zu entries; at most %zu are allowed", count, most);
    }
    return QVT_OK;
}

/* A newer proxy may send kinds that this tracker does not know. Such votes are only left out. */
static qvt_status check_votes(const endpoint_calls_message *calls, const char *list, size_t index, qvt_error *error)
{
    char field[QVT_ERROR_FIELD_MAX];
    (void)utf8_format(field, sizeof field, "%s[%zu].endpoint", list, index);
    QVT_TRY(rollout_check_endpoint(calls->endpoint, field, error));

    (void)utf8_format(field, sizeof field, "%s[%zu].votes", list, index);
    for (size_t i = 0; i < calls->n_votes; i++) {
        if (calls->votes[i]->slot >= VOTES_SLOTS || calls->votes[i]->status > 999) {
            return qvt_error_field(error, field,
                                   "%s[%zu] has the slot %u and the status %u; the highest are 1023 and 999", field, i,
                                   calls->votes[i]->slot, calls->votes[i]->status);
        }
    }
    return check_count(calls->n_votes, VOTES_REPORTED_MAX, field, error);
}

static qvt_status check_endpoints(endpoint_calls_message *const *endpoints, size_t count, const char *list,
                                  qvt_error *error)
{
    QVT_TRY(check_count(count, (size_t)2 * ENDPOINT_COUNT, list, error));
    for (size_t i = 0; i < count; i++) {
        QVT_TRY(check_votes(endpoints[i], list, i, error));
    }
    return QVT_OK;
}

static qvt_status check_endpoint_names(const report_proxy_request *report, qvt_error *error)
{
    if (report->failing_endpoint[0] != '\0') {
        QVT_TRY(rollout_check_endpoint(report->failing_endpoint, "failing_endpoint", error));
    }
    if (report->given_up_endpoint[0] != '\0') {
        QVT_TRY(rollout_check_endpoint(report->given_up_endpoint, "given_up_endpoint", error));
    }
    if (report->hung_calls > 0) {
        QVT_TRY(rollout_check_endpoint(report->hung_endpoint, "hung_endpoint", error));
    }

    QVT_TRY(check_count(report->n_unanswered_endpoints, ENDPOINT_SET_MAX, "unanswered_endpoints", error));
    for (size_t i = 0; i < report->n_unanswered_endpoints; i++) {
        QVT_TRY(rollout_check_endpoint(report->unanswered_endpoints[i], "unanswered_endpoints", error));
    }
    return QVT_OK;
}

static qvt_status check_report(const report_proxy_request *report, qvt_error *error)
{
    QVT_TRY(validate_actor_type(qvt_slice_text(report->actor_type), "actor_type", error));
    if (report->proxy_id == 0) {
        return qvt_error_field(error, "proxy_id", "proxy_id is missing: choose a random number for each process");
    }
    QVT_TRY(check_count(report->n_silos, PROXY_SILOS_MAX, "silos", error));

    QVT_TRY(check_endpoints(report->endpoints, report->n_endpoints, "endpoints", error));
    QVT_TRY(check_endpoints(report->earlier_endpoints, report->n_earlier_endpoints, "earlier_endpoints", error));
    QVT_TRY(check_endpoint_names(report, error));

    QVT_TRY(check_count(report->n_quiet_moves, HOME_SLOTS, "quiet_moves", error));
    for (size_t i = 0; i < report->n_quiet_moves; i++) {
        if (report->quiet_moves[i]->slot >= HOME_SLOTS) {
            return qvt_error_field(error, "quiet_moves", "quiet_moves[%zu] has the slot %u; the last slot is 1023", i,
                                   report->quiet_moves[i]->slot);
        }
    }
    return QVT_OK;
}

/* If several services offer the type, only its own policy and the cluster's default apply. */
static struct owner find_owner(const struct mirror *mirror, const char *actor_type)
{
    struct owner owner;
    (void)!mirror_resolve_owner(mirror, qvt_slice_text(actor_type), &owner, NULL);
    return owner;
}

static const rollout_message *find_open_rollout(const struct mirror *mirror, const char *actor_type)
{
    const struct image *record = mirror_owner_record(mirror, find_owner(mirror, actor_type));
    return record != NULL ? mirror_open_rollout(mirror, record) : NULL;
}

/* rollout: the open rollout of the type's service, or NULL. */
static void encode_tolerated_endpoints(struct read *read, uint32_t field, const char *actor_type,
                                       const rollout_message *rollout)
{
    struct endpoint_list tolerated;
    if (rollout != NULL) {
        tolerated = rollout_tolerated_endpoints(rollout);
    } else {
        const tolerance_message tolerance = mirror_owner_tolerance(read->mirror, find_owner(read->mirror, actor_type));
        tolerated = (struct endpoint_list){tolerance.endpoints, tolerance.n_endpoints};
    }

    for (size_t i = 0; i < tolerated.count; i++) {
        encode_text(&read->encoder, field, tolerated.names[i]);
    }
}

static qvt_status report_proxy(struct read *read, const void *message, qvt_error *error)
{
    const report_proxy_request *report = message;
    QVT_TRY(check_report(report, error));

    if (proxies_of(read) != NULL) {
        QVT_TRY(proxies_add_report(proxies_of(read), report, error));
        struct calls *calls = controller_calls(read->cluster->controller);
        calls_count_without_agent(calls, proxies_of(read), report);
        const rollout_message *rollout = ballots_add_proxy_votes(&calls->ballots, report);
        calls->has_changed = true;
        encode_uint(&read->encoder, REPORT_PROXY_RESPONSE_FIELD_USERS_MOVED,
                    rollout != NULL && rollout_has_moved_users(rollout));
        encode_tolerated_endpoints(read, REPORT_PROXY_RESPONSE_FIELD_TOLERATED_ENDPOINTS, report->actor_type, rollout);
    }

    for (size_t i = 0; i < report->n_silos; i++) {
        encode_silo(read, report->silos[i]->incarnation, report->actor_type, false);
    }
    return QVT_OK;
}

static void encode_quiet_moves(struct read *read, const char *actor_type)
{
    struct encoder *encoder = &read->encoder;
    uint64_t terms[HOME_SLOTS] = {0};
    uint32_t agreeing[HOME_SLOTS] = {0}, count = 0;
    const report_proxy_request *report;
    for (size_t cursor = 0; (report = proxies_next(proxies_of(read), actor_type, &cursor)) != NULL; count++) {
        for (size_t i = 0; i < report->n_quiet_moves; i++) {
            const quiet_move_message *move = report->quiet_moves[i];
            if (agreeing[move->slot] == count && (count == 0 || terms[move->slot] == move->target_term)) {
                terms[move->slot] = move->target_term;
                agreeing[move->slot]++;
            }
        }
    }

    encode_uint(encoder, GET_PROXIES_RESPONSE_FIELD_PROXIES, count);
    for (uint32_t slot = 0; slot < HOME_SLOTS && count > 0; slot++) {
        if (agreeing[slot] == count) {
            const size_t offset = encode_begin(encoder);
            encode_uint(encoder, QUIET_MOVE_FIELD_SLOT, slot);
            encode_uint(encoder, QUIET_MOVE_FIELD_TARGET_TERM, terms[slot]);
            encode_end(encoder, GET_PROXIES_RESPONSE_FIELD_QUIET_MOVES, offset);
        }
    }
}

static void encode_tester_calls(struct read *read, const get_proxies_request *request)
{
    struct encoder *encoder = &read->encoder;
    const report_proxy_request *report;
    for (size_t cursor = 0; (report = proxies_next(proxies_of(read), request->actor_type, &cursor)) != NULL;) {
        uint64_t sum = 0;
        for (size_t i = 0; i < request->n_incarnations; i++) {
            const proxied_calls_message *calls = proxy_report_find(report, request->incarnations[i]);
            if (calls != NULL && calls->uncompared != NULL) {
                sum += calls->uncompared->ok + calls->uncompared->failed;
            }
        }

        const size_t offset = encode_begin(encoder);
        encode_uint(encoder, TESTER_CALLS_FIELD_PROXY_ID, report->proxy_id);
        encode_uint(encoder, TESTER_CALLS_FIELD_REPORT, report->report);
        encode_uint(encoder, TESTER_CALLS_FIELD_CALLS, sum);
        encode_end(encoder, GET_PROXIES_RESPONSE_FIELD_TESTER_CALLS, offset);
    }
}

static qvt_status get_proxies(struct read *read, const void *message, qvt_error *error)
{
    const get_proxies_request *request = message;
    QVT_TRY(validate_actor_type(qvt_slice_text(request->actor_type), "actor_type", error));
    QVT_TRY(check_count(request->n_incarnations, PROXY_SILOS_MAX, "incarnations", error));
    if (proxies_of(read) == NULL) {
        return QVT_OK;
    }

    const bool is_complete = proxies_refresh(proxies_of(read));
    for (size_t i = 0; i < request->n_incarnations; i++) {
        encode_silo(read, request->incarnations[i], request->actor_type, true);
    }
    encode_quiet_moves(read, request->actor_type);
    encode_uint(&read->encoder, GET_PROXIES_RESPONSE_FIELD_INCOMPLETE, !is_complete);
    encode_tester_calls(read, request);
    encode_tolerated_endpoints(read, GET_PROXIES_RESPONSE_FIELD_TOLERATED_ENDPOINTS, request->actor_type,
                               find_open_rollout(read->mirror, request->actor_type));
    return QVT_OK;
}

API_HANDLER(handle_report_proxy, ReportProxy)
{
    read_serve(self, unary,
               &(struct read_plan){.cluster = request->cluster, .request = request, .answer = report_proxy});
}

API_HANDLER(handle_get_proxies, GetProxies)
{
    read_serve(self, unary, &READ_PLAN(request, get_proxies));
}
