/* More tenants than the list of callers holds: each value that a living silo has counts as asked. */
#include "server/control/callers/query_walk.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "base/utf8.h"
#include "quark/tracker/v1/exchange.read.h"
#include "server/control/callers/demand_part.h"
#include "server/control/callers/needs.h"
#include "server/control/drains/stop_check.h"
#include "server/control/drains/versions.h"
#include "tests/support/suite.h"
#include "tests/unit/server/control/callers/asking.h"

enum { TENANTS = 300 };

static struct asking asking;

/* Gives each of the first tenants one silo, such as old-7. */
static void deploy(const char *build, const char *version, int tenants)
{
    for (int i = 0; i < tenants; i++) {
        char silo[100];
        (void)snprintf(silo, sizeof silo, "%s-%d+tenant=%d Order=%s", build, i, i, version);
        asking_deploy(&asking, "orders", build, silo);
    }
}

/* The list has no room for the last hundred tenants. */
static void begin(void)
{
    asking_open(&asking);
    deploy("old", "1.0.0", TENANTS);
    asking_wait(&asking);
    asking_flood(&asking, "gateway Order+tenant=# 1.0.0 BACKWARD", TENANTS);
}

static const struct demand_type *orders(void)
{
    return demand_about(&asking.demand, qvt_slice_text("Order"));
}

static bool has_rest(void)
{
    return demand_may_have_rest(orders(), demand_now_us(&asking.demand));
}

/* Why the old build is needed; empty: it is free. */
static const char *why_needed(void)
{
    static struct build_need need;
    const struct silo_view *silo = scene_silo(&asking.scene, "old-0");
    const struct mirror_service *service = build_service(mirror_silo_build(asking.scene.mirror, silo));
    const struct needs_input input = {asking.scene.mirror, &asking.demand, demand_now_us(&asking.demand), NULL};

    struct needs needs;
    needs_init(&needs);
    needs_begin(&needs, &input);
    need = needs_of_build(&needs, service, 0, mirror_silo_build_key(silo));
    needs_deinit(&needs);
    return need.why;
}

/* The labels and the first caller of each row that blocks the stop of the silos from old-FIRST to old-LAST. */
static const char *blockers(int first, int last)
{
    static char out[1000];
    qvt_slice ids[TENANTS];
    struct stop_plan plan = {asking.scene.mirror, &asking.demand, demand_now_us(&asking.demand), .silo_ids = ids};
    for (int i = first; i <= last; i++) {
        (void)snprintf(out, sizeof out, "old-%d", i);
        ids[plan.silo_count++] = scene_silo(&asking.scene, out)->id;
    }

    struct stop_check check;
    EXPECT_EQUAL_FATAL(stop_check(&check, &plan), QVT_OK);
    out[0] = '\0';
    for (const struct stop_row *row = check.rows; row != NULL && row < check.rows + check.row_count; row++) {
        if (row->result == STOP_BLOCKED && row->caller_count > 0) {
            (void)utf8_append(out, sizeof out, "%s %s;", UTF8_SHORT(row->labels),
                              UTF8_SHORT(check.callers[row->first_caller].name));
        }
    }
    stop_check_deinit(&check);
    return out;
}

static void the_old_build_is_needed_until_the_new_one_has_each_value(void)
{
    begin();
    CU_ASSERT_FALSE(has_rest());
    EXPECT_COMPARE(orders()->count, <, 200);

    deploy("new", "1.1.0", TENANTS - 1);
    EXPECT_TEXT(why_needed(), "gateway may ask for \"Order\" 1.0.0 with the label tenant=299");

    asking_deploy(&asking, "orders", "new", "new-299+tenant=299 Order=1.1.0");
    EXPECT_TEXT(why_needed(), "");

    EXPECT_EQUAL(scene_update(&asking.scene, "new-250", "scheduling", SCHEDULING_CORDONED), QVT_OK);
    EXPECT_TEXT(why_needed(), "gateway may ask for \"Order\" 1.0.0 with the label tenant=250");

    EXPECT_EQUAL(scene_unregister(&asking.scene, "old-250"), QVT_OK);
    EXPECT_TEXT(why_needed(), "");
    asking_close(&asking);
}

static void the_stop_check_names_each_value_once(void)
{
    begin();
    EXPECT_TEXT(blockers(7, 8), "tenant=7 gateway;tenant=8 gateway;");
    EXPECT_TEXT(blockers(298, 299), "tenant=298 gateway;tenant=299 gateway;");

    /* The other silo of tenant 297 has a version that the gateway cannot use. */
    asking_deploy(&asking, "orders", "old", "spare+tenant=298 Order=1.0.0");
    asking_deploy(&asking, "other", "old", "older+tenant=297 Order=0.9.0");
    EXPECT_TEXT(blockers(296, 299), "tenant=296 gateway;tenant=297 gateway;tenant=299 gateway;");
    asking_close(&asking);
}

