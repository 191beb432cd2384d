#include <string.h>

#include <CUnit/CUnit.h>

#include "rpc/http2/session.h"
#include "tests/support/suite.h"
#include "tests/unit/rpc/http2/pair.h"

#define OK(call) EXPECT_EQUAL((call), QVT_OK)

static void start(struct pair *pair)
{
    EXPECT_EQUAL_FATAL(pair_init(pair), QVT_OK);
    EXPECT_EQUAL_FATAL(pair_run(pair), QVT_OK);
    CU_ASSERT_TRUE(http2_session_is_ready(pair->client.session) && http2_session_is_ready(pair->server.session));
    (void)pair_log(&pair->client);
    (void)pair_log(&pair->server);
}

static void ping_is_acknowledged(void)
{
    struct pair pair;
    start(&pair);
    OK(http2_session_ping(pair.client.session));
    OK(pair_run(&pair));
    EXPECT_TEXT(pair_log(&pair.client), "pong");
    pair_deinit(&pair);
}

static void announced_stop_still_serves_streams_in_flight(void)
{
    struct pair pair;
    start(&pair);
    OK(pair_open(&pair, 0));
    OK(http2_session_announce_stop(pair.server.session, ""));
    OK(pair_run(&pair));
    EXPECT_TEXT(pair_log(&pair.client), "goaway:2147483647:0:");
    CU_ASSERT_PTR_NOT_NULL(strstr(pair_log(&pair.server), "pong-of-stop"));
    EXPECT_EQUAL(pair.server.stream_count, 1);
    OK(pair_run(&pair));
    pair_deinit(&pair);
}

static void both_goaways_carry_the_reason(void)
{
    struct pair pair;
    start(&pair);
    OK(pair_open(&pair, 0));
    OK(http2_session_announce_stop(pair.server.session, "max_age"));
    OK(pair_run(&pair));
    EXPECT_TEXT(pair_log(&pair.client), "goaway:2147483647:0:max_age");
    OK(http2_session_stop(pair.server.session));
    OK(pair_run(&pair));
    EXPECT_TEXT(pair_log(&pair.client), "goaway:1:0:max_age");
    pair_deinit(&pair);
}

static void ping_follows_the_announcement(void)
{
    struct pair pair;
    struct buf sent = BUF_INIT;
    start(&pair);
    OK(http2_session_announce_stop(pair.server.session, ""));
    OK(pair_collect(&pair, &pair.server, &sent));
    EXPECT_EQUAL_FATAL(sent.len, 17 + 17);
    EXPECT_EQUAL(sent.data[3], 7);
    EXPECT_EQUAL(sent.data[17 + 3], 6);
    EXPECT_EQUAL(memcmp(sent.data + 17 + 9, "qvt stop", 8), 0);
    buf_deinit(&sent);
    pair_deinit(&pair);
}

static void stopped_session_is_done_after_its_last_stream(void)
{
    struct pair pair;
    start(&pair);
    OK(pair_open(&pair, 0));
    OK(http2_stream_end(&pair.client.streams[0]));
    OK(pair_run(&pair));
    OK(http2_session_goaway(pair.server.session, HTTP2_NO_ERROR, qvt_slice_text("bye")));
    OK(pair_run(&pair));
    CU_ASSERT_FALSE(http2_session_is_done(pair.server.session));
    OK(pair_respond(&pair.server.streams[0], true));
    OK(pair_run(&pair));
    CU_ASSERT_TRUE(http2_session_is_done(pair.server.session));
    EXPECT_TEXT(pair_log(&pair.client), "goaway:1:0:bye :status=200 headers-end end close:0");
    pair_deinit(&pair);
}

static void stream_that_comes_before_the_goaway_leaves_is_served(void)
{
    struct pair pair;
    start(&pair);
    OK(http2_session_stop(pair.server.session));
    OK(pair_open(&pair, 0));
    OK(http2_stream_end(&pair.client.streams[0]));
    OK(pair_run(&pair));
    OK(pair_respond(&pair.server.streams[0], true));
    OK(pair_run(&pair));
    EXPECT_TEXT(pair_log(&pair.client), "goaway:1:0: :status=200 headers-end end close:0");
    CU_ASSERT_TRUE(http2_session_is_done(pair.server.session));
    pair_deinit(&pair);
}

static void stopped_session_takes_no_new_stream(void)
{
    struct pair pair;
    start(&pair);
    OK(http2_session_goaway(pair.server.session, HTTP2_NO_ERROR, qvt_slice_text("")));
    OK(pair_run(&pair));
    EXPECT_EQUAL(pair_open(&pair, 0), QVT_UNAVAILABLE);
    CU_ASSERT_PTR_NULL(pair.client.streams[0].session);
    pair_deinit(&pair);
}

static void streams_above_the_last_id_did_not_start(void)
{
    struct pair pair;
    start(&pair);
    for (size_t i = 0; i < 6; i++) {
        OK(pair_open(&pair, i));
    }
    OK(pair_run(&pair));
    EXPECT_EQUAL(pair.server.stream_count, 4);
    (void)pair_log(&pair.client);

    OK(http2_session_goaway(pair.server.session, HTTP2_NO_ERROR, qvt_slice_text("")));
    OK(pair_run(&pair));

    for (size_t i = 0; i < 4; i++) {
        OK(pair_respond(&pair.server.streams[i], true));
        http2_stream_reset_when_sent(&pair.server.streams[i], HTTP2_NO_ERROR);
    }
    OK(pair_run(&pair));

    EXPECT_EQUAL(pair_open_streams(&pair.client), 0);
    const char *log = pair_log(&pair.client);
    CU_ASSERT_PTR_NOT_NULL(strstr(log, "close:7 close:7"));
    pair_deinit(&pair);
}

SUITE_MAIN("rpc/http2/stop", SUITE_CASE(ping_is_acknowledged),
           SUITE_CASE(announced_stop_still_serves_streams_in_flight), SUITE_CASE(both_goaways_carry_the_reason),
           SUITE_CASE(ping_follows_the_announcement), SUITE_CASE(stopped_session_is_done_after_its_last_stream),
           SUITE_CASE(stream_that_comes_before_the_goaway_leaves_is_served),
           SUITE_CASE(stopped_session_takes_no_new_stream), SUITE_CASE(streams_above_the_last_id_did_not_start))
