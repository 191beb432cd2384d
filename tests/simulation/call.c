/* call_new builds a protobuf request from the arguments, and schedules its arrival and its timeout. On arrival, the
 * call goes directly to the product's handler, without HTTP/2. The answer travels back, and goes first to log_judge and
 * then to the client.
 *
 * If the tracker is down or a message is lost, the client sees a timeout. A request for a suspended tracker waits until
 * that tracker resumes. A call is freed when it is no longer in flight and the client no longer waits. */
#include "tests/simulation/call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/wire.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/api/handlers.h"
#include "tests/simulation/upgrade_request.h"
#include "tests/simulation/world.h"

enum { ARENA_MAX = 1 << 18, TYPES = 2, BUSY_ACTORS = 1000 };

union request {
    register_silo_request register_silo;
    register_silo_versions_request versions;
    update_silo_request update;
    unregister_silo_request unregister;
    heartbeat_request heartbeat;
    set_policy_request set_policy;
    delete_policy_request delete_policy;
    delete_cluster_request delete_cluster;
    get_silo_request get_silo;
    get_policy_request get_policy;
    end_moves_request end_moves;
    move_actor_request move_actor;
};

enum stage { STAGE_TO_TRACKER, STAGE_IN_HANDLER, STAGE_TO_CLIENT };

struct call {
    qvt_rpc_unary unary; /* Must be the first member, because the handlers' callbacks cast it. */
    struct event travel;
    struct event timeout;
    struct world *world;
    struct tracker *tracker;
    uint64_t process; /* The tracker process that received the request, or 0 before the arrival. */
    enum stage stage;
    bool waited_for;   /* The client still waits for the answer. */
    bool is_in_flight; /* The call is in the network or in the tracker's handler. */
    struct call_args args;
    struct store_state at_send;
    int64_t sent_us;
    call_on_end on_end;
    void *data;
    struct arena arena;
    struct buf answer;
    qvt_error error;

    union request request;
    ProtobufCMessage *decoded; /* The decoded form of args.encoded or args.claim, or NULL. */
    struct upgrade_request upgrade;

    char version[16];
    char service[16];
    char build_id[16];
    char counted_type[2];
    silo_info_message silo;
    struct label_entries labels;
    policy_message policy;
    call_count_message count;
    call_count_message *counts[1];
    held_incarnation_message held;
    Google__Protobuf__Duration lease;
    position_message min_position;
    assembly_version_info_message info[TYPES];
    silo_info_actor_type_versions_entry_message entry[TYPES];
    silo_info_actor_type_versions_entry_message *entries[TYPES];
    register_silo_versions_request_actor_type_versions_entry_message versions_entry[TYPES];
    register_silo_versions_request_actor_type_versions_entry_message *versions_entries[TYPES];
};

bool call_is_write(const struct call_args *args)
{
    return args->kind < CALL_GET_SILO && args->kind != CALL_HEARTBEAT;
}

qvt_slice found_silo_id(qvt_slice found)
{
    struct wire_field id = {.number = 0};
    while (id.number != COMPATIBLE_SILO_FIELD_SILO_ID && wire_next(&found, &id)) {}
    return id.bytes;
}

void format_version(char out[16], unsigned minor)
{
    (void)snprintf(out, 16, "1.%u.0", minor % 1000);
}

void format_build_id(char out[16], unsigned number)
{
    (void)snprintf(out, 16, "%02x%c%04x", (number * 157 + 90) % 256, 'a' + number, number * 40503 % 65536);
}

/* ---- requests ---- */

static void fill_version(struct call *call)
{
    const unsigned minor = call->args.minor;
    format_version(call->version, call->args.service == NULL ? minor : build_minor_of(minor));
}

