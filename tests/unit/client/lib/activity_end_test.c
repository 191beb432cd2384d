#include "qvt/activity.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include <CUnit/CUnit.h>

#include "client/lib/host/activity.h"
#include "client/lib/core/fork_count.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/activities.h"

enum { THREADS = 4, ROUNDS = 5000 };

static uint32_t count_actors(qvt_activity *activity)
{
    qvt_activity_totals totals;
    qvt_activity_read_totals(activity, &totals);
    return totals.actors;
}

static void ended_actor_is_left_out_at_once_and_its_id_begins_anew(void)
{
    int object;
    qvt_activity *activity = new_activity();
    qvt_actor *old = actor_of(activity, "Order", "1"), *also = actor_of(activity, "Order", "1");
    qvt_activity_list *list;
    qvt_actor_enqueued(old);
    qvt_actor_set_data(old, &object);

    qvt_actor_end(old);
    qvt_actor_end(also);
    EXPECT_EQUAL(count_actors(activity), 0);
    EXPECT_EQUAL_FATAL(qvt_activity_list_new(&list, activity), QVT_OK);
    EXPECT_EQUAL(qvt_activity_list_count(list), 0);
    qvt_activity_list_free(list);

    qvt_actor *next = actor_of(activity, "Order", "1");
    CU_ASSERT_PTR_NOT_EQUAL(next, old);
    CU_ASSERT_PTR_NULL(qvt_actor_data(next));
    EXPECT_EQUAL(atomic_load(&next->queue), 0);
    CU_ASSERT_PTR_EQUAL(qvt_actor_data(also), &object);

    qvt_actor_release(old);
    qvt_actor_dequeued(also);
    qvt_actor_release(also);
    EXPECT_EQUAL(count_actors(activity), 1);

    qvt_actor_release(next);
    qvt_activity_free(activity);
}

/* How many entries the table has, whatever their state. */
static size_t count_entries(const qvt_activity *activity)
{
    size_t count = 0;
    for (size_t i = 0; i < activity->bucket_count; i++) {
        for (qvt_actor *actor = atomic_load(&activity->buckets[i]); actor != NULL; actor = atomic_load(&actor->next)) {
            count++;
        }
    }
    return count;
}

static void last_release_removes_an_ended_actor_or_else_the_cleaner_does(void)
{
    qvt_activity *activity = new_activity();
    qvt_actor *first = actor_of(activity, "Order", "1"), *second = actor_of(activity, "Order", "2");
    qvt_actor_end(first);
    EXPECT_EQUAL(qvt_activity_clean(activity, 0), 0);
    EXPECT_EQUAL(count_entries(activity), 2);
    qvt_actor_release(first);
    EXPECT_EQUAL(count_entries(activity), 1);
    qvt_actor_end(second);
    atomic_store(&activity->cleaner, fork_count() + 1); /* as another thread does */
    qvt_actor_release(second);
    EXPECT_EQUAL(count_entries(activity), 1);
    atomic_store(&activity->cleaner, 0);
    EXPECT_EQUAL(qvt_activity_clean(activity, 0), 0);
    EXPECT_EQUAL(count_entries(activity), 0);
    qvt_activity_free(activity);
}

static void list_shows_the_applications_pointer(void)
{
    int object;
    qvt_activity *activity = new_activity();
    qvt_actor *actor = actor_of(activity, "Order", "1");
    qvt_activity_list *list;
    CU_ASSERT_PTR_NULL(qvt_actor_data(actor));
    qvt_actor_set_data(actor, &object);
    EXPECT_EQUAL_FATAL(qvt_activity_list_new(&list, activity), QVT_OK);
    CU_ASSERT_PTR_EQUAL(qvt_activity_list_actor(list, 0)->data, &object);
    qvt_activity_list_free(list);
    qvt_actor_release(actor);
    qvt_activity_free(activity);
}

/* Every thread ends actors that others still use. */
static void *end_all(void *data)
{
    qvt_activity *activity = data;
    for (unsigned i = 0; i < ROUNDS; i++) {
        char id[16];
        qvt_actor *actor;
        snprintf(id, sizeof id, "%u", i % 8);
        if (qvt_activity_actor(&actor, activity, "Order", id) != QVT_OK) {
            return data;
        }
        qvt_actor_call_began(actor);
        qvt_actor_end(actor);
        qvt_actor_call_ended(actor);
        qvt_actor_release(actor);
    }
    return NULL;
}

static void actors_that_many_threads_end_leave_no_entry(void)
{
    pthread_t threads[THREADS];
    qvt_activity *activity = new_activity();
    for (size_t i = 0; i < THREADS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&threads[i], NULL, end_all, activity), 0);
    }
    for (size_t i = 0; i < 100; i++) {
        (void)qvt_activity_clean(activity, 0);
        (void)count_actors(activity);
    }
    for (size_t i = 0; i < THREADS; i++) {
        void *failed = activity;
        pthread_join(threads[i], &failed);
        CU_ASSERT_PTR_NULL(failed);
    }
    EXPECT_EQUAL(count_entries(activity), 0);
    qvt_activity_free(activity);
}

SUITE_MAIN("client/activity_end", SUITE_CASE(ended_actor_is_left_out_at_once_and_its_id_begins_anew),
           SUITE_CASE(last_release_removes_an_ended_actor_or_else_the_cleaner_does),
           SUITE_CASE(list_shows_the_applications_pointer), SUITE_CASE(actors_that_many_threads_end_leave_no_entry))
