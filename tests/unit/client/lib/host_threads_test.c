/* The threads of a host while saves and restores of moves do not return. */
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>

#include <CUnit/CUnit.h>

#include "client/lib/host/homes/host.h"
#include "tests/support/suite.h"

enum { HOLDER = 1, TARGET = 2, WORKERS = 4, MOVERS = 20 };

static struct host *hosts[TARGET + 1];
static sem_t handled, waiting, storage_answers;
static atomic_int waits; /* for the storage, so far */

static void ask_storage(void)
{
    waits++;
    sem_post(&waiting);
    sem_wait(&storage_answers);
}

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor;
    if (state != NULL) {
        ask_storage();
    }
    return QVT_OK;
}

static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor, (void)message;
    sem_post(&handled);
    return QVT_OK;
}

static qvt_status save(qvt_homed_actor *actor)
{
    ask_storage();
    return qvt_homed_pack(actor, &(qvt_homed_state){.bytes = qvt_slice_text("state")});
}

static void end(qvt_homed_actor *actor)
{
    (void)actor;
}

static int64_t read_clock(void *data)
{
    (void)data;
    return 1;
}

static void wake(void *data)
{
    (void)data;
}

static void send_chunk(void *data, uint64_t target, const struct chunk *chunk)
{
    uint64_t received = 0;
    (void)data;
    EXPECT_EQUAL(host_receive(hosts[target], chunk, &received, NULL), QVT_OK);
    host_chunk_taken(hosts[HOLDER], &chunk->move, received);
}

static void ping(void *data, uint64_t target)
{
    (void)data;
    host_ping_ended(hosts[HOLDER], target, true);
}

static void end_move(void *is_released, const struct move_name *move, enum proto_move_failure failure)
{
    (void)move;
    *(bool *)is_released = failure == MOVE_FAILURE_UNSPECIFIED;
}

static void note_call(void *data, struct host_outcome *outcome)
{
    (void)data, (void)outcome;
}

static void *serve(void *host)
{
    host_serve(host);
    return NULL;
}

static void call(int silo, const char *actor_id)
{
    EXPECT_EQUAL(host_post(hosts[silo], "Order", actor_id, qvt_slice_text("m"), NULL), QVT_OK);
    sem_wait(&handled);
}

static uint32_t slot_of(const char *actor_id)
{
    return rollout_slot(qvt_slice_text("Order"), qvt_slice_text(actor_id));
}

/* Both hosts see the record for the slot of this actor. */
static void see(const char *actor_id, struct home_slot record)
{
    struct home_slot block[HOME_BLOCK_SLOTS] = {{.term = 0}};
    block[slot_of(actor_id) % HOME_BLOCK_SLOTS] = record;
    for (int silo = HOLDER; silo <= TARGET; silo++) {
        host_apply_block(hosts[silo], "store", "Order", slot_of(actor_id) / HOME_BLOCK_SLOTS, block);
    }
}

static void start_movers(void)
{
    char actor_id[16];
    see("mover", (struct home_slot){.holder = HOLDER, .term = 1});
    for (int number = 0, started = 0; started < MOVERS; number++) {
        snprintf(actor_id, sizeof actor_id, "%d", number);
        if (slot_of(actor_id) == slot_of("mover")) {
            call(HOLDER, actor_id);
            started++;
        }
    }
}

static void call_while_the_storage_is_silent(int silo, const char *actor_id)
{
    for (int i = 0; i < WORKERS - 1; i++) {
        sem_wait(&waiting);
    }
    call(silo, actor_id);
    EXPECT_EQUAL(waits, WORKERS - 1);
    for (int i = 0; i < MOVERS; i++) {
        sem_post(&storage_answers);
    }
    for (int i = WORKERS - 1; i < MOVERS; i++) {
        sem_wait(&waiting);
    }
    waits = 0;
}

static void saves_and_restores_leave_a_thread_to_actors_that_stay(void)
{
    static const struct clock clock = {read_clock, read_clock, NULL};
    static const qvt_homed_type type = {"Order", QVT_WITHOUT_LEASE_STOP, restore, handle, save, end};
    bool is_released = false;
    const struct host_driver driver = {.clock = &clock,
                                       .wake = wake,
                                       .send = send_chunk,
                                       .ping = ping,
                                       .end_move = end_move,
                                       .note_call = note_call,
                                       .data = &is_released};
    qvt_homes_options options = QVT_HOMES_OPTIONS_INIT;
    pthread_t threads[TARGET + 1][WORKERS];
    options.types = &type;
    options.type_count = 1;
    sem_init(&handled, 0, 0), sem_init(&waiting, 0, 0), sem_init(&storage_answers, 0, 0);
    for (int silo = HOLDER; silo <= TARGET; silo++) {
        EXPECT_EQUAL_FATAL(host_new(&hosts[silo], &options, &driver), QVT_OK);
        CU_ASSERT(host_registered(hosts[silo], (uint64_t)silo, "store", INT64_MAX));
        for (int i = 0; i < WORKERS; i++) {
            EXPECT_EQUAL_FATAL(pthread_create(&threads[silo][i], NULL, serve, hosts[silo]), 0);
        }
    }
    see("stays", (struct home_slot){.holder = HOLDER, .term = 1});
    see("is there", (struct home_slot){.holder = TARGET, .term = 1});
    start_movers();

    see("mover", (struct home_slot){.holder = HOLDER, .term = 1, .target = TARGET, .target_term = 2});
    (void)host_advance(hosts[HOLDER]);
    call_while_the_storage_is_silent(HOLDER, "stays");
    while (!is_released) {
        (void)host_advance(hosts[HOLDER]);
        sched_yield();
    }
    see("mover", (struct home_slot){.holder = TARGET, .term = 2});
    call_while_the_storage_is_silent(TARGET, "is there");

    for (int silo = HOLDER; silo <= TARGET; silo++) {
        host_end(hosts[silo]);
        for (int i = 0; i < WORKERS; i++) {
            pthread_join(threads[silo][i], NULL);
        }
        host_free(hosts[silo]);
    }
}

SUITE_MAIN("client/host_threads", SUITE_CASE(saves_and_restores_leave_a_thread_to_actors_that_stay))
