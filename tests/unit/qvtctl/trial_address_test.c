#include "qvtctl/release/trial/address.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define SHOP "http://shop.example"

/* Returns the origin and the target with a blank between, or the fault. */
static const char *resolve_from(const struct address *base, const char *reference)
{
    static char text[sizeof(struct address)];
    struct address address;
    const char *fault = address_resolve(&address, base, reference);
    if (fault != NULL) {
        return fault;
    }

    snprintf(text, sizeof text, "%s %s", address.origin, address.target);
    return text;
}

static const char *resolve(const char *reference)
{
    return resolve_from(&(struct address){SHOP, "/b/c/d?q=/x"}, reference);
}

static void relative_references_follow_rfc_3986(void)
{
    EXPECT_TEXT(resolve("g"), SHOP " /b/c/g");
    EXPECT_TEXT(resolve("http:g"), SHOP " /b/c/g");
    EXPECT_TEXT(resolve("?y"), SHOP " /b/c/d?y");
    EXPECT_TEXT(resolve("#s"), SHOP " /b/c/d?q=/x");
    EXPECT_TEXT(resolve("."), SHOP " /b/c/");
    EXPECT_TEXT(resolve("..?y/../z"), SHOP " /b/?y/../z");
    EXPECT_TEXT(resolve("../../../../g"), SHOP " /g");
    EXPECT_TEXT(resolve("/a//./.g/.../h/.."), SHOP " /a//.g/.../");
}

static void origins_are_normalized(void)
{
    EXPECT_TEXT(resolve("HTTP://Shop.EXAMPLE:080?A"), SHOP " /?A");
    EXPECT_TEXT(resolve("//name:word@shop.example:/a"), SHOP " /a");
    EXPECT_TEXT(resolve("https://[::1]:443"), "https://[::1] /");
    EXPECT_TEXT(resolve("https://shop.example:80"), "https://shop.example:80 /");
}

static void the_host_is_parsed_as_a_browser_parses_it(void)
{
    EXPECT_TEXT(resolve("/\\other.example/a"), "http://other.example /a");
    EXPECT_TEXT(resolve("/\t//other.example"), "http://other.example /");
    EXPECT_TEXT(resolve("https:other.example"), "https://other.example /");
    EXPECT_TEXT(resolve(SHOP "@other.example/"), "http://other.example /");
    EXPECT_TEXT(resolve("//other.example#@shop.example"), "http://other.example /");
    EXPECT_TEXT(resolve(SHOP "\\@other.example/"), SHOP " /@other.example/");
    EXPECT_TEXT(resolve("/..//other.example"), SHOP " //other.example");
}

/* A target must not be able to end a line of curl's configuration. */
static void quotes_and_control_characters_in_a_target_are_escaped_or_dropped(void)
{
    EXPECT_TEXT(resolve(" /ä b\"\nurl=\x1b?\\%20 "), SHOP " /%C3%A4%20b%22url=%1B?%5C%20");
}

static void the_parameter_of_testers_is_dropped(void)
{
    EXPECT_TEXT(resolve("/?qvt-tester=off"), SHOP " /");
    EXPECT_TEXT(resolve("/?qvt-tester=1&a&qvt-tester=2&my-qvt-tester=3&qvt-tester="), SHOP " /?a&my-qvt-tester=3");
}

static void a_bad_url_says_what_is_wrong(void)
{
    static const struct {
        const char *url;
        const char *fault; /* a part of the error */
    } rows[] = {
        {"", "must begin"},           {"shop.example:80/", "must begin"},
        {"file:///a", "must begin"},  {"http://", "host name"},
        {"http:///a", "slashes"},     {"http://{a,b}/", "host name"},
        {"http://[::1", "host name"}, {"http://a:65536", "port"},
        {"http://a:8x", "port"},      {"http://a:b@c/", "password"},
    };

    FOR_EACH_ROW(i, rows) {
        suite_label_row(rows[i].url);
        CU_ASSERT_PTR_NOT_NULL(strstr(resolve_from(NULL, rows[i].url), rows[i].fault));
    }
}

static void a_long_reference_is_refused_and_not_truncated(void)
{
    char text[ADDRESS_TARGET_MAX + 1] = "";
    memset(text, 'a', ADDRESS_TARGET_MAX - strlen("/b/c/"));
    EXPECT_TEXT(resolve(text), "is too long");

    memset(text, '/', 2);
    EXPECT_TEXT(resolve(text), "is too long");

    memset(text, '"', ADDRESS_TARGET_MAX);
    EXPECT_TEXT(resolve(text), "is too long");
}

static void a_shown_path_keeps_its_file_name_and_omits_its_parameters(void)
{
    struct address address = {SHOP, ""};
    snprintf(address.target, sizeof address.target, "/%0200d/app.js;jsessionid=1?key=2", 0);
    EXPECT_TEXT(strrchr(ADDRESS_PATH(&address), '/'), "/app.js");
}

SUITE_MAIN("trial/address", SUITE_CASE(relative_references_follow_rfc_3986), SUITE_CASE(origins_are_normalized),
           SUITE_CASE(the_host_is_parsed_as_a_browser_parses_it),
           SUITE_CASE(quotes_and_control_characters_in_a_target_are_escaped_or_dropped),
           SUITE_CASE(the_parameter_of_testers_is_dropped), SUITE_CASE(a_bad_url_says_what_is_wrong),
           SUITE_CASE(a_long_reference_is_refused_and_not_truncated),
           SUITE_CASE(a_shown_path_keeps_its_file_name_and_omits_its_parameters))
