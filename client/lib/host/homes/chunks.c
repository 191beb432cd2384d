/* Both ends of SiloPeer (proto/quark/peer/v1/silo_peer.proto), which carries the packets of a slot from its holder to
 * its target.
 *
 * The holder opens a TLS channel that trusts only the target's certificate. It sends each chunk with a proof of who it
 * is, and with a checksum. The target checks both, passes the chunk to its host, and answers how many bytes it has.
 *
 * If the target answers FAILED_PRECONDITION, the holder's host gives the move up. After any other failure, it sends the
 * chunk again later. A ping only shows that the target answers, so it needs no proof. A proxy's KeepSlots
 * has an effect only if it names the silo's incarnation. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include <gnutls/gnutls.h>
#include <zlib.h>

#include "qvt/quark/peer/v1/silo_peer.methods.h"
#include "base/check.h"
#include "base/wire.h"
#include "base/wire_write.h"
#include "client/lib/host/homes/homes.h"
#include "qvt/quark/peer/v1/silo_peer.fields.h"
#include "rules/address.h"

/* The sizes of arrays for wire_read_fields. */
enum { CHUNK_FIELDS = CHUNK_FIELD_CHECKSUM + 1, TAKEN_FIELDS = CHUNK_TAKEN_FIELD_RECEIVED + 1 };

#define SEND_CHUNK (&quark_peer_v1_silo_peer_methods[QUARK_PEER_V1_SILO_PEER_SEND_CHUNK])
#define PING (&quark_peer_v1_silo_peer_methods[QUARK_PEER_V1_SILO_PEER_PING])
#define KEEP_SLOTS (&quark_peer_v1_silo_peer_methods[QUARK_PEER_V1_SILO_PEER_KEEP_SLOTS])
#define CHUNK_TIMEOUT_MS 20000
#define RECONNECT_FIRST_MS 50
#define IDLE_MS 60000

static uint64_t checksum_of(qvt_slice data)
{
    return crc32_z(0, data.data, data.len);
}

static void write_endpoint(char out[ADDRESS_WITH_PORT_SIZE], const char *address, uint32_t port)
{
    char host[ADDRESS_TEXT_MAX];
    (void)address_with_port(qvt_slice_make(host, address_normalize(qvt_slice_text(address), host)), port, out);
}

/* --- the target --- */

/* NULL: the type has no homes here. */
static const char *own_type_name(const struct homes *homes, qvt_slice name)
{
    for (size_t i = 0; i < homes->options.type_count; i++) {
        if (qvt_slice_equal(name, qvt_slice_text(homes->options.types[i].actor_type))) {
            return homes->options.types[i].actor_type;
        }
    }
    return NULL;
}

static bool is_proven(struct peer *peer, uint64_t own, qvt_slice proof)
{
    struct proof *checked = &peer->checked;
    if (own != 0 && checked->own == own && proof.len == sizeof checked->bytes &&
        gnutls_memcmp(proof.data, checked->bytes, proof.len) == 0) {
        return true;
    }

    if (!identity_check(peer->certificate, peer->cached->incarnation, own, proof)) {
        return false;
    }

    checked->own = own;
    memcpy(checked->bytes, proof.data, sizeof checked->bytes);
    return true;
}

static qvt_status receive_chunk(struct homes *homes, qvt_slice request, uint64_t *received, qvt_error *error)
{
    struct wire_field fields[CHUNK_FIELDS];
    if (!wire_read_fields(request, fields, CHUNK_FIELDS)) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "the request is not a Chunk");
    }

    const struct chunk chunk = {
        .move = {own_type_name(homes, fields[CHUNK_FIELD_ACTOR_TYPE].bytes), (uint32_t)fields[CHUNK_FIELD_SLOT].value,
                 fields[CHUNK_FIELD_TARGET_TERM].value},
        .sender = fields[CHUNK_FIELD_SENDER].value,
        .total = fields[CHUNK_FIELD_TOTAL].value,
        .offset = fields[CHUNK_FIELD_OFFSET].value,
        .data = fields[CHUNK_FIELD_DATA].bytes,
    };

    struct peer *peer = peers_find(homes, chunk.sender);
    const uint64_t own = homes->client->registration.held.incarnation;
    if (peer == NULL || !is_proven(peer, own, fields[CHUNK_FIELD_PROOF].bytes)) {
        return qvt_error_set(error, QVT_UNAUTHENTICATED, NULL, "no living silo of this cluster made the proof");
    }
    if (checksum_of(chunk.data) != fields[CHUNK_FIELD_CHECKSUM].value) {
        return qvt_error_set(error, QVT_DATA_LOSS, NULL, "the data of the chunk does not have its checksum");
    }

    return host_receive(homes->host, &chunk, received, error);
}

