/* Requests with large messages have a share of each turn, and a limit for the memory that all of them hold. */
#include <sys/socket.h>

#include <CUnit/CUnit.h>

#include "qvt/rpc/server.h"
#include "tests/support/suite.h"
#include "tests/unit/rpc/call/raw_client.h"

enum {
    TYPE_DATA = 0,
    TYPE_HEADERS = 1,
    TYPE_SETTINGS = 4,
    TYPE_WINDOW_UPDATE = 8,
    END_STREAM = 1,
    CHUNK = 4000,
    CHUNKS = 6,
    CALLS = 10
};
enum { ANSWER_BYTES = 1024 * 1024 /* as many as a connection may have queued */ };

/* What server_private.h allows a connection to wait for. */
enum { LARGE_ANSWERS = 16 };

/* What a call takes until it is answered, and how many of them server_request.c serves at once. */
enum { HELD_BYTES = 8 * 1024 * 1024, HELD_CALLS = 4 };

struct fixture {
    qvt_rpc_runtime *runtime;
    qvt_rpc_server *server;
    struct raw_client client;
    size_t answer_bytes; /* 0: large requests are held */
    bool expects_large;  /* answers, for which the calls are held */
    qvt_rpc_unary *held[LARGE_ANSWERS + 1];
    unsigned begun;
    unsigned small;
};

static void answer(const struct fixture *fixture, qvt_rpc_unary *unary)
{
    static const uint8_t bytes[ANSWER_BYTES];
    qvt_slice message = qvt_slice_make(bytes, fixture->answer_bytes);
    qvt_rpc_unary_reply(unary, &message, 1);
}

static void on_request(qvt_rpc_server_call *call, qvt_slice request, void *data)
{
    struct fixture *fixture = data;
    qvt_rpc_unary *unary = qvt_rpc_server_call_unary(call);
    if (request.len == 0) {
        fixture->small++;
        answer(fixture, unary);
        return;
    }
    if (fixture->expects_large) {
        qvt_rpc_server_call_expect_large(call);
        qvt_rpc_server_call_expect_large(call);
        fixture->held[fixture->begun++] = unary;
        return;
    }
    EXPECT_EQUAL(request.len, CHUNK * CHUNKS - 5);
    if (fixture->answer_bytes > 0) {
        fixture->begun++;
        answer(fixture, unary);
        return;
    }
    CU_ASSERT_PTR_NOT_NULL(qvt_rpc_unary_alloc(unary, HELD_BYTES));
    fixture->held[fixture->begun++] = unary;
}

static void join(const struct fixture *fixture, struct raw_client *client)
{
    raw_client_connect(client, qvt_rpc_server_address(fixture->server));
    raw_client_send_preface(client);
    CU_ASSERT_TRUE(raw_client_wait(client, qvt_rpc_runtime_loop(fixture->runtime), TYPE_SETTINGS, 0));
}

