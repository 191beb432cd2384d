#include "client/lib/cache/cached_silo.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static struct version_list *get(struct version_pool *pool, unsigned build)
{
    char text[16];
    struct version_list *list = NULL;
    snprintf(text, sizeof text, "b%u", build);
    const qvt_actor_version version = {.actor_type = "Order", .version = "1.0.0", .build_id = text};
    EXPECT_EQUAL_FATAL(version_list_get(&list, pool, &version, 1), QVT_OK);
    return list;
}

static void equal_versions_share_a_list(void)
{
    static struct version_pool pool;
    struct version_list *one = get(&pool, 1);
    struct version_list *same = get(&pool, 1);
    struct version_list *other = get(&pool, 2);
    CU_ASSERT_PTR_EQUAL(one, same);
    CU_ASSERT_PTR_NOT_EQUAL(one, other);

    version_list_unref(one);
    version_list_unref(same);
    version_list_unref(other);
    version_pool_deinit(&pool);
}

static void a_pool_forgets_versions_that_no_silo_has_any_more(void)
{
    enum { BUILDS = 5000, MOST = 100 };
    static struct version_pool pool;
    size_t most = 0;
    struct version_list *kept = get(&pool, 0);

    for (unsigned build = 1; build < BUILDS; build++) {
        version_list_unref(get(&pool, build));
        most = pool.count > most ? pool.count : most;
    }
    EXPECT_COMPARE(most, <, MOST);

    struct version_list *again = get(&pool, 0);
    CU_ASSERT_PTR_EQUAL(again, kept);

    version_list_unref(again);
    version_list_unref(kept);
    version_pool_deinit(&pool);
    EXPECT_EQUAL(pool.count, 0);
}

static void an_address_that_was_stored_in_brackets_is_cached_without_them(void)
{
    static struct version_pool pool;
    const qvt_silo_info info = {
        .silo_id = "a", .address = "[fd00::5]", .service = "orders", .build_id = "", .displaced_by = ""};
    struct cached_silo *silo;
    EXPECT_EQUAL_FATAL(cached_silo_new(&silo, &pool, &info), QVT_OK);
    EXPECT_TEXT(silo->address, "fd00::5");
    EXPECT_TEXT(silo->service, "orders");

    cached_silo_unref(silo);
    version_pool_deinit(&pool);
}

SUITE_MAIN("client/cached_silo", SUITE_CASE(an_address_that_was_stored_in_brackets_is_cached_without_them),
           SUITE_CASE(equal_versions_share_a_list), SUITE_CASE(a_pool_forgets_versions_that_no_silo_has_any_more))
