/* A CUnit executable in one table: the name of each case is the rule it checks. */
#ifndef QVT_TESTS_SUPPORT_SUITE_H
#define QVT_TESTS_SUPPORT_SUITE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/slice.h"

struct suite_case {
    const char *name;
    void (*run)(void);
};

#define SUITE_CASE(function)                                                                                           \
    {                                                                                                                  \
#function, function                                                                                            \
    }

/* Runs the cases and returns the exit code of the process: 0 when every assertion held. With an argument, runs only
 * the cases whose name contains it; none is a failure. */
int suite_run(const char *name, const struct suite_case *cases, size_t count, int argc, char **argv);

/* SUITE_MAIN("base/buf", SUITE_CASE(growth_doubles), …) defines main. */
#define SUITE_MAIN(name, ...)                                                                                          \
    int main(int argc, char **argv)                                                                                    \
    {                                                                                                                  \
        static const struct suite_case cases[] = {__VA_ARGS__};                                                        \
        return suite_run((name), cases, sizeof(cases) / sizeof(cases[0]), argc, argv);                                 \
    }

/* The seed of a random walk: $QVT_SEED in decimal, or else 1. It is printed, so that a failure can be repeated. */
uint64_t suite_seed(void);

/* ---- expectations ----
 *
 * CUnit's comparisons print neither value when they fail. These print both. Each argument is evaluated once. After a
 * failure the test goes on, unless the macro's name ends in _FATAL. */

#define EXPECT_TEXT(actual, expected) suite_expect_text((actual), (expected), __FILE__, __LINE__)
#define EXPECT_SLICE(actual, expected) suite_expect_slice((actual), (expected), __FILE__, __LINE__)

/* For numbers of any type, enums and bools. */
#define EXPECT_EQUAL(actual, expected) SUITE_COMPARE(actual, "==", expected, #actual, #expected, false)
#define EXPECT_EQUAL_FATAL(actual, expected) SUITE_COMPARE(actual, "==", expected, #actual, #expected, true)

/* EXPECT_COMPARE(count, <=, 10). The relation is !=, <, <=, > or >=. */
#define EXPECT_COMPARE(actual, relation, bound) SUITE_COMPARE(actual, #relation, bound, #actual, #bound, false)
#define EXPECT_COMPARE_FATAL(actual, relation, bound) SUITE_COMPARE(actual, #relation, bound, #actual, #bound, true)

#define EXPECT_NEAR(actual, expected, tolerance)                                                                       \
    suite_expect_near((double)(actual), (double)(expected), (tolerance), #actual, __FILE__, __LINE__)

/* ---- tables ---- */

/* FOR_EACH_ROW(i, rows) { … } runs its body for each index of the array, and prints the index of each row in which
 * an assertion has failed. */
#define FOR_EACH_ROW(index, rows)                                                                                      \
    for (size_t index = 0, index##_failures = 0;                                                                       \
         suite_begin_row(#rows, index, sizeof(rows) / sizeof((rows)[0]), &index##_failures); index++)

/* Gives the current row a label, such as its input. If the row fails, the label is printed beside its index. */
void suite_label_row(const char *label);

/* ---- what the macros call ---- */

/* A long double holds each 64-bit integer exactly, with or without a sign. `actual` is evaluated first, because it may
 * be a call that sets what `bound` reads. */
#define SUITE_COMPARE(actual, relation, bound, actual_code, bound_code, is_fatal)                                      \
    do {                                                                                                               \
        const long double suite_actual = (long double)(actual);                                                        \
        suite_compare(suite_actual, relation, (long double)(bound), actual_code " " relation " " bound_code, is_fatal, \
                      __FILE__, __LINE__);                                                                             \
    } while (0)

void suite_expect_text(const char *actual, const char *expected, const char *file, unsigned line);
void suite_expect_slice(qvt_slice actual, const char *expected, const char *file, unsigned line);
void suite_compare(long double actual, const char *relation, long double bound, const char *code, bool is_fatal,
                   const char *file, unsigned line);
void suite_expect_near(double actual, double expected, double tolerance, const char *code, const char *file,
                       unsigned line);

/* Reports the previous row if it has failed. Returns whether the table has a row with this index. */
bool suite_begin_row(const char *table, size_t index, size_t count, size_t *failures_before);

#endif
