#include "base/secret_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { CAP = 8 };

static qvt_status read_content(char out[CAP], const char *content, size_t len)
{
    char path[] = "/tmp/qvt_secret_XXXXXX";
    int file = mkstemp(path);
    EXPECT_COMPARE_FATAL(file, >=, 0);
    EXPECT_EQUAL(write(file, content, len), (ssize_t)len);
    close(file);
    qvt_status status = secret_file_read(out, CAP, path);
    unlink(path);
    return status;
}

static void only_the_first_line_is_the_secret(void)
{
    static const char *const contents[] = {"seven77", "seven77\n", "seven77\r\nmore\n", "seven77\rmore",
                                           "\r\n\nseven77\n"};
    char out[CAP];
    FOR_EACH_ROW(i, contents) {
        suite_label_row(contents[i]);
        EXPECT_EQUAL(read_content(out, contents[i], strlen(contents[i])), QVT_OK);
        EXPECT_TEXT(out, "seven77");
    }
    EXPECT_EQUAL(read_content(out, " a b \0c", 7), QVT_OK);
    EXPECT_TEXT(out, " a b ");
}

static void byte_order_marks_and_utf16_are_no_part_of_the_secret(void)
{
    char out[CAP];
    EXPECT_EQUAL(read_content(out, "\xef\xbb\xbfpw1\r\n", 8), QVT_OK);
    EXPECT_TEXT(out, "pw1");
    EXPECT_EQUAL(read_content(out, "\xff\xfep\0w\0\xe9\0\r\0\n\0", 12), QVT_OK);
    EXPECT_TEXT(out, "pw\xc3\xa9");
    EXPECT_EQUAL(read_content(out, "\xff\xfep\0w", 5), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(out, "");
}

static void empty_and_long_lines_are_refused_and_wiped(void)
{
    static const char *const contents[] = {"", "\n", "\r\n", "eight888", "eight888\n", "much longer than that"};
    FOR_EACH_ROW(i, contents) {
        suite_label_row(contents[i]);
        char out[CAP] = "before";
        EXPECT_EQUAL(read_content(out, contents[i], strlen(contents[i])), QVT_INVALID_ARGUMENT);
        EXPECT_TEXT(out, "");
        CU_ASSERT_PTR_NULL(memchr(out, 'h', sizeof(out)));
    }
}

static void a_password_with_blanks_quotes_or_a_comment_gets_a_warning(void)
{
    static const char *const odd[] = {" pw", "pw ", "pw\xc2\xa0", "\"pw\"", "'pw'", "# the password"};
    FOR_EACH_ROW(i, odd) {
        suite_label_row(odd[i]);
        CU_ASSERT_PTR_NOT_NULL(secret_file_doubt(odd[i]));
    }
    CU_ASSERT(secret_file_doubt("p w") == NULL && secret_file_doubt("\"") == NULL && secret_file_doubt("pw#") == NULL);
}

static void an_unreadable_file_is_refused_with_the_cause(void)
{
    char out[CAP] = "before";
    EXPECT_EQUAL(secret_file_read(out, CAP, "/nonexistent/secret"), QVT_UNAVAILABLE);
    EXPECT_EQUAL(errno, ENOENT);
    EXPECT_TEXT(out, "");
    EXPECT_EQUAL(secret_file_read(out, CAP, "/"), QVT_INVALID_ARGUMENT);
}

SUITE_MAIN("base/secret_file", SUITE_CASE(only_the_first_line_is_the_secret),
           SUITE_CASE(byte_order_marks_and_utf16_are_no_part_of_the_secret),
           SUITE_CASE(empty_and_long_lines_are_refused_and_wiped),
           SUITE_CASE(a_password_with_blanks_quotes_or_a_comment_gets_a_warning),
           SUITE_CASE(an_unreadable_file_is_refused_with_the_cause))
