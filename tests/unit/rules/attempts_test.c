#include "rules/attempts.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static const struct attempts_call SAFE = {.is_safe = true, .can_resend = true};
static const struct attempts_call UNSAFE = {.can_resend = true};
static const struct attempts_pick NOTHING = {0};

/* The calls of one service, with a virtual clock. */
struct caller {
    struct attempts_history history;
    struct attempts call;
    int64_t now_ms;
    uint32_t pause_ms;
};

static void begin(struct caller *caller, uint32_t timeout_ms)
{
    caller->call = attempts_begin(&caller->history, timeout_ms, caller->now_ms);
}

/* A pause passes at once. */
static enum attempts_step step(struct caller *caller, struct attempts_pick pick)
{
    const enum attempts_step next =
        attempts_decide(&caller->call, &caller->history, pick, caller->now_ms, &caller->pause_ms);
    if (next == ATTEMPTS_PAUSE) {
        caller->now_ms += caller->pause_ms;
    }
    return next;
}

static struct attempts_pick silo(uint64_t incarnation)
{
    return (struct attempts_pick){.incarnation = incarnation};
}

static bool goes_on(struct caller *caller, struct attempts_call call, enum attempt_outcome outcome)
{
    return attempts_record(&caller->call, &caller->history, call, outcome) == NULL;
}

/* Returns how long a call pauses if it always gets this pick. */
static int64_t pauses_ms(struct caller *caller, uint32_t timeout_ms, struct attempts_pick pick)
{
    begin(caller, timeout_ms);
    while (step(caller, pick) == ATTEMPTS_PAUSE) {}
    return caller->now_ms - caller->call.began_ms;
}

/* Returns how many attempts a safe call makes if each one is lost. */
static unsigned lost_attempts(struct caller *caller)
{
    unsigned count = 0;
    begin(caller, 0);
    do {
        count++;
        EXPECT_EQUAL(step(caller, silo(count)), ATTEMPTS_CALL);
    } while (goes_on(caller, SAFE, ATTEMPT_LOST));
    return count;
}

static void only_reads_and_calls_with_a_key_are_safe(void)
{
    static const struct {
        const char *method;
        bool is_safe;
    } rows[] = {{"GET", true},     {"HEAD", true},   {"OPTIONS", true}, {"POST", false}, {"PUT", false},
                {"DELETE", false}, {"PATCH", false}, {"GETS", false},   {"", false}};

    FOR_EACH_ROW(i, rows) {
        EXPECT_EQUAL(attempts_is_safe(qvt_slice_text(rows[i].method), false), rows[i].is_safe);
        CU_ASSERT(attempts_is_safe(qvt_slice_text(rows[i].method), true));
    }
}

static void call_goes_on_only_if_it_has_not_begun_or_is_safe(void)
{
    static const struct {
        enum attempt_outcome outcome;
        bool if_safe, if_unsafe;
        uint64_t silent;
    } rows[] = {{ATTEMPT_UNREACHED, true, true, 7},
                {ATTEMPT_REFUSED, true, true, 0},
                {ATTEMPT_LOST, true, false, 7},
                {ATTEMPT_TIMED_OUT, false, false, 7}};

    FOR_EACH_ROW(i, rows) {
        struct caller caller = {.now_ms = 0};
        begin(&caller, 0);
        EXPECT_EQUAL(step(&caller, silo(7)), ATTEMPTS_CALL);

        EXPECT_EQUAL(attempts_find_silent(&caller.call, rows[i].outcome), rows[i].silent);
        EXPECT_EQUAL(goes_on(&caller, SAFE, rows[i].outcome), rows[i].if_safe);
        EXPECT_EQUAL(goes_on(&caller, UNSAFE, rows[i].outcome), rows[i].if_unsafe);
        CU_ASSERT_FALSE(goes_on(&caller, (struct attempts_call){.is_safe = true}, rows[i].outcome));
    }
}

static void repeats_have_a_limit_and_a_shared_budget(void)
{
    struct caller caller = {.now_ms = 0};
    EXPECT_EQUAL(lost_attempts(&caller), 4);

    unsigned repeats = 3;
    for (unsigned call = 0; call < 100; call++) {
        repeats += lost_attempts(&caller) - 1;
    }
    EXPECT_EQUAL(repeats, 10 + 100 / 5);
}

static void good_calls_save_no_more_than_ten_repeats(void)
{
    struct caller caller = {.now_ms = 0};
    for (unsigned call = 0; call < 1000; call++) {
        begin(&caller, 0);
    }

    unsigned repeats = 0;
    for (unsigned call = 0; call < 5; call++) {
        repeats += lost_attempts(&caller) - 1;
    }
    EXPECT_EQUAL(repeats, 10);
}