static void start(struct fixture *fixture)
{
    static const qvt_rpc_method method = {.path = "/test.A/Put", .name = "Put", .kind = QVT_RPC_UNARY};
    static const qvt_rpc_method watch = {.path = "/test.A/See", .name = "See", .kind = QVT_RPC_SERVER_STREAMING};
    static const qvt_rpc_handler handler = {.on_request = on_request};
    qvt_rpc_runtime_options runtime = QVT_RPC_RUNTIME_OPTIONS_INIT;
    memset(fixture, 0, sizeof(*fixture));
    EXPECT_EQUAL_FATAL(qvt_rpc_runtime_new(&fixture->runtime, &runtime), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_rpc_server_new(&fixture->server, fixture->runtime, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_rpc_server_add_method(fixture->server, &method, &handler, fixture), QVT_OK);
    EXPECT_EQUAL(qvt_rpc_server_add_method(fixture->server, &watch, &handler, fixture), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_rpc_server_listen(fixture->server, "127.0.0.1:0", NULL), QVT_OK);
    join(fixture, &fixture->client);
}

static void turn(const struct fixture *fixture, unsigned turns)
{
    for (unsigned i = 0; i < turns; i++) {
        uv_run(qvt_rpc_runtime_loop(fixture->runtime), UV_RUN_NOWAIT);
    }
}

/* All but the last chunk. */
static void begin_large(const struct fixture *fixture, struct raw_client *client, uint32_t stream, const char *path)
{
    uint8_t chunk[CHUNK] = {0, 0, 0, (CHUNK * CHUNKS - 5) >> 8, (CHUNK * CHUNKS - 5) & 0xff};
    raw_client_send_headers(client, stream, path, "application/grpc");
    for (unsigned i = 1; i < CHUNKS; i++) {
        raw_client_send_frame(client, TYPE_DATA, 0, stream, qvt_slice_make(chunk, CHUNK));
        memset(chunk, 0, 5);
        turn(fixture, 3);
    }
}

static void end_large(struct raw_client *client, uint32_t stream)
{
    static const uint8_t chunk[CHUNK];
    raw_client_send_frame(client, TYPE_DATA, END_STREAM, stream, qvt_slice_make(chunk, CHUNK));
}

static void send_large(struct fixture *fixture, uint32_t stream)
{
    begin_large(fixture, &fixture->client, stream, "/test.A/Put");
    end_large(&fixture->client, stream);
    turn(fixture, 3);
}

/* They become complete at once, so that most of them wait for later turns. */
static void send_many_at_once(const struct fixture *fixture, struct raw_client *client, uint32_t first)
{
    for (uint32_t i = 0; i < CALLS; i++) {
        begin_large(fixture, client, first + 2 * i, "/test.A/Put");
    }
    for (uint32_t i = 0; i < CALLS; i++) {
        end_large(client, first + 2 * i);
    }
}

static void requests_wait_while_others_hold_much_memory(void)
{
    struct fixture fixture;
    start(&fixture);
    for (uint32_t i = 0; i < CALLS; i++) {
        send_large(&fixture, 2 * i + 1);
    }
    turn(&fixture, 100);
    EXPECT_EQUAL_FATAL(fixture.begun, HELD_CALLS);
    raw_client_send_request(&fixture.client, 2 * CALLS + 1, "/test.A/Put", qvt_slice_make("\0\0\0\0\0", 5));
    turn(&fixture, 100);
    EXPECT_EQUAL(fixture.small, 1);
    for (unsigned i = 0; i < CALLS; i++) {
        EXPECT_EQUAL_FATAL(fixture.begun, i + HELD_CALLS < CALLS ? i + HELD_CALLS : CALLS);
        qvt_rpc_unary_reply(fixture.held[i], NULL, 0);
        turn(&fixture, 100);
    }
    raw_client_end(&fixture.client, fixture.server, fixture.runtime);
}

static void requests_that_wait_end_with_their_connection(void)
{
    struct fixture fixture;
    start(&fixture);
    for (uint32_t i = 0; i < CALLS; i++) {
        send_large(&fixture, 2 * i + 1);
    }
    turn(&fixture, 100);
    (void)shutdown(fixture.client.fd, SHUT_RDWR);
    turn(&fixture, 100);
    EXPECT_EQUAL(fixture.begun, HELD_CALLS);
    for (unsigned i = 0; i < fixture.begun; i++) {
        qvt_rpc_unary_reply(fixture.held[i], NULL, 0);
    }
    raw_client_end(&fixture.client, fixture.server, fixture.runtime);
}

static void clients_that_disconnect_do_not_block_the_queue(void)
{
    struct fixture fixture;
    struct raw_client other;
    start(&fixture);
    fixture.answer_bytes = 1;
    join(&fixture, &other);
    begin_large(&fixture, &other, 1, "/test.A/Put");
    send_many_at_once(&fixture, &fixture.client, 1);
    end_large(&other, 1);
    turn(&fixture, 1);
    EXPECT_COMPARE_FATAL(fixture.begun, <, CALLS);
    (void)shutdown(fixture.client.fd, SHUT_RDWR);
    CU_ASSERT_TRUE(raw_client_wait(&other, qvt_rpc_runtime_loop(fixture.runtime), TYPE_HEADERS, 1));
    raw_client_close(&other);
    raw_client_end(&fixture.client, fixture.server, fixture.runtime);
}

/* For the connection and each stream. */
static void open_windows(struct fixture *fixture)
{
    raw_client_send_frame(&fixture->client, TYPE_SETTINGS, 0, 0, qvt_slice_make("\0\4\x7f\xff\xff\xff", 6));
    raw_client_send_frame(&fixture->client, TYPE_WINDOW_UPDATE, 0, 0, qvt_slice_make("\x7f\0\0\0", 4));
}

/* Asks, and reads nothing, until the server's socket takes no more. Returns the next stream's id. */
static uint32_t block(struct fixture *fixture)
{
    qvt_rpc_server_counters counters = {.bytes_sent = 1};
    uint32_t stream = 1;
    open_windows(fixture);
    for (uint64_t before = 0; counters.bytes_sent != before; stream += 2) {
        before = counters.bytes_sent;
        raw_client_send_request(&fixture->client, stream, "/test.A/Put", qvt_slice_make("\0\0\0\0\0", 5));
        turn(fixture, 100);
        qvt_rpc_server_read_counters(fixture->server, &counters);
    }
    return stream;
}

static void clients_that_read_nothing_do_not_block_the_queue(void)
{
    struct fixture fixture;
    struct raw_client other;
    start(&fixture);
    join(&fixture, &other);
    begin_large(&fixture, &other, 1, "/test.A/Put");
    fixture.answer_bytes = ANSWER_BYTES / 4;
    uint32_t stream = block(&fixture);
    fixture.answer_bytes = 1;
    send_many_at_once(&fixture, &fixture.client, stream);
    end_large(&other, 1);
    CU_ASSERT_TRUE(raw_client_wait(&other, qvt_rpc_runtime_loop(fixture.runtime), TYPE_HEADERS, 1));
    raw_client_close(&other);
    raw_client_end(&fixture.client, fixture.server, fixture.runtime);
}

static void answers_need_room_in_the_queue(void)
{
    uint8_t sink[64 * 1024];
    struct fixture fixture;
    start(&fixture);
    fixture.answer_bytes = ANSWER_BYTES;
    raw_client_send_frame(&fixture.client, TYPE_SETTINGS, 0, 0, qvt_slice_make("\0\4\0\0\0\0", 6));
    send_many_at_once(&fixture, &fixture.client, 1);
    turn(&fixture, 100);
    EXPECT_EQUAL(fixture.begun, 1);
    open_windows(&fixture);
    while (fixture.begun < CALLS) {
        turn(&fixture, 1);
        while (recv(fixture.client.fd, sink, sizeof(sink), 0) > 0) {}
    }
    raw_client_end(&fixture.client, fixture.server, fixture.runtime);
}

static void calls_wait_while_many_large_answers_are_to_come(void)
{
    struct fixture fixture;
    start(&fixture);
    fixture.expects_large = true;
    for (uint32_t i = 0; i <= LARGE_ANSWERS; i++) {
        raw_client_send_request(&fixture.client, 2 * i + 1, "/test.A/Put", qvt_slice_make("\0\0\0\0\1x", 6));
    }
    turn(&fixture, 100);
    EXPECT_EQUAL_FATAL(fixture.begun, LARGE_ANSWERS);
    qvt_rpc_unary_reply(fixture.held[3], NULL, 0);
    turn(&fixture, 100);
    EXPECT_EQUAL_FATAL(fixture.begun, LARGE_ANSWERS + 1);
    for (unsigned i = 0; i < fixture.begun; i++) {
        if (i != 3) {
            qvt_rpc_unary_reply(fixture.held[i], NULL, 0);
        }
    }
    raw_client_end(&fixture.client, fixture.server, fixture.runtime);
}

static void long_lived_streams_do_not_block_the_queue(void)
{
    struct fixture fixture;
    start(&fixture);
    for (uint32_t i = 0; i < HELD_CALLS; i++) {
        begin_large(&fixture, &fixture.client, 2 * i + 1, "/test.A/See");
        end_large(&fixture.client, 2 * i + 1);
        turn(&fixture, 3);
    }
    send_large(&fixture, 2 * HELD_CALLS + 1);
    turn(&fixture, 100);
    EXPECT_EQUAL_FATAL(fixture.begun, HELD_CALLS + 1);
    for (unsigned i = 0; i < fixture.begun; i++) {
        qvt_rpc_unary_reply(fixture.held[i], NULL, 0);
    }
    raw_client_end(&fixture.client, fixture.server, fixture.runtime);
}

SUITE_MAIN("rpc/call/large_messages", SUITE_CASE(requests_wait_while_others_hold_much_memory),
           SUITE_CASE(requests_that_wait_end_with_their_connection), SUITE_CASE(answers_need_room_in_the_queue),
           SUITE_CASE(calls_wait_while_many_large_answers_are_to_come),
           SUITE_CASE(long_lived_streams_do_not_block_the_queue),
           SUITE_CASE(clients_that_disconnect_do_not_block_the_queue),
           SUITE_CASE(clients_that_read_nothing_do_not_block_the_queue))
