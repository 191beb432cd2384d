/* How crashes are counted, and when they stop a rollout. */
#include "rules/guard/crashes.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define MINUTE_US INT64_C(60000000)

static void expiries_within_one_lease_time_are_one_crash(void)
{
    struct crashes crashes = {.count = 0};

    crashes_add(&crashes, (struct crash){.silos = 4, .lease_us = 15, .ended_us = 85, .now_us = 100});
    crashes_add(&crashes, (struct crash){.silos = 3, .lease_us = 15, .ended_us = 99, .now_us = 114});
    EXPECT_EQUAL(crashes.count, 1);
    EXPECT_EQUAL(crashes.processes, 2);
    EXPECT_EQUAL(crashes.silos, 4);

    crashes_add(&crashes, (struct crash){.silos = 3, .now_us = 114}); /* another process took the id */
    crashes_add(&crashes, (struct crash){.silos = 3, .lease_us = 15, .ended_us = 100, .now_us = 115});
    EXPECT_EQUAL(crashes.count, 3);
}

static void a_crash_is_late_after_two_minutes_without_the_lease(void)
{
    struct crashes crashes = {.count = 0};

    crashes_add(&crashes,
                (struct crash){.lease_us = MINUTE_US, .ended_us = 2 * MINUTE_US - 1, .now_us = 3 * MINUTE_US - 1});
    EXPECT_EQUAL(crashes.late, 0);

    crashes_add(&crashes, (struct crash){.ended_us = 2 * MINUTE_US});
    EXPECT_EQUAL(crashes.late, 1);
}

/* The silos of one build have run for an hour, and have had these crashes. */
struct hour {
    uint32_t silos;
    uint32_t early;
    uint32_t late;
    uint32_t accepted;
};

struct row {
    struct hour target;
    struct hour current;
    bool stops;
};

static struct crashes crashes_of(struct hour hour)
{
    return (struct crashes){.count = hour.early + hour.late,
                            .processes = hour.early + hour.late,
                            .silos = hour.silos,
                            .accepted = hour.accepted,
                            .late = hour.late,
                            .run_us = 60 * MINUTE_US * hour.silos};
}

static void check_row(const struct row *row)
{
    const struct crashes target = crashes_of(row->target), current = crashes_of(row->current);
    EXPECT_EQUAL(crashes_are_too_many(&target, &current), row->stops);
}

static void a_crash_loop_stops_at_its_third_crash_unless_the_current_version_crashes_too(void)
{
    static const struct row ROWS[] = {
        {{.silos = 5, .early = 2}, {.silos = 5}, .stops = false},
        {{.silos = 5, .early = 3}, {.silos = 5}, .stops = true},
        {{.silos = 5, .early = 4}, {.silos = 5, .late = 1}, .stops = false},
        {{.silos = 5, .early = 5}, {.silos = 5, .late = 1}, .stops = true},
        {{.silos = 18, .early = 9}, {.silos = 2, .early = 1}, .stops = false},
    };

    FOR_EACH_ROW(i, ROWS) {
        check_row(&ROWS[i]);
    }
}

static void later_crashes_stop_if_the_time_of_the_silos_does_not_explain_them(void)
{
    static const struct row ROWS[] = {
        {{.silos = 5, .late = 6}, {.silos = 5}, .stops = false},
        {{.silos = 5, .late = 7}, {.silos = 5}, .stops = true},
        {{.silos = 1, .late = 2}, {.silos = 99}, .stops = false},
        {{.silos = 1, .late = 3}, {.silos = 99, .late = 5}, .stops = true},
        {{.silos = 5, .late = 3}, {.silos = 0}, .stops = true},
    };

    FOR_EACH_ROW(i, ROWS) {
        check_row(&ROWS[i]);
    }
}

static void accepted_crashes_stop_only_with_one_more(void)
{
    static const struct row ROWS[] = {
        {{.silos = 2, .early = 4, .accepted = 4}, {.silos = 2}, .stops = false},
        {{.silos = 2, .early = 4, .accepted = 3}, {.silos = 2}, .stops = true},
    };

    FOR_EACH_ROW(i, ROWS) {
        check_row(&ROWS[i]);
    }
}

SUITE_MAIN("rules/crashes", SUITE_CASE(expiries_within_one_lease_time_are_one_crash),
           SUITE_CASE(a_crash_is_late_after_two_minutes_without_the_lease),
           SUITE_CASE(a_crash_loop_stops_at_its_third_crash_unless_the_current_version_crashes_too),
           SUITE_CASE(later_crashes_stop_if_the_time_of_the_silos_does_not_explain_them),
           SUITE_CASE(accepted_crashes_stop_only_with_one_more))
