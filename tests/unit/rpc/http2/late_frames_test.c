/* Frames arrive for a stream that their receiver has reset. Debian's nghttp2 ignores any number of them, so
 * with_newer_nghttp2.sh repeats this test with a version that counts them. */
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/rpc/http2/pair.h"

#define OK(call) EXPECT_EQUAL_FATAL((call), QVT_OK)

enum { BATCH = 1000, MANY = 20000, FLOOD = 1000000 };

/* Opens two streams. The side resets the first one. */
static void start(struct pair *pair, struct pair_side *side)
{
    OK(pair_init(pair));
    OK(pair_open(pair, 0));
    OK(pair_open(pair, 1));
    OK(pair_run(pair));

    OK(http2_stream_reset(&side->streams[0], HTTP2_CANCEL));
    OK(pair_run(pair));
}

/* Returns whether the side's second stream is still open after so many frames for the first one. */
static bool survives(struct pair *pair, struct pair_side *side, unsigned count)
{
    static const uint8_t data[] = {0, 0, 1, 0, 0, 0, 0, 0, 1, 'x'};
    start(pair, side);

    qvt_status status = QVT_OK;
    for (unsigned i = 1; i <= count && status == QVT_OK; i++) {
        status = http2_session_receive(side->session, qvt_slice_make(data, sizeof data));
        if (status == QVT_OK && i % BATCH == 0) {
            status = pair_run(pair); /* the side must renew the window of its connection */
        }
    }

    const bool has_survived = status == QVT_OK && pair_open_streams(side) == 1 && !http2_session_is_done(side->session);
    pair_deinit(pair);
    return has_survived;
}

static void client_takes_any_number_of_late_frames(void)
{
    struct pair pair;
    CU_ASSERT_TRUE(survives(&pair, &pair.client, FLOOD));
}

static void server_takes_many_late_frames_but_no_flood(void)
{
    struct pair pair;
    CU_ASSERT_TRUE(survives(&pair, &pair.server, MANY));

    if (getenv("QVT_NGHTTP2_COUNTS_LATE_FRAMES") != NULL) {
        CU_ASSERT_FALSE(survives(&pair, &pair.server, FLOOD));
    }
}

SUITE_MAIN("rpc/http2/late_frames", SUITE_CASE(client_takes_any_number_of_late_frames),
           SUITE_CASE(server_takes_many_late_frames_but_no_flood))