static void fill_versions(struct call *call)
{
    static char names[TYPES][2] = {"A", "B"};
    size_t count = 0;
    fill_version(call);

    for (unsigned i = 0; i < TYPES; i++) {
        if ((call->args.types >> i & 1u) == 0) {
            continue;
        }

        quark__version__v1__assembly_version_info__init(&call->info[i]);
        quark__version__v1__silo_info__actor_type_versions_entry__init(&call->entry[i]);
        quark__version__v1__register_silo_versions_request__actor_type_versions_entry__init(&call->versions_entry[i]);

        call->info[i].version = call->version;
        call->info[i].homed = (Quark__Version__V1__Homed)call->args.homed;
        call->entry[i].key = call->versions_entry[i].key = names[i];
        call->entry[i].value = call->versions_entry[i].value = &call->info[i];
        call->entries[count] = &call->entry[i];
        call->versions_entries[count++] = &call->versions_entry[i];
    }

    call->silo.actor_type_versions = call->entries;
    call->silo.n_actor_type_versions = count;
}

static const void *decode_request(struct call *call, const ProtobufCMessageDescriptor *type)
{
    call->decoded = protobuf_c_message_unpack(type, NULL, call->args.encoded.len, call->args.encoded.data);
    QVT_ASSERT(call->decoded != NULL);
    return call->decoded;
}

static void fill_move(struct call *call)
{
    static char actor_type[] = HOMED_TYPE;
    if (call->args.kind == CALL_END_MOVES) {
        end_moves_request *request = &call->request.end_moves;
        memcpy(request, decode_request(call, &quark__version__v1__end_moves_request__descriptor), sizeof *request);
        request->actor_type = actor_type;
        request->silo_id = call->args.key;
        request->incarnation = call->args.incarnation;
    } else {
        move_actor_request *request = &call->request.move_actor;
        quark__version__v1__move_actor_request__init(request);
        request->actor_type = actor_type;
        request->actor_id = call->args.actor_id;
        request->to_silo_id = call->args.key;
        request->cancel = call->args.key[0] == '\0';
        request->request_id = call->args.request_id;
    }
}

static void fill_register(struct call *call)
{
    static char address[] = "10.0.0.1";
    register_silo_request *request = &call->request.register_silo;
    quark__version__v1__register_silo_request__init(request);
    quark__version__v1__held_incarnation__init(&call->held);
    google__protobuf__duration__init(&call->lease);

    if (call->args.homed != 0) {
        memcpy(request, decode_request(call, request->base.descriptor), sizeof *request);
        call->silo.peer_port = call->args.port;
        call->silo.peer_certificate = call->args.key;
        call->held.lapsed = call->args.has_lapsed;
    }

    if (call->args.service != NULL) {
        (void)snprintf(call->service, sizeof call->service, "%s", call->args.service);
        format_build_id(call->build_id, call->args.minor);
        call->silo.service = call->service;
        call->silo.build_id = call->build_id;
        request->claim = quark__version__v1__build_claim__unpack(NULL, call->args.claim.len, call->args.claim.bytes);
        QVT_ASSERT(request->claim != NULL && call->decoded == NULL);
        call->decoded = &request->claim->base;
    }

    fill_versions(call);
    call->lease.seconds = call->args.ttl_ms / 1000;
    call->lease.nanos = (int32_t)(call->args.ttl_ms % 1000) * 1000000;
    call->silo.silo_id = call->args.key;
    call->silo.address = address;
    call->silo.port = call->args.port;
    call->silo.lease_ttl = &call->lease;
    call->silo.zone_id = call->args.zone;
    labels_fill_silo(&call->silo, &call->labels, call->args.labels);
    call->held.incarnation = call->args.held;
    call->held.store_id = call->args.held_store_id;

    request->silo = &call->silo;
    request->held = call->args.held != 0 ? &call->held : NULL;
    request->instance_id = (ProtobufCBinaryData){sizeof call->args.instance, call->args.instance};
    request->request_id = call->args.request_id;
    request->if_match = call->args.if_match;
}

