#include <CUnit/CUnit.h>
#include <string.h>

#include "rpc/call/channel.h"
#include "tests/support/suite.h"
#include "tests/unit/rpc/call/client_harness.h"

static void answer_whole_requests(struct script_stream *stream, void *data)
{
    (void)data;
    if (stream->ended) {
        script_answer(stream, "response");
    }
}

static void ignore(struct script_stream *stream, void *data)
{
    (void)stream;
    (void)data;
}

/* Reads and answers nothing from now on, not even PINGs. */
static void go_silent(struct script_stream *stream, void *data)
{
    (void)data;
    uv_poll_stop(&stream->conn->net.poll);
}

static qvt_rpc_channel_options quick(void)
{
    qvt_rpc_channel_options options = QVT_RPC_CHANNEL_OPTIONS_INIT;
    options.keepalive_ms = 10;
    options.keepalive_timeout_ms = 10;
    return options;
}

/* The tests do not wait for 10 s, which is the least that the options can ask for. */
static void start_quick(struct harness *harness, void (*on_event)(struct script_stream *stream, void *data),
                        const qvt_rpc_channel_options *options)
{
    harness_start(harness, on_event, options);
    EXPECT_EQUAL(harness->channel->keepalive_ms, 10000);
    harness->channel->keepalive_ms = 10;
}

static void silent_server_ends_the_call(void)
{
    struct harness harness;
    struct record record = {0};
    qvt_rpc_channel_options options = quick();
    start_quick(&harness, go_silent, &options);
    record_whole_call(&harness, &record);
    EXPECT_EQUAL(record.error.status, QVT_UNAVAILABLE);
    CU_ASSERT_TRUE(strstr(record.error.message, "no answer to a PING") != NULL);
    EXPECT_EQUAL(qvt_rpc_channel_get_state(harness.channel), QVT_RPC_CHANNEL_IDLE);
    record_deinit(&record);
    harness_stop(&harness);
}

static struct channel_conn *current(struct harness *harness)
{
    return harness->channel->current;
}

/* Runs until `count` PINGs more were sent or the time is over, whichever comes first. */
static unsigned count_pings(struct harness *harness, unsigned count, uint64_t most_ms)
{
    uint64_t until_ms = net_timer_now_ms() + most_ms;
    uint64_t last_ms = 0;
    unsigned seen = 0;
    while (seen < count && net_timer_now_ms() < until_ms && current(harness) != NULL) {
        if (current(harness)->net.ping_sent_ms != 0 && current(harness)->net.ping_sent_ms != last_ms) {
            last_ms = current(harness)->net.ping_sent_ms;
            seen++;
        }
        harness_turn(harness, 1);
    }
    return seen;
}

static void answered_pings_keep_the_call(void)
{
    struct harness harness;
    struct record record = {0};
    qvt_rpc_channel_options options = quick();
    options.keepalive_timeout_ms = 10000;
    start_quick(&harness, ignore, &options);
    record_start(&harness, &record, &bidi_method, NULL);
    harness_run_until(&harness, &harness.server.requests);
    EXPECT_EQUAL(count_pings(&harness, 3, 20000), 3);
    EXPECT_EQUAL(record.ends, 0);
    qvt_rpc_client_call_cancel(record.call);
    harness_run_until(&harness, &record.ends);
    record_deinit(&record);
    harness_stop(&harness);
}

static void without_calls_there_are_pings_only_on_request(void)
{
    for (unsigned i = 0; i < 2; i++) {
        struct harness harness;
        struct record record = {0};
        qvt_rpc_channel_options options = quick();
        options.keepalive_timeout_ms = 10000;
        options.keepalive_without_calls = i == 1;
        start_quick(&harness, answer_whole_requests, &options);
        record_whole_call(&harness, &record);
        while (current(&harness)->net.ping_sent_ms != 0) { /* the call took longer than keepalive_ms */
            harness_turn(&harness, 1);
        }
        unsigned seen = count_pings(&harness, 1, i == 1 ? 20000 : 50);
        EXPECT_EQUAL(seen, i);
        EXPECT_EQUAL(qvt_rpc_channel_get_state(harness.channel), QVT_RPC_CHANNEL_READY);
        record_deinit(&record);
        harness_stop(&harness);
    }
}

