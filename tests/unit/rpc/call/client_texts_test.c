/* The texts that a call's headers carry: metadata and the status. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "tests/support/suite.h"
#include "tests/unit/rpc/call/client_harness.h"

static void (*current_answer)(struct script_stream *stream);

static void answer_at_end(struct script_stream *stream, void *data)
{
    (void)data;
    if (stream->ended) {
        current_answer(stream);
    }
}

static void call_once(void (*answer)(struct script_stream *stream), const qvt_rpc_call_options *options,
                      struct record *record)
{
    struct harness harness;
    current_answer = answer;
    memset(record, 0, sizeof(*record));
    harness_start(&harness, answer_at_end, NULL);
    record_unary(&harness, record, "request", options);
    harness_run_until(&harness, &record->ends);
    harness_stop(&harness);
}

static void answer_blanks(struct script_stream *stream)
{
    EXPECT_TEXT(script_field(stream, "x-both"), "a  b");
    CU_ASSERT_STRING_EQUAL(script_field(stream, "x-only"), "");
    script_respond(stream, SCRIPT_MORE, ":status", "200", "content-type", "application/grpc", "x-both", " a  b\t",
                   "x-only", "  ", NULL);
    script_message(stream, "response");
    script_end(stream, "grpc-status", "5 ", "grpc-message", " gone ", "x-last", "\t z ", NULL);
}

/* grpc PROTOCOL-HTTP2 allows to strip them, and RFC 9113 §8.2.1 forbids to send them. */
static void blanks_at_the_ends_of_metadata_are_trimmed(void)
{
    static const qvt_rpc_metadata_entry entries[] = {
        {{(const uint8_t *)"x-both", 6}, {(const uint8_t *)" a  b ", 6}},
        {{(const uint8_t *)"x-only", 6}, {(const uint8_t *)"  ", 2}},
    };
    qvt_rpc_call_options options = QVT_RPC_CALL_OPTIONS_INIT;
    struct record record;
    options.metadata = (qvt_rpc_metadata){entries, 2};
    call_once(answer_blanks, &options, &record);
    EXPECT_EQUAL(record.error.status, QVT_NOT_FOUND);
    EXPECT_TEXT(record.error.message, "gone");
    EXPECT_TEXT(record.initial, "x-both=a  b;x-only=;");
    EXPECT_TEXT(record.trailing, "x-last=z;");
    record_deinit(&record);
}

static void answer_agent(struct script_stream *stream)
{
    EXPECT_TEXT(script_field(stream, "user-agent"), "my agent");
    script_answer(stream, "response");
}

static void user_agent_is_trimmed_and_checked(void)
{
    qvt_rpc_channel_options options = QVT_RPC_CHANNEL_OPTIONS_INIT;
    qvt_rpc_channel *channel = NULL;
    struct harness harness;
    struct record record = {0};
    qvt_error error;
    current_answer = answer_agent;
    options.user_agent = " my agent ";
    harness_start(&harness, answer_at_end, &options);
    record_whole_call(&harness, &record);
    EXPECT_EQUAL(record.error.status, QVT_OK);
    record_deinit(&record);
    const char *endpoint = harness.server.listener.address;
    options.user_agent = "two\nlines";
    EXPECT_EQUAL(qvt_rpc_channel_new(&channel, harness.runtime, &endpoint, 1, &options, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "user_agent");
    harness_stop(&harness);
}

static const char *grpc_message;

static void answer_message(struct script_stream *stream)
{
    script_respond(stream, SCRIPT_LAST, ":status", "200", "content-type", "application/grpc", "grpc-status", "9",
                   "grpc-message", grpc_message, NULL);
}

static void status_message_keeps_its_lines(void)
{
    static const char *const cases[][2] = {
        {"a%0Ab%09c", "a\nb\tc"}, {"a%0D%0Ab", "a\r\nb"}, {"a%0Db%1B", "a\\x0db\\x1b"}, {"a%00b", "a\\x00b"}};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i][0]);
        struct record record;
        grpc_message = cases[i][0];
        call_once(answer_message, NULL, &record);
        EXPECT_TEXT(record.error.message, cases[i][1]);
        record_deinit(&record);
    }
}