static void fill_silo_write(struct call *call)
{
    if (call->args.kind == CALL_VERSIONS) {
        register_silo_versions_request *request = &call->request.versions;
        quark__version__v1__register_silo_versions_request__init(request);
        fill_versions(call);
        request->silo_id = call->args.key;
        request->incarnation = call->args.incarnation;
        request->actor_type_versions = call->versions_entries;
        request->n_actor_type_versions = call->silo.n_actor_type_versions;
        request->request_id = call->args.request_id;
        request->if_match = call->args.if_match;
    } else if (call->args.kind == CALL_UPDATE) {
        update_silo_request *request = &call->request.update;
        quark__version__v1__update_silo_request__init(request);
        call->silo.port = call->args.port;
        call->silo.scheduling = (Quark__Version__V1__Scheduling)call->args.scheduling;
        labels_fill_silo(&call->silo, &call->labels, call->args.labels);
        request->silo_id = call->args.key;
        request->silo = &call->silo;
        request->incarnation = call->args.incarnation;
        request->request_id = call->args.request_id;
        request->if_match = call->args.if_match;
    } else {
        unregister_silo_request *request = &call->request.unregister;
        quark__version__v1__unregister_silo_request__init(request);
        request->homes_ended = call->args.homed != 0 && call->args.is_empty;
        request->silo_id = call->args.key;
        request->incarnation = call->args.incarnation;
        request->request_id = call->args.request_id;
        request->if_match = call->args.if_match;
    }
}

static void fill_heartbeat(struct call *call)
{
    heartbeat_request *request = &call->request.heartbeat;
    quark__version__v1__heartbeat_request__init(request);
    quark__version__v1__call_count__init(&call->count);

    fill_version(call);
    call->counted_type[0] = first_type_name(call->args.types);
    call->count.actor_type = call->counted_type;
    call->count.version = call->version;
    call->count.ok = call->args.calls.ok;
    call->count.failed = call->args.calls.failed;
    call->count.latency_buckets = call->args.calls.buckets;
    call->count.n_latency_buckets = ACTOR_CALL_BUCKETS;
    call->count.actors = BUSY_ACTORS;
    call->counts[0] = &call->count;

    request->silo_id = call->args.key;
    request->incarnation = call->args.incarnation;
    request->empty = call->args.is_empty;
    request->report = call->args.report;

    if (call->args.encoded.len > 0) {
        const heartbeat_request *given = decode_request(call, &quark__version__v1__heartbeat_request__descriptor);
        request->load = given->load;
        request->health = given->health;
    }

    request->calls = call->counts;
    request->n_calls = call->args.report == 0 ? 0 : 1;
}

static void fill_policy_write(struct call *call)
{
    if (call->args.kind == CALL_SET_POLICY) {
        set_policy_request *request = &call->request.set_policy;
        quark__version__v1__set_policy_request__init(request);
        call->policy._min_ready_case = QUARK__VERSION__V1__POLICY___MIN_READY_MIN_READY;
        call->policy.min_ready = call->args.port;
        call->policy.rollout =
            call->args.shares == NULL ? NULL : upgrade_request_fill_policy(&call->upgrade, &call->args);
        request->actor_type = call->args.key;
        request->policy = &call->policy;
        request->request_id = call->args.request_id;
        request->if_match = call->args.if_match;
    } else {
        delete_policy_request *request = &call->request.delete_policy;
        quark__version__v1__delete_policy_request__init(request);
        request->actor_type = call->args.key;
        request->request_id = call->args.request_id;
        request->if_match = call->args.if_match;
    }
}

static void fill_cluster_deletion(struct call *call)
{
    static char name[] = "default";
    delete_cluster_request *request = &call->request.delete_cluster;
    quark__version__v1__delete_cluster_request__init(request);
    request->cluster = name;
    request->force = true;
}

static void fill_read(struct call *call)
{
    position_message *min_position = call->args.min_position.revision > 0 ? &call->min_position : NULL;
    quark__version__v1__position__init(&call->min_position);
    call->min_position.store_id = call->args.min_position.store_id;
    call->min_position.revision = call->args.min_position.revision;
    call->min_position.token = call->args.min_position.token;

    if (call->args.kind == CALL_GET_SILO) {
        quark__version__v1__get_silo_request__init(&call->request.get_silo);
        call->request.get_silo.silo_id = call->args.key;
        call->request.get_silo.min_position = min_position;
        call->request.get_silo.linearizable = call->args.linearizable;
    } else {
        quark__version__v1__get_policy_request__init(&call->request.get_policy);
        call->request.get_policy.actor_type = call->args.key;
        call->request.get_policy.min_position = min_position;
        call->request.get_policy.linearizable = call->args.linearizable;
    }
}

