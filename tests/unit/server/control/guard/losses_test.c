/* The calls that a version has lost on its three silos, and when the status warns of them. Time is virtual. */
#include "server/control/guard/losses.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/server/replica/world.h"

enum { SILOS = 3 };

static const char *const SILO_IDS[SILOS] = {"a", "b", "c"};

/* The actor type has had all calls of its silos. */
static const struct comparison_calls ALL_CALLS = {.ok = UINT32_MAX, .failed = UINT32_MAX};

static struct world world;
static struct silo_calls calls;
static struct failing_silos failing;
static struct loss_warnings warnings;

static void set_up(void)
{
    world_init(&world);
    for (int i = 0; i < SILOS; i++) {
        EXPECT_EQUAL_FATAL(world_register(&world, SILO_IDS[i], (uint8_t)(i + 1), 15000), QVT_OK);
    }

    silo_calls_init(&calls, (struct control_context){world.replica, world.store, "one"});
    failing_silos_init(&failing, &calls);
}

static void tear_down(void)
{
    failing_silos_deinit(&failing);
    silo_calls_clear(&calls);
    world_deinit(&world);
}

static void report(const char *silo_id, uint64_t ok, uint64_t failed)
{
    const struct silo_report counts = {.ok = ok, .failed = failed, .actors = 40};
    EXPECT_EQUAL(world_beat(&world, silo_id, -1), QVT_OK);
    failing_silos_count_report(&failing, world_silo(&world, silo_id), &counts, world.clock.monotonic_us);
}

static void report_unanswered(const char *silo_id, uint64_t requests)
{
    silo_calls_count_unanswered(&calls, world_silo(&world, silo_id)->incarnation, requests, world.clock.monotonic_us);
}

static struct build_losses find_losses(const struct comparison_calls *type_calls)
{
    struct semver version;
    CU_ASSERT_TRUE_FATAL(semver_read(&version, qvt_slice_text("1.0.0")));

    struct shared_losses shared = {.of_sets.count = 0};
    const struct build_losses losses =
        losses_of_version(&failing, &shared, qvt_slice_text("Order"), &version, type_calls);
    shared_losses_deinit(&shared);
    return losses;
}

/* ---- sums ---- */

static void silo_is_named_if_it_has_most_losses_at_three_times_the_rate(void)
{
    static const struct {
        uint64_t ok[SILOS], failed[SILOS];
        const char *named;
    } rows[] = {
        {{50, 100, 100}, {50, 0, 0}, "a"},    {{112, 112, 80}, {16, 16, 48}, "c"},
        {{112, 112, 81}, {16, 16, 47}, NULL}, /* its rate is a little too low */
        {{800, 80, 80}, {200, 20, 20}, NULL}, /* it only has more calls */
        {{10, 990, 990}, {20, 10, 10}, NULL}, /* it has only half of the losses */
        {{50, 0, 0}, {50, 0, 0}, "a"},        /* the others have no calls */
    };

    FOR_EACH_ROW(i, rows) {
        set_up();
        for (int silo = 0; silo < SILOS; silo++) {
            report(SILO_IDS[silo], rows[i].ok[silo], rows[i].failed[silo]);
        }

        const struct silo_view *expected = rows[i].named == NULL ? NULL : world_silo(&world, rows[i].named);
        EXPECT_EQUAL(find_losses(&ALL_CALLS).silo == expected, true);
        tear_down();
    }
}

static void only_silo_of_a_build_is_not_named(void)
{
    set_up();
    for (int seconds = 0; seconds < 40; seconds += 5) {
        world_advance_ms(&world, 5000);
        report("a", 0, 100);
    }

    CU_ASSERT_FALSE(silo_should_answer(world_silo(&world, "b")));
    CU_ASSERT_PTR_NULL(find_losses(&ALL_CALLS).of_living.silo);
    tear_down();
}

static void losses_are_forgotten_after_a_minute(void)
{
    set_up();
    report("a", 70, 10);
    report_unanswered("b", 20);

    const struct minute_counts counts = find_losses(&ALL_CALLS).counts;
    EXPECT_EQUAL(losses_count_lost(&counts), 30);
    EXPECT_EQUAL(losses_count_all(&counts), 100);

    for (int seconds = 0; seconds < 65; seconds += 5) {
        world_advance_ms(&world, 5000);
        report("a", 10, 0);
        report("b", 10, 0);
    }
    const struct minute_counts later = find_losses(&ALL_CALLS).counts;
    EXPECT_EQUAL(losses_count_lost(&later), 0);
    tear_down();
}

