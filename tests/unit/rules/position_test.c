#include "rules/position.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void a_position_is_revision_dot_token(void)
{
    char out[POSITION_TEXT_MAX];
    struct position position;
    EXPECT_EQUAL(position_format(out, UINT64_MAX, 0xABCu), strlen("18446744073709551615.0000000000000abc"));
    EXPECT_TEXT(out, "18446744073709551615.0000000000000abc");

    EXPECT_EQUAL(position_parse(&position, qvt_slice_text(out)), QVT_OK);
    EXPECT_EQUAL(position.revision, UINT64_MAX);
    EXPECT_EQUAL(position.token, 0xABCu);

    static const char *const bad[] = {"",
                                      "1",
                                      "1.",
                                      ".0000000000000abc",
                                      "01.0000000000000abc",
                                      "1.0000000000000ABC",
                                      "18446744073709551616.0000000000000abc",
                                      "1.0000000000000abc ",
                                      "-1.0000000000000abc"};
    FOR_EACH_ROW(i, bad) {
        suite_label_row(bad[i]);
        EXPECT_EQUAL(position_parse(&position, qvt_slice_text(bad[i])), QVT_INVALID_ARGUMENT);
    }
}

static void a_store_id_is_32_random_digits(void)
{
    char one[STORE_ID_LEN + 1u], other[STORE_ID_LEN + 1u];
    uint64_t seed = 1;
    struct entropy dice = entropy_seeded(&seed);
    position_make_store_id(one, &dice);
    position_make_store_id(other, &dice);

    EXPECT_EQUAL(strlen(one), STORE_ID_LEN);
    EXPECT_EQUAL(strspn(one, "0123456789abcdef"), STORE_ID_LEN);
    EXPECT_EQUAL(strlen(other), STORE_ID_LEN);
    CU_ASSERT(strcmp(one, other) != 0);
}

/* The history "s" has come to revision 5, whose token is 50. */
static enum resume resume(const char *store_id, uint64_t revision, uint64_t token, const uint64_t *token_before)
{
    const struct position head = position_make("s", 5, 50), seen = position_make(store_id, revision, token);
    return resume_after(&head, &seen, token_before);
}

static void a_position_resumes_while_its_next_change_is_kept(void)
{
    static const uint64_t token = 30;
    EXPECT_EQUAL(resume("s", 5, 50, NULL), RESUME_LIVE);
    EXPECT_EQUAL(resume("s", 3, 30, &token), RESUME_LIVE);
    EXPECT_EQUAL(resume("", 3, 30, &token), RESUME_LIVE);
    EXPECT_EQUAL(resume("s", 3, 30, NULL), RESUME_WALK);
    EXPECT_EQUAL(resume("s", 6, 60, NULL), RESUME_AHEAD);
}

static void another_token_or_store_is_another_history(void)
{
    static const uint64_t token = 30;
    EXPECT_EQUAL(resume("s", 5, 51, NULL), RESUME_LOST);
    EXPECT_EQUAL(resume("s", 3, 31, &token), RESUME_LOST);
    EXPECT_EQUAL(resume("t", 3, 30, &token), RESUME_LOST);
    EXPECT_EQUAL(resume("t", 6, 60, NULL), RESUME_LOST);
}

static void the_beginning_resumes_while_the_first_change_is_kept(void)
{
    static const uint64_t token = 0;
    const struct position nothing = {.revision = 0};
    EXPECT_EQUAL(resume("t", 0, 7, &token), RESUME_LIVE);
    EXPECT_EQUAL(resume("s", 0, 0, NULL), RESUME_WALK);
    EXPECT_EQUAL(resume_after(&nothing, &nothing, NULL), RESUME_LIVE);
}

SUITE_MAIN("rules/position", SUITE_CASE(a_position_is_revision_dot_token), SUITE_CASE(a_store_id_is_32_random_digits),
           SUITE_CASE(a_position_resumes_while_its_next_change_is_kept),
           SUITE_CASE(another_token_or_store_is_another_history),
           SUITE_CASE(the_beginning_resumes_while_the_first_change_is_kept))
