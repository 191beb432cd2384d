/* The size of a lineup, and the shares of its builds. */
#include "rules/rollouts/shares.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/rules/rollouts/lineups.h"

struct share_case {
    const char *lineup;
    uint32_t step_percent;
    const char *percents;
};

static struct lineup *given_step(const char *text, uint32_t percent)
{
    struct lineup *lineup = given_lineup(text);
    lineup->rollout.basis_points = 100 * percent;
    return lineup;
}

static const char *percents_of(const struct lineup *lineup)
{
    static char text[128];
    size_t len = 0;
    for (uint32_t i = 0; i < lineup->count; i++) {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%c %g%%", i == 0 ? "" : ", ",
                                (int)lineup->builds[i].key, lineup->builds[i].basis_points / 100.0);
    }
    return text;
}

static const char *give(struct lineup *lineup)
{
    shares_give(lineup);
    return percents_of(lineup);
}

static uint32_t size_of(const char *text, bool keeps_current)
{
    struct lineup *lineup = given_lineup(text);
    lineup->keeps_current = keeps_current;
    shares_update_size(lineup);
    return lineup->size;
}

static void size_changes_only_to_stay_within_its_bounds(void)
{
    EXPECT_EQUAL(size_of("proven a: 6 silos, target b: 5 silos", false), 10);
    EXPECT_EQUAL(size_of("proven a: 6 silos, rejected b: 15 silos", false), 15);
    EXPECT_EQUAL(size_of("proven a: 3 silos, target b: 4 silos", false), 7);
    EXPECT_EQUAL(size_of("proven a: 6 silos, target b: 5 silos", true), 6);
}

static void actors_go_to_the_most_trusted_builds_that_can_carry_them(void)
{
    static const struct share_case CASES[] = {
        {"proven a: 9 silos, target b: 1 silo", .step_percent = 5, "a 95%, b 5%"},
        {"proven a: 9 silos, target b: 1 silo", .step_percent = 50, "a 80%, b 20%"},
        {"proven a: 9 silos, frozen b: 3 silos", .step_percent = 25, "a 75%, b 25%"},
        {"proven b: 8 silos, proven a: 2 silos", .step_percent = 0, "b 100%, a 0%"},
        {"proven b: 7 silos, proven a: 3 silos", .step_percent = 0, "b 70%, a 30%"},
        {"proven b: 4 silos, proven a: 2 silos, target c: 5 silos", .step_percent = 50, "b 50%, a 0%, c 50%"},
        {"proven a: 1 silo, untried b: 9 silos, target c: 1 silo", .step_percent = 5, "a 20%, b 75%, c 5%"},
        {"proven a: 1 silo, untried b: 1 silo, target c: 2 silos, rejected d: 6 silos", .step_percent = 5,
         "a 20%, b 20%, c 40%, d 20%"},
        {"proven a: 2 silos, frozen b: 4 silos, rejected c: 4 silos", .step_percent = 5, "a 40%, b 32.5%, c 27.5%"},
        {"proven a: 5 silos, rejected b: 5 silos", .step_percent = 0, "a 100%, b 0%"},
        {"proven a: 1 silo, rejected b: 9 silos", .step_percent = 0, "a 20%, b 80%"},
        /* The limit cannot be kept. */
        {"proven a: 1 silo, rejected b: 1 silo", .step_percent = 0, "a 50%, b 50%"},
        {"proven a: 1 silo, absolutely rejected b: 9 silos", .step_percent = 0, "a 100%, b 0%"},
        {"proven a: 1 silo, rejected b: 9 silos (barred)", .step_percent = 0, "a 100%, b 0%"},
        {"proven b: 1 silo, proven a: 9 silos (lacks states)", .step_percent = 0, "b 100%, a 0%"},
        {"proven a: 0 silos, absolutely rejected b: 9 silos", .step_percent = 0, "a 0%, b 100%"},
        {"proven b: 0 silos, proven a: 9 silos (lacks states)", .step_percent = 0, "b 100%, a 0%"},
    };

    FOR_EACH_ROW(i, CASES) {
        suite_label_row(CASES[i].lineup);
        EXPECT_TEXT(give(given_step(CASES[i].lineup, CASES[i].step_percent)), CASES[i].percents);
    }
}

