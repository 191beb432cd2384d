/* How drains go from phase to phase. */
#include "rules/drains/drain.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void a_tenth_of_the_silos_may_drain_at_once_and_one_always(void)
{
    static const uint32_t TABLE[][2] = {{0, 1}, {3, 1}, {10, 1}, {19, 1}, {20, 2}, {99, 9}, {4000000000u, 400000000u}};
    FOR_EACH_ROW(i, TABLE) {
        EXPECT_EQUAL(drain_most_at_once(TABLE[i][0]), TABLE[i][1]);
    }
}

static void expect(struct drain_facts facts, enum proto_drain_phase next)
{
    EXPECT_TEXT(drain_phase_name(drain_next(&facts)), drain_phase_name(next));
}

static struct drain_facts in_phase(enum proto_drain_phase phase)
{
    return (struct drain_facts){.phase = phase, .lives = true, .is_draining = true};
}

static void each_phase_follows_from_its_own_fact(void)
{
    struct drain_facts facts = in_phase(DRAIN_PHASE_ANNOUNCED);
    expect(facts, DRAIN_PHASE_ANNOUNCED);
    facts.is_told = true;
    expect(facts, DRAIN_PHASE_ANNOUNCED);
    facts.is_unreachable = true;
    expect(facts, DRAIN_PHASE_UNREACHABLE);
    facts.phase = DRAIN_PHASE_UNREACHABLE;
    expect(facts, DRAIN_PHASE_EMPTYING);
    facts.phase = DRAIN_PHASE_EMPTYING;
    expect(facts, DRAIN_PHASE_EMPTYING);
    facts.is_empty = true;
    expect(facts, DRAIN_PHASE_EMPTY);
}

/* Callers may still bring it new actors. */
static void a_silo_that_callers_can_reach_does_not_count_as_empty(void)
{
    struct drain_facts facts = in_phase(DRAIN_PHASE_ANNOUNCED);
    facts.is_empty = true;
    expect(facts, DRAIN_PHASE_ANNOUNCED);
    facts.phase = DRAIN_PHASE_UNREACHABLE;
    expect(facts, DRAIN_PHASE_EMPTY);
}

static void the_reasons_to_end_a_drain_take_precedence_over_its_phases(void)
{
    struct drain_facts facts = in_phase(DRAIN_PHASE_EMPTYING);
    facts.is_late = true;
    expect(facts, DRAIN_PHASE_TIMED_OUT);
    facts.is_empty = true;
    expect(facts, DRAIN_PHASE_EMPTY);
    facts.is_draining = false;
    expect(facts, DRAIN_PHASE_CANCELLED);
    facts.lives = false;
    expect(facts, DRAIN_PHASE_LOST);
}

SUITE_MAIN("rules/drain", SUITE_CASE(a_tenth_of_the_silos_may_drain_at_once_and_one_always),
           SUITE_CASE(each_phase_follows_from_its_own_fact),
           SUITE_CASE(a_silo_that_callers_can_reach_does_not_count_as_empty),
           SUITE_CASE(the_reasons_to_end_a_drain_take_precedence_over_its_phases))