static void cut_status_message_says_so_and_the_whole_one_is_there(void)
{
    enum { LEN = 600 };
    char text[LEN + 1] = "";
    struct record record;
    memset(text, 'x', LEN);
    grpc_message = text;
    call_once(answer_message, NULL, &record);
    EXPECT_EQUAL(strlen(record.error.message), QVT_ERROR_MESSAGE_MAX - 1);
    CU_ASSERT_PTR_NOT_NULL(strstr(record.error.message, "xxx…"));
    EXPECT_EQUAL(record.message_len, LEN);
    record_deinit(&record);
    text[QVT_ERROR_MESSAGE_MAX - 1] = '\0';
    call_once(answer_message, NULL, &record);
    EXPECT_TEXT(record.error.message, text);
    record_deinit(&record);
}

static const char *trailing_status; /* NULL: none */

static void answer_early_status(struct script_stream *stream)
{
    script_respond(stream, SCRIPT_MORE, ":status", "200", "content-type", "application/grpc", "grpc-status", "0",
                   "grpc-message", "early", "grpc-status-details-bin", "CAk", NULL);
    script_message(stream, "response");
    if (trailing_status == NULL) {
        script_end(stream, NULL);
    } else {
        script_end(stream, "grpc-status", trailing_status, NULL);
    }
}

/* grpc PROTOCOL-HTTP2: Trailers-Only ends with the headers, and every other answer has its status in the trailers. */
static void status_before_a_body_does_not_count(void)
{
    static const struct {
        const char *trailing;
        qvt_status status;
        const char *message;
    } cases[] = {
        {NULL, QVT_UNKNOWN, "the server's answer has no grpc-status"}, {"0", QVT_OK, ""}, {"5", QVT_NOT_FOUND, ""}};
    FOR_EACH_ROW(i, cases) {
        struct record record;
        trailing_status = cases[i].trailing;
        call_once(answer_early_status, NULL, &record);
        EXPECT_EQUAL(record.error.status, cases[i].status);
        EXPECT_TEXT(record.error.message, cases[i].message);
        EXPECT_EQUAL(record.details_len, 0);
        record_deinit(&record);
    }
}

static void answer_page_with_status(struct script_stream *stream)
{
    script_respond(stream, SCRIPT_MORE, ":status", "503", "content-type", "text/html", "grpc-status", "5", NULL);
    script_bytes(stream, "<html>", 6);
}

static void status_before_a_page_does_not_count(void)
{
    struct record record;
    call_once(answer_page_with_status, NULL, &record);
    EXPECT_EQUAL(record.error.status, QVT_UNAVAILABLE);
    EXPECT_TEXT(record.error.message, "the server answered with HTTP status 503");
    record_deinit(&record);
}

static const char *answer_type;

static void answer_with_type(struct script_stream *stream)
{
    script_respond(stream, SCRIPT_MORE, ":status", "200", "content-type", answer_type, NULL);
    script_message(stream, "response");
    script_end(stream, "grpc-status", "0", NULL);
}

static void answer_in_another_codec_is_internal(void)
{
    static const struct {
        const char *type;
        qvt_status status;
    } cases[] = {{"application/grpc+json", QVT_INTERNAL}, {"application/grpc+protobuf", QVT_INTERNAL},
                 {"application/grpc+", QVT_INTERNAL},     {"application/grpc-web", QVT_UNKNOWN},
                 {"application/grpc+proto;x=y", QVT_OK},  {"application/grpc;x=y", QVT_OK}};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i].type);
        struct record record;
        answer_type = cases[i].type;
        call_once(answer_with_type, NULL, &record);
        EXPECT_EQUAL(record.error.status, cases[i].status);
        record_deinit(&record);
    }
}

SUITE_MAIN("rpc/call/client texts", SUITE_CASE(blanks_at_the_ends_of_metadata_are_trimmed),
           SUITE_CASE(user_agent_is_trimmed_and_checked), SUITE_CASE(status_message_keeps_its_lines),
           SUITE_CASE(cut_status_message_says_so_and_the_whole_one_is_there),
           SUITE_CASE(status_before_a_body_does_not_count), SUITE_CASE(status_before_a_page_does_not_count),
           SUITE_CASE(answer_in_another_codec_is_internal))