static void a_policy_may_raise_the_limit_and_a_one_way_target_has_none(void)
{
    struct lineup *lineup = given_lineup("proven a: 1 silo, rejected b: 9 silos");
    lineup->max_load = 5;
    EXPECT_TEXT(give(lineup), "a 50%, b 50%");
    lineup = given_step("proven a: 9 silos, target b: 1 silo", 50);
    lineup->rollout.is_one_way = true;
    EXPECT_TEXT(give(lineup), "a 50%, b 50%");
}

static void a_target_whose_share_is_withheld_takes_only_the_overflow(void)
{
    static const struct share_case CASES[] = {
        {"proven a: 5 silos, frozen b: 5 silos", .percents = "a 100%, b 0%"},
        {"proven a: 2 silos, frozen b: 8 silos", .percents = "a 40%, b 60%"},
        {"proven a: 0 silos, frozen b: 8 silos", .percents = "a 0%, b 100%"},
    };

    FOR_EACH_ROW(i, CASES) {
        struct lineup *lineup = given_step(CASES[i].lineup, 0);
        lineup->rollout.is_withheld = true;
        EXPECT_TEXT(give(lineup), CASES[i].percents);
    }
}

static void suspect_silos_count_only_if_all_are_suspect(void)
{
    struct lineup *lineup = given_lineup("proven a: 5 silos, untried b: 5 silos");
    lineup->builds[0].silos.eligible = 0;
    EXPECT_TEXT(give(lineup), "a 0%, b 100%");
    lineup->builds[1].silos.eligible = 0;
    EXPECT_TEXT(give(lineup), "a 100%, b 0%");
}

static void at_most_two_versions_of_a_type_have_actors(void)
{
    static const struct {
        struct share_case shares;
        uint64_t second;
    } CASES[] = {
        {{"proven a: 9 silos, target c: 1 silo", .step_percent = 5, "a 95%, c 5%"}, .second = 'a'},
        {{"proven a: 1 silo, untried b: 9 silos, target c: 1 silo", .step_percent = 5, "a 0%, b 95%, c 5%"},
         .second = 'b'},
        {{"proven b: 1 silo, proven a: 8 silos, target c: 1 silo", .step_percent = 5, "b 0%, a 95%, c 5%"},
         .second = 'a'},
        {{"proven a: 3 silos, target c: 7 silos", .step_percent = 5, "a 60%, c 40%"}, .second = 'a'},
        {{"proven a: 1 silo, target c: 1 silo, rejected b: 8 silos", .step_percent = 5, "a 0%, c 20%, b 80%"},
         .second = 'b'},
        {{"proven a: 2 silos, target c: 3 silos, rejected b: 5 silos", .step_percent = 5, "a 40%, c 60%, b 0%"},
         .second = 'a'},
        {{"proven a: 1 silo, target c: 1 silo, absolutely rejected b: 8 silos", .step_percent = 5,
          "a 50%, c 50%, b 0%"},
         .second = 'a'},
        {{"proven a: 9 silos, rejected b: 1 silo", .step_percent = 0, "a 100%, b 0%"}, .second = 0},
        {{"proven b: 4 silos, proven a: 6 silos", .step_percent = 0, "b 40%, a 60%"}, .second = 'a'},
        {{"proven a: 1 silo, untried b: 1 silo, rejected c: 8 silos", .step_percent = 0, "a 20%, b 0%, c 80%"},
         .second = 'c'},
        /* The two that would get most cannot carry all actors. */
        {{"proven a: 1 silo, untried b: 3 silos, rejected c: 6 silos", .step_percent = 0, "a 20%, b 0%, c 80%"},
         .second = 'c'},
        {{"proven a: 1 silo, untried b: 2 silos, untried c: 2 silos, rejected d: 5 silos", .step_percent = 0,
          "a 20%, b 0%, c 0%, d 80%"},
         .second = 'd'},
        {{"proven a: 1 silo, untried b: 1 silo, rejected c: 3 silos", .step_percent = 0, "a 25%, b 0%, c 75%"},
         .second = 'c'},
    };

    FOR_EACH_ROW(i, CASES) {
        suite_label_row(CASES[i].shares.lineup);
        struct lineup *lineup = given_step(CASES[i].shares.lineup, CASES[i].shares.step_percent);
        const struct build *second = shares_give_to_two(lineup);
        EXPECT_TEXT(percents_of(lineup), CASES[i].shares.percents);
        EXPECT_EQUAL(second == NULL ? 0 : second->key, CASES[i].second);
    }
}

