#include "base/percent.h"

#include <CUnit/CUnit.h>

#include "tests/support/alloc.h"
#include "tests/support/suite.h"

static void only_printable_ascii_but_percent_stays(void)
{
    struct buf out = BUF_INIT;
    EXPECT_EQUAL(percent_encode(&out, qvt_slice_text("~ A%\n\x7f\xc3\xa9")), QVT_OK);
    EXPECT_SLICE(buf_slice(&out), "~ A%25%0A%7F%C3%A9");
    buf_deinit(&out);
}

/* HTTP/2 refuses a header that begins or ends with a blank. */
static void blanks_at_the_ends_are_encoded(void)
{
    static const struct {
        const char *text;
        const char *encoded;
    } cases[] = {{" a b ", "%20a b%20"}, {"  a  ", "%20 a %20"}, {" ", "%20"}, {"a b", "a b"}, {"", ""}};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i].text);
        struct buf out = BUF_INIT;
        EXPECT_EQUAL(percent_encode(&out, qvt_slice_text(cases[i].text)), QVT_OK);
        EXPECT_SLICE(buf_slice(&out), cases[i].encoded);
        buf_deinit(&out);
    }
}

static void every_byte_survives_a_round_trip(void)
{
    for (unsigned i = 0; i < 256; i++) {
        uint8_t byte = (uint8_t)i;
        struct buf text = BUF_INIT;
        struct buf back = BUF_INIT;
        EXPECT_EQUAL(percent_encode(&text, qvt_slice_make(&byte, 1)), QVT_OK);
        EXPECT_EQUAL(percent_decode(&back, buf_slice(&text)), QVT_OK);
        CU_ASSERT_TRUE(qvt_slice_equal(buf_slice(&back), qvt_slice_make(&byte, 1)));
        buf_deinit(&text);
        buf_deinit(&back);
    }
}

static void decoding_accepts_malformed_escapes(void)
{
    static const struct {
        const char *text;
        const char *decoded;
    } cases[] = {{"%41%6a%6A", "Ajj"}, {"%", "%"}, {"%4", "%4"}, {"%4g%zz", "%4g%zz"}, {"%%41", "%A"}, {"", ""}};
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i].text);
        struct buf out = BUF_INIT;
        EXPECT_EQUAL(percent_decode(&out, qvt_slice_text(cases[i].text)), QVT_OK);
        EXPECT_SLICE(buf_slice(&out), cases[i].decoded);
        buf_deinit(&out);
    }
}

static void urls_are_decoded_strictly(void)
{
    static const struct {
        const char *text;
        bool plus;
        const char *decoded; /* NULL: refused */
    } cases[] = {{"a%2Fb%c3%A9+", false, "a/b\xc3\xa9+"},
                 {"a+%2B", true, "a +"},
                 {"", false, ""},
                 {"%", false, NULL},
                 {"%4", false, NULL},
                 {"%4g", false, NULL},
                 {"%00", false, NULL},
                 {"%ff", false, NULL}};

    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i].text);
        struct buf out = BUF_INIT;
        qvt_status status = percent_decode_text(&out, qvt_slice_text(cases[i].text), cases[i].plus);
        EXPECT_EQUAL(status, cases[i].decoded == NULL ? QVT_INVALID_ARGUMENT : QVT_OK);
        if (status == QVT_OK) {
            EXPECT_TEXT((const char *)out.data, cases[i].decoded);
        }
        buf_deinit(&out);
    }
}

static void encoding_and_decoding_report_out_of_memory(void)
{
    struct buf out = BUF_INIT;
    alloc_fail_at(1);
    EXPECT_EQUAL(percent_encode(&out, qvt_slice_text("a")), QVT_NO_MEMORY);
    alloc_fail_at(1);
    EXPECT_EQUAL(percent_decode(&out, qvt_slice_text("a")), QVT_NO_MEMORY);
    alloc_fail_at(0);
}

SUITE_MAIN("base/percent", SUITE_CASE(only_printable_ascii_but_percent_stays),
           SUITE_CASE(blanks_at_the_ends_are_encoded), SUITE_CASE(every_byte_survives_a_round_trip),
           SUITE_CASE(decoding_accepts_malformed_escapes), SUITE_CASE(urls_are_decoded_strictly),
           SUITE_CASE(encoding_and_decoding_report_out_of_memory))
