#include "server/control/drains/versions.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/server/control/callers/asking.h"

static struct asking asking;

/* "2.0.0 CURRENT 2; 1.0.0 IN_USE 1 web*2 <web": version, state, silos, who asks for it, and who calls it. "!" marks a
 * caller that gets no silo. */
static const char *show(const char *actor_type)
{
    static const char *const STATES[] = {"any", "CURRENT", "RAMPING", "IN_USE", "RETIRABLE", "UNKNOWN"};
    static char out[1024];
    struct versions versions = {
        .mirror = asking.scene.mirror, .demand = &asking.demand, .wall_us = demand_now_us(&asking.demand)};
    EXPECT_EQUAL_FATAL(versions_read(&versions, qvt_slice_text(actor_type)), QVT_OK);
    size_t len = 0;
    out[0] = '\0';
    for (size_t i = 0; i < versions.count; i++) {
        const struct version *version = &versions.list[i];
        qvt_slice text = version->text.len > 0 ? version->text : qvt_slice_text("-");
        len += (size_t)snprintf(out + len, sizeof(out) - len, "%s%.*s %s %u", i == 0 ? "" : "; ", (int)text.len,
                                (const char *)text.data, STATES[version->state], version->silos);
        for (size_t k = 0; k < version->asked_by.count; k++) {
            qvt_slice name = version->asked_by.list[k].name;
            len += (size_t)snprintf(out + len, sizeof(out) - len, " %.*s*%d%s", (int)name.len, (const char *)name.data,
                                    (int)version->asked_by.list[k].finds,
                                    version->asked_by.list[k].unserved == EMPTY_REASON_UNSPECIFIED ? "" : "!");
        }
        for (size_t k = 0; k < version->called_by.count; k++) {
            qvt_slice name = version->called_by.list[k].name;
            len += (size_t)snprintf(out + len, sizeof(out) - len, " <%.*s", (int)name.len, (const char *)name.data);
        }
    }
    versions_deinit(&versions);
    return out;
}

struct example {
    const char *silos;
    const char *asked;
    const char *expected;
};

static void a_version_is_retirable_only_when_nobody_needs_it(void)
{
    static const struct example EXAMPLES[] = {
        {"a Order=1.0.0; b Order=2.0.0; c Order=2.0.0", "", "2.0.0 CURRENT 2; 1.0.0 RETIRABLE 1"},
        {"a Order=1.0.0; b Order=2.0.0; c Order=2.0.0", "web Order 1.0.0; web Order 1.0.0 MINOR; app Order 1.0.0",
         "2.0.0 CURRENT 2; 1.0.0 IN_USE 1 web*2 app*1 <web <app"},
        /* of versions with as many silos, the newest is current */
        {"a Order=1.0.0; b Order=2.0.0", "", "2.0.0 CURRENT 1; 1.0.0 RETIRABLE 1"},
        /* nobody names 1.2.0, but it serves who asks for 1.0.0 */
        {"a Order=1.2.0; b Order=2.0.0", "web Order 1.0.0 MINOR",
         "2.0.0 CURRENT 1; 1.2.0 IN_USE 1 <web; 1.0.0 IN_USE 0 web*1"},
        /* the find offers both versions that can serve */
        {"a Order=1.2.0; b Order=1.1.0; c Order=2.0.0", "web Order 1.0.0 MINOR",
         "2.0.0 CURRENT 1; 1.2.0 IN_USE 1 <web; 1.1.0 IN_USE 1 <web; 1.0.0 IN_USE 0 web*1"},
        /* a find without a version offers all */
        {"a Order=1.0.0; b Order=2.0.0", "web Order", "2.0.0 CURRENT 1 <web; 1.0.0 IN_USE 1 <web; - any 0 web*1"},
        /* callers that get no silo come first */
        {"a Order=1.2.0", "web Order 1.0.0 MINOR; web Order 1.0.0 MINOR; app Order 1.0.0",
         "1.2.0 CURRENT 1 <web; 1.0.0 IN_USE 0 app*1! web*2"},
        {"a Cart=1.0.0", "web Order 1.0.0; app Order", "1.0.0 IN_USE 0 web*1!; - any 0 app*1!"},
        /* so do people who only look */
        {"a Order=1.0.0", "!ann Order 1.0.0; !bob Order 2.0.0", "2.0.0 IN_USE 0 bob*1!; 1.0.0 CURRENT 1 ann*1 <ann"},
        /* a version is spelled as its silos spell it */
        {"a Order=1.0.0", "web Order 1; app Order 1.0.0+b7", "1.0.0 CURRENT 1 app*1 web*1 <app <web"},
        /* only the versions with the labels are offered */
        {"a+gpu Order=1.1.0; b Order=1.2.0; c Order=2.0.0", "web Order+gpu 1.0.0 BACKWARD",
         "2.0.0 CURRENT 1; 1.2.0 RETIRABLE 1; 1.1.0 IN_USE 1 <web; 1.0.0 IN_USE 0 web*1"},
    };

    FOR_EACH_ROW(i, EXAMPLES) {
        suite_label_row(EXAMPLES[i].silos);
        asking_open(&asking);
        asking_register(&asking, EXAMPLES[i].silos);
        asking_wait(&asking);
        asking_ask(&asking, EXAMPLES[i].asked);
        EXPECT_TEXT(show("Order"), EXAMPLES[i].expected);
        asking_close(&asking);
    }
}

