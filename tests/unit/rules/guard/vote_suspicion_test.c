/* Plays the votes of small sites second by second, and looks at how the step of 100 % ends. */
#include "rules/guard/vote_suspicion.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define SECOND_US INT64_C(1000000)

enum { STEP_S = 20, NEVER_S = 400 };
enum ending { COMPLETES, ASKS, ASKS_AFTER_CONTROL, STOPS, WAITS };

/* Each user asks every 5 s. The control gets every second user. Times count from the start of the last step. */
struct site {
    unsigned users;
    uint16_t status; /* the answer in the trouble; 200 is a slow one */
    int until_s;     /* the end of the trouble; 0: it has none */
    int control_from_s;
    int restart_s; /* 0: the tracker does not restart */
    bool is_shared;
    bool has_pins;
    bool has_single_step;
    bool has_other_page; /* each user also gets a good answer from another endpoint */
    bool has_new_users;  /* no user comes twice */
    bool is_method;
    bool is_fix;
    bool has_regression;
    bool worked_before;
};

static struct votes votes;
static struct vote_tally tally;
static struct vote_suspicion suspicion;
static int now_s;
static unsigned clearings;

static void answer(const struct site *site, unsigned slot, enum side side, bool is_bad)
{
    const uint16_t status = is_bad ? site->status : 200;
    const struct vote vote = {(uint16_t)slot, status, is_bad ? 900 : 20, .kind = vote_kind_of_status(status, false)};
    const bool is_further_round = suspicion.round > 1, is_cold = is_further_round && now_s < 35;
    votes_add(&votes,
              &(struct votes_report){"PUT /save", .is_method = site->is_method, .side = side, .is_cold = is_cold,
                                     .has_pins = site->has_pins, .is_further_round = is_further_round,
                                     .regression = site->has_regression && is_bad ? vote : (struct vote){.slot = 0},
                                     .worked_before = site->worked_before && is_bad, .step = suspicion.round,
                                     .calls = 1, .votes = &vote, .count = 1});

    if (site->has_other_page) {
        const struct vote good = {(uint16_t)slot, 200, 20, .kind = VOTE_KIND_GOOD};
        votes_add(&votes, &(struct votes_report){"GET /", .side = side, .step = suspicion.round, .calls = 1,
                                                 .votes = &good, .count = 1});
    }
}

static void serve_second(const struct site *site)
{
    const bool has_control = tally_has_found(&suspicion.finding) && now_s >= site->control_from_s;
    const bool has_trouble = site->until_s == 0 || now_s < site->until_s;
    const unsigned first_slot = site->has_new_users ? (unsigned)now_s / 5 * site->users : 0;

    for (unsigned user = (unsigned)now_s % 5; user < site->users; user += 5) {
        const enum side side = has_control && user % 2 == 1 ? SIDE_CURRENT : SIDE_TARGET;
        answer(site, first_slot + user, side, has_trouble && (side == SIDE_TARGET || site->is_shared));
    }
}

static enum ending play_site(struct site site)
{
    struct vote_suspicion_memory memory = {.round = 0};
    memset(&votes, 0, sizeof votes);
    suspicion = (struct vote_suspicion){.round = 0};
    clearings = 0;
    for (unsigned user = 0; !site.has_single_step && user < site.users; user++) {
        answer(&site, user, SIDE_CURRENT, false);
    }

    suspicion.round = 1;
    for (now_s = 1; now_s < NEVER_S; now_s++) {
        if (now_s == site.restart_s) {
            memset(&votes, 0, sizeof votes);
            memset(&memory, 0, sizeof memory);
        }
        serve_second(&site);

        tally_make(&tally, &votes, &(struct tally_input){.step = 1, .suspicion = &suspicion});
        const struct vote_suspicion_input input = {&tally, now_s * SECOND_US, .is_fallback_worse = site.is_fix,
                                                   .is_time_over = now_s >= STEP_S};
        const enum suspicion_move move = vote_suspicion_judge(&suspicion, &memory, &input);
        clearings += move == SUSPICION_CLEARED;

        if (move == SUSPICION_CONFIRMED && suspicion.finding.is_question) {
            return suspicion.finding.is_unconfirmed ? ASKS : ASKS_AFTER_CONTROL;
        }
        if (move == SUSPICION_CONFIRMED) {
            return STOPS;
        }
        if (move == SUSPICION_UNCHANGED && now_s >= STEP_S && !tally_has_found(&suspicion.finding)) {
            return COMPLETES;
        }
    }
    return WAITS;
}

static void the_control_confirms_a_fault_of_the_target(void)
{
    EXPECT_EQUAL(play_site((struct site){.users = 7, .status = 500}), STOPS);
    EXPECT_COMPARE(now_s, <, 30);
    EXPECT_TEXT(suspicion.finding.endpoint.text, "PUT /save");

    EXPECT_EQUAL(play_site((struct site){.users = 7, .status = 500, .has_single_step = true}), STOPS);
    EXPECT_EQUAL(play_site((struct site){.users = 7, .status = 500, .restart_s = 8}), STOPS);

    EXPECT_EQUAL(play_site((struct site){.users = 20, .status = 200}), STOPS);
    EXPECT_COMPARE(now_s, >=, 35);
}

static void one_user_asks_only_with_a_regression(void)
{
    EXPECT_EQUAL(play_site((struct site){.users = 1, .status = 500}), COMPLETES);
    EXPECT_EQUAL(play_site((struct site){.users = 1, .status = 500, .has_regression = true}), ASKS);
}

