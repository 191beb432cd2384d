/* How requests fold to endpoints. */
#include <CUnit/CUnit.h>
#include <string.h>

#include "rules/guard/endpoint.h"
#include "tests/support/suite.h"

static void requests_fold_without_ids_tokens_and_queries(void)
{
    static const struct {
        const char *method, *path, *endpoint;
    } CASES[] = {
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

    FOR_EACH_ROW(i, CASES) {
        suite_label_row(CASES[i].path);
        struct endpoint_name name;
        endpoint_fold(&name, qvt_slice_text(CASES[i].method), qvt_slice_text(CASES[i].path));
        EXPECT_TEXT(name.text, CASES[i].endpoint);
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
    CU_ASSERT(endpoint_is_valid(name.text));
    EXPECT_EQUAL(strlen(name.text), ENDPOINT_NAME_MAX);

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

static void a_request_that_a_silo_has_counted_is_listed_with_or_without_its_type(void)
{
    char names[][32] = {"GET /old/7", "/orders/*", "shop.eu.PUT /a.b/*"};
    const struct endpoint_list list = {(char *[]){names[0], names[1], names[2]}, 3};

    CU_ASSERT(endpoint_is_listed(list, "shop.eu.GET /old/*") && !endpoint_is_listed(list, "shop.PUT /old/*"));
    CU_ASSERT(endpoint_is_listed(list, "shop.PUT /orders/*") && !endpoint_is_listed(list, "shop.PUT /my/orders/*"));
    CU_ASSERT(endpoint_is_listed(list, "shop.eu.PUT /a.b/*") && !endpoint_is_listed(list, "cart.PUT /a.b/*"));
}

SUITE_MAIN("rules/endpoint", SUITE_CASE(requests_fold_without_ids_tokens_and_queries),
           SUITE_CASE(long_names_are_cut_and_stay_valid),
           SUITE_CASE(a_list_names_endpoints_with_or_without_their_method),
           SUITE_CASE(a_request_that_a_silo_has_counted_is_listed_with_or_without_its_type))
