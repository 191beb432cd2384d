#include "base/utf8.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static bool valid(const char *text)
{
    return utf8_is_valid(qvt_slice_text(text));
}

static bool printable(const char *text)
{
    return utf8_is_printable(qvt_slice_text(text));
}

static void every_length_is_valid_at_its_bounds(void)
{
    CU_ASSERT_TRUE(utf8_is_valid(qvt_slice_make(NULL, 0)));
    CU_ASSERT_TRUE(utf8_is_valid(qvt_slice_make("\0", 1)));
    CU_ASSERT_TRUE(valid("\x7f\xc2\x80\xdf\xbf\xe0\xa0\x80\xef\xbf\xbf\xf0\x90\x80\x80\xf4\x8f\xbf\xbf"));
    CU_ASSERT_TRUE(valid("\xed\x9f\xbf\xee\x80\x80"));
}

static void overlong_forms_are_invalid(void)
{
    CU_ASSERT_FALSE(valid("\xc0\x80"));
    CU_ASSERT_FALSE(valid("\xc1\xbf"));
    CU_ASSERT_FALSE(valid("\xe0\x9f\xbf"));
    CU_ASSERT_FALSE(valid("\xf0\x8f\xbf\xbf"));
}

static void surrogates_and_beyond_10ffff_are_invalid(void)
{
    CU_ASSERT_FALSE(valid("\xed\xa0\x80"));
    CU_ASSERT_FALSE(valid("\xed\xbf\xbf"));
    CU_ASSERT_FALSE(valid("\xf4\x90\x80\x80"));
    CU_ASSERT_FALSE(valid("\xf5\x80\x80\x80"));
    CU_ASSERT_FALSE(valid("\xff"));
}

static void cut_and_lone_continuation_bytes_are_invalid(void)
{
    CU_ASSERT_FALSE(valid("\x80"));
    CU_ASSERT_FALSE(valid("\xc2"));
    CU_ASSERT_FALSE(valid("\xe2\x82"));
    CU_ASSERT_FALSE(valid("\xf0\x9f\x98"));
    CU_ASSERT_FALSE(valid("\xe2\x28\xa1"));
}

static void control_characters_and_line_separators_are_not_printable(void)
{
    CU_ASSERT_TRUE(printable("silo:1/a \xc3\xa9 \xf0\x9f\x98\x80"));
    CU_ASSERT_FALSE(printable("\x1f"));
    CU_ASSERT_FALSE(printable("\x7f"));
    CU_ASSERT_FALSE(printable("\xc2\x80"));
    CU_ASSERT_FALSE(printable("\xc2\x9f"));
    CU_ASSERT_TRUE(printable("\xc2\xa0"));
    CU_ASSERT_FALSE(printable("\xe2\x80\xa8"));
    CU_ASSERT_FALSE(printable("\xe2\x80\xa9"));
    CU_ASSERT_TRUE(printable("\xe2\x80\xa7"));
    CU_ASSERT_FALSE(utf8_is_printable(qvt_slice_make("a\0b", 3)));
}

static void cut_never_splits_a_character(void)
{
    qvt_slice text = qvt_slice_text("a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80z");
    static const size_t expected[] = {0, 1, 1, 3, 3, 3, 6, 6, 6, 6, 10, 11, 11};
    FOR_EACH_ROW(max, expected) {
        EXPECT_EQUAL(utf8_cut(text, max), expected[max]);
    }
}

static void cut_of_invalid_text_stays_within_max(void)
{
    EXPECT_EQUAL(utf8_cut(qvt_slice_text("\x80\x80\x80\x80\x80\x80"), 5), 5);
    EXPECT_EQUAL(utf8_cut(qvt_slice_text("\xff\xff\xff"), 2), 2);
}

static void printable_len_is_that_of_the_first_character(void)
{
    EXPECT_EQUAL(utf8_printable_len(qvt_slice_text("ab")), 1);
    EXPECT_EQUAL(utf8_printable_len(qvt_slice_text("\xf0\x9f\x98\x80z")), 4);
    EXPECT_EQUAL(utf8_printable_len(qvt_slice_text("\n")), 0);
    EXPECT_EQUAL(utf8_printable_len(qvt_slice_text("\xe2\x82")), 0);
    EXPECT_EQUAL(utf8_printable_len(qvt_slice_make(NULL, 0)), 0);
}

static void escape_stops_before_what_does_not_fit(void)
{
    char out[16];
    qvt_slice text = qvt_slice_text("a\xff\xe2\x82\xac");
    EXPECT_SLICE(qvt_slice_make(out, utf8_escape(text, out, 8)), "a\\xff\xe2\x82\xac");
    EXPECT_SLICE(qvt_slice_make(out, utf8_escape(text, out, 7)), "a\\xff");
    EXPECT_SLICE(qvt_slice_make(out, utf8_escape(text, out, 4)), "a");
    EXPECT_SLICE(qvt_slice_make(out, utf8_escape(text, out, 0)), "");
}

