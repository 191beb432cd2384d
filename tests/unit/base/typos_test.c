#include "base/typos.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void each_edit_is_one_typo(void)
{
    EXPECT_EQUAL(typos_count("version", "version"), 0);
    EXPECT_EQUAL(typos_count("versions", "version"), 1);
    EXPECT_EQUAL(typos_count("verion", "version"), 1);
    EXPECT_EQUAL(typos_count("verzion", "version"), 1);
    EXPECT_EQUAL(typos_count("versoin", "version"), 1);
    EXPECT_EQUAL(typos_count("leaseTTL", "leaseTtl"), 0);
}

static void a_third_of_the_letters_may_be_wrong(void)
{
    EXPECT_EQUAL(typos_count("abcdXX", "abcdef"), 2);
    EXPECT_EQUAL(typos_count("abcXXX", "abcdef"), TYPOS_TOO_MANY);
    EXPECT_EQUAL(typos_count("", "port"), TYPOS_TOO_MANY);
    EXPECT_EQUAL(typos_count(NULL, "port"), TYPOS_TOO_MANY);
}

static void a_very_long_word_is_far_from_a_short_name(void)
{
    char typed[1000] = "";
    memset(typed, 'p', sizeof typed - 1);
    EXPECT_EQUAL(typos_count(typed, "port"), TYPOS_TOO_MANY);
    EXPECT_EQUAL(typos_count(typed, typed), 0);
}

static void the_first_of_equally_near_names_wins(void)
{
    size_t fewest = TYPOS_TOO_MANY;
    CU_ASSERT_FALSE(typos_is_nearer("sort", "address", &fewest));
    CU_ASSERT_TRUE(typos_is_nearer("sort", "port", &fewest));
    CU_ASSERT_FALSE(typos_is_nearer("sort", "fort", &fewest));
    CU_ASSERT_TRUE(typos_is_nearer("sort", "Sort", &fewest));
}

static bool is_near_auth_file(const char *typed)
{
    return typos_is_near_miss(qvt_slice_text(typed), "QVT_AUTH_FILE");
}

static void a_near_miss_has_one_typo_beside_its_case_and_its_underscores(void)
{
    CU_ASSERT(is_near_auth_file("QVT_AUTHFILE") && is_near_auth_file("qvt__auth_file_"));
    CU_ASSERT(is_near_auth_file("QVT_AUTH_FILES") && is_near_auth_file("qvtathfile"));
    CU_ASSERT(!is_near_auth_file("QVT_AUTH_FI") && !is_near_auth_file("AUTH_FILE") && !is_near_auth_file(""));
}

static void a_variable_of_another_program_is_no_near_miss(void)
{
    CU_ASSERT_FALSE(typos_is_near_miss(qvt_slice_text("QT_CONFIG"), "QVT_CONFIG"));
    CU_ASSERT(!is_near_auth_file("VT_AUTH_FILE") && !is_near_auth_file("QTV_AUTH_FILE"));
    CU_ASSERT(!is_near_auth_file("_QVT_AUTH_FILE") && !is_near_auth_file("QV"));
}

SUITE_MAIN("base/typos", SUITE_CASE(a_variable_of_another_program_is_no_near_miss),
           SUITE_CASE(a_near_miss_has_one_typo_beside_its_case_and_its_underscores), SUITE_CASE(each_edit_is_one_typo),
           SUITE_CASE(a_third_of_the_letters_may_be_wrong), SUITE_CASE(a_very_long_word_is_far_from_a_short_name),
           SUITE_CASE(the_first_of_equally_near_names_wins))
