/* The pool of threads of qvt/mailbox.h, in a silo that stops under load: every message that a mailbox accepted is in the
 * state that is saved. */
#include "qvt/mailbox.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"

enum { ACTORS = 64, WORKERS = 4, SENDERS = 4, LOAD = 20000 };

struct actor {
    qvt_actor *activity;
    qvt_mailbox *mailbox;
    qvt_deactivation *deactivation;
    unsigned state, saved, saves; /* the worker's that is in the mailbox */
    atomic_uint accepted;
    struct actor *next;
};

static struct actor actors[ACTORS];
static struct actor *first, **last = &first;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static bool is_over;
static atomic_uint sent;
static int message;

static void run_queue_push(struct actor *actor)
{
    pthread_mutex_lock(&lock);
    actor->next = NULL;
    *last = actor;
    last = &actor->next;
    pthread_cond_signal(&changed);
    pthread_mutex_unlock(&lock);
}

static struct actor *run_queue_pop(void)
{
    pthread_mutex_lock(&lock);
    while (first == NULL && !is_over) {
        pthread_cond_wait(&changed, &lock);
    }
    struct actor *actor = first;
    if (actor != NULL) {
        first = actor->next;
        last = first == NULL ? &first : last;
    }
    pthread_mutex_unlock(&lock);
    return actor;
}

static qvt_status actor_send(struct actor *actor)
{
    bool must_schedule;
    qvt_status status = qvt_mailbox_post(actor->mailbox, &message, &must_schedule);
    if (status == QVT_OK && must_schedule) {
        run_queue_push(actor);
    }
    return status;
}

static void *worker(void *data)
{
    struct actor *actor;
    while ((actor = run_queue_pop()) != NULL) {
        void *taken;
        for (int i = 0; i < 10 && qvt_mailbox_take(actor->mailbox, &taken) == QVT_OK; i++) {
            actor->state++;
            qvt_mailbox_done(actor->mailbox);
        }
        switch (qvt_mailbox_leave(actor->mailbox)) {
        case QVT_MAILBOX_IDLE: break;
        case QVT_MAILBOX_READY: run_queue_push(actor); break;
        case QVT_MAILBOX_CLOSED:
            actor->saved = actor->state;
            actor->saves++;
            qvt_actor_end(actor->activity);
            qvt_deactivation_done(actor->deactivation, QVT_OK);
            break;
        }
    }
    return data;
}

static void deactivate(void *data, const qvt_actor_activity *which, qvt_deactivation *deactivation)
{
    struct actor *actor = &actors[strtoul(which->actor_id, NULL, 10)];
    (void)data;
    actor->deactivation = deactivation;
    if (qvt_mailbox_close(actor->mailbox)) {
        run_queue_push(actor);
    }
}

/* Until every mailbox is closed. One that is full is passed over. */
static void *sender(void *data)
{
    unsigned closed = 0;
    for (unsigned i = 0; closed < ACTORS; i++) {
        struct actor *actor = &actors[i % ACTORS];
        qvt_status status = actor_send(actor);
        closed = status == QVT_UNAVAILABLE ? closed + 1 : 0;
        if (status == QVT_OK) {
            atomic_fetch_add(&actor->accepted, 1);
            atomic_fetch_add(&sent, 1);
        } else {
            (void)sched_yield();
        }
    }
    return data;
}

static qvt_activity *make_actors(void)
{
    qvt_activity *activity = NULL;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    for (unsigned i = 0; i < ACTORS; i++) {
        char id[12];
        snprintf(id, sizeof id, "%u", i);
        EXPECT_EQUAL_FATAL(qvt_activity_actor(&actors[i].activity, activity, "Order", id), QVT_OK);
        EXPECT_EQUAL_FATAL(qvt_mailbox_new(&actors[i].mailbox, 16, actors[i].activity), QVT_OK);
    }
    return activity;
}

static void free_actors(qvt_activity *activity)
{
    for (unsigned i = 0; i < ACTORS; i++) {
        qvt_mailbox_free(actors[i].mailbox);
        qvt_actor_release(actors[i].activity);
    }
    qvt_activity_free(activity);
}

static qvt_silo *start(qvt_activity *activity)
{
    qvt_silo *silo = NULL;
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = a_silo();
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    tracker_prepare(&client);
    life.client = &client;
    life.silo = &who;
    life.activity = activity;
    life.deactivate = deactivate;
    EXPECT_EQUAL_FATAL(qvt_silo_start(&silo, &life, NULL), QVT_OK);
    return silo;
}

static void silo_that_stops_under_load_saves_every_accepted_message(void)
{
    pthread_t workers[WORKERS], senders[SENDERS];
    qvt_silo_report report;
    qvt_activity *activity = make_actors();
    qvt_silo *silo = start(activity);
    for (unsigned i = 0; i < WORKERS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&workers[i], NULL, worker, NULL), 0);
    }
    for (unsigned i = 0; i < SENDERS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&senders[i], NULL, sender, NULL), 0);
    }

    while (atomic_load(&sent) < LOAD) {
        (void)sched_yield();
    }

    qvt_silo_stop(silo);
    qvt_silo_wait(silo, &report);
    EXPECT_EQUAL(report.actors, ACTORS);
    EXPECT_EQUAL(report.deactivated, ACTORS);
    CU_ASSERT_FALSE(report.is_late);
    qvt_silo_free(silo);

    for (unsigned i = 0; i < SENDERS; i++) {
        pthread_join(senders[i], NULL);
    }
    pthread_mutex_lock(&lock);
    is_over = true;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
    for (unsigned i = 0; i < WORKERS; i++) {
        pthread_join(workers[i], NULL);
    }

    for (unsigned i = 0; i < ACTORS; i++) {
        EXPECT_EQUAL(actors[i].saves, 1);
        EXPECT_EQUAL(actors[i].saved, atomic_load(&actors[i].accepted));
        EXPECT_EQUAL(actors[i].state, actors[i].saved);
    }
    free_actors(activity);
}

SUITE_MAIN("client/pool", SUITE_CASE(silo_that_stops_under_load_saves_every_accepted_message))
