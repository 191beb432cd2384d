#include "client/lib/cache/readers.h"

#include <pthread.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "base/list.h"

static unsigned freed;

/* As a question of the cache: it has a counter. */
struct question {
    struct retired_object retired;
    uint32_t counter;
};

static void give_back(struct question *question)
{
    reader_counter_give(question->counter);
    free(question);
}

static void free_question(struct retired_object *retired)
{
    give_back(LIST_ENTRY(retired, struct question, retired));
    freed++;
}

static struct question *a_question(void)
{
    struct question *question = calloc(1, sizeof *question);
    CU_ASSERT_PTR_NOT_NULL_FATAL(question);
    CU_ASSERT_FATAL(reader_counter_take(&question->counter));
    return question;
}

/* A question gives its counter back, which takes the lock of the readers. */
static void question_that_outlives_its_owner_is_freed_by_the_next_sweep(void)
{
    struct retire_list list = {NULL};
    struct question *question = a_question();
    uint32_t counter = question->counter;
    struct reader *reader = reader_of_thread();
    CU_ASSERT_PTR_NOT_NULL_FATAL(reader);
    freed = 0;
    reader_enter(reader);
    retire_push(&list, &question->retired, NULL, free_question);
    retire_abandon(&list);
    EXPECT_EQUAL(freed, 0);
    reader_leave(reader);
    retire_sweep_abandoned();
    EXPECT_EQUAL(freed, 1);
    question = a_question();
    EXPECT_EQUAL(question->counter, counter);
    give_back(question);
}

static void abandoning_a_retire_list_frees_earlier_abandoned_lists(void)
{
    struct retire_list first = {NULL}, second = {NULL};
    struct reader *reader = reader_of_thread();
    struct question *questions[] = {a_question(), a_question()};
    freed = 0;

    reader_enter(reader);
    retire_push(&first, &questions[0]->retired, NULL, free_question);
    retire_abandon(&first);
    reader_leave(reader);

    reader_enter(reader);
    retire_push(&second, &questions[1]->retired, NULL, free_question);
    retire_abandon(&second);
    EXPECT_EQUAL(freed, 1);

    reader_leave(reader);
    retire_sweep_abandoned();
    EXPECT_EQUAL(freed, 2);
}

SUITE_MAIN("client/readers", SUITE_CASE(question_that_outlives_its_owner_is_freed_by_the_next_sweep),
           SUITE_CASE(abandoning_a_retire_list_frees_earlier_abandoned_lists))
