#include "qvt/mailbox.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdint.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

/* Few actors and small mailboxes, so that they are often empty, often full and always fought for. */
enum { ACTORS = 3, SENDERS = 8, WORKERS = 4, CAPACITY = 8, MESSAGES = 5000, TURN = 5 };

static int messages[3];

static qvt_mailbox *new_mailbox(uint32_t capacity)
{
    qvt_mailbox *mailbox = NULL;
    EXPECT_EQUAL_FATAL(qvt_mailbox_new(&mailbox, capacity, NULL), QVT_OK);
    return mailbox;
}

static bool post(qvt_mailbox *mailbox, int *message)
{
    bool must_schedule = false;
    EXPECT_EQUAL(qvt_mailbox_post(mailbox, message, &must_schedule), QVT_OK);
    return must_schedule;
}

static void handle_one(qvt_mailbox *mailbox, const int *expected)
{
    void *message = NULL;
    EXPECT_EQUAL(qvt_mailbox_take(mailbox, &message), QVT_OK);
    CU_ASSERT_PTR_EQUAL(message, expected);
    qvt_mailbox_done(mailbox);
}

static void message_posted_while_another_is_handled_schedules_nobody(void)
{
    void *message;
    qvt_mailbox *mailbox = new_mailbox(4);
    CU_ASSERT_TRUE(post(mailbox, &messages[0]));
    EXPECT_EQUAL(qvt_mailbox_take(mailbox, &message), QVT_OK);
    CU_ASSERT_FALSE(post(mailbox, &messages[1]));
    qvt_mailbox_done(mailbox);
    EXPECT_EQUAL(qvt_mailbox_leave(mailbox), QVT_MAILBOX_READY);
    CU_ASSERT_FALSE(post(mailbox, &messages[2]));
    handle_one(mailbox, &messages[1]);
    handle_one(mailbox, &messages[2]);
    EXPECT_EQUAL(qvt_mailbox_leave(mailbox), QVT_MAILBOX_IDLE);
    CU_ASSERT_TRUE(post(mailbox, &messages[0]));
    qvt_mailbox_free(mailbox);
}

static void closed_mailbox_hands_out_what_it_accepted_and_says_so_once(void)
{
    bool flag;
    qvt_mailbox *mailbox = new_mailbox(4);
    CU_ASSERT_TRUE(post(mailbox, &messages[0]));
    CU_ASSERT_FALSE(qvt_mailbox_close(mailbox));
    EXPECT_EQUAL(qvt_mailbox_post(mailbox, &messages[1], &flag), QVT_UNAVAILABLE);
    EXPECT_EQUAL(qvt_mailbox_put(mailbox, &messages[1], &flag), QVT_UNAVAILABLE);
    EXPECT_EQUAL(qvt_mailbox_depth(mailbox), 1);
    EXPECT_EQUAL(qvt_mailbox_leave(mailbox), QVT_MAILBOX_READY);
    handle_one(mailbox, &messages[0]);
    EXPECT_EQUAL(qvt_mailbox_depth(mailbox), 0);
    EXPECT_EQUAL(qvt_mailbox_leave(mailbox), QVT_MAILBOX_CLOSED);
    CU_ASSERT_FALSE(qvt_mailbox_close(mailbox));
    CU_ASSERT_FALSE(qvt_mailbox_reopen(mailbox));
    CU_ASSERT_TRUE(post(mailbox, &messages[2]));
    handle_one(mailbox, &messages[2]);
    EXPECT_EQUAL(qvt_mailbox_leave(mailbox), QVT_MAILBOX_IDLE);
    qvt_mailbox_free(mailbox);
}

static void idle_mailbox_that_is_closed_is_scheduled_to_end(void)
{
    void *message;
    qvt_mailbox *mailbox = new_mailbox(1);
    CU_ASSERT_TRUE(qvt_mailbox_close(mailbox));
    CU_ASSERT_FALSE(qvt_mailbox_close(mailbox));
    EXPECT_EQUAL(qvt_mailbox_take(mailbox, &message), QVT_NOT_FOUND);
    EXPECT_EQUAL(qvt_mailbox_leave(mailbox), QVT_MAILBOX_CLOSED);
    qvt_mailbox_free(mailbox);
}

/* --- the pool --- */

/* What only the worker in the mailbox may touch has no lock: ThreadSanitizer sees two at once. */
struct actor {
    qvt_mailbox *mailbox;
    atomic_uint workers; /* in the mailbox: 0 or 1 */
    uintptr_t last[SENDERS];
    unsigned handled;
    struct actor *next; /* in the run queue */
    bool is_queued;
    unsigned closed;
};

static struct pool {
    struct actor actors[ACTORS];
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct actor *first, *last;
    unsigned left; /* messages */
    atomic_uint faults;
} pool;

static void schedule(struct actor *actor)
{
    pthread_mutex_lock(&pool.lock);
    if (actor->is_queued) {
        atomic_fetch_add(&pool.faults, 1);
    }
    actor->is_queued = true;
    actor->next = NULL;
    if (pool.first == NULL) {
        pool.first = actor;
    } else {
        pool.last->next = actor;
    }
    pool.last = actor;
    pthread_cond_signal(&pool.changed);
    pthread_mutex_unlock(&pool.lock);
}