static void record_find(struct demand_query query, struct demand_report report)
{
    query.actor_type = qvt_slice_text("Order");
    report.finds = 1;
    (void)demand_record(&asking.demand, asking.scene.mirror, &query, &report, demand_now_us(&asking.demand));
}

static void a_version_that_the_selector_leaves_out_is_retirable(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0; c Order=3.0.0");
    asking_wait(&asking);
    record_find((struct demand_query){.selector = SELECTOR_MINIMUM},
                (struct demand_report){.who.name = qvt_slice_text("web")});
    EXPECT_TEXT(show("Order"), "3.0.0 CURRENT 1; 2.0.0 RETIRABLE 1; 1.0.0 IN_USE 1 <web; - any 0 web*1");
    asking_close(&asking);
}

static void served_calls_count_only_for_the_version_that_served_them(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0; c Order=3.0.0");
    asking_wait(&asking);
    record_find((struct demand_query){.version = qvt_slice_text("1.0.0"), .mode = COMPATIBILITY_MODE_MAJOR},
                (struct demand_report){.who = {.name = qvt_slice_text("orleans"), .is_served = true}});
    EXPECT_TEXT(show("Order"), "3.0.0 CURRENT 1; 2.0.0 RETIRABLE 1; 1.0.0 IN_USE 1 orleans*1 <orleans");
    asking_close(&asking);
}

static void a_query_that_kept_only_its_keys_calls_the_versions_of_all_values(void)
{
    asking_open(&asking);
    asking_register(&asking, "a+tenant=1 Order=1.0.0; b+tenant=2 Order=2.0.0; c Order=3.0.0; d Order=4.0.0");
    asking_wait(&asking);
    record_find((struct demand_query){.labels = qvt_slice_text("tenant"), .valued_keys = 1},
                (struct demand_report){.who.name = qvt_slice_text("web")});
    EXPECT_TEXT(show("Order"),
                "4.0.0 CURRENT 1; 3.0.0 RETIRABLE 1; 2.0.0 IN_USE 1 <web; 1.0.0 IN_USE 1 <web; - any 0 web*1");
    asking_close(&asking);
}

static void a_version_is_unknown_until_finds_were_counted_for_10_minutes(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0; c Order=3.0.0");
    asking_ask(&asking, "web Order 2.0.0");
    EXPECT_TEXT(show("Order"), "3.0.0 CURRENT 1; 2.0.0 IN_USE 1 web*1 <web; 1.0.0 UNKNOWN 1");
    asking_wait(&asking);
    EXPECT_TEXT(show("Order"), "3.0.0 CURRENT 1; 2.0.0 RETIRABLE 1; 1.0.0 RETIRABLE 1");
    asking_close(&asking);
}