static void finish_with(qvt_rpc_server_call *call, const uint8_t *answer, const uint8_t *end)
{
    const qvt_slice message = qvt_slice_make(answer, (size_t)(end - answer));
    if (qvt_rpc_server_call_send(call, &message, 1) == QVT_OK) {
        qvt_rpc_server_call_finish(call, NULL);
        return;
    }

    qvt_error error;
    (void)qvt_error_set(&error, QVT_UNAVAILABLE, NULL, "the silo cannot send its answer");
    qvt_rpc_server_call_finish(call, &error);
}

static void on_chunk(qvt_rpc_server_call *call, qvt_slice request, void *data)
{
    uint8_t room[WIRE_HEAD_MAX];
    uint64_t received = 0;
    qvt_error error;
    if (receive_chunk(data, request, &received, &error) == QVT_OK) {
        finish_with(call, room, wire_write_uint(room, CHUNK_TAKEN_FIELD_RECEIVED, received));
    } else {
        qvt_rpc_server_call_finish(call, &error);
    }
}

static void on_ping(qvt_rpc_server_call *call, qvt_slice request, void *data)
{
    const uint8_t nothing = 0;
    (void)request;
    (void)data;
    finish_with(call, &nothing, &nothing);
}

/* Moves take their steps on this thread too. So no move begins between host_list_kept and keep_slots. */
static void on_keep(qvt_rpc_server_call *call, qvt_slice request, void *data)
{
    const struct homes *homes = data;
    struct wire_field fields[KEEP_REQUEST_FIELD_BUSY + 1];
    uint8_t room[2 * WIRE_HEAD_MAX + HOME_SLOTS], kept[HOME_SLOTS] = {0};
    const qvt_slice *busy = &fields[KEEP_REQUEST_FIELD_BUSY].bytes;
    bool is_late = false;
    if (!wire_read_fields(request, fields, KEEP_REQUEST_FIELD_BUSY + 1) ||
        (busy->len != 0 && busy->len != HOME_SLOTS)) {
        qvt_error error;
        (void)qvt_error_set(&error, QVT_INVALID_ARGUMENT, NULL, "the request is not a KeepRequest for 1024 slots");
        qvt_rpc_server_call_finish(call, &error);
        return;
    }

    const char *type = own_type_name(homes, fields[KEEP_REQUEST_FIELD_ACTOR_TYPE].bytes);
    if (type != NULL && fields[KEEP_REQUEST_FIELD_INCARNATION].value == homes->client->registration.held.incarnation) {
        host_list_kept(homes->host, type, kept);
        is_late = homes->options.keep_slots(homes->options.data, type, busy->len > 0 ? busy->data : NULL, kept);
    }

    uint8_t *end = wire_write_bytes(room, KEPT_SLOTS_FIELD_KEPT, qvt_slice_make(kept, sizeof kept));
    finish_with(call, room, wire_write_uint(end, KEPT_SLOTS_FIELD_LATE, is_late));
}

/* Listens at the silo's address. If that is a name, this listens at all addresses, because other machines may resolve
 * the name to any of them. */
static qvt_status listen_at_silo(qvt_rpc_server *server, const char *silo_address, qvt_error *error)
{
    char endpoint[ADDRESS_WITH_PORT_SIZE];
    write_endpoint(endpoint, silo_address, 0);
    qvt_status status =
        qvt_rpc_server_listen(server, strcmp(endpoint, "localhost:0") == 0 ? "127.0.0.1:0" : endpoint, error);
    if (status != QVT_INVALID_ARGUMENT) {
        return status;
    }

    if (qvt_rpc_server_listen(server, "[::]:0", error) == QVT_OK) {
        return QVT_OK;
    }
    return qvt_rpc_server_listen(server, "0.0.0.0:0", error);
}

