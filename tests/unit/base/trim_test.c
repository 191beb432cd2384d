#include "base/trim.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void expect_value(const char *text, const char *expected)
{
    char copy[64];
    snprintf(copy, sizeof(copy), "%s", text);
    EXPECT_TEXT(trim_value(copy), expected);
}

static void blanks_line_ends_and_marks_at_the_ends_are_removed(void)
{
    expect_value(" \t10.0.0.5\r\n", "10.0.0.5");
    expect_value("\xef\xbb\xbf\xc2\xa0"
                 "a b\xe2\x80\x8b",
                 "a b");
    expect_value("", "");
    expect_value(" \r\n ", "");
}

static void quotes_around_a_value_are_removed(void)
{
    expect_value("\"memory\"", "memory");
    expect_value(" 'memory' ", "memory");
    expect_value("\"\"", "");
    expect_value("\"memory", "\"memory");
    expect_value("\"memory'", "\"memory'");
    expect_value("it's", "it's");
    expect_value("\"", "\"");
    expect_value("\"a\", \"b\"", "\"a\", \"b\"");
}

static void a_list_is_split_at_commas_and_blanks(void)
{
    static const char *const lists[] = {"a:1,b:2",      " a:1, b:2 ",       "a:1\tb:2\r\n",        ",,a:1 , ,b:2,",
                                        "\"a:1, b:2\"", "\"a:1\", \"b:2\"", "\357\273\277a:1,b:2", "a:1; b:2;"};
    FOR_EACH_ROW(i, lists) {
        suite_label_row(lists[i]);
        char text[64];
        const char *out[3];
        snprintf(text, sizeof(text), "%s", lists[i]);
        EXPECT_EQUAL_FATAL(trim_list(text, out, 3), 2);
        EXPECT_TEXT(out[0], "a:1");
        EXPECT_TEXT(out[1], "b:2");
    }
}

static void a_list_fills_no_more_than_there_is_room(void)
{
    char text[] = "a,b,c", empty[] = " , \"\" ";
    const char *out[2];
    EXPECT_EQUAL(trim_list(text, out, 2), 2);
    EXPECT_EQUAL(trim_list(empty, out, 2), 0);
}

static void a_switch_has_several_spellings(void)
{
    bool on = false;
    CU_ASSERT(trim_read_switch("True", &on) && on);
    CU_ASSERT(trim_read_switch("no", &on) && !on);
    CU_ASSERT(trim_read_switch("1", &on) && on);
    CU_ASSERT_FALSE(trim_read_switch("maybe", &on) || trim_read_switch("", &on));
}

#define TOKEN "qvt_0011aa_s3cret"

static void a_token_is_found_in_what_people_copy(void)
{
    static const char *const texts[] = {TOKEN,
                                        " " TOKEN "\r\n",
                                        "\xc2\xa0" TOKEN "\xe2\x80\x8b",
                                        "\"" TOKEN "\"",
                                        "Bearer " TOKEN,
                                        "authorization: Bearer " TOKEN,
                                        "QVT_TOKEN=" TOKEN "\n",
                                        "export QVT_TOKEN='" TOKEN "' # mine",
                                        "token  " TOKEN};
    FOR_EACH_ROW(i, texts) {
        suite_label_row(texts[i]);
        EXPECT_SLICE(trim_token(texts[i]), TOKEN);
    }
}

static void texts_without_a_token_stay_whole(void)
{
    EXPECT_SLICE(trim_token(" eyJh.eyJz.sig\n"), "eyJh.eyJz.sig");
    EXPECT_SLICE(trim_token("myqvt_1"), "myqvt_1");
    EXPECT_SLICE(trim_token("two words"), "two words");
    EXPECT_SLICE(trim_token(TOKEN "\n x"), TOKEN "\n x");
    EXPECT_SLICE(trim_token(""), "");
}

SUITE_MAIN("base/trim", SUITE_CASE(a_token_is_found_in_what_people_copy), SUITE_CASE(texts_without_a_token_stay_whole),
           SUITE_CASE(a_switch_has_several_spellings), SUITE_CASE(blanks_line_ends_and_marks_at_the_ends_are_removed),
           SUITE_CASE(quotes_around_a_value_are_removed), SUITE_CASE(a_list_is_split_at_commas_and_blanks),
           SUITE_CASE(a_list_fills_no_more_than_there_is_room))
