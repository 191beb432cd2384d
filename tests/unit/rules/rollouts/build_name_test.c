/* Which names mean a build. */
#include "rules/rollouts/build_name.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define KEY UINT64_C(0x0123456789abcdef)

static bool is_called(const char *build_id, const char *name)
{
    return build_is_called(KEY, qvt_slice_text(build_id), qvt_slice_text("1.2.0"), qvt_slice_text(name));
}

static void a_build_is_named_by_its_id_or_its_last_part_or_else_by_its_version(void)
{
    CU_ASSERT(is_called("main+7d9c", "main+7d9c") && is_called("main+7d9c", "7d9c") && is_called("", "1.2.0"));
    CU_ASSERT(!is_called("main+7d9c", "d9c") && !is_called("main+7d9c", "main") && !is_called("main+7d9c", ""));
    CU_ASSERT(!is_called("7d9c", "1.2.0") && !is_called("", ""));
}

static void each_plain_name_may_end_with_digits_of_the_key(void)
{
    char name[BUILD_NAME_SIZE];
    build_name_with_key(name, qvt_slice_text("latest"), KEY, BUILD_KEY_DIGITS_MIN);
    EXPECT_TEXT(name, "latest@012345");

    CU_ASSERT(is_called("latest", name) && is_called("latest", "latest@0123456789abcdef"));
    CU_ASSERT(is_called("", "1.2.0@012345") && is_called("main+7d9c", "7d9c@012345"));
}

static void other_digits_and_too_few_digits_mean_no_build(void)
{
    CU_ASSERT(!is_called("latest", "latest@012346") && !is_called("latest", "latest@01234"));
    CU_ASSERT(!is_called("latest", "latest@0123456789abcdef0") && !is_called("latest", "latest@"));
    CU_ASSERT(!is_called("latest", "other@012345") && !is_called("latest", "@012345"));
}

static void an_id_may_look_like_a_name_with_digits(void)
{
    CU_ASSERT(is_called("web@abcdef", "web@abcdef") && is_called("web@abcdef", "web@abcdef@012345"));
    CU_ASSERT(is_called("a@b", "a@b@012345") && !is_called("web@abcdef", "web"));
}

SUITE_MAIN("rules/build_name", SUITE_CASE(a_build_is_named_by_its_id_or_its_last_part_or_else_by_its_version),
           SUITE_CASE(each_plain_name_may_end_with_digits_of_the_key),
           SUITE_CASE(other_digits_and_too_few_digits_mean_no_build),
           SUITE_CASE(an_id_may_look_like_a_name_with_digits))