qvt_status chunks_listen(struct homes *homes, const char *silo_address, qvt_error *error)
{
    static const qvt_rpc_handler handler = {.on_request = on_chunk}, ping_handler = {.on_request = on_ping};
    static const qvt_rpc_handler keep_handler = {.on_request = on_keep};
    qvt_rpc_server_options options = QVT_RPC_SERVER_OPTIONS_INIT;
    const char *wanted = homes->options.peer_listen;
    qvt_error why;

    options.max_idle_ms = IDLE_MS;
    qvt_status status = qvt_rpc_server_new(&homes->server, homes->client->runtime, &options);
    if (status == QVT_OK) {
        homes->open++;
    }
    if (status != QVT_OK || qvt_rpc_server_add_method(homes->server, SEND_CHUNK, &handler, homes) != QVT_OK ||
        qvt_rpc_server_add_method(homes->server, PING, &ping_handler, homes) != QVT_OK ||
        (homes->options.keep_slots != NULL &&
         qvt_rpc_server_add_method(homes->server, KEEP_SLOTS, &keep_handler, homes) != QVT_OK)) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the server that takes actors");
    }

    qvt_rpc_server_use_tls(homes->server, identity_server_tls(homes->identity));
    if (wanted != NULL) {
        status = qvt_rpc_server_listen(homes->server, wanted, &why);
    } else {
        status = listen_at_silo(homes->server, silo_address, &why);
    }
    /* A silo behind NAT that takes no states can work without the calls of proxies. */
    if (status != QVT_OK && wanted == NULL && homes->options.keep_slots != NULL && homes->options.take_slot == NULL) {
        status = qvt_rpc_server_listen(homes->server, "127.0.0.1:0", &why);
    }
    if (status != QVT_OK) {
        return qvt_error_set(error, status, NULL, "other silos cannot send actors here (peer_listen): %s", why.message);
    }

    const char *port = strrchr(qvt_rpc_server_address(homes->server), ':') + 1;
    homes->peer_port = homes->options.peer_port;
    if (homes->peer_port == 0) {
        homes->peer_port = (uint32_t)strtoul(port, NULL, 10);
    }
    return QVT_OK;
}

/* A server that is being closed, because the silo has moved. */
struct retired_server {
    struct job freeing;
    struct homes *homes;
    qvt_rpc_server *server; /* NULL: it could not be made */
};

static void free_retired(struct job *job)
{
    struct retired_server *retired = LIST_ENTRY(job, struct retired_server, freeing);
    qvt_rpc_server_free(retired->server);
    homes_on_closed(retired->homes);
    free(retired);
}

static void on_retired(void *data)
{
    struct retired_server *retired = data;
    loop_post(&retired->homes->client->loop, &retired->freeing);
}

qvt_status chunks_move(struct homes *homes, const char *silo_address, qvt_error *error)
{
    if (homes->options.peer_listen != NULL || homes->server == NULL || uv_is_closing((uv_handle_t *)&homes->wake)) {
        return QVT_OK;
    }

    struct retired_server *retired = malloc(sizeof *retired);
    if (retired == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the server that takes actors");
    }
    *retired = (struct retired_server){.freeing.run = free_retired, .homes = homes, .server = homes->server};

    homes->server = NULL;
    const qvt_status status = chunks_listen(homes, silo_address, error);
    if (status != QVT_OK) {
        qvt_rpc_server *failed = homes->server;
        homes->server = retired->server;
        retired->server = failed;
    }

    if (retired->server == NULL) {
        free(retired);
    } else {
        qvt_rpc_server_shutdown(retired->server, 0, on_retired, retired);
    }
    return status;
}

/* --- the holder --- */

struct chunk_transfer {
    struct homes *homes;
    struct move_name move;
    uint64_t target;
    uint64_t received;
};

/* The first failures are ordinary, because the target may learn of the move later. */
static void on_chunk_failed(struct homes *homes, const struct move_name *move, const qvt_error *error)
{
    const uint32_t pause_ms = host_chunk_failed(homes->host, move);
    if (pause_ms == HOST_PAUSE_MAX_MS && homes_may_log(homes)) {
        log_attempt(homes->client, "actors not sent", error, pause_ms);
    }
}