static void the_version_that_takes_an_overflow_is_in_use(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0");
    asking_overflow(&asking, 2);
    asking_wait(&asking);
    EXPECT_TEXT(show("Order"), "2.0.0 IN_USE 1; 1.0.0 CURRENT 1");
    asking_close(&asking);
}

static void no_version_is_retirable_while_finds_exceeded_the_quota(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0");
    asking_wait(&asking);
    asking_flood(&asking, "? Order 1.0.0+#", 2000);
    asking_register(&asking, "c Order=0.9.0");
    CU_ASSERT_PTR_NOT_NULL(strstr(show("Order"), "; 0.9.0 UNKNOWN 1; - any 0 *"));
    asking_close(&asking);
}

static uint32_t count_unserved(enum proto_empty_reason reason)
{
    struct caller_troubles troubles;
    EXPECT_EQUAL(versions_count_troubles(&troubles, asking.scene.mirror, &asking.demand, demand_now_us(&asking.demand)),
                 QVT_OK);
    return troubles.unserved[reason];
}

static void a_caller_is_unserved_until_it_gets_a_silo_dies_or_stops_asking(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=2.0.0; web Cart=1.0.0");
    asking_ask(&asking, "web Order 1.0.0; app Order 1.0.0; job Order 1.1.0; fine Order 2.0.0; app Typo");
    EXPECT_EQUAL(count_unserved(EMPTY_REASON_NO_COMPATIBLE_VERSION), 3);
    EXPECT_EQUAL(count_unserved(EMPTY_REASON_UNKNOWN_TYPE), 1);

    asking_register(&asking, "b Order=1.1.0");
    EXPECT_EQUAL(count_unserved(EMPTY_REASON_NO_COMPATIBLE_VERSION), 2);

    EXPECT_EQUAL(scene_unregister(&asking.scene, "web"), QVT_OK);
    EXPECT_EQUAL(count_unserved(EMPTY_REASON_NO_COMPATIBLE_VERSION), 1);

    virtual_clock_advance_ms(&asking.clock, 60000);
    EXPECT_EQUAL(count_unserved(EMPTY_REASON_NO_COMPATIBLE_VERSION), 0);
    asking_close(&asking);
}

static void of_many_callers_those_who_ask_most_are_shown(void)
{
    enum { MANY = 1000 };
    static char names[MANY][8];
    struct query_caller callers[MANY];

    for (size_t orders = 0; orders < 3; orders++) {
        for (size_t i = 0; i < MANY; i++) {
            size_t number = orders == 0 ? i : orders == 1 ? MANY - 1 - i : i * 389 % MANY;
            (void)snprintf(names[number], sizeof(names[0]), "c%03zu", number);
            callers[i] = (struct query_caller){.name = qvt_slice_text(names[number]), .finds = 1 + number / 300};
        }

        EXPECT_EQUAL(query_callers_rank(callers, MANY), QUERY_CALLERS_SHOWN);
        for (size_t i = 0; i < QUERY_CALLERS_SHOWN; i++) {
            EXPECT_SLICE(callers[i].name, names[900 + i]); /* 900 to 999 ask 4 times */
        }
    }
}

SUITE_MAIN("server/control/versions", SUITE_CASE(of_many_callers_those_who_ask_most_are_shown),
           SUITE_CASE(no_version_is_retirable_while_finds_exceeded_the_quota),
           SUITE_CASE(a_caller_is_unserved_until_it_gets_a_silo_dies_or_stops_asking),
           SUITE_CASE(a_version_that_the_selector_leaves_out_is_retirable),
           SUITE_CASE(served_calls_count_only_for_the_version_that_served_them),
           SUITE_CASE(a_query_that_kept_only_its_keys_calls_the_versions_of_all_values),
           SUITE_CASE(the_version_that_takes_an_overflow_is_in_use),
           SUITE_CASE(a_version_is_retirable_only_when_nobody_needs_it),
           SUITE_CASE(a_version_is_unknown_until_finds_were_counted_for_10_minutes))
