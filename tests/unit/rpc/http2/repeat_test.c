#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>
#include <nghttp2/nghttp2.h>

#include "base/check.h"
#include "base/entropy.h"
#include "rpc/http2/pool.h"
#include "rpc/http2/session_private.h"
#include "tests/support/suite.h"

#define OK(call) EXPECT_EQUAL((call), QVT_OK)

/* `:method POST`, `:scheme http`, `:path /` and `:authority a`, as in RFC 7541 §6. */
#define PSEUDO                                                                                                         \
    "\x83\x86\x84\x01\x01"                                                                                             \
    "a"

enum { REQUESTS = 200 };

/* Writes down what the session tells it. It never answers. */
struct server {
    struct http2_session *session;
    struct http2_pool pool;
    struct http2_stream streams[REQUESTS];
    size_t received[REQUESTS]; /* bytes of data */
    size_t count;
    struct buf log;
};

static struct server *current;

static struct http2_stream *on_request(void *data)
{
    struct server *server = data;
    return &server->streams[server->count++];
}

static qvt_status on_header(struct http2_stream *stream, qvt_slice name, qvt_slice value)
{
    return buf_printf(&current->log, "%d %.*s=%.*s\n", stream->id, (int)name.len, (const char *)name.data,
                      (int)value.len, (const char *)value.data);
}

static void on_headers(struct http2_stream *stream, bool end)
{
    OK(buf_printf(&current->log, "%d headers %u%s\n", stream->id, stream->header_bytes, end ? " end" : ""));
}

static void on_data(struct http2_stream *stream, qvt_slice bytes)
{
    current->received[stream - current->streams] += bytes.len;
}

static void on_end(struct http2_stream *stream)
{
    OK(buf_printf(&current->log, "%d end after %zu\n", stream->id, current->received[stream - current->streams]));
}

static void on_close(struct http2_stream *stream, uint32_t code)
{
    OK(buf_printf(&current->log, "%d close %u\n", stream->id, code));
}

static void on_output(void *data)
{
    (void)data;
}

static void start(struct server *server)
{
    static const struct http2_events events = {
        .on_request = on_request,
        .on_header = on_header,
        .on_headers = on_headers,
        .on_data = on_data,
        .on_end = on_end,
        .on_close = on_close,
        .on_output = on_output,
    };
    const struct http2_options options = {
        .max_concurrent_streams = REQUESTS,
        .max_header_bytes = 300,
        .stream_window = 65535,
        .connection_window = 65535,
        .pool = &server->pool,
    };
    *server = (struct server){.log = BUF_INIT};
    http2_pool_init(&server->pool);
    for (size_t i = 0; i < REQUESTS; i++) {
        http2_stream_init(&server->streams[i]);
    }
    OK(http2_session_new(&server->session, HTTP2_SERVER, &options, &events, server));
}

static void stop(struct server *server)
{
    current = server;
    http2_session_free(server->session);
    for (size_t i = 0; i < REQUESTS; i++) {
        http2_stream_deinit(&server->streams[i]);
    }
    http2_pool_deinit(&server->pool);
    buf_deinit(&server->log);
}

static qvt_status receive(struct server *server, qvt_slice bytes, size_t step)
{
    current = server;
    while (bytes.len > 0) {
        size_t len = bytes.len < step ? bytes.len : step;
        QVT_TRY(http2_session_receive(server->session, qvt_slice_make(bytes.data, len)));
        bytes = qvt_slice_make(bytes.data + len, bytes.len - len);
    }
    return QVT_OK;
}

static const char *take_log(struct server *server)
{
    OK(buf_append_byte(&server->log, 0));
    buf_clear(&server->log);
    return (const char *)server->log.data;
}

static void add_preface(struct buf *out)
{
    OK(buf_append(out, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 24 + 9));
}