static void on_taken(qvt_rpc_client_call *call, qvt_slice message, void *data)
{
    struct chunk_transfer *transfer = data;
    struct wire_field fields[TAKEN_FIELDS];
    (void)call;
    transfer->received = wire_read_fields(message, fields, TAKEN_FIELDS) ? fields[CHUNK_TAKEN_FIELD_RECEIVED].value : 0;
}

/* A connection that stays silent may be dead, so the next attempt gets a new one. */
static void leave_if_silent(const struct chunk_transfer *transfer, qvt_status status)
{
    if (status != QVT_DEADLINE_EXCEEDED) {
        return;
    }

    const struct peer *silent = peers_find(transfer->homes, transfer->target);
    if (silent != NULL && silent->channel != NULL &&
        qvt_rpc_channel_get_state(silent->channel) == QVT_RPC_CHANNEL_READY) {
        qvt_rpc_channel_try_next(silent->channel);
    }
}

static void on_sent(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data)
{
    struct chunk_transfer *transfer = data;
    const qvt_status status = result->error->status;
    (void)call;
    leave_if_silent(transfer, status);

    if (status == QVT_OK) {
        host_chunk_taken(transfer->homes->host, &transfer->move, transfer->received);
    } else if (status == QVT_FAILED_PRECONDITION) {
        host_chunk_refused(transfer->homes->host, &transfer->move);
    } else {
        on_chunk_failed(transfer->homes, &transfer->move, result->error);
    }

    free(transfer);
}

static qvt_status open_channel(struct homes *homes, struct peer *peer, qvt_error *error)
{
    char endpoint[ADDRESS_WITH_PORT_SIZE];
    const char *const endpoints[] = {endpoint};
    qvt_rpc_channel_options options = QVT_RPC_CHANNEL_OPTIONS_INIT;
    write_endpoint(endpoint, peer->cached->address, peer->port);
    options.user_agent = "libqvt";
    options.connect_timeout_ms = homes->client->options.connect_timeout_ms;
    options.backoff_first_ms = RECONNECT_FIRST_MS;
    options.backoff_max_ms = HOST_PAUSE_MAX_MS;

    QVT_TRY(identity_client_tls(&options.tls, peer->certificate, error));
    const qvt_status status =
        qvt_rpc_channel_new(&peer->channel, homes->client->runtime, endpoints, 1, &options, error);
    qvt_rpc_tls_unref(options.tls);
    if (status == QVT_OK) {
        homes->open++;
    }
    return status;
}

/* Finds the peer with this incarnation, and opens its channel if it has none. */
static qvt_status find_and_connect_peer(struct peer **out, struct homes *homes, uint64_t target, qvt_error *error)
{
    *out = peers_find(homes, target);
    if (*out == NULL) {
        (void)qvt_error_set(error, QVT_UNAVAILABLE, NULL, "no living silo has the incarnation %" PRIu64, target);
        return QVT_UNAVAILABLE;
    }

    if ((*out)->channel != NULL) {
        return QVT_OK;
    }
    return open_channel(homes, *out, error);
}

static qvt_status write_chunk(struct buf *out, const struct homes *homes, struct peer *peer, const struct chunk *chunk)
{
    struct proof *proof = &peer->made;
    if (proof->own != chunk->sender) {
        QVT_TRY(identity_prove(homes->identity, chunk->sender, peer->cached->incarnation, proof->bytes));
        proof->own = chunk->sender;
    }

    QVT_TRY(wire_put_text(out, CHUNK_FIELD_ACTOR_TYPE, qvt_slice_text(chunk->move.actor_type)));
    QVT_TRY(wire_put_uint(out, CHUNK_FIELD_SLOT, chunk->move.slot));
    QVT_TRY(wire_put_uint(out, CHUNK_FIELD_TARGET_TERM, chunk->move.term));
    QVT_TRY(wire_put_uint(out, CHUNK_FIELD_SENDER, chunk->sender));
    QVT_TRY(wire_put_bytes(out, CHUNK_FIELD_PROOF, qvt_slice_make(proof->bytes, sizeof proof->bytes)));
    QVT_TRY(wire_put_uint(out, CHUNK_FIELD_TOTAL, chunk->total));
    QVT_TRY(wire_put_uint(out, CHUNK_FIELD_OFFSET, chunk->offset));
    QVT_TRY(wire_put_bytes(out, CHUNK_FIELD_DATA, chunk->data));
    return wire_put_uint(out, CHUNK_FIELD_CHECKSUM, checksum_of(chunk->data));
}

