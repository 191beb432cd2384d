#include "base/base64.h"

#include <CUnit/CUnit.h>

#include "tests/support/alloc.h"
#include "tests/support/suite.h"

/* RFC 4648 §10, and the last digits of the alphabet. */
static const struct {
    const char *plain;
    const char *encoded;
    const char *padded;
} vectors[] = {
    {"", "", ""},
    {"f", "Zg", "Zg=="},
    {"fo", "Zm8", "Zm8="},
    {"foo", "Zm9v", "Zm9v"},
    {"foob", "Zm9vYg", "Zm9vYg=="},
    {"fooba", "Zm9vYmE", "Zm9vYmE="},
    {"foobar", "Zm9vYmFy", "Zm9vYmFy"},
    {"\xff\xfe\xfb", "//77", "//77"},
    {"\xfb\xef\xbe", "++++", "++++"},
};

enum { VECTORS = sizeof(vectors) / sizeof(vectors[0]) };

static void encodes_with_and_without_padding(void)
{
    for (size_t i = 0; i < VECTORS; i++) {
        struct buf out = BUF_INIT;
        EXPECT_EQUAL(base64_encode(&out, qvt_slice_text(vectors[i].plain)), QVT_OK);
        EXPECT_SLICE(buf_slice(&out), vectors[i].encoded);
        buf_clear(&out);
        EXPECT_EQUAL(base64_encode_padded(&out, qvt_slice_text(vectors[i].plain)), QVT_OK);
        EXPECT_SLICE(buf_slice(&out), vectors[i].padded);
        buf_deinit(&out);
    }
}

static void decodes_with_and_without_padding(void)
{
    for (size_t i = 0; i < VECTORS; i++) {
        struct buf out = BUF_INIT;
        EXPECT_EQUAL(base64_decode(&out, qvt_slice_text(vectors[i].encoded)), QVT_OK);
        EXPECT_EQUAL(base64_decode(&out, qvt_slice_text(vectors[i].padded)), QVT_OK);
        EXPECT_EQUAL(out.len, 2 * strlen(vectors[i].plain));
        out.len /= 2;
        EXPECT_SLICE(buf_slice(&out), vectors[i].plain);
        buf_deinit(&out);
    }
}

static void url_safe_alphabet_is_read_where_it_is_allowed(void)
{
    static const char *const texts[][2] = {
        {"__77", "\xff\xfe\xfb"}, {"-_-_", "\xfb\xff\xbf"}, {"+_-/", "\xfb\xff\xbf"}, {"_w==", "\xff"}};
    FOR_EACH_ROW(i, texts) {
        suite_label_row(texts[i][0]);
        qvt_slice text = qvt_slice_text(texts[i][0]);
        uint8_t out[8];
        size_t len = 0;
        CU_ASSERT_TRUE(base64_read(out, &len, text, true));
        EXPECT_SLICE(qvt_slice_make(out, len), texts[i][1]);
        CU_ASSERT_FALSE(base64_read(out, &len, text, false));
    }
}

static void every_byte_survives_a_round_trip(void)
{
    uint8_t bytes[256];
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)i;
    }
    for (size_t len = 0; len <= sizeof(bytes); len++) {
        struct buf text = BUF_INIT;
        struct buf back = BUF_INIT;
        EXPECT_EQUAL(base64_encode(&text, qvt_slice_make(bytes, len)), QVT_OK);
        EXPECT_EQUAL(base64_decode(&back, buf_slice(&text)), QVT_OK);
        CU_ASSERT_TRUE(qvt_slice_equal(buf_slice(&back), qvt_slice_make(bytes, len)));
        buf_deinit(&text);
        buf_deinit(&back);
    }
}

static void invalid_base64_leaves_the_output_unchanged(void)
{
    const char *const bad[] = {"Z",    "Zm9vY", "Zm9v=", "Z===",     "=",     "==",       "====",    "Zg=",
                               "Z g=", "Zm-_",  "=Zg=",  "Zg==Zg==", "Zm 9v", "Zm9v====", "Zm9\xc3", "Zm9v\n"};
    struct buf out = BUF_INIT;
    EXPECT_EQUAL_FATAL(buf_append_text(&out, "kept"), QVT_OK);
    FOR_EACH_ROW(i, bad) {
        suite_label_row(bad[i]);
        EXPECT_EQUAL(base64_decode(&out, qvt_slice_text(bad[i])), QVT_INVALID_ARGUMENT);
        EXPECT_SLICE(buf_slice(&out), "kept");
    }
    buf_deinit(&out);
}

static void encoding_and_decoding_report_out_of_memory(void)
{
    struct buf out = BUF_INIT;
    alloc_fail_at(1);
    EXPECT_EQUAL(base64_encode(&out, qvt_slice_text("foobar")), QVT_NO_MEMORY);
    alloc_fail_at(1);
    EXPECT_EQUAL(base64_decode(&out, qvt_slice_text("Zm9v")), QVT_NO_MEMORY);
    alloc_fail_at(0);
    EXPECT_EQUAL(out.len, 0);
}

SUITE_MAIN("base/base64", SUITE_CASE(encodes_with_and_without_padding), SUITE_CASE(decodes_with_and_without_padding),
           SUITE_CASE(url_safe_alphabet_is_read_where_it_is_allowed), SUITE_CASE(every_byte_survives_a_round_trip),
           SUITE_CASE(invalid_base64_leaves_the_output_unchanged),
           SUITE_CASE(encoding_and_decoding_report_out_of_memory))
