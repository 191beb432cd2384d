/* qvt_homes_options.on_slots. In these stories, it posts "wake" to the actor. */
#include <string.h>

#include "tests/unit/client/lib/host_scene.h"

static const struct home_slot MOVING = {.holder = S, .term = 1, .target = T, .target_term = 2};
static const struct home_slot MOVED = {.holder = T, .term = 2};

static qvt_status storage_status;
static void (*while_reading)(void);

static qvt_status on_slots(void *data, const qvt_unwoken_slots *slots)
{
    void (*const event)(void) = while_reading;
    EXPECT_EQUAL(slots->count, 1);
    EXPECT_EQUAL(slots->slots[0], qvt_homed_slot(slots->actor_type, "1"));
    while_reading = NULL;
    if (event != NULL) {
        event();
    }
    return storage_status != QVT_OK ? storage_status : post(strcmp(data, "S") == 0 ? S : T, "wake");
}

static void begin(qvt_status status)
{
    qvt_homes_options options = QVT_HOMES_OPTIONS_INIT;
    options.on_slots = on_slots;
    storage_status = status;
    scene_begin(QVT_WITHOUT_LEASE_STOP, &options);
}

static void both_see(struct home_slot record)
{
    see(S, record);
    see(T, record);
}

static void first_holder_wakes_the_slot_and_a_target_with_packets_does_not(void)
{
    begin(QVT_OK);
    RUNS("S:load S:wake");
    both_see(MOVING);
    RUNS("S:save S:release");
    both_see(MOVED);
    RUNS("S:end T:unpack");
    scene_end();
}

static void target_wakes_a_slot_whose_packets_are_incomplete(void)
{
    begin(QVT_OK);
    run();
    scene.state_bytes = 3 << 20;
    scene.chunks_until_silence = 2;
    both_see(MOVING);
    RUNS("S:save");
    see(T, MOVED);
    RUNS("T:load T:wake");
    scene_end();
}

static void holder_wakes_a_slot_that_stays_only_after_the_release(void)
{
    begin(QVT_OK);
    run();
    scene.is_cut = true;
    both_see(MOVING);
    both_see((struct home_slot){.holder = S, .term = 3});
    RUNS("");
    scene_end();

    begin(QVT_OK);
    run();
    both_see(MOVING);
    RUNS("S:save S:release");
    both_see((struct home_slot){.holder = S, .term = 3});
    RUNS("S:end S:load S:wake");
    scene_end();
}

static void failed_call_is_repeated_after_a_second(void)
{
    begin(QVT_UNAVAILABLE);
    RUNS("");
    storage_status = QVT_OK;
    EXPECT_EQUAL(host_advance(scene.hosts[S]), scene.now_us + 1000000);
    RUNS("");
    scene.now_us += 1000000;
    RUNS("S:load S:wake");
    scene_end();
}

static void slot_that_moves_before_it_is_woken_is_woken_by_the_target(void)
{
    begin(QVT_UNAVAILABLE);
    post(S, "a");
    RUNS("S:load S:a");
    storage_status = QVT_OK;
    both_see(MOVING);
    RUNS("S:save S:release");
    both_see(MOVED);
    RUNS("S:end T:unpack T:wake");
    scene_end();
}

static void let_lease_lapse(void)
{
    scene.now_us += LEASE_US;
}

static void call_whose_message_was_refused_is_repeated_with_the_next_lease(void)
{
    begin(QVT_OK);
    while_reading = let_lease_lapse;
    RUNS("S:returned-wake");
    CU_ASSERT(host_renewed(scene.hosts[S], "store", 2 * LEASE_US));
    RUNS("S:load S:wake");
    scene_end();
}

SUITE_MAIN("waking", SUITE_CASE(first_holder_wakes_the_slot_and_a_target_with_packets_does_not),
           SUITE_CASE(target_wakes_a_slot_whose_packets_are_incomplete),
           SUITE_CASE(holder_wakes_a_slot_that_stays_only_after_the_release),
           SUITE_CASE(failed_call_is_repeated_after_a_second),
           SUITE_CASE(slot_that_moves_before_it_is_woken_is_woken_by_the_target),
           SUITE_CASE(call_whose_message_was_refused_is_repeated_with_the_next_lease))