static void fill_request(struct call *call)
{
    quark__version__v1__silo_info__init(&call->silo);
    quark__version__v1__policy__init(&call->policy);
    switch (call->args.kind) {
    case CALL_REGISTER: fill_register(call); break;
    case CALL_VERSIONS:
    case CALL_UPDATE:
    case CALL_UNREGISTER: fill_silo_write(call); break;
    case CALL_HEARTBEAT: fill_heartbeat(call); break;
    case CALL_SET_POLICY:
    case CALL_DELETE_POLICY: fill_policy_write(call); break;
    case CALL_DELETE_CLUSTER: fill_cluster_deletion(call); break;
    case CALL_END_MOVES:
    case CALL_MOVE_ACTOR: fill_move(call); break;
    case CALL_GET_SILO:
    case CALL_GET_POLICY: fill_read(call); break;
    default: upgrade_request_fill(&call->upgrade, &call->args); break;
    }
}

static void dispatch_request(struct call *call)
{
    struct api *api = call->tracker->api;
    qvt_rpc_unary *unary = &call->unary;
    switch (call->args.kind) {
    case CALL_REGISTER: handle_register_silo(api, unary, &call->request.register_silo); break;
    case CALL_VERSIONS: handle_register_silo_versions(api, unary, &call->request.versions); break;
    case CALL_UPDATE: handle_update_silo(api, unary, &call->request.update); break;
    case CALL_UNREGISTER: handle_unregister_silo(api, unary, &call->request.unregister); break;
    case CALL_HEARTBEAT: handle_heartbeat(api, unary, &call->request.heartbeat); break;
    case CALL_SET_POLICY: handle_set_policy(api, unary, &call->request.set_policy); break;
    case CALL_DELETE_POLICY: handle_delete_policy(api, unary, &call->request.delete_policy); break;
    case CALL_DELETE_CLUSTER: handle_delete_cluster(api, unary, &call->request.delete_cluster); break;
    case CALL_END_MOVES: handle_end_moves(api, unary, &call->request.end_moves); break;
    case CALL_MOVE_ACTOR: handle_move_actor(api, unary, &call->request.move_actor); break;
    case CALL_GET_SILO: handle_get_silo(api, unary, &call->request.get_silo); break;
    case CALL_GET_POLICY: handle_get_policy(api, unary, &call->request.get_policy); break;
    default: upgrade_request_dispatch(&call->upgrade, call->args.kind, api, unary); break;
    }
}

/* ---- the network and the answer ---- */

static int64_t now(const struct call *call)
{
    return call->world->timeline.now_us;
}

static void free_call(struct call *call)
{
    timeline_cancel(&call->world->timeline, &call->travel);
    timeline_cancel(&call->world->timeline, &call->timeout);
    store_state_deinit(&call->at_send);
    protobuf_c_message_free_unpacked(call->decoded, NULL);
    arena_deinit(&call->arena);
    buf_deinit(&call->answer);
    free(call);
}

static void free_if_unused(struct call *call)
{
    if (!call->is_in_flight && !call->waited_for) {
        free_call(call);
    }
}

static void read_position(const position_message *from, struct position *to)
{
    if (from != NULL) {
        to->revision = from->revision;
        to->token = from->token;
        memcpy(to->store_id, from->store_id,
               strlen(from->store_id) < STORE_ID_LEN ? strlen(from->store_id) + 1 : STORE_ID_LEN);
    }
}

static void copy_etag(struct reply *reply, const char *etag)
{
    size_t len = strlen(etag);
    QVT_ASSERT(len < sizeof reply->etag);
    memcpy(reply->etag, etag, len + 1);
}

static void copy_claim(struct reply *reply, const build_claim_message *claim)
{
    if (claim != NULL) {
        QVT_ASSERT(quark__version__v1__build_claim__get_packed_size(claim) <= sizeof reply->claim.bytes);
        reply->claim.len = quark__version__v1__build_claim__pack(claim, reply->claim.bytes);
    }
}

/* Returns the length of the fields with which each response begins. Decoding the rest of routes would take long. */
static size_t measure_common_fields(qvt_slice answer)
{
    qvt_slice rest = answer;
    struct wire_field field;
    size_t len = 0;
    while (wire_next(&rest, &field) && field.number <= GET_ROUTES_RESPONSE_FIELD_AGE) {
        len = answer.len - rest.len;
    }
    return len;
}