static void shown_text_that_is_cut_ends_with_a_mark(void)
{
    static const char *const cases[][2] = {
        {"", ""}, {"1234567", "1234567"}, {"12345678", "1234…"}, {"123\xff", "123\\xff"}, {"123\xff!", "123…"}};
    char out[8];
    FOR_EACH_ROW(i, cases) {
        suite_label_row(cases[i][0]);
        utf8_show(qvt_slice_text(cases[i][0]), UTF8_ONE_LINE, out, sizeof(out));
        EXPECT_TEXT(out, cases[i][1]);
    }
}

static void shown_text_keeps_its_lines_if_asked(void)
{
    char out[32];
    utf8_show(qvt_slice_text("a\r\n\tb\rc\n"), UTF8_LINES, out, sizeof(out));
    EXPECT_TEXT(out, "a\r\n\tb\\x0dc\n");
    utf8_show(qvt_slice_text("a\r\n\t"), UTF8_ONE_LINE, out, sizeof(out));
    EXPECT_TEXT(out, "a\\x0d\\x0a\\x09");
}

static void one_byte_that_does_not_show_is_found_at_every_place(void)
{
    for (unsigned byte = 0; byte < 256; byte++) {
        for (size_t place = 0; place < 19; place++) {
            char text[] = "a text of 19 bytes.";
            text[place] = (char)byte;
            EXPECT_EQUAL(utf8_is_printable(qvt_slice_make(text, 19)), byte >= 0x20 && byte < 0x7f);
            EXPECT_EQUAL(utf8_is_valid(qvt_slice_make(text, 19)), byte < 0x80);
        }
    }
}

static void a_byte_beyond_ascii_is_found_at_every_place_and_length(void)
{
    uint8_t text[33];
    for (size_t len = 0; len < sizeof text; len++) {
        for (size_t place = 0; place < sizeof text; place++) {
            memset(text, 0x7f, sizeof text);
            text[place] = 0x80;
            EXPECT_EQUAL(utf8_is_ascii(qvt_slice_make(text, len)), place >= len);
        }
    }
}

static void formatted_text_is_cut_between_characters(void)
{
    char out[9];
    CU_ASSERT(utf8_format(out, sizeof(out), "%s", "ЖЖЖЖ"));
    EXPECT_TEXT(out, "ЖЖЖЖ");
    CU_ASSERT_FALSE(utf8_append(out, sizeof(out), "%d", 1));
    EXPECT_TEXT(out, "ЖЖ…");
    CU_ASSERT_FALSE(utf8_format(out, sizeof(out), "x%s", "ЖЖЖЖ"));
    EXPECT_TEXT(out, "xЖЖ…");
    CU_ASSERT_FALSE(utf8_format(out, sizeof(out), "xx%s", "😀😀"));
    EXPECT_TEXT(out, "xx…");
}

static void a_word_for_a_shell_is_quoted_if_it_has_special_characters(void)
{
    EXPECT_TEXT(UTF8_WORD(qvt_slice_text("7f3a9c1+5d8f-rc.1")), "7f3a9c1+5d8f-rc.1");
    EXPECT_TEXT(UTF8_WORD(qvt_slice_text("x; rm $HOME")), "'x; rm $HOME'");
    EXPECT_TEXT(UTF8_WORD(qvt_slice_text("it's")), "'it'\\''s'");
    EXPECT_TEXT(UTF8_WORD(qvt_slice_text("größe")), "'größe'");
    EXPECT_TEXT(UTF8_WORD(qvt_slice_text("")), "''");
}

SUITE_MAIN("base/utf8", SUITE_CASE(a_word_for_a_shell_is_quoted_if_it_has_special_characters),
           SUITE_CASE(formatted_text_is_cut_between_characters),
           SUITE_CASE(a_byte_beyond_ascii_is_found_at_every_place_and_length),
           SUITE_CASE(one_byte_that_does_not_show_is_found_at_every_place),
           SUITE_CASE(every_length_is_valid_at_its_bounds), SUITE_CASE(overlong_forms_are_invalid),
           SUITE_CASE(surrogates_and_beyond_10ffff_are_invalid),
           SUITE_CASE(cut_and_lone_continuation_bytes_are_invalid),
           SUITE_CASE(control_characters_and_line_separators_are_not_printable),
           SUITE_CASE(cut_never_splits_a_character), SUITE_CASE(cut_of_invalid_text_stays_within_max),
           SUITE_CASE(printable_len_is_that_of_the_first_character), SUITE_CASE(escape_stops_before_what_does_not_fit),
           SUITE_CASE(shown_text_that_is_cut_ends_with_a_mark), SUITE_CASE(shown_text_keeps_its_lines_if_asked))
