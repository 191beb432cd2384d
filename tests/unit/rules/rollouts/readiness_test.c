/* Which silos are ready. */
#include "rules/rollouts/readiness.h"

#include <CUnit/CUnit.h>

#include "rules/rollouts/shares.h"
#include "tests/support/suite.h"
#include "tests/unit/rules/rollouts/lineups.h"

/* Judges a silo of build x. */
static enum readiness judge_silo(struct lineup *lineup, bool was_ready, uint32_t places)
{
    shares_give(lineup);
    return readiness_judge(lineup, lineup_find(lineup, 'x'),
                           (struct readiness_input){.was_ready = was_ready, .places = places});
}

static void readiness_follows_the_standing_of_the_build(void)
{
    static const struct {
        const char *lineup;
        enum readiness of_new_silo, if_it_was_ready;
    } CASES[] = {
        {"proven a: 9 silos, proven x: 1 silo (lacks states)", READINESS_LACKS_STATES, READINESS_LACKS_STATES},
        {"proven a: 9 silos, proven x: 1 silo", READINESS_READY, READINESS_READY},
        {"proven a: 9 silos, target x: 1 silo", READINESS_NO_PLACE, READINESS_READY},
        {"proven a: 9 silos, untried x: 1 silo", READINESS_UNTRIED, READINESS_READY},
        {"proven a: 1 silo, untried x: 8 silos, target b: 1 silo", READINESS_UNTRIED, READINESS_UNTRIED},
        {"proven a: 1 silo, rejected x: 9 silos", READINESS_REJECTED, READINESS_REJECTED},
        /* No proven build has a silo. */
        {"proven a: 0 silos, target x: 9 silos", READINESS_READY, READINESS_READY},
        {"proven a: 0 silos, untried x: 9 silos, target b: 1 silo", READINESS_READY, READINESS_READY},
        {"proven a: 0 silos, rejected x: 9 silos", READINESS_REJECTED, READINESS_READY},
        {"proven a: 0 silos, untried b: 9 silos, rejected x: 1 silo", READINESS_REJECTED, READINESS_REJECTED},
        /* The proven silos get no actors and are not ready, so they are no help. */
        {"proven a: 1 silo (lacks states), target x: 9 silos", READINESS_READY, READINESS_READY},
    };

    FOR_EACH_ROW(i, CASES) {
        suite_label_row(CASES[i].lineup);
        EXPECT_EQUAL(judge_silo(given_lineup(CASES[i].lineup), false, 0), CASES[i].of_new_silo);
        EXPECT_EQUAL(judge_silo(given_lineup(CASES[i].lineup), true, 0), CASES[i].if_it_was_ready);
    }
}

static void after_a_loss_of_data_only_proven_and_ready_silos_are_ready(void)
{
    static const struct {
        const char *lineup;
        bool keeps_current;
        enum readiness of_new_silo;
    } CASES[] = {
        {"proven a: 0 silos, target x: 9 silos", false, READINESS_NO_PLACE},
        {"proven a: 0 silos, target x: 9 silos", true, READINESS_KEEPS_CURRENT},
        {"proven a: 0 silos, untried x: 9 silos", false, READINESS_UNTRIED},
        {"proven a: 0 silos, proven x: 9 silos", false, READINESS_READY},
    };

    FOR_EACH_ROW(i, CASES) {
        struct lineup *lineup = given_lineup(CASES[i].lineup);
        lineup->keeps_current = CASES[i].keeps_current;
        shares_give(lineup);

        struct readiness_input input = {.may_lack_silos = true};
        EXPECT_EQUAL(readiness_judge(lineup, lineup_find(lineup, 'x'), input), CASES[i].of_new_silo);
        input.was_ready = true;
        EXPECT_EQUAL(readiness_judge(lineup, lineup_find(lineup, 'x'), input), READINESS_READY);
    }
}

static void the_target_has_one_place_less_than_it_needs_silos(void)
{
    struct lineup *lineup = given_lineup("proven a: 8 silos, target x: 3 silos");
    lineup_find(lineup, 'x')->silos.ready = 2;
    EXPECT_EQUAL(judge_silo(lineup, false, readiness_places(3, 2, false)), READINESS_NO_PLACE);
    EXPECT_EQUAL(judge_silo(lineup, false, readiness_places(4, 2, false)), READINESS_READY);
    lineup->keeps_current = true;
    EXPECT_EQUAL(judge_silo(lineup, false, readiness_places(4, 2, false)), READINESS_KEEPS_CURRENT);
    EXPECT_EQUAL(readiness_places(0, 0, false), 0);
}

static void in_a_pause_only_successors_get_a_place(void)
{
    struct lineup *lineup = given_lineup("proven a: 8 silos, target x: 3 silos");
    lineup_find(lineup, 'x')->silos.ready = 2;
    EXPECT_EQUAL(judge_silo(lineup, false, readiness_places(5, 2, true)), READINESS_NO_PLACE);
    EXPECT_EQUAL(judge_silo(lineup, false, readiness_places(5, 3, true)), READINESS_READY);
}

static void a_stuck_rollout_makes_untried_silos_ready_again(void)
{
    struct lineup *lineup = given_lineup("proven a: 5 silos, untried x: 4 silos, target b: 1 silo");
    lineup->rollout.lacked_us = GIVEN_GONE_US;
    EXPECT_EQUAL(judge_silo(lineup, true, 0), READINESS_READY);
    EXPECT_EQUAL(judge_silo(lineup, false, 0), READINESS_UNTRIED);
}

static void callers_of_a_label_keep_no_more_silos_than_had_it(void)
{
    static const struct {
        struct readiness_need need;
        uint32_t kept;
    } CASES[] = {
        {{.basis_points = 0}, 0},
        {{.basis_points = 10000}, 10},
        {{.basis_points = 10000, .labeled_silos = 3}, 3},
        {{.basis_points = 10000, .labeled_silos = 15}, 10},
        {{.basis_points = 1000, .labeled_silos = 3}, 1},
        {{.basis_points = 10000, .labeled_silos = 3, .other_basis_points = 2000}, 5},
    };

    FOR_EACH_ROW(i, CASES) {
        EXPECT_EQUAL(readiness_kept_silos(20, CASES[i].need), CASES[i].kept);
    }
}

SUITE_MAIN("rules/readiness", SUITE_CASE(callers_of_a_label_keep_no_more_silos_than_had_it),
           SUITE_CASE(readiness_follows_the_standing_of_the_build),
           SUITE_CASE(after_a_loss_of_data_only_proven_and_ready_silos_are_ready),
           SUITE_CASE(the_target_has_one_place_less_than_it_needs_silos),
           SUITE_CASE(in_a_pause_only_successors_get_a_place),
           SUITE_CASE(a_stuck_rollout_makes_untried_silos_ready_again))