/* Responses use the same field numbers for the same content, so four message types can decode all of them. */
static void read_answer(const struct call *call, struct reply *reply)
{
    size_t len =
        call->args.kind == CALL_GET_ROUTES ? measure_common_fields(buf_slice(&call->answer)) : call->answer.len;
    const uint8_t *data = call->answer.data;
    if (call->args.kind == CALL_HEARTBEAT) {
        heartbeat_response *answer = quark__version__v1__heartbeat_response__unpack(NULL, len, data);
        QVT_ASSERT(answer != NULL);
        read_position(answer->position, &reply->position);
        reply->incarnation = answer->incarnation;
        reply->remaining_ms = answer->lease_remaining_ms;
        reply->stale = answer->age != NULL;
        reply->drain_phase = (int)answer->drain_phase;
        copy_claim(reply, answer->claim);
        quark__version__v1__heartbeat_response__free_unpacked(answer, NULL);
    } else if (call->args.kind == CALL_DELETE_CLUSTER || call->args.kind == CALL_MOVE_ACTOR ||
               upgrade_request_handles(call->args.kind)) {
        /* Only the position and the age are needed here, and every response has these two fields. */
        check_silo_ready_response *answer = quark__version__v1__check_silo_ready_response__unpack(NULL, len, data);
        QVT_ASSERT(answer != NULL);
        read_position(answer->position, &reply->position);
        reply->stale = answer->age != NULL;
        quark__version__v1__check_silo_ready_response__free_unpacked(answer, NULL);
    } else if (call->args.kind == CALL_SET_POLICY || call->args.kind == CALL_DELETE_POLICY ||
               call->args.kind == CALL_GET_POLICY) {
        set_policy_response *answer = quark__version__v1__set_policy_response__unpack(NULL, len, data);
        QVT_ASSERT(answer != NULL);
        read_position(answer->position, &reply->position);
        reply->stale = answer->age != NULL;
        if (answer->policy != NULL) {
            copy_etag(reply, answer->policy->etag);
        }
        quark__version__v1__set_policy_response__free_unpacked(answer, NULL);
    } else {
        register_silo_response *answer = quark__version__v1__register_silo_response__unpack(NULL, len, data);
        QVT_ASSERT(answer != NULL);
        read_position(answer->position, &reply->position);
        reply->stale = answer->age != NULL;
        if (answer->silo != NULL) {
            copy_etag(reply, answer->silo->etag);
            reply->incarnation = answer->silo->incarnation;
            reply->remaining_ms =
                (uint32_t)(answer->silo->lease_ttl->seconds * 1000 + answer->silo->lease_ttl->nanos / 1000000);
        }
        copy_claim(reply, answer->claim);
        quark__version__v1__register_silo_response__free_unpacked(answer, NULL);
    }
}

static void finish_call(struct call *call, bool answered)
{
    struct reply reply = {.status = QVT_DEADLINE_EXCEEDED, .reason = "", .sent_us = call->sent_us};
    call->waited_for = false;
    timeline_cancel(&call->world->timeline, &call->timeout);
    if (answered) {
        reply.status = call->error.status;
        reply.reason = call->error.reason == NULL ? "" : call->error.reason;
        if (reply.status == QVT_OK) {
            reply.answer = buf_slice(&call->answer);
            read_answer(call, &reply);
        }
    }

    log_judge_check_reply(&call->world->log_judge, &call->args, &reply, &call->at_send);
    call->on_end(call->data, &call->args, &reply);
}

static void on_timeout(struct event *event)
{
    struct call *call = LIST_ENTRY(event, struct call, timeout);
    finish_call(call, false);
    free_if_unused(call);
}

/* Trackers notice a closed connection only in stories with pods. The other stories model a proxy that hides it. */
bool call_has_caller_gone(const qvt_rpc_unary *unary)
{
    const struct call *call = (const struct call *)unary;
    return (call->world->has_release || call->world->has_teams) && !call->waited_for;
}

/* Returns whether to discard a request that has waited for a suspended tracker. That happens if the tracker has
 * restarted, or if the client has gone. An unregistration does not need its client. */
