/* Which queries a client repeats while its program is idle. */
#include "client/lib/cache/remembered.h"

#include <stdio.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define HOUR_US (INT64_C(3600) * 1000000)

static struct remembered remembered;
static int64_t now_us;

static void begin(void)
{
    remembered_init(&remembered);
    now_us = 0;
}

static void note(const char *actor_type, const char *version, const char *labels)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = actor_type;
    request.version = version;
    request.labels = labels;

    struct cached_query *query = cached_query_new(&request, QUERY_SILOS);
    CU_ASSERT_PTR_NOT_NULL_FATAL(query);
    CU_ASSERT_PTR_NOT_NULL(remembered_note(&remembered, query, now_us));
    free(query);
}

/* The tenants are numbered from 0. */
static void note_tenants(const char *actor_type, unsigned count)
{
    for (unsigned tenant = 0; tenant < count; tenant++) {
        char label[32];
        snprintf(label, sizeof label, "tenant=%u", tenant);
        note(actor_type, "1.0.0", label);
    }
}

static void note_versions(unsigned count)
{
    for (unsigned minor = 0; minor < count; minor++) {
        char version[32];
        snprintf(version, sizeof version, "2.%u.0", minor);
        note("Order", version, NULL);
    }
}

struct search {
    const char *labels; /* NULL: any */
    unsigned count;
};

static void count_query(void *data, struct cached_query *query)
{
    struct search *search = data;
    search->count += search->labels == NULL || strcmp(query->request.labels, search->labels) == 0;
}

static unsigned count_with(const char *labels)
{
    struct search search = {.labels = labels};
    remembered_expire(&remembered, now_us);
    remembered_visit(&remembered, count_query, &search);
    return search.count;
}

static void labels_displace_no_query_without_labels(void)
{
    begin();
    note_versions(8);
    note_tenants("Order", 1000);
    now_us += 48 * HOUR_US;
    EXPECT_EQUAL(count_with(""), 8);
    remembered_deinit(&remembered);
}

static void versions_displace_no_query_with_labels(void)
{
    begin();
    note("Order", "1.0.0", "gpu");
    note_versions(20);
    now_us += 48 * HOUR_US;
    EXPECT_EQUAL(count_with("gpu"), 1);
    EXPECT_EQUAL(count_with(""), 8);
    remembered_deinit(&remembered);
}

static void further_labels_expire_a_day_after_their_last_find(void)
{
    begin();
    note("Order", "1.0.0", "early");
    note("Order", "1.0.0", "again");
    note_tenants("Order", 20);
    now_us = 10 * HOUR_US;
    note("Order", "1.0.0", "again");
    note_tenants("Order", 20);

    now_us = 24 * HOUR_US;
    EXPECT_EQUAL(count_with(NULL), 22);
    now_us++;
    EXPECT_EQUAL(count_with("early"), 0);
    EXPECT_EQUAL(count_with("again"), 1);

    now_us = 35 * HOUR_US;
    EXPECT_EQUAL(count_with(NULL), 8);
    EXPECT_EQUAL(count_with("tenant=12"), 1);
    remembered_deinit(&remembered);
}

static void types_share_the_room_for_further_labels_and_the_oldest_goes_first(void)
{
    begin();
    note_tenants("Cart", 10);
    note_tenants("Order", REMEMBERED_FURTHER_MAX + 7);

    EXPECT_EQUAL(count_with(NULL), REMEMBERED_FURTHER_MAX + 2 * 8);
    EXPECT_EQUAL(count_with("tenant=0"), 1);
    EXPECT_EQUAL(count_with("tenant=1"), 2);
    remembered_deinit(&remembered);
}

SUITE_MAIN("client/lib/remembered", SUITE_CASE(labels_displace_no_query_without_labels),
           SUITE_CASE(versions_displace_no_query_with_labels),
           SUITE_CASE(further_labels_expire_a_day_after_their_last_find),
           SUITE_CASE(types_share_the_room_for_further_labels_and_the_oldest_goes_first))
