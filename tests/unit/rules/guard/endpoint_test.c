/* How requests fold to endpoints, and what a proxy makes of them. */
#include <CUnit/CUnit.h>
#include <stdio.h>

#include "rules/guard/voter.h"
#include "tests/support/suite.h"

static struct voter voter;

static void requests_fold_without_ids_tokens_and_queries(void)
{
    static const char *const CASES[][3] = {
        {"GET", "/", "GET /"},
        {"POST", "/orders/1234/pay?card=abc", "POST /orders/*/pay"},
        {"GET", "/api/v2/users/", "GET /api/v2/users/"},
        {"GET", "/v2x/v22", "GET /*/*"},
        {"GET", "/assets/js/app.5f3a9c.JS", "GET /assets/*.js"},
        {"GET", "/favicon.ico", "GET /*.ico"},
        {"GET", "/9f3a/app.css", "GET /*/*.css"},
        {"POST", "/shop/pay.php;jsessionid=abc", "POST /shop/pay.php"},
        {"POST", "/shop.v1.CartService/GetCart", "POST /shop.v1.CartService/GetCart"},
        {"GET", "/users/ann@example.com", "GET /users/*"},
        {"GET", "/reset/kQzXwBnRtYuLmPaS", "GET /reset/*"},
        {"GET", "/reset/kqzxwbnrtyulmpasdfghjk", "GET /reset/*"},
        {"GET", "/a\033[b/\xff/<b>", "GET /*/*/<b>"},
        {"g\n", "", "* *"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct endpoint_name name;
        endpoint_fold(&name, qvt_slice_text(CASES[i][0]), qvt_slice_text(CASES[i][1]));
        CU_ASSERT_STRING_EQUAL(name.text, CASES[i][2]);
    }
}

static void long_names_are_cut_and_stay_valid(void)
{
    char text[601] = "";
    struct endpoint_name name;
    for (size_t i = 0; i < 600; i++) {
        text[i] = "/ä"[i % 3];
    }
    endpoint_fold(&name, qvt_slice_text("GET"), qvt_slice_text(text));
    CU_ASSERT(endpoint_is_valid(name.text) && strlen(name.text) == ENDPOINT_NAME_MAX);
    for (size_t len = 1; len <= 3; len++) {
        endpoint_name_method(&name, qvt_slice_text(text), qvt_slice_make("Pay", len));
        CU_ASSERT(endpoint_is_valid(name.text) && strstr(name.text, "ä.P") != NULL);
    }
}

static void a_list_names_endpoints_with_or_without_their_method(void)
{
    char names[][16] = {"GET /old/*", "/orders/17", "Cart.Pay", "/assets/*.js"};
    const struct endpoint_list list = {(char *[]){names[0], names[1], names[2], names[3]}, 4};
    CU_ASSERT(endpoint_is_listed(list, "GET /old/*") && !endpoint_is_listed(list, "PUT /old/*"));
    CU_ASSERT(endpoint_is_listed(list, "PUT /orders/*") && !endpoint_is_listed(list, "PUT /my/orders/*"));
    CU_ASSERT(endpoint_is_listed(list, "Shop.Cart.Pay") && !endpoint_is_listed(list, "MyCart.Pay"));
    CU_ASSERT(endpoint_is_listed(list, "GET /assets/*.js") && !endpoint_is_listed(list, ""));
}

static enum voter_use ask(const char *path, unsigned slot, unsigned status, bool is_target)
{
    const struct voter_request request = {qvt_slice_text("GET"),
                                          qvt_slice_text(path),
                                          {(uint16_t)slot, (uint16_t)status, 5, vote_kind_of(status, false)},
                                          true,
                                          is_target};
    return voter_count_request(&voter, &request);
}

static const char *path_of(unsigned number)
{
    static char path[] = "/aaaaa";
    for (size_t i = 1; path[i] != '\0'; i++, number /= 26) {
        path[i] = (char)('a' + number % 26);
    }
    return path;
}

static void begin_rollout(unsigned users)
{
    memset(&voter, 0, sizeof voter);
    for (unsigned slot = 0; slot < users; slot++) {
        ask("/", slot, 200, false);
    }
    voter_update(&voter, 1, 5000, 1);
}

static void a_million_paths_of_single_users_get_no_place(void)
{
    begin_rollout(3);
    for (unsigned i = 0; i < 1000000; i++) {
        ask(path_of(i), i % VOTES_SLOTS, 200, false);
    }
    for (unsigned i = 0; i < 100; i++) {
        ask("/secret", i % 2, 200, false);
    }
    CU_ASSERT_STRING_EQUAL(endpoint_table_name(&voter.table, 0), "GET /");
    CU_ASSERT_STRING_EQUAL(endpoint_table_name(&voter.table, 1), "");
    CU_ASSERT_EQUAL(voter.batches[ENDPOINT_OTHER][false].count, VOTES_REPORTED_MAX);
}

static void a_busy_name_takes_the_place_of_a_rare_one(void)
{
    begin_rollout(20);
    for (unsigned i = 0; i < 600; i++) {
        ask(path_of(i / 3), i, 500, false);
    }
    for (unsigned slot = 0; slot < 20; slot++) {
        ask("/late", slot, 200, false);
    }
    const size_t index = endpoint_table_find(&voter.table, "GET /late");
    CU_ASSERT(index != ENDPOINT_OTHER && voter.batches[index][false].votes[0].kind == VOTE_KIND_GOOD);
    CU_ASSERT_EQUAL(endpoint_table_find(&voter.table, "GET /"), 0);
}

static unsigned count_uses(enum voter_use use, const char *path, unsigned users, unsigned status)
{
    unsigned count = 0;
    for (unsigned i = 0; i < 100; i++) {
        count += ask(path, i % users, status, true) == use;
    }
    return count;
}

static void one_of_many_users_adds_few_failures(void)
{
    begin_rollout(50);
    CU_ASSERT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 500), 97);
    begin_rollout(50);
    CU_ASSERT_EQUAL(count_uses(VOTER_EXCUSED, "/", 2, 500), 0);
    begin_rollout(49);
    CU_ASSERT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 500), 0);
}

static void one_of_many_users_cannot_hide_an_outage_with_good_calls(void)
{
    begin_rollout(50);
    CU_ASSERT_EQUAL(count_uses(VOTER_EXCUSED, "/", 1, 200), 79);
}

static void only_endpoints_that_both_builds_serve_are_timed(void)
{
    begin_rollout(50);
    ask("/new", 1, 404, false);
    CU_ASSERT_EQUAL(count_uses(VOTER_TIMED, "/new", 50, 200), 2);
    CU_ASSERT_EQUAL(count_uses(VOTER_TIMED, "/", 50, 200), 100);
    begin_rollout(0); /* a proxy that starts at 100 % does not know the current build */
    CU_ASSERT_EQUAL(count_uses(VOTER_TIMED, "/", 50, 200), 100);
}

SUITE_MAIN("rules/endpoint", SUITE_CASE(requests_fold_without_ids_tokens_and_queries),
           SUITE_CASE(long_names_are_cut_and_stay_valid),
           SUITE_CASE(a_list_names_endpoints_with_or_without_their_method),
           SUITE_CASE(a_million_paths_of_single_users_get_no_place),
           SUITE_CASE(a_busy_name_takes_the_place_of_a_rare_one), SUITE_CASE(one_of_many_users_adds_few_failures),
           SUITE_CASE(one_of_many_users_cannot_hide_an_outage_with_good_calls),
           SUITE_CASE(only_endpoints_that_both_builds_serve_are_timed))
