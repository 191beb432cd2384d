/* A connection that asks for much at once gets a share of each turn of the loop, and all of it in the end. */
#include <errno.h>
#include <linux/sockios.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <CUnit/CUnit.h>

#include "base/buf.h"
#include "qvt/rpc/server.h"
#include "tests/support/suite.h"
#include "tests/unit/rpc/call/raw_client.h"

enum { TYPE_RESET = 3, TYPE_SETTINGS = 4, TYPE_WINDOW_UPDATE = 8, ANSWER_BYTES = 32 * 1024, QUEUED_MAX = 1024 * 1024 };

/* What server_request.c gives: so many calls, or the one that passes so many bytes. */
enum { TURN_CALLS = 256, TURN_BYTES = 128 * 1024, TURN_LARGE_CALLS = TURN_BYTES / ANSWER_BYTES };

struct fixture {
    qvt_rpc_runtime *runtime;
    qvt_rpc_server *server;
    struct raw_client client;
    unsigned calls;
    size_t answer_bytes;
};

static void answer(qvt_rpc_server_call *call, qvt_slice request, void *data)
{
    static const uint8_t bytes[ANSWER_BYTES];
    struct fixture *fixture = data;
    (void)request;
    qvt_slice message = qvt_slice_make(bytes, fixture->answer_bytes);
    fixture->calls++;
    qvt_rpc_unary_reply(qvt_rpc_server_call_unary(call), &message, 1);
}

static const qvt_rpc_method method = {.path = "/test.A/Get", .name = "Get", .kind = QVT_RPC_UNARY};
static const qvt_rpc_handler handler = {.on_request = answer};

static void start(struct fixture *fixture, size_t answer_bytes)
{
    qvt_rpc_runtime_options runtime = QVT_RPC_RUNTIME_OPTIONS_INIT;
    qvt_rpc_server_options options = QVT_RPC_SERVER_OPTIONS_INIT;
    memset(fixture, 0, sizeof(*fixture));
    fixture->answer_bytes = answer_bytes;
    options.max_queued_bytes = QUEUED_MAX;
    options.max_resets = 0; /* any number, so that only back-pressure bounds them */
    EXPECT_EQUAL_FATAL(qvt_rpc_runtime_new(&fixture->runtime, &runtime), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_rpc_server_new(&fixture->server, fixture->runtime, &options), QVT_OK);
    EXPECT_EQUAL(qvt_rpc_server_add_method(fixture->server, &method, &handler, fixture), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_rpc_server_listen(fixture->server, "127.0.0.1:0", NULL), QVT_OK);
    raw_client_connect(&fixture->client, qvt_rpc_server_address(fixture->server));
    raw_client_send_preface(&fixture->client);
    CU_ASSERT_TRUE(raw_client_wait(&fixture->client, qvt_rpc_runtime_loop(fixture->runtime), TYPE_SETTINGS, 0));
}

static void stop(struct fixture *fixture)
{
    raw_client_end(&fixture->client, fixture->server, fixture->runtime);
}

/* For the connection and each stream. */
static void open_windows(struct fixture *fixture)
{
    raw_client_send_frame(&fixture->client, TYPE_SETTINGS, 0, 0, qvt_slice_make("\0\4\x7f\xff\xff\xff", 6));
    raw_client_send_frame(&fixture->client, TYPE_WINDOW_UPDATE, 0, 0, qvt_slice_make("\x7f\0\0\0", 4));
}

static void ask(struct fixture *fixture, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        raw_client_send_request(&fixture->client, 2 * i + 1, "/test.A/Get", qvt_slice_make("\0\0\0\0\0", 5));
    }
}

/* One turn of the loop; the calls that it began. What comes is thrown away. */
static unsigned turn(struct fixture *fixture)
{
    uint8_t sink[64 * 1024];
    unsigned before = fixture->calls;
    uv_run(qvt_rpc_runtime_loop(fixture->runtime), UV_RUN_NOWAIT);
    while (recv(fixture->client.fd, sink, sizeof(sink), 0) > 0) {}
    return fixture->calls - before;
}

static void large_answers_are_spread_over_turns(void)
{
    struct fixture fixture;
    start(&fixture, ANSWER_BYTES);
    open_windows(&fixture);
    ask(&fixture, 100);
    unsigned turns = 0;
    while (fixture.calls < 100) {
        EXPECT_COMPARE_FATAL(turn(&fixture), <=, TURN_LARGE_CALLS);
        turns++;
    }
    EXPECT_COMPARE(turns, >=, 100 / TURN_LARGE_CALLS);
    stop(&fixture);
}

static void many_calls_are_spread_over_turns(void)
{
    struct fixture fixture;
    start(&fixture, 1);
    ask(&fixture, TURN_CALLS + 30);
    unsigned most = 0;
    while (fixture.calls < TURN_CALLS + 30) {
        unsigned calls = turn(&fixture);
        most = calls > most ? calls : most;
    }
    EXPECT_COMPARE(most, <=, TURN_CALLS);
    stop(&fixture);
}

/* Nothing leaves, so that no answer that has left wakes the next. */
static void closed_windows_do_not_stop_the_turns(void)
{
    struct fixture fixture;
    start(&fixture, ANSWER_BYTES);
    raw_client_send_frame(&fixture.client, TYPE_SETTINGS, 0, 0, qvt_slice_make("\0\4\0\0\0\0", 6));
    ask(&fixture, 100);
    while (fixture.calls < QUEUED_MAX / ANSWER_BYTES) {
        EXPECT_COMPARE_FATAL(turn(&fixture), <=, TURN_LARGE_CALLS);
    }
    for (unsigned i = 0; i < 10; i++) {
        EXPECT_EQUAL(turn(&fixture), 0);
    }
    EXPECT_COMPARE(qvt_rpc_server_limit_count(fixture.server, QVT_RPC_LIMIT_QUEUED_BYTES), >, 0);
    stop(&fixture);
}