static void silo_with_a_problem_of_its_own_is_left_out(void)
{
    set_up();
    for (int seconds = 0; seconds < 40; seconds += 5) {
        world_advance_ms(&world, 5001);
        report("a", 0, 100);
        report("b", 100, 1);
        report("c", 100, 0);
        failing_silos_turn(&failing, world.clock.monotonic_us);
    }

    CU_ASSERT_PTR_NOT_NULL(failing_silos_find(&failing, world_silo(&world, "a")));
    EXPECT_EQUAL(find_losses(&ALL_CALLS).counts.failed, 8);
    CU_ASSERT_PTR_EQUAL(find_losses(&ALL_CALLS).of_living.silo, world_silo(&world, "a"));
    tear_down();
}

static void type_gets_its_part_of_the_calls_of_its_silos(void)
{
    set_up();
    report("a", 300, 100);
    report_unanswered("a", 40);

    const struct minute_counts counts = find_losses(&(struct comparison_calls){.ok = 100}).counts;
    EXPECT_EQUAL(counts.ok, 100);
    EXPECT_EQUAL(counts.failed, 0);
    EXPECT_EQUAL(counts.unanswered, 10);
    tear_down();
}

/* ---- warnings ---- */

static bool warns(uint64_t key, uint64_t ok, uint64_t failed)
{
    return loss_warnings_judge(&warnings, key, &(struct minute_counts){.ok = ok, .failed = failed}, 0, 0);
}

static void warning_needs_20_lost_calls_and_a_tenth(void)
{
    static const struct {
        struct minute_counts counts;
        double tolerated;
        bool warns;
    } rows[] = {
        {{.ok = 180, .failed = 20}, 0, true},    {{.ok = 181, .failed = 20}, 0, false},
        {{.ok = 1, .failed = 19}, 0, false},     {{.ok = 180, .failed = 7, .unanswered = 7, .silences = 6}, 0, true},
        {{.ok = 86, .failed = 114}, 0.5, false}, {{.ok = 70, .failed = 130}, 0.5, true},
        {{.silences = 100}, 0, false}, /* the silos report no calls */
    };

    FOR_EACH_ROW(i, rows) {
        EXPECT_EQUAL(loss_warnings_judge(&warnings, i, &rows[i].counts, rows[i].tolerated, 0), rows[i].warns);
    }
    loss_warnings_deinit(&warnings);
}

static void warning_ends_at_half_the_losses(void)
{
    CU_ASSERT_TRUE(warns(1, 180, 20));
    CU_ASSERT_TRUE(warns(1, 190, 10));
    CU_ASSERT_FALSE(warns(2, 190, 10));

    CU_ASSERT_FALSE(warns(1, 191, 10));
    CU_ASSERT_FALSE(warns(1, 181, 20));

    CU_ASSERT_TRUE(warns(1, 180, 20));
    CU_ASSERT_FALSE(warns(1, 1, 9));
    loss_warnings_deinit(&warnings);
}

static void warning_that_nobody_asks_about_is_forgotten(void)
{
    CU_ASSERT_TRUE(warns(1, 180, 20));

    const int64_t hour_us = INT64_C(3600000000);
    CU_ASSERT_FALSE(loss_warnings_judge(&warnings, 1, &(struct minute_counts){.ok = 190, .failed = 10}, 0, hour_us));
    EXPECT_EQUAL(warnings.warned.count, 0);
    loss_warnings_deinit(&warnings);
}

SUITE_MAIN("server/control/losses", SUITE_CASE(silo_is_named_if_it_has_most_losses_at_three_times_the_rate),
           SUITE_CASE(only_silo_of_a_build_is_not_named), SUITE_CASE(losses_are_forgotten_after_a_minute),
           SUITE_CASE(silo_with_a_problem_of_its_own_is_left_out),
           SUITE_CASE(type_gets_its_part_of_the_calls_of_its_silos),
           SUITE_CASE(warning_needs_20_lost_calls_and_a_tenth), SUITE_CASE(warning_ends_at_half_the_losses),
           SUITE_CASE(warning_that_nobody_asks_about_is_forgotten))
