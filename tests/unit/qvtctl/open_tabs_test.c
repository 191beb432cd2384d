/* Which files an old tab may miss on the target. */
#include "qvtctl/proxy/open_tabs.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/suite.h"

static const struct tab_user USER = {.slot = 7, .id_hash = 1};

static struct open_tabs tabs;

static enum tab_verdict fetch(enum voted_build build, const char *path, long status)
{
    const struct tab_part part = {.user = USER, .method = "GET", .path = path, .status = status, .build = build};
    return open_tabs_add_part(&tabs, &part);
}

static void open_old_tab(void)
{
    memset(&tabs, 0, sizeof tabs);
    open_tabs_add_page(&tabs, USER, VOTES_FOR_CURRENT);
    fetch(VOTES_FOR_CURRENT, "/assets/index-4f9a17c2.js", 200);
}

static void only_a_hashed_file_beside_scripts_may_be_old(void)
{
    static const struct {
        const char *path;
        enum tab_verdict verdict;
    } rows[] = {
        {"/assets/texts-4f9a17c2.json", TAB_MAY_BE_OLD},
        {"/assets/codec.BxQ_kwLm.wasm", TAB_MAY_BE_OLD},
        {"/cached/4f9a17.json", TAB_MAY_BE_OLD},

        /* names without a hash */
        {"/assets/settings.json", TAB_VOTES},
        {"/assets/en-US.json", TAB_VOTES},
        {"/assets/welcome.mp3", TAB_VOTES},
        {"/assets/4f9a17c2", TAB_VOTES},

        /* other folders */
        {"/assets/orders/4f9a17c2.json", TAB_VOTES},
        {"/api/4f9a17c2.json", TAB_VOTES},
    };

    open_old_tab();
    fetch(VOTES_FOR_CURRENT, "/cached/site.css", 304);
    fetch(VOTES_FOR_CURRENT, "/api/guess.js", 404);
    fetch(VOTES_FOR_CURRENT, "/api/4f9a17c2.json", 200);

    FOR_EACH_ROW(i, rows) {
        EXPECT_EQUAL(fetch(VOTES_FOR_TARGET, rows[i].path, 404), rows[i].verdict);
    }
}

static void a_missing_hashed_file_votes_after_a_page_of_the_target(void)
{
    open_old_tab();
    open_tabs_add_page(&tabs, USER, VOTES_FOR_TARGET);
    EXPECT_EQUAL(fetch(VOTES_FOR_TARGET, "/assets/texts-4f9a17c2.json", 404), TAB_VOTES);
}

static void many_folders_with_styles_do_not_excuse_an_api(void)
{
    open_old_tab();
    for (int i = 0; i < 100000; i++) {
        char path[40];
        snprintf(path, sizeof path, "/shops/%d/theme.css", i);
        fetch(VOTES_FOR_CURRENT, path, 200);
    }
    EXPECT_EQUAL(fetch(VOTES_FOR_TARGET, "/api/4f9a17c2.json", 404), TAB_VOTES);
}

SUITE_MAIN("proxy/open_tabs", SUITE_CASE(only_a_hashed_file_beside_scripts_may_be_old),
           SUITE_CASE(a_missing_hashed_file_votes_after_a_page_of_the_target),
           SUITE_CASE(many_folders_with_styles_do_not_excuse_an_api))