/* The labels for which a caller has last got no silo; empty: each gets one. */
static const char *unserved_labels(void)
{
    static char out[100];
    struct caller_troubles troubles;
    EXPECT_EQUAL(versions_count_troubles(&troubles, asking.scene.mirror, &asking.demand, demand_now_us(&asking.demand)),
                 QVT_OK);
    (void)snprintf(out, sizeof out, "%s", troubles.last == NULL ? "" : UTF8_SHORT(troubles.last_labels));
    return out;
}

static void a_value_is_a_trouble_if_its_silos_are_closed_but_not_if_they_have_another_version(void)
{
    begin();
    asking_deploy(&asking, "other", "old", "older+tenant=stranger Order=0.9.0; odd+tenant=a,b Order=1.0.0");
    EXPECT_EQUAL(scene_update(&asking.scene, "odd", "scheduling", SCHEDULING_CORDONED), QVT_OK);
    EXPECT_TEXT(unserved_labels(), "");

    EXPECT_EQUAL(scene_update(&asking.scene, "old-280", "scheduling", SCHEDULING_CORDONED), QVT_OK);
    EXPECT_TEXT(unserved_labels(), "tenant=280");

    EXPECT_EQUAL(scene_update(&asking.scene, "old-280", "scheduling", SCHEDULING_SCHEDULABLE), QVT_OK);
    asking_ask(&asking, "gateway Order+tenant=7 2.0.0");
    EXPECT_TEXT(unserved_labels(), "tenant");
    asking_close(&asking);
}

static void many_tenants_leave_room_for_finds_without_labels(void)
{
    begin();
    asking_flood(&asking, "web-# Order+tenant=# 1.0.0", 1000);
    asking_flood(&asking, "gateway Order 1.0.#", 100);
    CU_ASSERT_FALSE(has_rest());
    asking_close(&asking);
}

static void tenants_may_also_differ_in_their_keys(void)
{
    begin();
    asking_flood(&asking, "web Order+tenant-# 1.0.0", 1000);
    CU_ASSERT_FALSE(has_rest());
    asking_close(&asking);
}

static void start_again(void)
{
    demand_deinit(&asking.demand);
    demand_init(&asking.demand, (struct control_context){NULL, asking.store, "next"});
}

static struct buf write_exchanged_value(void)
{
    struct buf value = BUF_INIT;
    struct encoder encoder = {.out = &value};
    asking.demand.exchange.subject->encode(&asking.demand, &encoder);
    EXPECT_EQUAL(encoder.status, QVT_OK);
    return value;
}

static void the_keys_reach_another_tracker_and_outlast_a_restart(void)
{
    begin();
    struct buf value = write_exchanged_value(), part = BUF_INIT;
    EXPECT_EQUAL(demand_part_write(&asking.demand, DEMAND_PART_ALL, demand_now_us(&asking.demand), &part), QVT_OK);

    start_again();
    EXPECT_TEXT(blockers(299, 299), "");
    const struct store_value heard = {.replica = "other", .value = buf_slice(&value)};
    demand_apply_others(&asking.demand, asking.scene.mirror, &heard, 1);
    EXPECT_TEXT(blockers(299, 299), "tenant=299 gateway;");
    CU_ASSERT_FALSE(has_rest());

    start_again();
    EXPECT_EQUAL(demand_part_read(&asking.demand, asking.scene.mirror, buf_slice(&part)), QVT_OK);
    EXPECT_TEXT(blockers(299, 299), "tenant=299 gateway;");
    CU_ASSERT_FALSE(has_rest());

    buf_deinit(&value);
    buf_deinit(&part);
    asking_close(&asking);
}

/* 0.10.0 finds a rest only if it has no other field than its type. */
static void a_tracker_of_the_last_release_reads_the_keys_as_a_rest(void)
{
    begin();
    struct buf value = write_exchanged_value();
    struct demand_fields told;
    CU_ASSERT_TRUE_FATAL(demand_read(&told, buf_slice(&value)));

    size_t rests = 0;
    for (qvt_slice left = told.queries.bytes, bytes; demand_next_queries(&left, &bytes);) {
        struct query_fields query;
        CU_ASSERT_TRUE_FATAL(query_read(&query, bytes));
        EXPECT_EQUAL(query.valued_keys, 0);
        if (query.is_rest) {
            EXPECT_EQUAL(query.version.len + query.labels.len + (size_t)query.mode, 0);
            rests++;
        }
    }
    EXPECT_EQUAL(rests, 1);

    buf_deinit(&value);
    asking_close(&asking);
}

SUITE_MAIN("server/control/query_walk", SUITE_CASE(the_old_build_is_needed_until_the_new_one_has_each_value),
           SUITE_CASE(the_stop_check_names_each_value_once),
           SUITE_CASE(a_value_is_a_trouble_if_its_silos_are_closed_but_not_if_they_have_another_version),
           SUITE_CASE(many_tenants_leave_room_for_finds_without_labels),
           SUITE_CASE(tenants_may_also_differ_in_their_keys),
           SUITE_CASE(the_keys_reach_another_tracker_and_outlast_a_restart),
           SUITE_CASE(a_tracker_of_the_last_release_reads_the_keys_as_a_rest))
