/* The small parts: the table, and the names that requests may use. */
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/entropy.h"
#include "server/record/table.h"
#include "server/propose/validate.h"
#include "tests/support/suite.h"

static bool is_item(const void *item, const void *key)
{
    return item == key;
}

static void the_table_finds_what_was_added_and_not_what_was_removed(void)
{
    enum { ITEMS = 300 };
    static int items[ITEMS];
    bool inside[ITEMS] = {false};
    struct table table = {NULL, 0, 0};
    uint64_t state = suite_seed();
    struct entropy dice = entropy_seeded(&state);
    size_t count = 0;
    for (int step = 0; step < 20000; step++) {
        size_t i = (size_t)(entropy_u64(&dice) % ITEMS);
        uint64_t hash = i % 40; /* long runs of equal hashes */
        if (inside[i]) {
            table_remove(&table, hash, &items[i]);
            count--;
        } else {
            CU_ASSERT_EQUAL(table_reserve(&table, 1), QVT_OK);
            table_add(&table, hash, &items[i]);
            count++;
        }
        inside[i] = !inside[i];
        size_t probe = (size_t)(entropy_u64(&dice) % ITEMS);
        CU_ASSERT_EQUAL(table_find(&table, probe % 40, is_item, &items[probe]) != NULL, inside[probe]);
        CU_ASSERT_EQUAL(table.count, count);
    }
    table_deinit(&table);
}

static void clusters_have_plain_names(void)
{
    static char long_name[66];
    qvt_error error;
    memset(long_name, 'c', 65);
    static const char *const good[] = {"default", "A.b_c-9", "...", "x"};
    static const char *const bad[] = {"", ".", "..", "a/b", "a b", "ä", long_name};
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        CU_ASSERT_EQUAL(validate_cluster(qvt_slice_text(good[i]), "cluster", &error), QVT_OK);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        CU_ASSERT_EQUAL(validate_cluster(qvt_slice_text(bad[i]), "cluster", &error), QVT_INVALID_ARGUMENT);
        EXPECT_TEXT(error.field, "cluster");
        CU_ASSERT_PTR_EQUAL(strstr(error.message, "cluster: "), error.message);
    }
    long_name[64] = 0;
    CU_ASSERT_EQUAL(validate_cluster(qvt_slice_text(long_name), "cluster", &error), QVT_OK);
}

SUITE_MAIN("server/registry/parts", SUITE_CASE(the_table_finds_what_was_added_and_not_what_was_removed),
           SUITE_CASE(clusters_have_plain_names))
