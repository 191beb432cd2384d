/* Which changes of silos show that a deployment was undone. */
#include "rules/undo.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

struct moment {
    int64_t seconds;
    uint32_t target;
    uint32_t current;
};

/* A type of 20 silos at 25 %, so the target needs 5. Returns the index of the first moment that shows an undo, or -1. */
static int find_undo(const struct moment *moments, int count)
{
    struct undo_memory memory = {0};
    for (int i = 0; i < count; i++) {
        const struct rollout_plan_type type = {
            .size = 20, .target.living = moments[i].target, .current.living = moments[i].current};
        if (undo_note(&memory, &type, 2500, moments[i].seconds * 1000000)) {
            return i;
        }
    }
    return -1;
}

#define FIND_UNDO(...)                                                                                                 \
    find_undo((const struct moment[]){__VA_ARGS__},                                                                    \
              (int)(sizeof((struct moment[]){__VA_ARGS__}) / sizeof(struct moment)))

static void an_undo_is_seen_whichever_version_changes_first(void)
{
    CU_ASSERT_EQUAL(FIND_UNDO({0, 5, 16}, {600, 5, 16}, {601, 5, 17}, {610, 3, 17}, {900, 2, 17}), 4);
    CU_ASSERT_EQUAL(FIND_UNDO({0, 5, 16}, {10, 0, 16}, {900, 0, 17}), 2);
}

static void a_target_that_is_still_growing_has_not_fallen(void)
{
    CU_ASSERT_EQUAL(FIND_UNDO({0, 1, 20}, {10, 1, 21}, {20, 2, 22}), -1);
}

static void a_lost_machine_is_no_undo_when_the_old_silos_come_back_first(void)
{
    CU_ASSERT_EQUAL(FIND_UNDO({0, 5, 16}, {10, 1, 12}, {20, 1, 16}), -1);
}

static void a_gain_of_long_ago_does_not_count(void)
{
    CU_ASSERT_EQUAL(FIND_UNDO({0, 5, 16}, {10, 5, 18}, {130, 5, 18}, {131, 0, 18}), -1);
}

SUITE_MAIN("rules/undo", SUITE_CASE(an_undo_is_seen_whichever_version_changes_first),
           SUITE_CASE(a_target_that_is_still_growing_has_not_fallen),
           SUITE_CASE(a_lost_machine_is_no_undo_when_the_old_silos_come_back_first),
           SUITE_CASE(a_gain_of_long_ago_does_not_count))
