#include "qvtctl/release/trial/page.h"

#include <CUnit/CUnit.h>

#include "base/buf.h"
#include "base/utf8.h"
#include "tests/support/suite.h"

static const struct address ADDRESS = {"http://shop.example", "/en/cart"};

/* Reads the page, and returns the targets of the assets, each with a blank behind it. */
static const char *read_assets(struct page *page, const char *html)
{
    static char text[1024];
    text[0] = '\0';
    CU_ASSERT(page_read(page, &ADDRESS, qvt_slice_text(html)));

    for (size_t i = 0; i < page->asset_count; i++) {
        (void)utf8_append(text, sizeof text, "%s ", page->assets[i].target);
    }
    return text;
}

static void scripts_and_style_sheets_are_listed_once(void)
{
    struct page page = {.asset_count = 0};

    EXPECT_TEXT(read_assets(&page, "<SCRIPT SRC=a.js></SCRIPT><script src='a.js#2'></script>"
                                   "<link rel='preload StyleSheet' href='/b.css?x&amp;y'>"
                                   "<table><script type=module src=//shop.example/c.js></script>"
                                   "<td><script type=text/JavaScript src='d e.js'></script>"),
                "/en/a.js /b.css?x&y /c.js /en/d%20e.js ");
}

static void preloaded_scripts_and_styles_come_after_the_other_assets(void)
{
    struct page page = {.asset_count = 0};

    EXPECT_TEXT(read_assets(&page, "<link rel=modulepreload href=a><base href=/><link rel=preload as=Style href=b>"
                                   "<link rel=preload as=script href=c><link rel=preload as=script href=main>"
                                   "<link rel=preload as=font href=d><link rel=modulepreload as=json href=e>"
                                   "<link rel=preload href=f><link rel=prefetch as=script href=g>"
                                   "<script src=main></script>"),
                "/main /en/a /b /c ");
}

static void inert_elements_and_other_link_types_are_no_assets(void)
{
    struct page page = {.asset_count = 0};

    EXPECT_TEXT(read_assets(&page, "<noscript><link rel=stylesheet href=a></noscript><!-- <script src=b></script> -->"
                                   "<template><script src=c></script></template><script type=text/plain src=d></script>"
                                   "<link rel=icon href=e><link rel=stylesheet/less href=f><script src=' '></script>"
                                   "<script>'<script src=g>'</script><a href=h><img src=i></a>"),
                "");
    CU_ASSERT_FALSE(page.names_assets);
}

static void assets_of_other_origins_are_named_but_not_listed(void)
{
    struct page page = {.asset_count = 0};

    EXPECT_TEXT(read_assets(&page, "<script src=data:,1></script><script src=https://shop.example/a></script>"
                                   "<base href=//cdn.example><script src=/b></script>"),
                "");
    CU_ASSERT(page.names_assets);
}

static void the_first_base_url_applies_to_later_assets(void)
{
    struct page page = {.asset_count = 0};

    EXPECT_TEXT(
        read_assets(&page,
                    "<script src=a></script><base target=x><base href=/v1/><base href=/v2/><script src=b></script>"),
        "/en/a /v1/b ");
}

static void the_title_is_one_printable_line(void)
{
    struct page page = {.asset_count = 0};

    (void)read_assets(&page,
                      "<svg><title>icon</title></svg><title>\n Tea &amp;\n &#27;[2J </title><title>later</title>");
    EXPECT_TEXT(page.title, "Tea & \\x1b[2J");
}

static void only_the_first_assets_are_listed(void)
{
    struct page page = {.asset_count = 0};
    struct buf html = BUF_INIT;
    for (int i = 0; i < 2 * PAGE_ASSETS_MAX; i++) {
        EXPECT_EQUAL(buf_printf(&html, "<script src=%d></script>", i), QVT_OK);
    }

    CU_ASSERT(page_read(&page, &ADDRESS, buf_slice(&html)));
    EXPECT_EQUAL(page.asset_count, PAGE_ASSETS_MAX);
    buf_deinit(&html);
}

/* The parser copies the open <b> and its long attribute into each paragraph. */
static void a_page_that_needs_too_much_memory_is_not_read(void)
{
    struct page page = {.asset_count = 0};
    struct buf html = BUF_INIT;
    EXPECT_EQUAL(buf_printf(&html, "<p><b id=%0100000d>", 0), QVT_OK);
    for (int i = 0; i < 4000; i++) {
        EXPECT_EQUAL(buf_append_text(&html, "<p>a"), QVT_OK);
    }

    CU_ASSERT_FALSE(page_read(&page, &ADDRESS, buf_slice(&html)));
    buf_deinit(&html);
}

SUITE_MAIN("trial/page", SUITE_CASE(scripts_and_style_sheets_are_listed_once),
           SUITE_CASE(preloaded_scripts_and_styles_come_after_the_other_assets),
           SUITE_CASE(inert_elements_and_other_link_types_are_no_assets),
           SUITE_CASE(assets_of_other_origins_are_named_but_not_listed),
           SUITE_CASE(the_first_base_url_applies_to_later_assets), SUITE_CASE(the_title_is_one_printable_line),
           SUITE_CASE(only_the_first_assets_are_listed), SUITE_CASE(a_page_that_needs_too_much_memory_is_not_read))
