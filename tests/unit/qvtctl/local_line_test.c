#include "qvtctl/local/line.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define NEXT "next\tpricing\t1.0.0\tbackward\tgpu\teast\t"

/* The line borrows from a buffer that the next call reuses. */
static bool read_text(struct line *out, const char *text)
{
    static char copy[1024];
    snprintf(copy, sizeof copy, "%s\n", text);
    return line_read(out, copy, strlen(text));
}

static bool read_with_state(struct line *out, const struct attempts *attempts)
{
    struct buf text = BUF_INIT;
    EXPECT_EQUAL(buf_append_text(&text, NEXT "\tGET\t\tlost\t"), QVT_OK);
    EXPECT_EQUAL(line_write_state(&text, attempts), QVT_OK);
    EXPECT_EQUAL(buf_append_byte(&text, '\0'), QVT_OK);

    const bool is_read = read_text(out, (const char *)text.data);
    buf_deinit(&text);
    return is_read;
}

static void escapes_give_the_actor_its_own_bytes(void)
{
    struct line line;
    CU_ASSERT_FATAL(read_text(&line, NEXT "a\\tb\\nc\\\\n\\0d\tPOST\tks\tfirst\t99999999999"));

    CU_ASSERT(qvt_slice_equal(line.next.actor, qvt_slice_make("a\tb\nc\\n\0d", 9)));
    EXPECT_TEXT((const char *)line.next.service.fields[SERVICE_ZONE].data, "east");
    CU_ASSERT(line.next.call.is_safe && !line.next.call.can_resend);
    EXPECT_EQUAL(line.next.timeout_ms, UINT32_MAX);
}

static void state_comes_back_unless_it_is_impossible(void)
{
    const struct attempts good = {.began_ms = 123456, .patience_ms = 900, .tried_count = 2, .tried = {7, UINT64_MAX}};
    struct line line;
    CU_ASSERT_FATAL(read_with_state(&line, &good));
    EXPECT_EQUAL(line.next.outcome, ATTEMPT_LOST);
    EXPECT_EQUAL(line.next.attempts.began_ms, 123456);
    EXPECT_EQUAL(line.next.attempts.tried[1], UINT64_MAX);

    static const struct attempts wrong[] = {
        {.began_ms = -1}, {.began_ms = INT64_MAX}, {.patience_ms = 5001}, {.pause_ms = 641}};
    FOR_EACH_ROW(i, wrong) {
        CU_ASSERT_FALSE(read_with_state(&line, &wrong[i]));
    }
}

static void each_result_is_read(void)
{
    static const struct {
        const char *text;
        enum line_result result;
        uint64_t latency_us;
    } rows[] = {{"end\t7\t503\t12", RESULT_HTTP, 12},
                {"end\t7\tgrpc:13\t", RESULT_GRPC, LINE_NO_LATENCY},
                {"end\t7\tfailed\t0", RESULT_FAILED, 0},
                {"end\t7\tleft\t1", RESULT_LEFT, 1},
                {"end\t7\topen\t", RESULT_OPEN, LINE_NO_LATENCY}};

    FOR_EACH_ROW(i, rows) {
        struct line line;
        CU_ASSERT_FATAL(read_text(&line, rows[i].text));
        EXPECT_EQUAL(line.end.result, rows[i].result);
        EXPECT_EQUAL(line.end.latency_us, rows[i].latency_us);
    }
}

static void other_lines_are_refused(void)
{
    static const char *const wrong[] = {"",
                                        "GET / HTTP/1.1",
                                        "hello\t1",
                                        "hello\tone\tsecret",
                                        "need\ta\t\t\t",
                                        "need\ta\t\t\t\t\t",
                                        "need\ta\\x\t\t\t\t",
                                        "need\ta\t\t\t\t\\",
                                        NEXT "\tGET\t\tfirst\t-1",
                                        NEXT "\tGET\t\tfirst\t\t",
                                        NEXT "\tGET\t\twaited\t",
                                        NEXT "\tGET\t\tanswered\t00",
                                        "begin\t\t\tGET\t/\t\t",
                                        "begin\t99999999999999999999\t\tGET\t/\t\t",
                                        "end\t7\tok\t1",
                                        "end\t7\t1000\t1",
                                        "end\t7\tgrpc:\t1",
                                        "end\t7\t200\t1.5"};

    FOR_EACH_ROW(i, wrong) {
        struct line line;
        suite_label_row(wrong[i]);
        CU_ASSERT_FALSE(read_text(&line, wrong[i]));
    }
}

SUITE_MAIN("cli/local_line", SUITE_CASE(escapes_give_the_actor_its_own_bytes),
           SUITE_CASE(state_comes_back_unless_it_is_impossible), SUITE_CASE(each_result_is_read),
           SUITE_CASE(other_lines_are_refused))
