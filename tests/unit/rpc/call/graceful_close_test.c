/* A connection that ends gracefully gives the client the whole last answer, although the client still sends: each client
 * says how much it has read. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include <CUnit/CUnit.h>

#include "qvt/rpc/server.h"
#include "rpc/call/server_private.h"
#include "tests/support/suite.h"
#include "tests/unit/rpc/call/raw_client.h"

enum { TYPE_SETTINGS = 4, TYPE_PING = 6, TYPE_WINDOW_UPDATE = 8, ACK = 1 };

enum { ANSWER_BYTES = 1000 * 1000, GRACE_MS = 3600000 };

struct fixture {
    qvt_rpc_runtime *runtime;
    qvt_rpc_server *server;
    struct raw_client client;
    qvt_rpc_server_call *call;
    bool closed;
};

static void keep(qvt_rpc_server_call *call, qvt_slice request, void *data)
{
    struct fixture *fixture = data;
    (void)request;
    fixture->call = call;
}

static void on_closed(void *data)
{
    struct fixture *fixture = data;
    fixture->closed = true;
}

static const qvt_rpc_method method = {.path = "/test.A/Get", .name = "Get", .kind = QVT_RPC_UNARY};
static const qvt_rpc_handler handler = {.on_request = keep};

static void turn(struct fixture *fixture)
{
    uv_run(qvt_rpc_runtime_loop(fixture->runtime), UV_RUN_NOWAIT);
}

/* A server, and a client with wide windows whose socket takes little at a time. */
static void start(struct fixture *fixture, const qvt_rpc_server_options *options)
{
    const int small = 32 * 1024;
    memset(fixture, 0, sizeof(*fixture));
    EXPECT_EQUAL_FATAL(qvt_rpc_runtime_new(&fixture->runtime, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_rpc_server_new(&fixture->server, fixture->runtime, options), QVT_OK);
    EXPECT_EQUAL(qvt_rpc_server_add_method(fixture->server, &method, &handler, fixture), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_rpc_server_listen(fixture->server, "127.0.0.1:0", NULL), QVT_OK);
    raw_client_connect(&fixture->client, qvt_rpc_server_address(fixture->server));
    EXPECT_EQUAL(setsockopt(fixture->client.fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small)), 0);
    raw_client_send_preface(&fixture->client);
    raw_client_send_frame(&fixture->client, TYPE_SETTINGS, 0, 0, qvt_slice_make("\0\4\x7f\xff\xff\xff", 6));
    raw_client_send_frame(&fixture->client, TYPE_WINDOW_UPDATE, 0, 0, qvt_slice_make("\x7f\0\0\0", 4));
}

static void ask(struct fixture *fixture)
{
    raw_client_send_request(&fixture->client, 1, "/test.A/Get", qvt_slice_make("\0\0\0\0\0", 5));
    while (fixture->call == NULL) {
        turn(fixture);
    }
}

/* The client has heard that the connection is about to end. */
static void agree(struct fixture *fixture)
{
    qvt_slice payload = {NULL, 0};
    CU_ASSERT_TRUE(raw_client_wait(&fixture->client, qvt_rpc_runtime_loop(fixture->runtime), TYPE_PING, 0));
    CU_ASSERT_TRUE(raw_client_has(&fixture->client, TYPE_PING, 0, &payload));
    raw_client_send_frame(&fixture->client, TYPE_PING, ACK, 0, payload);
}

static void answer(struct fixture *fixture)
{
    static const uint8_t bytes[ANSWER_BYTES];
    qvt_slice message = qvt_slice_make(bytes, sizeof(bytes));
    qvt_rpc_unary_reply(qvt_rpc_server_call_unary(fixture->call), &message, 1);
}

/* Reads a part, and says so. False: the end, which is not a reset. */
static bool read_part(struct fixture *fixture, size_t *total)
{
    static uint8_t sink[16 * 1024];
    turn(fixture);
    ssize_t len = recv(fixture->client.fd, sink, sizeof(sink), 0);
    CU_ASSERT_FATAL(len >= 0 || errno == EAGAIN);
    if (len > 0) {
        *total += (size_t)len;
        raw_client_send_frame(&fixture->client, TYPE_WINDOW_UPDATE, 0, 0, qvt_slice_make("\0\0\x10\0", 4));
    }
    return len != 0;
}

static size_t read_slowly(struct fixture *fixture)
{
    size_t total = 0;
    while (read_part(fixture, &total)) {}
    return total;
}

static void stop(struct fixture *fixture)
{
    raw_client_close(&fixture->client);
    while (!fixture->closed) {
        uv_run(qvt_rpc_runtime_loop(fixture->runtime), UV_RUN_ONCE);
    }
    qvt_rpc_server_free(fixture->server);
    qvt_rpc_runtime_free(fixture->runtime);
}

static void last_answer_of_a_stopped_server_arrives_whole(void)
{
    struct fixture fixture;
    start(&fixture, NULL);
    ask(&fixture);
    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    agree(&fixture);
    answer(&fixture);
    EXPECT_COMPARE(read_slowly(&fixture), >=, ANSWER_BYTES);
    stop(&fixture);
}

static void last_answer_of_an_aged_connection_arrives_whole(void)
{
    struct fixture fixture;
    qvt_rpc_server_options options = QVT_RPC_SERVER_OPTIONS_INIT;
    options.max_age_ms = 20;
    start(&fixture, &options);
    ask(&fixture);
    agree(&fixture);
    answer(&fixture);
    EXPECT_COMPARE(read_slowly(&fixture), >=, ANSWER_BYTES);
    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    stop(&fixture);
}

