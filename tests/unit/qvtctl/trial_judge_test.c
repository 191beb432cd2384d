#include "qvtctl/release/trial/judge.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static const struct address HOME = {"http://shop.example", "/"};

/* ---- one page or asset ---- */

enum source { FROM_TARGET, FROM_ELSEWHERE };

static enum load_result judge_answer(struct load_input input, enum source source, unsigned status, const char *type)
{
    input.first = &HOME;
    input.last = &HOME;
    input.answer = &(struct fetch_answer){.status = status, .is_from_target = source == FROM_TARGET, .type = type};
    return judge_load(&input).result;
}

static void a_page_counts_only_if_the_asked_build_has_answered(void)
{
    const struct load_input new = {.is_asset = false}, old = {.asks = ASK_OLD_BUILD};
    EXPECT_EQUAL(judge_answer(new, FROM_TARGET, 200, "application/json"), LOAD_WORKS);
    EXPECT_EQUAL(judge_answer(new, FROM_TARGET, 400, ""), LOAD_FAILS);
    EXPECT_EQUAL(judge_answer(new, FROM_TARGET, 429, ""), LOAD_UNCLEAR);
    EXPECT_EQUAL(judge_answer(new, FROM_ELSEWHERE, 200, ""), LOAD_UNCLEAR);
    EXPECT_EQUAL(judge_answer(new, FROM_ELSEWHERE, 502, ""), LOAD_UNCLEAR);
    EXPECT_EQUAL(judge_answer(old, FROM_ELSEWHERE, 200, ""), LOAD_WORKS);
    EXPECT_EQUAL(judge_answer(old, FROM_TARGET, 200, ""), LOAD_UNCLEAR);
}

static void an_asset_needs_its_content_type_and_may_come_from_another_server(void)
{
    const struct load_input asset = {.is_asset = true}, at_cdn = {.is_asset = true, .redirect = REDIRECT_LEAVES};
    EXPECT_EQUAL(judge_answer(asset, FROM_TARGET, 200, "text/html"), LOAD_FAILS);
    EXPECT_EQUAL(judge_answer(asset, FROM_TARGET, 200, "application/x-javascript"), LOAD_WORKS);
    EXPECT_EQUAL(judge_answer(asset, FROM_ELSEWHERE, 200, "text/css"), LOAD_WORKS);
    EXPECT_EQUAL(judge_answer(asset, FROM_ELSEWHERE, 404, "text/css"), LOAD_FAILS);
    EXPECT_EQUAL(judge_answer(asset, FROM_ELSEWHERE, 502, "text/css"), LOAD_UNCLEAR);
    EXPECT_EQUAL(judge_answer(at_cdn, FROM_TARGET, 302, ""), LOAD_WORKS);
}

static void a_timeout_fails_a_load_and_a_broken_connection_is_unclear(void)
{
    struct fetch_answer answer = {.end = FETCH_TOO_SLOW};
    const struct load_input input = {.first = &HOME, .last = &HOME, .answer = &answer};
    EXPECT_EQUAL(judge_load(&input).result, LOAD_FAILS);

    answer.end = FETCH_BROKEN;
    EXPECT_EQUAL(judge_load(&input).result, LOAD_UNCLEAR);
}

/* ---- the two builds ---- */

static struct visit good_visit(void)
{
    return (struct visit){.address = HOME, .page = {.title = "Shop", .names_assets = true, .asset_count = 3}};
}

static void fail_assets(struct visit *visit, size_t count)
{
    visit->failed_assets = count;
    visit->asset_load = (struct load){LOAD_FAILS, "GET /app.js answered 404"};
}

static void a_page_fails_only_where_the_old_one_works(void)
{
    struct visit new = good_visit(), old = good_visit();

    new.load.result = LOAD_FAILS;
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_FAILED);

    old.load.result = LOAD_FAILS;
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_CANNOT_TELL);

    new.load.result = LOAD_WORKS;
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_PASSED);
}

static void without_an_old_silo_no_build_fails(void)
{
    struct visit new = good_visit();
    EXPECT_EQUAL(judge_visits(&new, NULL).result, TRIAL_PASSED);

    fail_assets(&new, 1);
    EXPECT_EQUAL(judge_visits(&new, NULL).result, TRIAL_CANNOT_TELL);

    new.load.result = LOAD_LEAVES;
    EXPECT_EQUAL(judge_visits(&new, NULL).result, TRIAL_CANNOT_TELL);
}

static void both_builds_may_redirect_to_the_same_foreign_page(void)
{
    struct visit new = good_visit(), old = good_visit();

    new.load.result = LOAD_LEAVES;
    new.address = (struct address){"https://login.example", "/auth?state=1"};
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_FAILED);

    old.load.result = LOAD_LEAVES;
    old.address = (struct address){"https://login.example", "/auth?state=2"};
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_PASSED);

    old.address = (struct address){"https://other.example", "/auth?state=1"};
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_CANNOT_TELL);
}

static void the_numbers_of_failed_assets_are_compared(void)
{
    struct visit new = good_visit(), old = good_visit();

    fail_assets(&new, 2);
    const struct trial_verdict verdict = judge_visits(&new, &old);
    EXPECT_TEXT(verdict.text, "GET /app.js answered 404, and the old build's scripts load");

    fail_assets(&old, 1);
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_FAILED);

    fail_assets(&old, 2);
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_PASSED);
}

static void skipped_assets_count_in_favour_of_no_build(void)
{
    struct visit new = good_visit(), old = good_visit();

    fail_assets(&new, 1);
    fail_assets(&old, 1);
    new.has_skipped_assets = true;
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_CANNOT_TELL);

    fail_assets(&new, 2);
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_FAILED);

    old.has_skipped_assets = true;
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_CANNOT_TELL);
}

static void another_path_or_a_page_without_assets_is_inconclusive(void)
{
    struct visit new = good_visit(), old = good_visit();

    new.address = (struct address){"http://shop.example", "/install"};
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_CANNOT_TELL);

    new.address = (struct address){"http://shop.example", "/;jsessionid=1F"};
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_PASSED);

    new.page.names_assets = false;
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_CANNOT_TELL);

    old.page.names_assets = false;
    EXPECT_EQUAL(judge_visits(&new, &old).result, TRIAL_PASSED);
}

static void a_page_whose_assets_have_all_left_its_origin_is_inconclusive(void)
{
    struct visit foreign = good_visit(), own = good_visit();
    foreign.page.asset_count = 0;

    EXPECT_EQUAL(judge_visits(&foreign, &own).result, TRIAL_CANNOT_TELL);
    EXPECT_EQUAL(judge_visits(&foreign, &foreign).result, TRIAL_PASSED);
    EXPECT_EQUAL(judge_visits(&own, &foreign).result, TRIAL_PASSED);
}

SUITE_MAIN("trial/judge", SUITE_CASE(a_page_whose_assets_have_all_left_its_origin_is_inconclusive),
           SUITE_CASE(a_page_counts_only_if_the_asked_build_has_answered),
           SUITE_CASE(an_asset_needs_its_content_type_and_may_come_from_another_server),
           SUITE_CASE(a_timeout_fails_a_load_and_a_broken_connection_is_unclear),
           SUITE_CASE(a_page_fails_only_where_the_old_one_works), SUITE_CASE(without_an_old_silo_no_build_fails),
           SUITE_CASE(both_builds_may_redirect_to_the_same_foreign_page),
           SUITE_CASE(the_numbers_of_failed_assets_are_compared),
           SUITE_CASE(skipped_assets_count_in_favour_of_no_build),
           SUITE_CASE(another_path_or_a_page_without_assets_is_inconclusive))
