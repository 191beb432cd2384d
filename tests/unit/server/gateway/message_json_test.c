#include "server/gateway/message_json.h"

#include <CUnit/Basic.h>

#include "tests/support/suite.h"

/* WatchResponse{walk_end: {}}. */
static const uint8_t WALK_END[] = {0x2a, 0x00};

static void expect(const struct watch_format *format, const struct position *position, const char *text)
{
    struct buf out = BUF_INIT;
    EXPECT_EQUAL(format->write(qvt_slice_make(WALK_END, sizeof(WALK_END)), position, &out), QVT_OK);
    EXPECT_SLICE(buf_slice(&out), text);
    buf_deinit(&out);
}

static void an_event_has_the_position_as_its_id(void)
{
    const struct position position = {.revision = 12, .token = 0xabcdefu};
    expect(&message_json_sse, &position, "id: 12.0000000000abcdef\ndata: {\"walkEnd\":{}}\n\n");
}

static void an_event_within_a_walk_has_no_id(void)
{
    expect(&message_json_sse, NULL, "data: {\"walkEnd\":{}}\n\n");
}

static void a_line_is_one_message(void)
{
    const struct position position = {.revision = 12, .token = 1};
    expect(&message_json_lines, &position, "{\"walkEnd\":{}}\n");
    expect(&message_json_lines, NULL, "{\"walkEnd\":{}}\n");
}

static void expect_error(const qvt_error *error, const char *json)
{
    struct buf out = BUF_INIT;
    EXPECT_EQUAL(message_json_write_error(&out, error), QVT_OK);
    EXPECT_COMPARE_FATAL(out.len, >, 0);
    EXPECT_EQUAL_FATAL(out.data[out.len - 1], '\n');
    out.len--;
    EXPECT_SLICE(buf_slice(&out), json);
    buf_deinit(&out);
}

static void a_plain_error_is_code_and_message(void)
{
    qvt_error error;
    (void)qvt_error_set(&error, QVT_NOT_FOUND, NULL, "no \"%s\" here\\", "x");
    expect_error(&error, "{\"code\":5,\"message\":\"no \\\"x\\\" here\\\\\",\"details\":[]}");
}

static void details_are_any_with_their_type(void)
{
    qvt_error error;
    (void)qvt_error_set(&error, QVT_ABORTED, "ETAG_MISMATCH", "changed");
    qvt_error_fact(&error, "etag", "%s", "5.00");
    expect_error(&error,
                 "{\"code\":10,\"message\":\"changed\",\"details\":[{\"@type\":\"type.googleapis.com/"
                 "google.rpc.ErrorInfo\",\"reason\":\"ETAG_MISMATCH\",\"domain\":\"quark.version.v1\",\"metadata\":"
                 "{\"etag\":\"5.00\"}}]}");
    (void)qvt_error_field(&error, "silo.port", "silo.port is missing");
    expect_error(&error,
                 "{\"code\":3,\"message\":\"silo.port is missing\",\"details\":[{\"@type\":\"type.googleapis.com/"
                 "google.rpc.BadRequest\",\"fieldViolations\":[{\"field\":\"silo.port\",\"description\":\"silo.port "
                 "is missing\"}]}]}");
    (void)qvt_error_set(&error, QVT_UNAVAILABLE, NULL, "later");
    error.retry_delay_ms = 1500;
    expect_error(&error, "{\"code\":14,\"message\":\"later\",\"details\":[{\"@type\":\"type.googleapis.com/"
                         "google.rpc.RetryInfo\",\"retryDelay\":\"1.500s\"}]}");
}

static void our_own_codes_travel_as_grpc_codes(void)
{
    qvt_error error;
    (void)qvt_error_set(&error, QVT_NO_MEMORY, NULL, "out of memory");
    expect_error(&error, "{\"code\":8,\"message\":\"out of memory\",\"details\":[]}");
}

SUITE_MAIN("server/gateway/message_json", SUITE_CASE(an_event_has_the_position_as_its_id),
           SUITE_CASE(an_event_within_a_walk_has_no_id), SUITE_CASE(a_line_is_one_message),
           SUITE_CASE(a_plain_error_is_code_and_message), SUITE_CASE(details_are_any_with_their_type),
           SUITE_CASE(our_own_codes_travel_as_grpc_codes))
