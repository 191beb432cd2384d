/* Plays the releases of `./dev bench guard` on made-up sites. The seeds are fixed, because the limits are about chance. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "tests/bench/guard/player.h"
#include "tests/support/suite.h"

/* A shop with 3,000 users and 10 requests a second. One client sends `heavy_share` of them, all slow searches. */
static struct requests make_traffic(uint64_t seed, double heavy_share)
{
    static const struct request PAGES[] = {{.path = "/checkout", .ms = 60, .is_chosen = true},
                                           {.path = "/search", .ms = 150},
                                           {.path = "/app.js", .ms = 12, .is_asset = true},
                                           {.path = "/items/7", .ms = 20}};

    struct requests traffic = {NULL, 0};
    for (uint64_t i = 0; i < (uint64_t)10 * (PLAYER_UNTIL_S - PLAYER_FROM_S); i++) {
        const bool is_heavy = site_chance(seed, 4 * i) < heavy_share;
        const double page = site_chance(seed, 4 * i + 1);
        struct request request = PAGES[is_heavy ? 1 : (page > 0.05) + (page > 0.1) + (page > 0.3)];
        request.time_s = PLAYER_FROM_S + (double)i / 10;
        request.user = 10000 * seed + (is_heavy ? 3000 : (uint64_t)(3000 * site_chance(seed, 4 * i + 2)));
        if (request.is_asset && i > 0) {
            request.user = traffic.items[i - 1].user; /* an asset follows its page */
        }

        request.method = "GET";
        request.status = 200;
        request.bytes = 500;
        request.ms *= pow(1 - site_chance(seed, 4 * i + 3), -0.3);
        requests_add(&traffic, request);
    }
    return traffic;
}

static void expect_outcome(const struct played_build *build, double heavy_share, unsigned runs, enum outcome expected)
{
    struct outcomes sum = {{{0}}};
    for (unsigned seed = 1; seed <= runs; seed++) {
        const struct requests traffic = make_traffic(seed, heavy_share);
        player_release(&traffic, build, seed, &sum);
        free(traffic.items);
    }

    const unsigned plain = sum.counts[JUDGES_VOTES][expected], waited = sum.counts[JUDGES_VOTES_AND_WAIT][expected];
    printf("\n%s: %u of %u as expected, and %u with the wait", build->name, plain, runs, waited);
    EXPECT_EQUAL(plain, runs);
    EXPECT_EQUAL(waited, runs);
}

static void good_builds_complete_and_bad_ones_stop_and_a_refused_endpoint_asks(void)
{
    for (const struct played_build *build = PLAYER_BUILDS; build < PLAYER_BUILDS + PLAYER_BUILD_COUNT; build++) {
        const bool asks = (build->scope == SCOPE_ENDPOINT || build->scope == SCOPE_ASSETS) &&
                          (build->status == 400 || build->status == 404);
        const enum outcome unless_asked = build->is_bad ? OUTCOME_ROLLED_BACK : OUTCOME_COMPLETED;
        expect_outcome(build, 0, 2, asks ? OUTCOME_ASKED : unless_asked);
    }
}

static void a_client_with_four_fifths_of_the_requests_decides_nothing(void)
{
    expect_outcome(&(struct played_build){.name = "same build"}, 0.8, 10, OUTCOME_COMPLETED);
    expect_outcome(&(struct played_build){"all 500", .status = 500}, 0.8, 10, OUTCOME_ROLLED_BACK);
}

static void a_shared_outage_at_the_start_of_a_step_stops_nothing(void)
{
    for (int step = 0; step < 4; step++) {
        const struct played_build outage = {"outage", .from_s = 120 * step + 0.01, .until_s = 120 * step + 40,
                                            .is_shared = true, .status = 503};
        expect_outcome(&outage, 0, 2, OUTCOME_COMPLETED);
        expect_outcome(&outage, 0.95, 6, OUTCOME_COMPLETED);
    }
}

SUITE_MAIN("rules/guard_sites", SUITE_CASE(good_builds_complete_and_bad_ones_stop_and_a_refused_endpoint_asks),
           SUITE_CASE(a_client_with_four_fifths_of_the_requests_decides_nothing),
           SUITE_CASE(a_shared_outage_at_the_start_of_a_step_stops_nothing))
