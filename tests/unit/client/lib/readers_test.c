#include "client/lib/cache/readers.h"

#include <pthread.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "base/list.h"

static unsigned freed;

/* As a query of the cache: it has a counter. */
struct query {
    struct retired_object retired_object;
    uint32_t counter;
};

static void give_back(struct query *query)
{
    reader_counter_give(query->counter);
    free(query);
}

static void free_query(struct retired_object *object)
{
    give_back(LIST_ENTRY(object, struct query, retired_object));
    freed++;
}

static struct query *a_query(void)
{
    struct query *query = calloc(1, sizeof *query);
    CU_ASSERT_PTR_NOT_NULL_FATAL(query);
    CU_ASSERT_FATAL(reader_counter_take(&query->counter));
    return query;
}

/* A query gives its counter back, which takes the lock of the readers. */
static void query_that_outlives_its_owner_is_freed_by_the_next_sweep(void)
{
    struct retire_list list = {NULL};
    struct query *query = a_query();
    uint32_t counter = query->counter;
    struct reader *reader = reader_of_thread();
    CU_ASSERT_PTR_NOT_NULL_FATAL(reader);
    freed = 0;
    reader_enter(reader);
    retire_push(&list, &query->retired_object, NULL, free_query);
    retire_abandon(&list);
    EXPECT_EQUAL(freed, 0);
    reader_leave(reader);
    retire_sweep_abandoned();
    EXPECT_EQUAL(freed, 1);
    query = a_query();
    EXPECT_EQUAL(query->counter, counter);
    give_back(query);
}

static void abandoning_a_retire_list_frees_earlier_abandoned_lists(void)
{
    struct retire_list first = {NULL}, second = {NULL};
    struct reader *reader = reader_of_thread();
    struct query *queries[] = {a_query(), a_query()};
    freed = 0;

    reader_enter(reader);
    retire_push(&first, &queries[0]->retired_object, NULL, free_query);
    retire_abandon(&first);
    reader_leave(reader);

    reader_enter(reader);
    retire_push(&second, &queries[1]->retired_object, NULL, free_query);
    retire_abandon(&second);
    EXPECT_EQUAL(freed, 1);

    reader_leave(reader);
    retire_sweep_abandoned();
    EXPECT_EQUAL(freed, 2);
}

SUITE_MAIN("client/readers", SUITE_CASE(query_that_outlives_its_owner_is_freed_by_the_next_sweep),
           SUITE_CASE(abandoning_a_retire_list_frees_earlier_abandoned_lists))
