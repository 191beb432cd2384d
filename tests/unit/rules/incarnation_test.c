/* Which incarnation a registration gets, what becomes of the silo, and who may speak for it. */
#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "rules/incarnation.h"

#define NOW_US INT64_C(1000000)
#define HOUR_US INT64_C(3600000000)
#define NEW 1000000u /* the clock is ahead of all that was given */

static const qvt_slice ours = {(const uint8_t *)"one", 3};
static const qvt_slice theirs = {(const uint8_t *)"two", 3};
static const qvt_slice nobody = {NULL, 0};

/* The silo that the cases meet: incarnation 50 of the instance `ours`. */
static struct incarnation known(enum proto_silo_status status)
{
    return (struct incarnation){
        .instance_id = ours,
        .number = 50,
        .registered_at_us = 7,
        .status = status,
        .scheduling = SCHEDULING_SCHEDULABLE,
        .unhealthy = true,
    };
}

static struct incarnation_request claim_of(qvt_slice instance_id, uint64_t held)
{
    return (struct incarnation_request){
        .silo_id = qvt_slice_text("a"),
        .instance_id = instance_id,
        .held = held,
        .held_store_id = "",
        .store_id = "here",
        .last_number = 60,
        .now_us = NOW_US,
    };
}

static void a_known_silo_gets_its_incarnation_by_the_first_rule_that_fits(void)
{
    const struct {
        enum proto_silo_status status;
        qvt_slice instance_id;
        uint64_t held;
        bool held_by_another;
        uint64_t expected; /* 0: SUPERSEDED */
    } rows[] = {
        {SILO_STATUS_ACTIVE, theirs, 51, false, 51}, /* held a newer one */
        {SILO_STATUS_ACTIVE, theirs, 51, true, NEW}, /* that is another silo's */
        {SILO_STATUS_ACTIVE, ours, 0, false, 50},    /* the same process */
        {SILO_STATUS_ACTIVE, ours, 50, false, 50},   /* and with its lease */
        {SILO_STATUS_ACTIVE, nobody, 0, false, 50},  /* does not say who it is */
        {SILO_STATUS_DEAD, ours, 50, false, NEW},    /* an end is final */
        {SILO_STATUS_DEAD, nobody, 0, false, NEW},   /* likewise */
        {SILO_STATUS_ACTIVE, theirs, 0, false, NEW}, /* takes the silo over */
        {SILO_STATUS_ACTIVE, theirs, 50, false, 0},  /* another has taken it over */
        {SILO_STATUS_DEAD, theirs, 49, false, 0},    /* likewise */
    };

    FOR_EACH_ROW(i, rows) {
        qvt_error error;
        struct incarnation got;
        const struct incarnation before = known(rows[i].status);
        struct incarnation_request claim = claim_of(rows[i].instance_id, rows[i].held);
        claim.held_by_another = rows[i].held_by_another;

        if (rows[i].expected == 0) {
            EXPECT_EQUAL(incarnation_decide(&got, &claim, before, &error), QVT_ABORTED);
            EXPECT_TEXT(error.reason, "SUPERSEDED");
        } else {
            EXPECT_EQUAL(incarnation_decide(&got, &claim, before, &error), QVT_OK);
            EXPECT_EQUAL(got.number, rows[i].expected);
            EXPECT_EQUAL(got.registered_at_us, rows[i].expected == 50 ? 7 : NOW_US);
            EXPECT_EQUAL(got.unhealthy, rows[i].expected == 50);
        }
    }
}

static uint64_t number_of_unknown(const struct incarnation_request *claim)
{
    struct incarnation got = {.number = 0};
    EXPECT_EQUAL(incarnation_decide(&got, claim, (struct incarnation){.number = 0}, NULL), QVT_OK);
    return got.number;
}

