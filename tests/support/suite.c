#include "tests/support/suite.h"

#include <float.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/Basic.h>

#include "base/check.h"

_Static_assert(LDBL_MANT_DIG >= 64, "suite_compare needs a long double that holds each 64-bit integer");

/* ---- tables ---- */

/* The row that began last. A test may leave its loop early, for example by a fatal assertion. */
static struct {
    const char *table; /* NULL: no row is open */
    size_t index;
    size_t failures_before;
    char label[200];
} open_row;

static void report_row(const char *table, size_t index, size_t failures_before, const char *label)
{
    if (CU_get_number_of_failures() > failures_before) {
        (void)printf("\nfailed at %s[%zu]%s%s\n", table, index, label[0] != '\0' ? ": " : "", label);
    }
}

bool suite_begin_row(const char *table, size_t index, size_t count, size_t *failures_before)
{
    if (index > 0) {
        /* An inner loop may have replaced the open row. */
        report_row(table, index - 1, *failures_before, open_row.table == table ? open_row.label : "");
    }

    *failures_before = CU_get_number_of_failures();
    open_row.table = index < count ? table : NULL;
    open_row.index = index;
    open_row.failures_before = *failures_before;
    open_row.label[0] = '\0';
    return index < count;
}

void suite_label_row(const char *label)
{
    (void)snprintf(open_row.label, sizeof open_row.label, "%s", label != NULL ? label : "(null)");
}

static void close_open_row(void)
{
    if (open_row.table != NULL) {
        report_row(open_row.table, open_row.index, open_row.failures_before, open_row.label);
    }
    open_row.table = NULL;
}

/* ---- the program ---- */

static size_t add_cases(CU_pSuite suite, const struct suite_case *cases, size_t count, const char *filter)
{
    size_t added = 0;
    for (size_t i = 0; i < count; i++) {
        if (filter != NULL && strstr(cases[i].name, filter) == NULL) {
            continue;
        }
        if (CU_add_test(suite, cases[i].name, cases[i].run) != NULL) {
            added++;
        }
    }
    return added;
}

int suite_run(const char *name, const struct suite_case *cases, size_t count, int argc, char **argv)
{
    if (CU_initialize_registry() != CUE_SUCCESS) {
        return EXIT_FAILURE;
    }
    CU_pSuite suite = CU_add_suite_with_setup_and_teardown(name, NULL, NULL, NULL, close_open_row);
    const char *filter = argc > 1 ? argv[1] : NULL;
    size_t added = suite == NULL ? 0 : add_cases(suite, cases, count, filter);
    if (added == 0 || (filter == NULL && added != count)) {
        (void)fprintf(stderr, "%s: %zu of %zu cases to run\n", name, added, count);
        CU_cleanup_registry();
        return EXIT_FAILURE;
    }
    CU_basic_set_mode(CU_BRM_VERBOSE);
    (void)CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

uint64_t suite_seed(void)
{
    const char *given = getenv("QVT_SEED");
    uint64_t seed = 1;
    if (given != NULL && given[0] != '\0') {
        seed = strtoull(given, NULL, 10);
    }

    (void)printf(" QVT_SEED=%" PRIu64 " ", seed);
    return seed;
}

/* ---- expectations ---- */

void suite_expect_text(const char *actual, const char *expected, const char *file, unsigned line)
{
    suite_expect_slice(qvt_slice_text(actual), expected, file, line);
}

void suite_expect_slice(qvt_slice actual, const char *expected, const char *file, unsigned line)
{
    bool equal = qvt_slice_equal(actual, qvt_slice_text(expected));
    if (!equal) {
        (void)printf("\n%s:%u: expected \"%s\", got \"%.*s\"\n", file, line, expected, (int)actual.len,
                     actual.len == 0 ? "" : (const char *)actual.data);
    }
    (void)CU_assertImplementation(equal, line, "texts are equal", file, "", CU_FALSE);
}

static bool relation_holds(long double actual, const char *relation, long double bound)
{
    const struct {
        const char *relation;
        bool holds;
    } results[] = {
        {"==", actual == bound}, {"!=", actual != bound}, {"<", actual < bound},
        {"<=", actual <= bound}, {">", actual > bound},   {">=", actual >= bound},
    };

    const size_t count = sizeof results / sizeof results[0];
    size_t i = 0;
    while (i < count && strcmp(results[i].relation, relation) != 0) {
        i++;
    }

    QVT_ASSERT(i < count);
    return results[i].holds;
}

void suite_compare(long double actual, const char *relation, long double bound, const char *code, bool is_fatal,
                   const char *file, unsigned line)
{
    const bool holds = relation_holds(actual, relation, bound);
    if (!holds) {
        (void)printf("\n%s:%u: expected %s %.20Lg, got %.20Lg, in %s\n", file, line, relation, bound, actual, code);
    }
    (void)CU_assertImplementation(holds, line, code, file, "", is_fatal);
}

void suite_expect_near(double actual, double expected, double tolerance, const char *code, const char *file,
                       unsigned line)
{
    const bool holds = actual - expected <= tolerance && expected - actual <= tolerance;
    if (!holds) {
        (void)printf("\n%s:%u: expected %.10g +/- %g, got %.10g, in %s\n", file, line, expected, tolerance, actual,
                     code);
    }
    (void)CU_assertImplementation(holds, line, code, file, "", CU_FALSE);
}
