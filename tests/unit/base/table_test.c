/* The hash table, against a plain array. */
#include <stdio.h>

#include <CUnit/CUnit.h>

#include "base/entropy.h"
#include "base/table.h"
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
            EXPECT_EQUAL(table_reserve(&table, 1), QVT_OK);
            table_add(&table, hash, &items[i]);
            count++;
        }
        inside[i] = !inside[i];

        size_t probe = (size_t)(entropy_u64(&dice) % ITEMS);
        EXPECT_EQUAL(table_find(&table, probe % 40, is_item, &items[probe]) != NULL, inside[probe]);
        EXPECT_EQUAL(table.count, count);
    }

    table_deinit(&table);
}

static const char *name_of(const void *item)
{
    return item;
}

static void names_that_differ_only_at_their_end_are_found_near_their_first_slot(void)
{
    enum { NAMES = 1000 };
    static char names[NAMES][32];
    struct table table = {NULL, 0, 0};
    size_t distance = 0;
    for (int i = 0; i < NAMES; i++) {
        (void)snprintf(names[i], sizeof names[i], "customer-%06d", i);
        EXPECT_EQUAL_FATAL(table_add_named(&table, names[i], names[i]), QVT_OK);
    }
    for (size_t i = 0; i < table.capacity; i++) {
        distance += table.slots[i].item == NULL ? 0 : (i - table.slots[i].hash) % table.capacity;
    }
    EXPECT_COMPARE(distance, <, NAMES);
    CU_ASSERT_PTR_EQUAL(table_find_named(&table, name_of, "customer-000007"), names[7]);
    table_remove_named(&table, "customer-000007", names[7]);
    CU_ASSERT_PTR_NULL(table_find_named(&table, name_of, "customer-000007"));
    table_deinit(&table);
}

SUITE_MAIN("base/table", SUITE_CASE(the_table_finds_what_was_added_and_not_what_was_removed),
           SUITE_CASE(names_that_differ_only_at_their_end_are_found_near_their_first_slot))
