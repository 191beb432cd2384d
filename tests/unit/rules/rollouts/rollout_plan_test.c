/* What a rollout waits for, and how many silos are enough, in tables. */
#include "rules/rollouts/rollout_plan.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void silos_needed_are_min_ready_and_the_share_rounded_up(void)
{
    static const struct {
        uint32_t silos, min_ready, basis_points, needed;
    } TABLE[] = {
        {100, 2, 500, 5},   {100, 2, 501, 6},     {100, 2, 100, 2},
        {100, 10, 500, 10}, {100, 2, 10000, 100}, {6, 2, 500, 2},
        {6, 2, 2500, 2},    {6, 2, 5000, 3},      {6, 2, 10000, 6},
        {3, 2, 2500, 2},    {3, 2, 10000, 3},     {2, 2, 500, 2},
        {1, 2, 500, 1},     {1, 2, 10000, 1},     {0, 2, 10000, 1},
        {5, 9, 500, 5},     {5, 0, 500, 1},       {5, 0, 0, 1},
        {5, 2, 0, 1},       {1, 2, 0, 1},         {4000000000u, 2, 10000, 4000000000u},
    };

    FOR_EACH_ROW(i, TABLE) {
        const struct rollout_plan_type type = {.size = TABLE[i].silos, .min_ready = TABLE[i].min_ready};
        EXPECT_EQUAL(rollout_silos_needed(&type, TABLE[i].basis_points), TABLE[i].needed);
    }
}

struct row {
    const char *name;
    struct rollout_plan_input input;
    struct rollout_plan_type type;
    enum rollout_next next;
    enum rollout_wait waits_for;
};

#define RUNNING(step, next)                                                                                            \
    .state = ROLLOUT_STATE_RUNNING, .step_basis_points = (step), .basis_points = (step), .next_basis_points = (next)
#define WELL(silos)                                                                                                    \
    {                                                                                                                  \
        silos, silos, silos, silos, 0, 0                                                                               \
    }
#define SILOS(of_size, currents, targets)                                                                              \
    .size = (of_size), .current = WELL(currents), .target = WELL(targets), .min_ready = 2

static void check_rows(const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct rollout_plan_input input = rows[i].input;
        input.types = &rows[i].type;
        input.count = 1;
        struct rollout_plan plan = rollout_plan_make(&input);
        if (plan.next != rows[i].next || plan.waits_for != rows[i].waits_for) {
            printf("%s: next %d, waits for %d\n", rows[i].name, (int)plan.next, (int)plan.waits_for);
        }
        EXPECT_EQUAL(plan.next, rows[i].next);
        EXPECT_EQUAL(plan.waits_for, rows[i].waits_for);
    }
}

#define STAYS(wait) ROLLOUT_STAYS, ROLLOUT_WAITS_FOR_##wait
#define STEPS ROLLOUT_STEPS, ROLLOUT_WAITS_FOR_NOTHING
#define GROWS ROLLOUT_GROWS, ROLLOUT_WAITS_FOR_SILOS
#define STOPS(how) ROLLOUT_##how, ROLLOUT_WAITS_FOR_OPERATOR

static void step_needs_silos_time_and_evidence(void)
{
    static const struct row ROWS[] = {
        {"silos come first", {RUNNING(500, 2500), .left_us = 1}, {SILOS(6, 5, 1)}, STAYS(SILOS)},
        {"time", {RUNNING(500, 2500), .left_us = 1}, {SILOS(6, 4, 2)}, STAYS(TIME)},
        {"over", {RUNNING(500, 2500)}, {SILOS(6, 4, 2)}, STEPS},
        {"never had a silo", {RUNNING(500, 10000)}, {SILOS(0, 0, 0)}, STAYS(SILOS)},
        {"one silo", {RUNNING(500, 10000)}, {SILOS(1, 0, 1)}, STEPS},
        {"last step", {RUNNING(10000, 0)}, {SILOS(6, 1, 6)}, STEPS},
        {"last step, all but one", {RUNNING(10000, 0)}, {SILOS(6, 1, 5)}, STAYS(SILOS)},
        {"restart", {RUNNING(500, 2500), .lacks_reports = true}, {SILOS(6, 4, 2)}, STAYS(REPORTS)},
        {"broken exchange",
         {RUNNING(500, 2500), .left_us = 1, .is_exchange_broken = true},
         {SILOS(6, 4, 2)},
         STAYS(COUNTS)},
        {"finding without the others' counts",
         {RUNNING(500, 2500), .is_exchange_broken = true},
         {SILOS(6, 4, 2), .flags = ROLLOUT_WORSE},
         STOPS(FREEZES)},
        {"old counts", {RUNNING(500, 2500), .has_old_counts = true}, {SILOS(6, 4, 2)}, STAYS(COUNTS)},
        {"old counts and time",
         {RUNNING(500, 2500), .left_us = 1, .has_old_counts = true},
         {SILOS(6, 4, 2)},
         STAYS(TIME)},
        {"suspicion", {RUNNING(500, 2500)}, {SILOS(6, 4, 2), .flags = ROLLOUT_SUSPECTED}, STAYS(FRESH_CALLS)},
        {"silence", {RUNNING(500, 2500)}, {SILOS(6, 4, 2), .flags = ROLLOUT_SILENT}, STAYS(ANSWERS)},
        {"not compared", {RUNNING(500, 2500)}, {SILOS(6, 4, 2), .flags = ROLLOUT_UNCOMPARED}, STEPS},
        {"must be compared",
         {RUNNING(500, 2500), .require_comparison = true},
         {SILOS(6, 4, 2), .flags = ROLLOUT_UNCOMPARED},
         STAYS(COMPARISON)},
        {"was compared", {RUNNING(500, 2500), .require_comparison = true}, {SILOS(6, 4, 2)}, STEPS},
        {"next step lacks silos", {RUNNING(500, 10000)}, {SILOS(6, 4, 2)}, GROWS},
        {"has passed", {RUNNING(5000, 10000), .has_passed = true}, {SILOS(6, 4, 2)}, STAYS(SILOS)},
        {"passed, then suspected",
         {RUNNING(500, 10000), .has_passed = true},
         {SILOS(6, 1, 6), .flags = ROLLOUT_SUSPECTED},
         STAYS(FRESH_CALLS)},
    };

    check_rows(ROWS, sizeof ROWS / sizeof ROWS[0]);
}

