#include "client/lib/core/facts.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include <CUnit/CUnit.h>

#include "client/lib/host/activity.h"
#include "tests/support/suite.h"

#define ACTORS 500
#define ROUNDS 100

static struct facts facts;
static atomic_bool is_over;
static atomic_uint reads;

/* As the thread that sends the heartbeats. */
static void *read_again_and_again(void *data)
{
    (void)data;
    while (!atomic_load(&is_over)) {
        struct silo_load load = {.is_empty = false};
        if (facts_add_activity(&facts, &load)) {
            EXPECT_EQUAL(load.totals.actors, ACTORS);
            atomic_fetch_add(&reads, 1);
        }
    }
    return NULL;
}

static qvt_activity *new_activity(void)
{
    qvt_activity *activity = NULL;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    for (int i = 0; i < ACTORS; i++) {
        char id[16];
        qvt_actor *actor;
        snprintf(id, sizeof id, "%d", i);
        EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, activity, "Order", id), QVT_OK);
        qvt_actor_release(actor);
    }
    return activity;
}

/* The sanitizers see a read of freed memory. */
static void activity_that_was_replaced_may_be_freed_at_once(void)
{
    pthread_t thread;
    facts_init(&facts);
    EXPECT_EQUAL_FATAL(pthread_create(&thread, NULL, read_again_and_again, NULL), 0);

    for (int i = 0; i < ROUNDS; i++) {
        qvt_activity *activity = new_activity();
        unsigned before = atomic_load(&reads);
        facts_set_activity(&facts, &activity->hooks);
        while (atomic_load(&reads) == before) {}
        facts_set_activity(&facts, NULL);
        qvt_activity_free(activity);
    }

    atomic_store(&is_over, true);
    pthread_join(thread, NULL);
    facts_deinit(&facts);
}

SUITE_MAIN("client/facts", SUITE_CASE(activity_that_was_replaced_may_be_freed_at_once))