static qvt_status start_call(struct homes *homes, uint64_t target, const struct chunk *chunk, qvt_error *error)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_taken, .on_end = on_sent};
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    qvt_rpc_client_call *call;
    struct buf request = BUF_INIT;
    struct peer *peer;
    QVT_TRY(find_and_connect_peer(&peer, homes, target, error));

    struct chunk_transfer *transfer = malloc(sizeof *transfer);
    if (transfer == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a chunk");
    }

    qvt_status status = write_chunk(&request, homes, peer, chunk);
    if (status == QVT_OK) {
        *transfer = (struct chunk_transfer){homes, chunk->move, target, 0};
        options.timeout_ms = CHUNK_TIMEOUT_MS;
        status = qvt_rpc_client_call_unary(&call, peer->channel, SEND_CHUNK, buf_slice(&request), &options, &callbacks,
                                           transfer);
    }
    buf_deinit(&request);

    if (status != QVT_OK) {
        free(transfer);
        return qvt_error_set(error, status, NULL, "no memory for a chunk");
    }
    return QVT_OK;
}

void chunks_send(void *homes, uint64_t target, const struct chunk *chunk)
{
    qvt_error error;
    if (start_call(homes, target, chunk, &error) != QVT_OK) {
        on_chunk_failed(homes, &chunk->move, &error);
    }
}

/* --- pings --- */

static void log_unreachable_peer(struct homes *homes, const struct peer *peer, const qvt_error *error)
{
    const struct log log = log_of(homes->client);
    log_write(&log, LOG_WARN, "peer not reached", log_text("silo_id", peer->cached->silo_id),
              log_uint("peer_port", peer->port), log_text("message", error->message));
}

static void on_ping_answer(qvt_rpc_client_call *call, qvt_slice message, void *data)
{
    (void)call;
    (void)message;
    (void)data;
}

static void on_pinged(qvt_rpc_client_call *call, const qvt_rpc_result *result, void *data)
{
    struct chunk_transfer *transfer = data;
    struct peer *peer = peers_find(transfer->homes, transfer->target);
    const qvt_status status = result->error->status;
    const bool is_answered = status == QVT_OK;
    (void)call;
    leave_if_silent(transfer, status);

    if (peer != NULL) {
        if (!is_answered && !peer->is_silent) {
            log_unreachable_peer(transfer->homes, peer, result->error);
        }
        peer->is_silent = !is_answered;
    }

    host_ping_ended(transfer->homes->host, transfer->target, is_answered);
    free(transfer);
}

static qvt_status start_ping(struct homes *homes, uint64_t target)
{
    static const qvt_rpc_client_callbacks callbacks = {.on_message = on_ping_answer, .on_end = on_pinged};
    struct peer *peer;
    qvt_error error;
    QVT_TRY(find_and_connect_peer(&peer, homes, target, &error));

    struct chunk_transfer *transfer = malloc(sizeof *transfer);
    if (transfer == NULL) {
        return QVT_NO_MEMORY;
    }
    *transfer = (struct chunk_transfer){.homes = homes, .target = target};

    qvt_rpc_client_call *call;
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    options.timeout_ms = homes->options.ping_timeout_ms;
    const qvt_status status =
        qvt_rpc_client_call_unary(&call, peer->channel, PING, qvt_slice_make("", 0), &options, &callbacks, transfer);
    if (status != QVT_OK) {
        free(transfer);
    }
    return status;
}

void chunks_ping(void *data, uint64_t target)
{
    struct homes *homes = data;
    if (start_ping(homes, target) != QVT_OK) {
        host_ping_ended(homes->host, target, false);
    }
}
