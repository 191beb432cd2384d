/* Plays releases of a site with pins. A newcomer loads a page, logs in, and then clicks every 5 s for about 5 minutes. */
#include "rules/guard/verdict.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define REPORT_US INT64_C(5000000)

enum { RELEASES = 40, NEWCOMERS = 10, STEP_REPORTS = 24, CLICK_BUCKET = 3, LOGIN_BUCKET = 9 };

struct build {
    double login_failures, click_failures;
    unsigned doublings; /* of all latencies */
};

static const struct build GOOD = {.login_failures = 0.1, .click_failures = 0.001};
static const uint32_t STEPS[] = {500, 2500, 5000, 10000};

enum { FIRST_STEP = 0, LAST_STEP = 3 };

struct site {
    struct build builds[SIDE_COUNT];
    unsigned users[SIDE_COUNT];
    uint64_t random;
    int64_t now_us;
    struct comparison_past past;
    struct comparison_sides carried;
    struct verdict_memory memory;
    bool was_held;
};

static bool happens(struct site *site, double chance)
{
    site->random = site->random * UINT64_C(6364136223846793005) + 1;
    return (double)(site->random >> 40) < chance * (1 << 24);
}

static struct comparison_calls serve(struct site *site, enum side side, unsigned newcomers)
{
    const struct build *build = &site->builds[side];
    const unsigned pinned = site->users[side] + newcomers;
    struct comparison_calls calls = {.pinned = pinned, .pinned_timed = pinned};
    site->users[side] = pinned;

    for (unsigned i = 0; i < pinned + newcomers; i++) {
        const bool is_login = i < newcomers;
        calls.failed += happens(site, is_login ? build->login_failures : build->click_failures);
        calls.buckets[(is_login ? LOGIN_BUCKET : CLICK_BUCKET) + build->doublings + happens(site, 0.2)]++;
        site->users[side] -= i < pinned && happens(site, 1.0 / 60);
    }

    calls.ok = pinned + newcomers - calls.failed;
    return calls;
}

/* Whether a finding stops the step. */
static bool play_step(struct site *site, uint32_t basis_points)
{
    const struct verdict_cold cold = {verdict_cold_us(STEP_REPORTS * REPORT_US), site->now_us};
    struct verdict_counts counts = {.interval_us = 0};
    struct verdict_input input = {.counts = &counts,
                                  .past = &site->past,
                                  .types = 1,
                                  .cold_us = cold.time_us,
                                  .has_silos = true,
                                  .basis_points = basis_points};
    int64_t suspected_us = INT64_MAX;

    verdict_begin_step(&site->memory, &site->carried, site->now_us);
    for (int round = 0; round < STEP_REPORTS || suspected_us != INT64_MAX; round++) {
        unsigned newcomers[SIDE_COUNT] = {0, 0};
        for (int i = 0; i < NEWCOMERS; i++) {
            const double target_share = input.asks_control ? 0.5 : basis_points / 10000.0;
            newcomers[side_from_is_target(happens(site, target_share))]++;
        }

        for (enum side side = SIDE_CURRENT; side < SIDE_COUNT; side++) {
            const struct verdict_report report = {.calls = serve(site, side, newcomers[side]),
                                                  .side = side,
                                                  .began_us = site->now_us,
                                                  .ended_us = site->now_us + REPORT_US,
                                                  .interval_us = REPORT_US,
                                                  .has_pins = true};
            verdict_count(&counts, &report, cold, suspected_us);
        }

        input.now_us = site->now_us += REPORT_US;
        const struct verdict verdict = verdict_make(&site->memory, &input);
        site->was_held |= verdict.is_silent || verdict.is_harmed || verdict.move != SUSPICION_UNCHANGED;

        if (verdict.move == SUSPICION_CONFIRMED) {
            return true;
        }
        if (verdict.move == SUSPICION_CLEARED) {
            verdict_clear_suspicion(&site->memory, &counts);
            counts.doubted = counts.fresh = (struct comparison_sides){.target = {.ok = 0}};
            input.suspicion.verdict = COMPARISON_NO_FINDING;
            input.asks_control = false;
            suspected_us = INT64_MAX;
        }
        if (verdict.move == SUSPICION_RAISED) {
            input.suspicion = verdict.reason;
            input.asks_control = basis_points == 10000;
            suspected_us = site->now_us;
            verdict_begin_suspicion(&site->memory, suspected_us);
        }
    }

    verdict_add_step(&site->past, &site->carried, &counts.step);
    return false;
}

struct outcome {
    int held, stopped;
};

/* Plays releases that begin with this one of the STEPS. */
static struct outcome play_releases(struct build target, size_t first_step)
{
    const uint64_t seed = suite_seed();
    struct outcome outcome = {0, 0};

    for (uint64_t release = 0; release < RELEASES; release++) {
        struct site site = {.builds = {[SIDE_CURRENT] = GOOD, [SIDE_TARGET] = target},
                            .users = {[SIDE_CURRENT] = 60 * NEWCOMERS},
                            .random = seed * RELEASES + release};
        for (int round = 0; round < 120; round++) {
            const struct comparison_calls calls = serve(&site, SIDE_CURRENT, NEWCOMERS);
            comparison_join(&site.past.baseline, &calls);
        }
        site.users[SIDE_CURRENT] = 0; /* earlier users are left out */

        bool is_stopped = false;
        for (size_t step = first_step; step <= LAST_STEP && !is_stopped; step++) {
            is_stopped = play_step(&site, STEPS[step]);
        }
        outcome.held += site.was_held;
        outcome.stopped += is_stopped;
    }

    printf("\nfrom step %zu: %d held, %d stopped", first_step, outcome.held, outcome.stopped);
    return outcome;
}

static void slow_and_failing_logins_do_not_hold_a_good_build(void)
{
    EXPECT_COMPARE(play_releases(GOOD, FIRST_STEP).held, <=, 2);
    EXPECT_COMPARE(play_releases(GOOD, LAST_STEP).held, <=, 2);
}

static void a_build_that_fails_or_is_slow_for_newcomers_is_stopped(void)
{
    static const struct build BAD[] = {
        {.login_failures = 1, .click_failures = 0.001},
        {.login_failures = 0.1, .click_failures = 0.1},
        {.login_failures = 0.1, .click_failures = 0.001, .doublings = 3},
    };

    FOR_EACH_ROW(i, BAD) {
        EXPECT_COMPARE(play_releases(BAD[i], FIRST_STEP).stopped, >=, RELEASES - 2);
        EXPECT_COMPARE(play_releases(BAD[i], LAST_STEP).stopped, >=, RELEASES - 2);
    }
}

SUITE_MAIN("rules/verdict_pins", SUITE_CASE(slow_and_failing_logins_do_not_hold_a_good_build),
           SUITE_CASE(a_build_that_fails_or_is_slow_for_newcomers_is_stopped))