static void expect_ranks(struct lineup *lineup, const char *expected)
{
    struct shares_ranks ranks[LINEUP_BUILDS_MAX];
    char text[128];
    size_t len = 0;
    shares_give(lineup);
    shares_rank(lineup, ranks);
    for (uint32_t i = 0; i < lineup->count; i++) {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%c: %u ranks from %u", i == 0 ? "" : ", ",
                                (int)lineup->builds[i].key, ranks[i].count, ranks[i].first);
    }
    EXPECT_TEXT(text, expected);
}

static void the_last_target_has_the_first_ranks_and_the_current_build_the_last(void)
{
    struct lineup *lineup = given_step("proven a: 1 silo, untried b: 1 silo, target c: 8 silos", 100);
    expect_ranks(lineup, "a: 0 ranks from 0, b: 0 ranks from 0, c: 1024 ranks from 0");
    lineup_reject(lineup, 'c', false, GIVEN_LEFT_US + 1);
    expect_ranks(lineup, "a: 204 ranks from 820, b: 205 ranks from 615, c: 615 ranks from 0");
    expect_ranks(given_step("proven b: 4 silos, proven a: 4 silos, target c: 2 silos", 5),
                 "b: 486 ranks from 538, a: 486 ranks from 52, c: 52 ranks from 0");
}

static void a_build_that_cuts_off_callers_helps_only_if_it_has_more_silos(void)
{
    static const struct share_case CASES[] = {
        {"proven a: 2 silos, proven b: 2 silos", .percents = "a 100%, b 0%"},
        {"proven a: 5 silos, proven b: 6 silos", .percents = "a 100%, b 0%"},
        {"proven a: 2 silos, proven b: 8 silos", .percents = "a 40%, b 60%"},
        {"proven a: 0 silos, proven b: 1 silo", .percents = "a 0%, b 100%"},
    };

    FOR_EACH_ROW(i, CASES) {
        struct lineup *lineup = given_lineup(CASES[i].lineup);
        lineup->builds[1].cuts_off_callers = true;
        EXPECT_TEXT(give(lineup), CASES[i].percents);
    }
}

static void the_status_knows_how_many_proven_silos_are_missing(void)
{
    struct lineup *lineup = given_step("proven a: 1 silo, untried b: 2 silos, target c: 7 silos", 5);
    shares_give(lineup);
    EXPECT_EQUAL(shares_unproven(lineup), 7500);
    EXPECT_EQUAL(shares_silos_missing(lineup), 4);
    EXPECT_NEAR(shares_load(lineup, lineup_find_current(lineup)), 2, 1e-9);
    shares_give(given_step("proven a: 5 silos, untried b: 2 silos, target c: 3 silos", 5));
    EXPECT_EQUAL(shares_unproven(lineup), 0);
    EXPECT_EQUAL(shares_silos_missing(lineup), 0);
}

SUITE_MAIN("rules/shares", SUITE_CASE(size_changes_only_to_stay_within_its_bounds),
           SUITE_CASE(actors_go_to_the_most_trusted_builds_that_can_carry_them),
           SUITE_CASE(a_policy_may_raise_the_limit_and_a_one_way_target_has_none),
           SUITE_CASE(a_target_whose_share_is_withheld_takes_only_the_overflow),
           SUITE_CASE(suspect_silos_count_only_if_all_are_suspect),
           SUITE_CASE(at_most_two_versions_of_a_type_have_actors),
           SUITE_CASE(the_last_target_has_the_first_ranks_and_the_current_build_the_last),
           SUITE_CASE(a_build_that_cuts_off_callers_helps_only_if_it_has_more_silos),
           SUITE_CASE(the_status_knows_how_many_proven_silos_are_missing))