/* The client has read nothing of its last answer when the connection has been idle for too long. */
static void answer_before_the_idle_time_arrives_whole(void)
{
    struct fixture fixture;
    qvt_rpc_server_options options = QVT_RPC_SERVER_OPTIONS_INIT;
    options.max_idle_ms = 50;
    start(&fixture, &options);
    ask(&fixture);
    answer(&fixture);
    while (qvt_rpc_server_limit_count(fixture.server, QVT_RPC_LIMIT_IDLE) == 0) {
        uv_run(qvt_rpc_runtime_loop(fixture.runtime), UV_RUN_ONCE);
    }
    raw_client_send_frame(&fixture.client, TYPE_PING, ACK, 0, qvt_slice_text("qvt stop"));
    EXPECT_COMPARE(read_slowly(&fixture), >=, ANSWER_BYTES);
    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    stop(&fixture);
}

/* The server has waited for nearly as long as it waits for a client that takes nothing. */
static void client_that_still_reads_is_not_disconnected(void)
{
    enum { STEPS = 59, LATER_MS = 20 };
    struct fixture fixture;
    size_t total = 0;
    start(&fixture, NULL);
    ask(&fixture);

    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    agree(&fixture);
    answer(&fixture);

    struct net_conn *net = &LIST_ENTRY(fixture.server->conns.next, struct server_conn, node)->net;
    while (!net->discarding) {
        CU_ASSERT_FATAL(read_part(&fixture, &total));
    }

    net->finish_steps = STEPS;
    net->undelivered = 2 * ANSWER_BYTES;
    for (uint64_t due_ms = net->finish.due_ms; net_timer_now_ms() < due_ms + LATER_MS;) {
        turn(&fixture);
    }

    EXPECT_COMPARE(total + read_slowly(&fixture), >=, ANSWER_BYTES);
    stop(&fixture);
}

/* The C core of gRPC acknowledges a PING before it sends the calls that it had begun by then. */
static void call_behind_the_acknowledged_stop_is_answered(void)
{
    struct fixture fixture;
    start(&fixture, NULL);
    /* The server sends it once it has read the client's SETTINGS. */
    CU_ASSERT_TRUE(raw_client_wait(&fixture.client, qvt_rpc_runtime_loop(fixture.runtime), TYPE_WINDOW_UPDATE, 0));
    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    agree(&fixture);
    ask(&fixture);
    answer(&fixture);
    EXPECT_COMPARE(read_slowly(&fixture), >=, ANSWER_BYTES);
    stop(&fixture);
}

/* It answers, but it does not close its side. */
static void idle_client_does_not_hold_the_stop_up(void)
{
    enum { TURNS_MAX = 1000 };
    struct fixture fixture;
    start(&fixture, NULL);
    /* The server sends it once it has read the client's SETTINGS. */
    CU_ASSERT_TRUE(raw_client_wait(&fixture.client, qvt_rpc_runtime_loop(fixture.runtime), TYPE_WINDOW_UPDATE, 0));
    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    agree(&fixture);
    for (unsigned i = 0; i < TURNS_MAX && !fixture.closed; i++) {
        turn(&fixture);
    }
    CU_ASSERT(fixture.closed);
    stop(&fixture);
}

/* As clients on the C core of gRPC, which read nothing for seconds while they have no calls. */
static void idle_client_that_reads_nothing_is_disconnected_soon(void)
{
    enum { SOON_MS = 1000 };
    struct fixture fixture;
    start(&fixture, NULL);
    CU_ASSERT_TRUE(raw_client_wait(&fixture.client, qvt_rpc_runtime_loop(fixture.runtime), TYPE_WINDOW_UPDATE, 0));

    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    const struct server_conn *conn = LIST_ENTRY(fixture.server->conns.next, struct server_conn, node);
    EXPECT_COMPARE(conn->timer.due_ms, <=, net_timer_now_ms() + SOON_MS);

    while (!fixture.closed) {
        uv_run(qvt_rpc_runtime_loop(fixture.runtime), UV_RUN_ONCE);
    }
    stop(&fixture);
}

/* It has its answer and does not close its side. */
static void client_that_does_not_close_is_disconnected(void)
{
    struct fixture fixture;
    start(&fixture, NULL);
    ask(&fixture);
    qvt_rpc_server_shutdown(fixture.server, GRACE_MS, on_closed, &fixture);
    agree(&fixture);
    answer(&fixture);

    EXPECT_COMPARE(read_slowly(&fixture), >=, ANSWER_BYTES);
    CU_ASSERT_FALSE(fixture.closed);

    while (!fixture.closed) {
        uv_run(qvt_rpc_runtime_loop(fixture.runtime), UV_RUN_ONCE);
    }
    stop(&fixture);
}

SUITE_MAIN("rpc/call/graceful_close", SUITE_CASE(last_answer_of_a_stopped_server_arrives_whole),
           SUITE_CASE(last_answer_of_an_aged_connection_arrives_whole),
           SUITE_CASE(answer_before_the_idle_time_arrives_whole),
           SUITE_CASE(client_that_still_reads_is_not_disconnected),
           SUITE_CASE(call_behind_the_acknowledged_stop_is_answered), SUITE_CASE(idle_client_does_not_hold_the_stop_up),
           SUITE_CASE(idle_client_that_reads_nothing_is_disconnected_soon),
           SUITE_CASE(client_that_does_not_close_is_disconnected))