static bool is_abandoned(const struct call *call)
{
    const bool is_dropped = call_has_caller_gone(&call->unary) && call->args.kind != CALL_UNREGISTER;
    return call->process != 0 && (call->process != call->tracker->process || is_dropped);
}

static void arrive_at_tracker(struct call *call)
{
    struct tracker *tracker = call->tracker;
    if (!tracker->up || is_abandoned(call) || world_loses_message(call->world)) {
        call->is_in_flight = false;
        free_if_unused(call);
        return;
    }

    call->process = tracker->process;
    if (!tracker_is_responsive(tracker)) {
        timeline_schedule(&call->world->timeline, &call->travel, tracker->link.stopped_until_us);
        return;
    }

    call->stage = STAGE_IN_HANDLER;
    dispatch_request(call);
    tracker_check_mirror(tracker);
}

static void on_arrival(struct event *event)
{
    struct call *call = LIST_ENTRY(event, struct call, travel);
    if (call->stage == STAGE_TO_TRACKER) {
        arrive_at_tracker(call);
        return;
    }

    if (call->waited_for) {
        finish_call(call, true);
    }

    call->is_in_flight = false;
    free_if_unused(call);
}

/* Sends the handler's answer to the client. The answer is lost if the tracker's process is ending. */
static void send_answer(struct call *call)
{
    struct world *world = call->world;
    bool lost = !call->tracker->up || world_loses_message(world);
    if (!call->waited_for || lost) {
        call->is_in_flight = false;
        free_if_unused(call);
        return;
    }

    call->stage = STAGE_TO_CLIENT;
    timeline_schedule(&world->timeline, &call->travel, now(call) + world_tracker_delay_us(world, call->tracker->index));
}

static void on_handler_reply(qvt_rpc_unary *unary, const qvt_slice *parts, size_t count)
{
    struct call *call = (struct call *)unary;
    for (size_t i = 0; i < count; i++) {
        qvt_status status = buf_append_slice(&call->answer, parts[i]);
        QVT_ASSERT(status == QVT_OK);
    }
    send_answer(call);
}

static void on_handler_error(qvt_rpc_unary *unary, const qvt_error *error)
{
    struct call *call = (struct call *)unary;
    call->error = *error;
    send_answer(call);
}

static void *allocate_for_handler(qvt_rpc_unary *unary, size_t size)
{
    return arena_alloc(&((struct call *)unary)->arena, size);
}

static void drop_travel(struct event *event)
{
    struct call *call = LIST_ENTRY(event, struct call, travel);
    call->is_in_flight = false;
    call->waited_for = false;
    free_call(call);
}

static void drop_timeout(struct event *event)
{
    struct call *call = LIST_ENTRY(event, struct call, timeout);
    call->waited_for = false;
    free_if_unused(call);
}

struct call *call_new(struct world *world, struct tracker *tracker, const struct call_args *args, int64_t timeout_us,
                      call_on_end on_end, void *data)
{
    static const qvt_rpc_unary_carrier CARRIER = {on_handler_reply, on_handler_error, allocate_for_handler,
                                                  "simulation"};
    struct call *call = calloc(1, sizeof *call);
    QVT_ASSERT(call != NULL);

    call->unary.carrier = &CARRIER;
    call->travel = (struct event){.index = EVENT_NONE, .run = on_arrival, .drop = drop_travel};
    call->timeout = (struct event){.index = EVENT_NONE, .run = on_timeout, .drop = drop_timeout};
    call->world = world;
    call->tracker = tracker;
    call->args = *args;
    call->on_end = on_end;
    call->data = data;
    call->waited_for = call->is_in_flight = true;
    call->sent_us = now(call);

    arena_init(&call->arena, ARENA_MAX);
    fill_request(call);
    store_state_init(&call->at_send, world, &call->args);

    timeline_schedule(&world->timeline, &call->travel,
                      now(call) + args->late_us + world_tracker_delay_us(world, tracker->index));
    timeline_schedule(&world->timeline, &call->timeout, now(call) + timeout_us);
    return call;
}

void call_cancel(struct call *call)
{
    if (call != NULL && call->waited_for) {
        call->waited_for = false;
        timeline_cancel(&call->world->timeline, &call->timeout);
        free_if_unused(call);
    }
}
