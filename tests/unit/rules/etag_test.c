#include "rules/etag.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define ETAG "7.672d5148f21e0960"

static bool meets(const char *condition, const char *etag)
{
    return etag_meets(condition, qvt_slice_text(etag));
}

static void one_of_the_listed_etags_is_enough(void)
{
    CU_ASSERT(meets("", ETAG) && meets("", ""));
    CU_ASSERT(meets(ETAG, ETAG) && meets("1.0," ETAG, ETAG) && meets(" 1.0 , " ETAG " ", ETAG));
    CU_ASSERT(!meets("1.0", ETAG) && !meets("1.0,2.0", ETAG) && !meets("W/" ETAG, ETAG) && !meets(ETAG, ""));
    CU_ASSERT(!meets("7.672d5148f21e096", ETAG) && !meets(ETAG "0", ETAG) && !meets(",", ETAG));
}

static void a_star_matches_any_existing_record(void)
{
    CU_ASSERT(meets("*", ETAG) && !meets("*", ""));
}

static void an_exclamation_mark_negates_the_condition(void)
{
    CU_ASSERT(meets("!*", "") && !meets("!*", ETAG));
    CU_ASSERT(meets("!1.0", ETAG) && meets("!1.0", "") && !meets("!1.0," ETAG, ETAG));
}

SUITE_MAIN("rules/etag", SUITE_CASE(one_of_the_listed_etags_is_enough), SUITE_CASE(a_star_matches_any_existing_record),
           SUITE_CASE(an_exclamation_mark_negates_the_condition))