/* The first answer leaves in part: its queue is not empty, but that of the connection has room again. */
static void waiting_calls_begin_when_there_is_room(void)
{
    struct fixture fixture;
    start(&fixture, ANSWER_BYTES);
    raw_client_send_frame(&fixture.client, TYPE_SETTINGS, 0, 0, qvt_slice_make("\0\4\0\0\0\0", 6));
    ask(&fixture, 100);
    while (fixture.calls < QUEUED_MAX / ANSWER_BYTES) {
        turn(&fixture);
    }
    for (unsigned i = 0; i < 10; i++) {
        EXPECT_EQUAL(turn(&fixture), 0);
    }
    raw_client_send_frame(&fixture.client, TYPE_WINDOW_UPDATE, 0, 1, qvt_slice_make("\0\0\x10\0", 4));
    unsigned begun = 0;
    for (unsigned i = 0; i < 1000 && begun == 0; i++) {
        begun = turn(&fixture);
    }
    EXPECT_EQUAL(begun, 1);
    stop(&fixture);
}

static qvt_rpc_server_counters count(const struct fixture *fixture)
{
    qvt_rpc_server_counters counters;
    qvt_rpc_server_read_counters(fixture->server, &counters);
    return counters;
}

/* Asks, and reads nothing, until the server's socket takes no more. Returns the next stream's id. */
static uint32_t block(struct fixture *fixture)
{
    uint32_t stream = 1;
    for (uint64_t sent = 1, before = 0; sent != before; stream += 2) {
        before = sent;
        raw_client_send_request(&fixture->client, stream, "/test.A/Get", qvt_slice_make("\0\0\0\0\0", 5));
        for (unsigned i = 0; i < 100; i++) {
            uv_run(qvt_rpc_runtime_loop(fixture->runtime), UV_RUN_NOWAIT);
        }
        sent = count(fixture).bytes_sent;
    }
    return stream;
}

/* Sends the frame again and again and reads nothing, until the server reads no more or `most` bytes are sent. Returns
 * the bytes sent, which may end within a frame. */
static size_t flood(struct fixture *fixture, qvt_slice frame, size_t most)
{
    enum { FRAMES = 1000, PATIENCE = 20 };
    struct buf frames = BUF_INIT;
    for (unsigned i = 0; i < FRAMES; i++) {
        EXPECT_EQUAL_FATAL(buf_append_slice(&frames, frame), QVT_OK);
    }
    size_t total = 0;
    for (unsigned refused = 0; refused < PATIENCE && total < most;) {
        size_t at = total % frames.len;
        ssize_t len = send(fixture->client.fd, frames.data + at, frames.len - at, MSG_NOSIGNAL);
        CU_ASSERT_FATAL(len > 0 || errno == EAGAIN);
        total += len < 0 ? 0 : (size_t)len;
        refused = len < 0 ? refused + 1 : 0;
        uv_run(qvt_rpc_runtime_loop(fixture->runtime), UV_RUN_NOWAIT);
    }
    buf_deinit(&frames);
    return total;
}

/* The client reads again until the server has taken what was sent; then it sends the rest of the last frame. */
static void end_flood(struct fixture *fixture, qvt_slice frame, size_t sent)
{
    int waiting = 1;
    while (waiting > 0) {
        (void)turn(fixture);
        EXPECT_EQUAL_FATAL(ioctl(fixture->client.fd, SIOCOUTQ, &waiting), 0);
    }
    size_t at = sent % frame.len;
    EXPECT_EQUAL(send(fixture->client.fd, frame.data + at, frame.len - at, MSG_NOSIGNAL), (ssize_t)(frame.len - at));
}

/* The server answers DATA for a stream that the client has reset with a reset, which costs memory until it is sent. */
static void client_that_does_not_read_is_not_read_either(void)
{
    enum { SMALL = 32 * 1024, MOST = 32 << 20 };
    const int small = SMALL;
    struct fixture fixture;
    start(&fixture, ANSWER_BYTES);
    EXPECT_EQUAL(setsockopt(fixture.client.fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small)), 0);
    open_windows(&fixture);

    uint32_t stream = block(&fixture);
    raw_client_send_headers(&fixture.client, stream, "/test.A/Get", "application/grpc");
    raw_client_send_frame(&fixture.client, TYPE_RESET, 0, stream, qvt_slice_make("\0\0\0\x8", 4));

    const uint8_t data[] = {0, 0, 1, 0, 0, 0, 0, (uint8_t)(stream >> 8), (uint8_t)stream, 'x'};
    qvt_slice frame = qvt_slice_make(data, sizeof(data));
    size_t sent = flood(&fixture, frame, MOST);
    EXPECT_COMPARE(sent, <, MOST);

    end_flood(&fixture, frame, sent);
    unsigned calls = fixture.calls;
    raw_client_send_request(&fixture.client, stream + 2, "/test.A/Get", qvt_slice_make("\0\0\0\0\0", 5));
    while (fixture.calls == calls) {
        (void)turn(&fixture);
    }
    stop(&fixture);
}

SUITE_MAIN("rpc/call/turns", SUITE_CASE(large_answers_are_spread_over_turns),
           SUITE_CASE(many_calls_are_spread_over_turns), SUITE_CASE(closed_windows_do_not_stop_the_turns),
           SUITE_CASE(waiting_calls_begin_when_there_is_room), SUITE_CASE(client_that_does_not_read_is_not_read_either))