static void pauses_double_and_end_before_the_timeout(void)
{
    static const uint32_t expected[] = {10, 20, 40, 80, 160, 320, 640, 530};
    struct caller caller = {.now_ms = 0};
    begin(&caller, 2000);

    FOR_EACH_ROW(i, expected) {
        EXPECT_EQUAL(step(&caller, NOTHING), ATTEMPTS_PAUSE);
        EXPECT_EQUAL(caller.pause_ms, expected[i]);
    }
    EXPECT_EQUAL(step(&caller, NOTHING), ATTEMPTS_GIVE_UP);
}

static void only_the_first_call_of_an_outage_pauses(void)
{
    struct caller caller = {.now_ms = 0};
    EXPECT_EQUAL(pauses_ms(&caller, 30000, NOTHING), 4500);

    for (unsigned call = 0; call < 3; call++) {
        caller.now_ms += 4999;
        EXPECT_EQUAL(pauses_ms(&caller, 0, NOTHING), 0);
    }
    EXPECT_EQUAL(pauses_ms(&caller, 0, (struct attempts_pick){.has_home = true}), 4500);

    caller.now_ms += 5000;
    EXPECT_EQUAL(pauses_ms(&caller, 0, NOTHING), 4500);
}

static void call_with_a_short_timeout_takes_no_patience_from_others(void)
{
    struct caller caller = {.now_ms = 0};
    EXPECT_EQUAL(pauses_ms(&caller, 100, NOTHING), 90);
    EXPECT_EQUAL(pauses_ms(&caller, 0, NOTHING), 4500 - 90);
}

static void one_slow_attempt_begins_no_outage(void)
{
    struct caller caller = {.now_ms = 0};
    begin(&caller, 0);
    EXPECT_EQUAL(step(&caller, silo(1)), ATTEMPTS_CALL);
    caller.now_ms += 20000;
    EXPECT_EQUAL(step(&caller, NOTHING), ATTEMPTS_GIVE_UP);

    EXPECT_EQUAL(pauses_ms(&caller, 0, NOTHING), 4500);
}

static void only_the_first_round_outlasts_the_patience(void)
{
    struct caller first = {.now_ms = 0}, later = {.now_ms = 0};
    begin(&first, 0);
    begin(&later, 0);
    EXPECT_EQUAL(step(&later, NOTHING), ATTEMPTS_PAUSE);

    for (uint64_t i = 1; i <= ATTEMPTS_TRIED_MAX; i++) {
        EXPECT_EQUAL(step(&first, silo(i)), ATTEMPTS_CALL);
        EXPECT_EQUAL(step(&later, silo(i)), i <= 5 ? ATTEMPTS_CALL : ATTEMPTS_GIVE_UP);
        first.now_ms += 1000;
        later.now_ms += 1000;
    }
    EXPECT_EQUAL(step(&first, silo(99)), ATTEMPTS_GIVE_UP);
}

static void call_waits_a_second_for_a_move(void)
{
    const struct attempts_pick moving = {.incarnation = 7, .has_home = true, .is_moving = true};
    struct caller caller = {.now_ms = 0};
    EXPECT_EQUAL(pauses_ms(&caller, 0, moving), 1000);
    EXPECT_EQUAL(caller.call.tried[0], 7);
    EXPECT_EQUAL(pauses_ms(&caller, 200, moving), 180);
}

static void silo_that_keeps_refusing_is_silent(void)
{
    struct caller caller = {.now_ms = 0};
    begin(&caller, 0);
    EXPECT_EQUAL(step(&caller, silo(7)), ATTEMPTS_CALL);

    while (attempts_find_silent(&caller.call, ATTEMPT_REFUSED) == 0) {
        EXPECT_EQUAL_FATAL(step(&caller, NOTHING), ATTEMPTS_PAUSE);
        EXPECT_EQUAL_FATAL(step(&caller, silo(7)), ATTEMPTS_CALL);
    }
    EXPECT_EQUAL(caller.now_ms, 1270);
}

SUITE_MAIN("rules/attempts", SUITE_CASE(only_reads_and_calls_with_a_key_are_safe),
           SUITE_CASE(call_goes_on_only_if_it_has_not_begun_or_is_safe),
           SUITE_CASE(repeats_have_a_limit_and_a_shared_budget), SUITE_CASE(good_calls_save_no_more_than_ten_repeats),
           SUITE_CASE(pauses_double_and_end_before_the_timeout), SUITE_CASE(only_the_first_call_of_an_outage_pauses),
           SUITE_CASE(call_with_a_short_timeout_takes_no_patience_from_others),
           SUITE_CASE(one_slow_attempt_begins_no_outage), SUITE_CASE(only_the_first_round_outlasts_the_patience),
           SUITE_CASE(call_waits_a_second_for_a_move), SUITE_CASE(silo_that_keeps_refusing_is_silent))