static void an_unknown_silo_keeps_only_an_incarnation_from_another_history(void)
{
    struct incarnation_request claim = claim_of(ours, 40);
    EXPECT_EQUAL(number_of_unknown(&claim), NEW);
    claim.held_store_id = "here";
    EXPECT_EQUAL(number_of_unknown(&claim), NEW);
    claim.held_store_id = "elsewhere";
    EXPECT_EQUAL(number_of_unknown(&claim), 40);
    claim.held_by_another = true;
    EXPECT_EQUAL(number_of_unknown(&claim), NEW);
}

static void a_new_number_is_above_all_given_ones_and_not_behind_the_clock(void)
{
    struct incarnation_request claim = claim_of(ours, 0);
    claim.last_number = NEW - 1;
    EXPECT_EQUAL(number_of_unknown(&claim), NEW);
    claim.last_number = NEW;
    EXPECT_EQUAL(number_of_unknown(&claim), NEW + 1);
}

static void a_held_number_may_be_an_hour_ahead_of_the_clock(void)
{
    qvt_error error;
    struct incarnation got;
    struct incarnation_request claim = claim_of(ours, (uint64_t)(NOW_US + HOUR_US));
    const struct incarnation before = known(SILO_STATUS_ACTIVE);
    EXPECT_EQUAL(incarnation_decide(&got, &claim, before, &error), QVT_OK);
    claim.held++;
    EXPECT_EQUAL(incarnation_decide(&got, &claim, before, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "held.incarnation");
}

/* The tracker gave the number before its clock was set back by two hours. */
static void a_silo_registers_again_after_the_clock_was_set_back(void)
{
    struct incarnation got = {.number = 0};
    struct incarnation before = known(SILO_STATUS_DEAD);
    before.number = (uint64_t)(NOW_US + 2 * HOUR_US);
    struct incarnation_request claim = claim_of(ours, before.number);
    claim.last_number = before.number;
    EXPECT_EQUAL(incarnation_decide(&got, &claim, before, NULL), QVT_OK);
    EXPECT_EQUAL(got.number, before.number + 1);
}

static void a_status_only_moves_forward(void)
{
    struct incarnation got;
    struct incarnation before = known(SILO_STATUS_SHUTTING_DOWN);
    struct incarnation_request claim = claim_of(ours, 0);
    EXPECT_EQUAL(incarnation_decide(&got, &claim, before, NULL), QVT_OK);
    EXPECT_EQUAL(got.status, SILO_STATUS_SHUTTING_DOWN);

    before.status = SILO_STATUS_JOINING;
    EXPECT_EQUAL(incarnation_decide(&got, &claim, before, NULL), QVT_OK);
    EXPECT_EQUAL(got.status, SILO_STATUS_ACTIVE);

    claim.status = SILO_STATUS_JOINING;
    EXPECT_EQUAL(incarnation_decide(&got, &claim, before, NULL), QVT_OK);
    EXPECT_EQUAL(got.status, SILO_STATUS_JOINING);
}

static void scheduling_set_by_operators_survives_a_drain(void)
{
    struct incarnation drained;
    struct incarnation next;
    struct incarnation before = known(SILO_STATUS_ACTIVE);
    struct incarnation_request claim = claim_of(ours, 0);
    before.scheduling = before.operator_scheduling = SCHEDULING_CORDONED;
    claim.scheduling = SCHEDULING_DRAINING;
    EXPECT_EQUAL(incarnation_decide(&drained, &claim, before, NULL), QVT_OK);
    EXPECT_EQUAL(drained.scheduling, SCHEDULING_DRAINING);
    EXPECT_EQUAL(drained.operator_scheduling, SCHEDULING_CORDONED);

    claim.instance_id = theirs;
    EXPECT_EQUAL(incarnation_decide(&next, &claim, drained, NULL), QVT_OK);
    EXPECT_EQUAL(next.scheduling, SCHEDULING_CORDONED);
    EXPECT_EQUAL(next.operator_scheduling, SCHEDULING_CORDONED);

    drained.operator_scheduling = SCHEDULING_UNSPECIFIED;
    EXPECT_EQUAL(incarnation_decide(&next, &claim, drained, NULL), QVT_OK);
    EXPECT_EQUAL(next.scheduling, SCHEDULING_SCHEDULABLE);
}

static void only_the_first_registration_of_a_silo_may_stage_it(void)
{
    struct incarnation got;
    struct incarnation_request claim = claim_of(theirs, 0);
    const struct incarnation before = known(SILO_STATUS_ACTIVE);
    claim.scheduling = SCHEDULING_STAGED;
    EXPECT_EQUAL(incarnation_decide(&got, &claim, (struct incarnation){.number = 0}, NULL), QVT_OK);
    EXPECT_EQUAL(got.scheduling, SCHEDULING_STAGED);
    EXPECT_EQUAL(incarnation_decide(&got, &claim, before, NULL), QVT_OK);
    EXPECT_EQUAL(got.scheduling, SCHEDULING_SCHEDULABLE);
}

static void only_the_current_incarnation_speaks_for_a_silo(void)
{
    const struct {
        enum proto_silo_status status;
        uint64_t number;
        bool alive;
        const char *reason; /* NULL: it may */
    } rows[] = {
        {SILO_STATUS_ACTIVE, 0, true, NULL},           {SILO_STATUS_ACTIVE, 50, true, NULL},
        {SILO_STATUS_ACTIVE, 49, true, "SUPERSEDED"},  {SILO_STATUS_ACTIVE, 51, true, "LEASE_EXPIRED"},
        {SILO_STATUS_DEAD, 50, true, "LEASE_EXPIRED"}, {SILO_STATUS_DEAD, 50, false, NULL},
    };
    qvt_error error;

    FOR_EACH_ROW(i, rows) {
        const struct incarnation current = known(rows[i].status);
        qvt_status status = incarnation_check(current, qvt_slice_text("a"), rows[i].number, rows[i].alive, &error);
        EXPECT_EQUAL(status == QVT_OK, rows[i].reason == NULL);
        CU_ASSERT(rows[i].reason == NULL || strcmp(error.reason, rows[i].reason) == 0);
    }

    EXPECT_EQUAL(incarnation_check((struct incarnation){.number = 0}, qvt_slice_text("b"), 0, false, &error),
                 QVT_NOT_FOUND);
    EXPECT_TEXT(error.reason, "SILO_NOT_FOUND");
}

static void an_update_never_moves_a_status_back(void)
{
    qvt_error error;
    const struct incarnation current = known(SILO_STATUS_ACTIVE);
    const qvt_slice silo_id = qvt_slice_text("a");
    EXPECT_EQUAL(incarnation_check_status(current, silo_id, SILO_STATUS_ACTIVE, &error), QVT_OK);
    EXPECT_EQUAL(incarnation_check_status(current, silo_id, SILO_STATUS_DEAD, &error), QVT_OK);
    EXPECT_EQUAL(incarnation_check_status(current, silo_id, SILO_STATUS_JOINING, &error), QVT_FAILED_PRECONDITION);
    EXPECT_TEXT(error.reason, "STATUS_BACKWARD");
    EXPECT_TEXT(error.message, "silo \"a\" is ACTIVE and cannot become JOINING: a status only moves forward");
}

SUITE_MAIN("rules/incarnation", SUITE_CASE(a_known_silo_gets_its_incarnation_by_the_first_rule_that_fits),
           SUITE_CASE(an_unknown_silo_keeps_only_an_incarnation_from_another_history),
           SUITE_CASE(a_new_number_is_above_all_given_ones_and_not_behind_the_clock),
           SUITE_CASE(a_held_number_may_be_an_hour_ahead_of_the_clock),
           SUITE_CASE(a_silo_registers_again_after_the_clock_was_set_back), SUITE_CASE(a_status_only_moves_forward),
           SUITE_CASE(scheduling_set_by_operators_survives_a_drain),
           SUITE_CASE(only_the_first_registration_of_a_silo_may_stage_it),
           SUITE_CASE(only_the_current_incarnation_speaks_for_a_silo), SUITE_CASE(an_update_never_moves_a_status_back))