static void add_frame(struct buf *out, uint8_t type, uint8_t flags, int32_t id, qvt_slice payload)
{
    const uint8_t head[] = {0, (uint8_t)(payload.len >> 8), (uint8_t)payload.len, type, flags, 0,
                            0, (uint8_t)(id >> 8),          (uint8_t)id};
    OK(buf_append(out, head, sizeof(head)));
    OK(buf_append_slice(out, payload));
}

static void add_request(struct buf *out, int32_t id, qvt_slice block, const char *data)
{
    add_frame(out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, id, block);
    add_frame(out, NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, id, qvt_slice_text(data));
}

static void repeated_headers_are_reported_each_time(void)
{
    struct server server;
    struct buf bytes = BUF_INIT;
    start(&server);
    add_preface(&bytes);

    for (int32_t id = 1; id <= 9; id += 2) {
        add_request(&bytes, id, qvt_slice_text(PSEUDO "\x0f\x0d\x01\x35"), "12345");
        OK(receive(&server, buf_slice(&bytes), SIZE_MAX));
        buf_clear(&bytes);
        char expected[200];
        (void)snprintf(expected, sizeof(expected),
                       "%d :method=POST\n%d :scheme=http\n%d :path=/\n%d :authority=a\n%d content-length=5\n"
                       "%d headers 214\n%d end after 5\n",
                       id, id, id, id, id, id, id);
        EXPECT_TEXT(take_log(&server), expected);
    }

    EXPECT_EQUAL(server.session->repeat.state, HTTP2_REPEAT_KNOWN);
    buf_deinit(&bytes);
    stop(&server);
}

static void known_headers_are_forgotten_when_the_table_changes(void)
{
    const qvt_slice one = qvt_slice_text(PSEUDO "\x40\x01x\x03one"); /* adds x=one to the table, as entry 62 */
    const qvt_slice two = qvt_slice_text(PSEUDO "\x40\x01x\x03two");
    const qvt_slice entry_62 = qvt_slice_text(PSEUDO "\xbe");
    struct server server;
    struct buf bytes = BUF_INIT;
    start(&server);
    add_preface(&bytes);

    add_request(&bytes, 1, one, "");
    for (int32_t id = 3; id <= 9; id += 2) {
        add_request(&bytes, id, entry_62, "");
    }
    OK(receive(&server, buf_slice(&bytes), SIZE_MAX));
    EXPECT_EQUAL(server.session->repeat.state, HTTP2_REPEAT_KNOWN);
    CU_ASSERT_PTR_NOT_NULL(strstr(take_log(&server), "\n9 x=one\n"));

    buf_clear(&bytes);
    add_request(&bytes, 11, two, "");
    add_request(&bytes, 13, entry_62, "");
    OK(receive(&server, buf_slice(&bytes), SIZE_MAX));
    CU_ASSERT_PTR_NOT_NULL(strstr(take_log(&server), "\n13 x=two\n"));

    buf_deinit(&bytes);
    stop(&server);
}

/* --- random requests --- */

static nghttp2_nv field(const char *name, const char *value, uint8_t flags)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name), strlen(value), flags};
}

/* The headers that `choice` stands for; a few are wrong. */
static qvt_slice deflate(nghttp2_hd_deflater *deflater, uint64_t choice, uint8_t *block, size_t cap)
{
    static const char *const methods[] = {"POST", "POST", "POST", "GET"};
    static const char *const paths[] = {"/a/B", "/a/C"};
    static const char *const lengths[] = {"5", "5", "5", "6"};
    static const char *const names[] = {"x", "y", "grpc-timeout", "X"};
    static const char *const values[] = {"1", "2",
                                         ("a value that is long enough to make a list too large: "
                                          "a value that is long enough to make a list too large")};
    const uint8_t flags = choice % 3 == 0 ? NGHTTP2_NV_FLAG_NONE : NGHTTP2_NV_FLAG_NO_INDEX;
    const nghttp2_nv fields[] = {
        field(":method", methods[choice / 3 % 4], flags),
        field(":scheme", "http", flags),
        field(":path", paths[choice / 12 % 2], flags),
        field(":authority", "peer", flags),
        field("content-length", lengths[choice / 24 % 4], flags),
        field(names[choice / 96 % 4], values[choice / 384 % 3], flags),
    };
    ssize_t len = nghttp2_hd_deflate_hd(deflater, block, cap, fields, sizeof(fields) / sizeof(fields[0]));
    EXPECT_COMPARE_FATAL(len, >, 0);
    return qvt_slice_make(block, (size_t)len);
}