static void the_last_step_ends_with_a_question_if_an_endpoint_has_failed_all_its_users(void)
{
    static const struct {
        struct site site;
        enum ending ending;
    } rows[] = {
        {{.users = 3, .status = 500}, ASKS},
        {{.users = 2, .status = 500}, COMPLETES},
        {{.users = 3, .status = 404}, COMPLETES},
        {{.users = 3, .status = 500, .until_s = 10}, COMPLETES},
        {{.users = 3, .status = 500, .is_fix = true}, COMPLETES},
        {{.users = 3, .status = 500, .has_single_step = true}, COMPLETES},
        {{.users = 3, .status = 500, .has_single_step = true, .worked_before = true}, ASKS},
    };

    FOR_EACH_ROW(i, rows) {
        EXPECT_EQUAL(play_site(rows[i].site), rows[i].ending);
        EXPECT_EQUAL(now_s, STEP_S);
    }
    EXPECT_TEXT(suspicion.finding.text,
                "PUT /save answered 500 for 3 of 3 users at least once, and worked on the current build");
}

static void without_a_control_the_rollout_asks_after_two_minutes(void)
{
    EXPECT_EQUAL(play_site((struct site){.users = 7, .status = 500, .control_from_s = NEVER_S}), ASKS);
    EXPECT_COMPARE(now_s, >, 120);
    EXPECT_COMPARE(now_s, <, 145);
}

static void a_changed_answer_is_confirmed_only_by_a_control(void)
{
    struct site site = {.users = 7, .status = 404, .has_other_page = true};
    EXPECT_EQUAL(play_site(site), ASKS_AFTER_CONTROL);

    site.control_from_s = NEVER_S;
    EXPECT_EQUAL(play_site(site), ASKS);
}

static void a_shared_outage_holds_the_step_until_it_is_over(void)
{
    EXPECT_EQUAL(play_site((struct site){.users = 7, .status = 503, .is_shared = true}), WAITS);

    static const struct site SITES[] = {{.users = 10, .status = 503, .is_shared = true},
                                        {.users = 10, .status = 503, .is_shared = true, .has_pins = true},
                                        {.users = 10, .status = 503, .is_shared = true, .has_new_users = true}};
    FOR_EACH_ROW(i, SITES) {
        struct site site = SITES[i];
        for (site.until_s = 6; site.until_s < 200; site.until_s += site.until_s / 2) {
            EXPECT_EQUAL(play_site(site), COMPLETES);
            EXPECT_EQUAL(clearings, 1);
            EXPECT_COMPARE(now_s, >, site.until_s);
            EXPECT_COMPARE(now_s, <, site.until_s + 50);
        }
    }
}

static void a_control_that_comes_after_the_outage_confirms_nothing(void)
{
    for (int until_s = 6; until_s < 22; until_s++) {
        EXPECT_EQUAL(
            play_site((struct site){.users = 40, .status = 503, .until_s = until_s, .control_from_s = until_s}),
            COMPLETES);
    }
}

static void a_trouble_that_ends_needs_no_control(void)
{
    EXPECT_EQUAL(
        play_site((struct site){.users = 7, .status = 500, .until_s = 30, .control_from_s = NEVER_S, .has_pins = true}),
        COMPLETES);
    EXPECT_EQUAL(tally.rows[0].sides[SIDE_TARGET].of_kind[VOTE_KIND_FAILED], 0);
}

static void a_suspicion_is_cleared_if_both_builds_refuse_or_have_always_failed(void)
{
    EXPECT_EQUAL(play_site((struct site){.users = 20, .status = 404, .is_shared = true}), COMPLETES);
    EXPECT_EQUAL(clearings, 1);

    EXPECT_EQUAL(play_site((struct site){.users = 20, .status = 500, .is_shared = true, .has_single_step = true}),
                 COMPLETES);
    EXPECT_EQUAL(clearings, 1);
}

static void a_fix_and_the_votes_of_actors_raise_no_suspicion(void)
{
    EXPECT_EQUAL(play_site((struct site){.users = 20, .status = 500, .is_fix = true}), COMPLETES);
    EXPECT_EQUAL(now_s, STEP_S);

    EXPECT_EQUAL(play_site((struct site){.users = 20, .status = 500, .is_method = true}), COMPLETES);
    EXPECT_EQUAL(now_s, STEP_S);
}

SUITE_MAIN("rules/vote_suspicion", SUITE_CASE(the_control_confirms_a_fault_of_the_target),
           SUITE_CASE(one_user_asks_only_with_a_regression),
           SUITE_CASE(the_last_step_ends_with_a_question_if_an_endpoint_has_failed_all_its_users),
           SUITE_CASE(without_a_control_the_rollout_asks_after_two_minutes),
           SUITE_CASE(a_changed_answer_is_confirmed_only_by_a_control),
           SUITE_CASE(a_shared_outage_holds_the_step_until_it_is_over),
           SUITE_CASE(a_control_that_comes_after_the_outage_confirms_nothing),
           SUITE_CASE(a_trouble_that_ends_needs_no_control),
           SUITE_CASE(a_suspicion_is_cleared_if_both_builds_refuse_or_have_always_failed),
           SUITE_CASE(a_fix_and_the_votes_of_actors_raise_no_suspicion))