static void rollout_that_is_not_running_takes_no_step(void)
{
    static const struct row ROWS[] = {
        {"paused", {.state = ROLLOUT_STATE_PAUSED}, {SILOS(6, 0, 6)}, STAYS(RESUME)},
        {"frozen", {.state = ROLLOUT_STATE_FROZEN}, {SILOS(6, 0, 6), .flags = ROLLOUT_WORSE}, STAYS(OPERATOR)},
        {"completed", {.state = ROLLOUT_STATE_COMPLETED}, {SILOS(6, 0, 6), .flags = ROLLOUT_WORSE}, STAYS(NOTHING)},
        {"rolled back", {.state = ROLLOUT_STATE_ROLLED_BACK}, {SILOS(6, 0, 6)}, STAYS(NOTHING)},
    };

    check_rows(ROWS, sizeof ROWS / sizeof ROWS[0]);
}

static void findings_stop_the_rollout_before_the_step_is_over(void)
{
    static const struct row ROWS[] = {
        {"worse", {RUNNING(500, 2500), .left_us = 9}, {SILOS(6, 4, 2), .flags = ROLLOUT_WORSE}, STOPS(FREEZES)},
        {"unreachable",
         {RUNNING(500, 2500), .rolls_back = true},
         {SILOS(6, 4, 2), .flags = ROLLOUT_UNREACHABLE},
         STOPS(ROLLS_BACK)},
        {"unreachable and one-way",
         {RUNNING(500, 2500), .rolls_back = true, .one_way = true},
         {SILOS(6, 4, 2), .flags = ROLLOUT_UNREACHABLE},
         STOPS(FREEZES)},
        {"crashes",
         {RUNNING(500, 2500), .rolls_back = true},
         {SILOS(6, 4, 0), .flags = ROLLOUT_CRASHES},
         STOPS(ROLLS_BACK)},
        {"paused",
         {.state = ROLLOUT_STATE_PAUSED, .rolls_back = true},
         {SILOS(6, 4, 2), .flags = ROLLOUT_WORSE},
         STOPS(ROLLS_BACK)},
        {"unreadable",
         {RUNNING(500, 2500), .rolls_back = true},
         {SILOS(6, 4, 2), .flags = ROLLOUT_UNREADABLE},
         STOPS(FREEZES)},
        {"one way", {RUNNING(500, 2500), .one_way = true}, {SILOS(6, 4, 2), .flags = ROLLOUT_UNREADABLE}, STEPS},
    };

    check_rows(ROWS, sizeof ROWS / sizeof ROWS[0]);
}

static void impaired_silos_count_only_if_the_current_version_is_no_better(void)
{
    static const struct {
        struct build_silos target, current;
        uint32_t counted;
    } TABLE[] = {
        {{2, 2, 2, 1, 0, 0}, WELL(8), 1},
        {{2, 2, 1, 1, 0, 0}, WELL(8), 1},
        {{2, 2, 2, 1, 0, 0}, {8, 8, 8, 4, 0, 0}, 2},
        {{2, 2, 2, 0, 0, 0}, {8, 8, 8, 1, 0, 0}, 0},
        {{2, 2, 2, 0, 0, 0}, {8, 8, 8, 0, 0, 0}, 2},
        {{2, 2, 0, 0, 0, 0}, {8, 8, 0, 0, 0, 0}, 0},
        {{2, 2, 2, 0, 0, 0}, WELL(0), 0},
        {{3, 2, 2, 2, 0, 0}, WELL(8), 2},
    };

    FOR_EACH_ROW(i, TABLE) {
        const struct rollout_plan_type type = {.target = TABLE[i].target, .current = TABLE[i].current};
        EXPECT_EQUAL(rollout_silos_counted(&type), TABLE[i].counted);
    }
}

static void share_follows_the_type_that_can_carry_the_least(void)
{
    static const struct rollout_plan_type TYPES[] = {{SILOS(6, 3, 3)}, {SILOS(20, 16, 4)}, {SILOS(2, 1, 2)}};
    struct rollout_plan_input input = {RUNNING(500, 5000), .types = TYPES, .count = 3};
    struct rollout_plan plan = rollout_plan_make(&input);
    EXPECT_EQUAL(plan.next, ROLLOUT_GROWS);
    EXPECT_EQUAL(plan.basis_points, 2000);
    EXPECT_EQUAL(plan.type, 1);
    EXPECT_EQUAL(plan.needed, 10);

    input.has_passed = true;
    input.basis_points = 3000;
    EXPECT_EQUAL(rollout_plan_make(&input).basis_points, 3000);
}

SUITE_MAIN("rules/rollout_plan", SUITE_CASE(silos_needed_are_min_ready_and_the_share_rounded_up),
           SUITE_CASE(step_needs_silos_time_and_evidence), SUITE_CASE(rollout_that_is_not_running_takes_no_step),
           SUITE_CASE(findings_stop_the_rollout_before_the_step_is_over),
           SUITE_CASE(impaired_silos_count_only_if_the_current_version_is_no_better),
           SUITE_CASE(share_follows_the_type_that_can_carry_the_least))
