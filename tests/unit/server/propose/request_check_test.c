/* The names that requests may use. */
#include <string.h>

#include <CUnit/CUnit.h>

#include "server/propose/request_check.h"
#include "tests/support/suite.h"

static void clusters_have_plain_names(void)
{
    static char long_name[66];
    qvt_error error;
    memset(long_name, 'c', 65);
    static const char *const good[] = {"default", "A.b_c-9", "...", "x"};
    static const char *const bad[] = {"", ".", "..", "a/b", "a b", "ä", long_name};

    FOR_EACH_ROW(i, good) {
        suite_label_row(good[i]);
        EXPECT_EQUAL(validate_cluster(qvt_slice_text(good[i]), "cluster", &error), QVT_OK);
    }

    FOR_EACH_ROW(i, bad) {
        suite_label_row(bad[i]);
        EXPECT_EQUAL(validate_cluster(qvt_slice_text(bad[i]), "cluster", &error), QVT_INVALID_ARGUMENT);
        EXPECT_TEXT(error.field, "cluster");
        CU_ASSERT_PTR_EQUAL(strstr(error.message, "cluster: "), error.message);
    }

    long_name[64] = 0;
    EXPECT_EQUAL(validate_cluster(qvt_slice_text(long_name), "cluster", &error), QVT_OK);
}

SUITE_MAIN("server/propose/validate", SUITE_CASE(clusters_have_plain_names))
