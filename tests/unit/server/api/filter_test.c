/* Which watches share a filter, and how much room long filters have. */
#include "server/api/watch/filter.h"

#include <stdio.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { PREFIX_BYTES = 4000, PREFIXES_MAX = 128, FILTERS_MAX = 256 };

static struct watch_filters filters;

static struct watch_filter *get(const struct watch_query *query)
{
    struct watch_filter *filter = NULL;
    EXPECT_EQUAL_FATAL(watch_filter_get(&filter, &filters, query, NULL), QVT_OK);
    return filter;
}

/* Asks for a filter with so many long prefixes. Filters with different numbers differ. */
static qvt_status get_long(struct watch_filter **out, unsigned number, size_t count, qvt_error *error)
{
    static char texts[PREFIXES_MAX][PREFIX_BYTES + 1];
    char *prefixes[PREFIXES_MAX];
    for (size_t i = 0; i < count; i++) {
        snprintf(texts[i], sizeof texts[i], "%0*zu", PREFIX_BYTES, number * PREFIXES_MAX + i);
        prefixes[i] = texts[i];
    }

    const struct watch_query query = {.lists[WATCH_TYPE_PREFIXES] = prefixes, .counts[WATCH_TYPE_PREFIXES] = count};
    return watch_filter_get(out, &filters, &query, error);
}

/* ---- the tests ---- */

static void only_watches_that_ask_for_the_same_share_a_filter(void)
{
    static char cart[] = "Cart", order[] = "Order";
    static const Quark__Version__V1__RecordKind homes = QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_HOMES;
    char *const names[] = {cart, order}, *const shuffled[] = {order, cart, order};

    const struct watch_query different[] = {
        {.lists[WATCH_TYPES] = names, .counts[WATCH_TYPES] = 2},
        {.lists[WATCH_TYPES] = names, .counts[WATCH_TYPES] = 1},
        {.lists[WATCH_SILOS] = names, .counts[WATCH_SILOS] = 2},
        {.lists[WATCH_TYPES] = names, .counts[WATCH_TYPES] = 2, .record_kinds = &homes, .record_kind_count = 1},
    };
    struct watch_filter *made[sizeof different / sizeof different[0]];
    FOR_EACH_ROW(i, different) {
        made[i] = get(&different[i]);
        EXPECT_EQUAL(made[i]->refs, 1);
    }

    struct watch_filter *same = get(&(struct watch_query){.lists[WATCH_TYPES] = shuffled, .counts[WATCH_TYPES] = 3});
    CU_ASSERT_PTR_EQUAL(same, made[0]);

    watch_filter_unref(&filters, same);
    FOR_EACH_ROW(i, different) {
        watch_filter_unref(&filters, made[i]);
    }
    watch_filters_deinit(&filters);
}

static void the_largest_filters_use_up_only_their_own_room(void)
{
    struct watch_filter *largest[FILTERS_MAX], *other;
    qvt_error error;
    unsigned count = 0;
    while (count < FILTERS_MAX && get_long(&largest[count], count, PREFIXES_MAX, &error) == QVT_OK) {
        count++;
    }
    EXPECT_EQUAL_FATAL(count, 66); /* each has 502 KiB, and the room has 32 MiB */
    EXPECT_TEXT(error.reason, "TOO_MANY_FILTERS");

    /* A known filter needs no room. */
    EXPECT_EQUAL_FATAL(get_long(&other, 0, PREFIXES_MAX, NULL), QVT_OK);
    watch_filter_unref(&filters, other);

    EXPECT_EQUAL_FATAL(get_long(&other, count, 2, NULL), QVT_OK);
    watch_filter_unref(&filters, other);

    /* A filter gives its room back when its last watch ends. */
    watch_filter_unref(&filters, largest[0]);
    EXPECT_EQUAL_FATAL(get_long(&largest[0], count, PREFIXES_MAX, NULL), QVT_OK);

    for (unsigned i = 0; i < count; i++) {
        watch_filter_unref(&filters, largest[i]);
    }
    watch_filters_deinit(&filters);
}

SUITE_MAIN("server/api/filter", SUITE_CASE(only_watches_that_ask_for_the_same_share_a_filter),
           SUITE_CASE(the_largest_filters_use_up_only_their_own_room))