/* The next look of the timer would be too late. */
static void call_after_an_idle_time_sends_a_ping_at_once(void)
{
    struct harness harness;
    struct record record = {0};
    struct record next = {0};
    qvt_rpc_channel_options options = quick();
    options.keepalive_timeout_ms = 60000;
    start_quick(&harness, answer_whole_requests, &options);

    record_whole_call(&harness, &record);
    EXPECT_EQUAL(count_pings(&harness, 1, 50), 0);
    net_timer_start(&harness.runtime->loop->timers, &current(&harness)->keepalive, 3600000);

    record_start(&harness, &next, &bidi_method, NULL);
    EXPECT_EQUAL(count_pings(&harness, 1, 20000), 1);

    qvt_rpc_client_call_cancel(next.call);
    harness_run_until(&harness, &next.ends);
    record_deinit(&record);
    record_deinit(&next);
    harness_stop(&harness);
}

static void calm_down(struct script_stream *stream, void *data)
{
    (void)data;
    if (stream->ended) {
        EXPECT_EQUAL(http2_session_goaway(stream->conn->net.session, HTTP2_ENHANCE_YOUR_CALM,
                                          qvt_slice_text(stream->conn->server->data)),
                     QVT_OK);
        script_answer(stream, "response");
    }
}

static void too_many_pings_doubles_the_interval(void)
{
    static char too_many[] = "too_many_pings";
    static char other[] = "something else";
    struct harness harness;
    struct record record = {0};
    qvt_rpc_channel_options options = quick();
    options.keepalive_timeout_ms = 10000;
    start_quick(&harness, calm_down, &options);

    harness.server.data = other;
    record_whole_call(&harness, &record);
    EXPECT_EQUAL(harness.channel->keepalive_ms, 10);

    harness.server.data = too_many;
    record_deinit(&record);
    memset(&record, 0, sizeof(record));
    record_whole_call(&harness, &record);
    EXPECT_EQUAL(record.error.status, QVT_OK);
    EXPECT_EQUAL(harness.channel->keepalive_ms, 20);

    harness.channel->keepalive_ms = UINT32_MAX - 5;
    record_deinit(&record);
    memset(&record, 0, sizeof(record));
    record_whole_call(&harness, &record);
    EXPECT_EQUAL(harness.channel->keepalive_ms, UINT32_MAX);

    record_deinit(&record);
    harness_stop(&harness);
}

static void shorter_options_leave_the_rest_at_its_default(void)
{
    struct harness harness;
    struct record record = {0};
    qvt_rpc_channel_options options = quick();
    options.size = offsetof(qvt_rpc_channel_options, keepalive_ms);
    options.max_message_bytes = 100;
    harness_start(&harness, answer_whole_requests, &options);
    record_whole_call(&harness, &record);
    EXPECT_EQUAL(record.error.status, QVT_OK);
    EXPECT_EQUAL(harness.channel->options.max_message_bytes, 100);
    EXPECT_EQUAL(harness.channel->options.keepalive_ms, 0);
    EXPECT_EQUAL(harness.channel->options.keepalive_timeout_ms, 20000);
    record_deinit(&record);
    harness_stop(&harness);
}

SUITE_MAIN("rpc/call/channel_keepalive", SUITE_CASE(silent_server_ends_the_call),
           SUITE_CASE(answered_pings_keep_the_call), SUITE_CASE(without_calls_there_are_pings_only_on_request),
           SUITE_CASE(call_after_an_idle_time_sends_a_ping_at_once), SUITE_CASE(too_many_pings_doubles_the_interval),
           SUITE_CASE(shorter_options_leave_the_rest_at_its_default))