/* NULL: every message was handled. */
static struct actor *next_actor(void)
{
    pthread_mutex_lock(&pool.lock);
    while (pool.first == NULL && pool.left > 0) {
        pthread_cond_wait(&pool.changed, &pool.lock);
    }
    struct actor *actor = pool.first;
    if (actor != NULL) {
        pool.first = actor->next;
        actor->is_queued = false;
    }
    pthread_mutex_unlock(&pool.lock);
    return actor;
}

static void handle(struct actor *actor, uintptr_t message)
{
    uintptr_t sender = message >> 24, number = message & 0xFFFFFF;
    if (number != actor->last[sender] + 1) {
        atomic_fetch_add(&pool.faults, 1);
    }
    actor->last[sender] = number;
    actor->handled++;
}

static void count_down(unsigned handled)
{
    pthread_mutex_lock(&pool.lock);
    pool.left -= handled;
    if (pool.left == 0) {
        pthread_cond_broadcast(&pool.changed);
    }
    pthread_mutex_unlock(&pool.lock);
}

/* A state that is saved: the mailbox is closed, and the actor goes on afterwards. */
static void save(struct actor *actor)
{
    actor->closed++;
    atomic_fetch_sub(&actor->workers, 1);
    if (qvt_mailbox_reopen(actor->mailbox)) {
        schedule(actor);
    }
}

static void leave(struct actor *actor)
{
    switch (qvt_mailbox_leave(actor->mailbox)) {
    case QVT_MAILBOX_IDLE: break;
    case QVT_MAILBOX_READY: schedule(actor); break;
    case QVT_MAILBOX_CLOSED:
        if (atomic_fetch_add(&actor->workers, 1) != 0) {
            atomic_fetch_add(&pool.faults, 1);
        }
        save(actor);
        break;
    }
}

static void *work(void *data)
{
    struct actor *actor;
    (void)data;
    while ((actor = next_actor()) != NULL) {
        void *message;
        unsigned handled = 0;
        if (atomic_fetch_add(&actor->workers, 1) != 0) {
            atomic_fetch_add(&pool.faults, 1);
        }
        while (handled < TURN && qvt_mailbox_take(actor->mailbox, &message) == QVT_OK) {
            handle(actor, (uintptr_t)message);
            qvt_mailbox_done(actor->mailbox);
            handled++;
        }
        atomic_fetch_sub(&actor->workers, 1);
        leave(actor);
        count_down(handled);
    }
    return NULL;
}

/* Sender n closes a mailbox now and then, and sends again what a full or closed mailbox refused. */
static void *send_all(void *data)
{
    uintptr_t sender = (uintptr_t)data;
    for (uintptr_t i = 0; i < (uintptr_t)MESSAGES * ACTORS; i++) {
        struct actor *actor = &pool.actors[i % ACTORS];
        bool must_schedule = false;
        while (qvt_mailbox_post(actor->mailbox, (void *)(sender << 24 | (i / ACTORS + 1)), &must_schedule) != QVT_OK) {
            sched_yield();
        }
        if (must_schedule) {
            schedule(actor);
        }
        if (i % 97 == sender && qvt_mailbox_close(actor->mailbox)) {
            schedule(actor);
        }
    }
    return NULL;
}

static void pool_handles_each_message_once_in_order_and_one_at_a_time(void)
{
    pthread_t senders[SENDERS], workers[WORKERS];
    pthread_mutex_init(&pool.lock, NULL);
    pthread_cond_init(&pool.changed, NULL);
    pool.left = (unsigned)SENDERS * MESSAGES * ACTORS;
    for (unsigned i = 0; i < ACTORS; i++) {
        pool.actors[i].mailbox = new_mailbox(i == 0 ? 1 : CAPACITY);
    }

    for (uintptr_t i = 0; i < WORKERS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&workers[i], NULL, work, NULL), 0);
    }
    for (uintptr_t i = 0; i < SENDERS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&senders[i], NULL, send_all, (void *)i), 0);
    }
    for (unsigned i = 0; i < SENDERS; i++) {
        pthread_join(senders[i], NULL);
    }
    for (unsigned i = 0; i < WORKERS; i++) {
        pthread_join(workers[i], NULL);
    }

    EXPECT_EQUAL(atomic_load(&pool.faults), 0);
    for (unsigned i = 0; i < ACTORS; i++) {
        EXPECT_EQUAL(pool.actors[i].handled, SENDERS * MESSAGES);
        EXPECT_COMPARE(pool.actors[i].closed, >, 0);
        qvt_mailbox_free(pool.actors[i].mailbox);
    }
}

SUITE_MAIN("client/mailbox", SUITE_CASE(message_posted_while_another_is_handled_schedules_nobody),
           SUITE_CASE(closed_mailbox_hands_out_what_it_accepted_and_says_so_once),
           SUITE_CASE(idle_mailbox_that_is_closed_is_scheduled_to_end),
           SUITE_CASE(pool_handles_each_message_once_in_order_and_one_at_a_time))