/* One frame or two, with or without a priority. */
static void add_random_headers(struct buf *out, uint64_t way, int32_t id, qvt_slice block)
{
    if (way % 16 == 0) {
        add_frame(out, NGHTTP2_HEADERS, 0, id, qvt_slice_make(block.data, 3));
        add_frame(out, NGHTTP2_CONTINUATION, NGHTTP2_FLAG_END_HEADERS, id,
                  qvt_slice_make(block.data + 3, block.len - 3));
    } else if (way % 16 == 1) {
        uint8_t payload[600] = {0, 0, 0, 0, 7};
        memcpy(payload + 5, block.data, block.len);
        add_frame(out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_PRIORITY, id,
                  qvt_slice_make(payload, 5 + block.len));
    } else {
        add_frame(out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, id, block);
    }
}

static void make_random_requests(struct buf *out, struct entropy *entropy)
{
    nghttp2_hd_deflater *deflater = NULL;
    uint8_t block[500];
    uint64_t choice = 0;
    EXPECT_EQUAL_FATAL(nghttp2_hd_deflate_new(&deflater, 4096), 0);
    add_preface(out);
    for (int32_t id = 1; id < 2 * REQUESTS; id += 2) {
        choice = entropy_u64(entropy) % 4 == 0 ? entropy_u64(entropy) : choice;
        if (entropy_u64(entropy) % 50 == 0) {
            EXPECT_EQUAL(nghttp2_hd_deflate_change_table_size(deflater, entropy_u64(entropy) % 4096), 0);
        }
        add_random_headers(out, entropy_u64(entropy), id, deflate(deflater, choice, block, sizeof(block)));
        add_frame(out, NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, id, qvt_slice_text("12345"));
    }
    nghttp2_hd_deflate_del(deflater);
}

static void expect_same_output(struct server *a, struct server *b)
{
    static struct http2_output outputs[2];
    current = a;
    OK(http2_session_send(a->session, &outputs[0]));
    current = b;
    OK(http2_session_send(b->session, &outputs[1]));
    EXPECT_EQUAL_FATAL(outputs[0].len, outputs[1].len);
    EXPECT_EQUAL(memcmp(outputs[0].buffer, outputs[1].buffer, outputs[0].len), 0);
    http2_output_clear(&outputs[0]);
    http2_output_clear(&outputs[1]);
}

/* A session that gets ten bytes at a time never sees a whole frame of HEADERS. So nghttp2 decodes all of them. */
static void random_requests_mean_the_same_whole_and_in_pieces(void)
{
    static struct server whole;
    static struct server pieces;
    uint64_t seed = suite_seed();
    struct entropy entropy = entropy_seeded(&seed);
    for (size_t round = 0; round < 100; round++) {
        struct buf bytes = BUF_INIT;
        start(&whole);
        start(&pieces);
        make_random_requests(&bytes, &entropy);
        OK(receive(&whole, buf_slice(&bytes), 1000 + entropy_u64(&entropy) % 20000));
        OK(receive(&pieces, buf_slice(&bytes), 10));
        expect_same_output(&whole, &pieces);
        EXPECT_TEXT(take_log(&whole), take_log(&pieces));
        buf_deinit(&bytes);
        stop(&whole);
        stop(&pieces);
    }
}

SUITE_MAIN("rpc/http2/repeat", SUITE_CASE(repeated_headers_are_reported_each_time),
           SUITE_CASE(known_headers_are_forgotten_when_the_table_changes),
           SUITE_CASE(random_requests_mean_the_same_whole_and_in_pieces))
