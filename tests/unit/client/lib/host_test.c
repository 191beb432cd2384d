#include "tests/support/alloc.h"
#include "tests/unit/client/lib/host_scene.h"

static const struct home_slot MOVING = {.holder = S, .term = 1, .target = T, .target_term = 2};
static const struct home_slot MOVED = {.holder = T, .term = 2};
static const struct home_slot STAYED = {.holder = S, .term = 3};

static void both_see(struct home_slot record)
{
    see(S, record);
    see(T, record);
}

/* The actor runs on S with a timer, and the message a waits. */
static void begin_with(const qvt_homes_options *options)
{
    scene_begin(QVT_WITHOUT_LEASE_STOP, options);
    post(S, "timer");
    RUNS("S:load S:timer");
    post(S, "a");
}

static void begin_move(void)
{
    begin_with(NULL);
    both_see(MOVING);
}

static void target_gets_state_then_messages_then_timers_then_new_messages(void)
{
    begin_move();
    scene.state_bytes = 3 << 20;
    post(S, "b");
    scene.now_us += 1000000;
    RUNS("S:save S:release");
    post(S, "late");
    post(T, "new");
    RUNS("");
    both_see(MOVED);
    post(S, "later");
    RUNS("S:travelled-a S:travelled-b S:moved-late S:moved-later S:end T:unpack T:a T:b T:fired T:new");
    EXPECT_EQUAL(host_count(scene.hosts[S]).report.actors_left, 1);
    EXPECT_EQUAL(host_count(scene.hosts[T]).report.actors_arrived, 1);
    scene_end();
}

static void timer_keeps_the_time_that_it_has_left(void)
{
    begin_move();
    scene.now_us += 600000;
    run();
    both_see(MOVED);
    run();
    scene.now_us += 399000;
    RUNS("");
    scene.now_us += 1000;
    RUNS("T:fired");
    scene_end();
}

static void periodic_timer_skips_missed_periods_until_it_is_cancelled(void)
{
    begin_with(NULL);
    post(S, "tick");
    run();
    scene.now_us += 3500000;
    RUNS("S:fired");
    scene.now_us += 500000;
    RUNS("S:fired");
    post(S, "cancel");
    scene.now_us += 1000000;
    RUNS("S:cancel");
    scene_end();
}

static void cancelled_move_goes_on_from_memory(void)
{
    struct home_slot cancelled = MOVING;
    cancelled.is_cancelled = true;
    begin_move();
    scene.chunks_until_silence = 1;
    RUNS("S:save");
    both_see(cancelled);
    RUNS("S:give-up");
    both_see(STAYED);
    RUNS("S:a");
    scene_end();
}

static void slot_that_comes_back_after_the_release_starts_from_storage(void)
{
    struct home_slot cancelled = MOVING;
    cancelled.is_cancelled = true;
    begin_move();
    RUNS("S:save S:release");
    both_see(cancelled);
    RUNS("S:release");
    both_see(STAYED);
    post(S, "b");
    RUNS("S:travelled-a S:end S:load S:b");
    scene_end();
}

static void packets_count_only_under_their_own_term(void)
{
    begin_move();
    run();
    see(T, (struct home_slot){.holder = T, .term = 4});
    post(T, "b");
    RUNS("T:load T:b");
    scene_end();
}

static void target_takes_nothing_until_it_sees_the_move(void)
{
    begin_with(NULL);
    see(S, MOVING);
    RUNS("S:save");
    see(T, MOVING);
    scene.now_us += 2000;
    RUNS("S:release");
    scene_end();
}

static void actor_that_has_not_started_travels_on(void)
{
    begin_move();
    run();
    both_see((struct home_slot){.holder = T, .term = 2, .target = S, .target_term = 3});
    both_see(MOVING); /* from a replica that lags behind */
    RUNS("T:release S:travelled-a S:end");
    both_see(STAYED);
    RUNS("S:unpack S:a");
    scene_end();
}

static void actor_whose_save_meets_another_etag_goes_without_a_packet(void)
{
    begin_move();
    scene.save_status = QVT_ABORTED;
    RUNS("S:save S:returned-a S:end S:release");
    both_see(MOVED);
    RUNS("");
    scene_end();
}

static void failed_save_gives_the_move_up(void)
{
    begin_move();
    scene.save_status = QVT_UNAVAILABLE;
    RUNS("S:save S:give-up");
    EXPECT_EQUAL(scene.failure, MOVE_FAILURE_SAVE_FAILED);
    scene_end();
}

static void state_that_cannot_be_restored_is_read_from_storage(void)
{
    begin_move();
    scene.unpack_status = QVT_INVALID_ARGUMENT;
    run();
    see(T, MOVED);
    RUNS("T:unpack T:load T:a");
    scene_end();
}

static void limits_refuse_messages_and_leave_states_in_storage(void)
{
    qvt_homes_options options = QVT_HOMES_OPTIONS_INIT;
    options.max_waiting = 1;
    options.max_slot_bytes = 50;
    begin_with(&options);
    EXPECT_EQUAL(post(S, "b"), QVT_RESOURCE_EXHAUSTED);
    both_see(MOVING);
    run();
    see(T, MOVED);
    RUNS("T:load T:a");
    scene_end();
}

static void move_during_a_long_call(void)
{
    both_see(MOVING);
    RUNS("S:a");
    scene.now_us += 9999000;
    RUNS("");
    scene.now_us += 1000;
    RUNS("S:give-up");
}

static void long_call_gives_the_move_up(void)
{
    begin_with(NULL);
    scene.during_call = move_during_a_long_call;
    RUNS("");
    scene_end();
}

static void without_a_lease_actors_stop_or_continue(void)
{
    begin_with(NULL);
    scene.now_us = LEASE_US;
    post(S, "b");
    RUNS("S:returned-b");
    CU_ASSERT_FALSE(host_renewed(scene.hosts[S], "another store", 2 * LEASE_US));
    RUNS("");
    CU_ASSERT(host_renewed(scene.hosts[S], "store", 2 * LEASE_US));
    RUNS("S:a S:fired");
    scene_end();
    scene_begin(QVT_WITHOUT_LEASE_CONTINUE, NULL);
    scene.now_us = LEASE_US;
    post(S, "b");
    RUNS("S:load S:b");
    scene_end();
}

static void silo_whose_lease_lapses_while_it_registers_comes_as_new(void)
{
    begin_with(NULL);
    CU_ASSERT_FALSE(host_registers(scene.hosts[S]));
    see(S, MOVING);
    RUNS("S:a");
    scene.now_us = LEASE_US;
    CU_ASSERT_FALSE(host_registered(scene.hosts[S], S, "store", 2 * LEASE_US));
    RUNS("S:end");
    EXPECT_EQUAL(host_count(scene.hosts[S]).report.actors_unsaved, 1);
    CU_ASSERT(host_registers(scene.hosts[S]));
    CU_ASSERT(host_registered(scene.hosts[S], 9, "store", 2 * LEASE_US));
    EXPECT_EQUAL(host_slots_of(scene.hosts[S], "Order"), 0);
    scene_end();
}

static void actor_starts_again_after_it_retired_or_met_another_etag(void)
{
    begin_with(NULL);
    post(S, "retire");
    post(S, "conflict");
    post(S, "b");
    RUNS("S:a S:retire S:save S:end S:load S:conflict S:end S:load S:b");
    scene_end();
}

static void silo_that_closes_saves_each_actor_once(void)
{
    begin_with(NULL);
    host_close(scene.hosts[S]);
    CU_ASSERT_FALSE(host_count(scene.hosts[S]).is_closed);
    RUNS("S:save S:returned-a S:end");
    CU_ASSERT(host_count(scene.hosts[S]).is_closed);
    scene_end();
    begin_move();
    run();
    host_close(scene.hosts[S]);
    RUNS("S:travelled-a S:end");
    see(T, MOVED);
    host_close(scene.hosts[T]);
    RUNS("T:returned-a");
    scene_end();
}

static void actors_go_on_while_the_target_does_not_answer(void)
{
    begin_move();
    scene.is_cut = true;
    RUNS("S:a");
    scene.now_us += 1999999;
    RUNS("S:fired");
    scene.now_us += 1;
    post(S, "b");
    RUNS("S:give-up S:b");
    EXPECT_EQUAL(scene.failure, MOVE_FAILURE_UNREACHABLE);
    both_see(STAYED);
    RUNS("");
    EXPECT_EQUAL(host_count(scene.hosts[S]).report.moves_stayed, 1);
    scene_end();
}

static void slot_without_actors_needs_no_answer(void)
{
    scene_begin(QVT_WITHOUT_LEASE_STOP, NULL);
    scene.is_cut = true;
    both_see(MOVING);
    RUNS("S:release");
    scene_end();
}

static void barred_target_is_pinged_until_the_tracker_knows_that_it_answers(void)
{
    static struct home_links links;
    scene_begin(QVT_WITHOUT_LEASE_STOP, NULL);
    scene.is_cut = true;
    home_links_put(&links, (struct home_link){9, T, MOVE_FAILURE_UNREACHABLE});
    see_links(S, &links);
    scene.now_us += 3600 * INT64_C(1000000);
    RUNS("");
    scene.is_cut = false;
    for (int i = 0; i < 2; i++) {
        scene.now_us += 1000000;
        RUNS("S:reached-T");
    }
    home_links_put(&links, (struct home_link){S, T, MOVE_FAILURE_UNSPECIFIED});
    see_links(S, &links);
    scene.now_us += 1000000;
    RUNS("");
    scene_end();
}

static void target_that_answers_but_takes_no_packets_gets_a_growing_backoff(void)
{
    static const struct home_links none, failed = {1, {{S, T, MOVE_FAILURE_NO_PROGRESS}}};
    scene_begin(QVT_WITHOUT_LEASE_CONTINUE, NULL);
    post(S, "a");
    run();

    for (uint64_t term = 1, rest_s = 1; rest_s <= 16; term += 2, rest_s *= 4) {
        scene.chunks_until_silence = 1;
        both_see((struct home_slot){.holder = S, .term = term, .target = T, .target_term = term + 1});
        RUNS("S:save");

        scene.now_us += 9999999;
        RUNS("");
        scene.now_us += 1;
        RUNS("S:give-up");
        EXPECT_EQUAL(scene.failure, MOVE_FAILURE_NO_PROGRESS);

        both_see((struct home_slot){.holder = S, .term = term + 2});
        see_links(S, &failed);
        for (uint64_t second = 0; second < rest_s; second++, scene.now_us += 1000000) {
            RUNS("");
        }
        RUNS("S:reached-T");
        see_links(S, &none);
    }
    scene_end();
}

static void move_is_given_up_if_no_thread_saves(void)
{
    begin_move();
    (void)host_advance(scene.hosts[S]);
    scene.now_us += 10000000;
    RUNS("S:give-up");
    EXPECT_EQUAL(scene.failure, MOVE_FAILURE_CALL_TOO_LONG);
    scene_end();
}

/* The second chunk is the last byte. The target may have got it, although it has not answered. */
static void message_has_travelled_only_if_the_target_can_have_all_packets(void)
{
    static const char *const stories[] = {"S:returned-a S:end", "S:travelled-a S:end"};
    FOR_EACH_ROW(i, stories) {
        begin_move();
        scene.chunks_until_silence = (unsigned)i + 1;
        RUNS("S:save");
        host_close(scene.hosts[S]);
        RUNS(stories[i]);
        scene_end();
    }
}

static void operator_lets_an_actor_whose_save_fails_start_from_storage(void)
{
    struct home_slot moving = MOVING;
    moving.is_from_storage = true;
    begin_with(NULL);
    scene.save_status = QVT_INTERNAL;
    both_see(moving);
    RUNS("S:save S:end S:release");
    both_see(MOVED);
    scene.now_us += 1000000;
    RUNS("S:travelled-a T:load T:a T:fired");
    EXPECT_EQUAL(host_count(scene.hosts[S]).report.actors_unsaved, 1);
    scene_end();
}

static qvt_status give_state(void *data, const qvt_move *move, qvt_slice *state)
{
    (void)data;
    (void)move;
    *state = qvt_slice_text("rooms");
    return QVT_OK;
}

/* Neither silo has take_slot. */
static void begin_move_with_state(struct home_slot record)
{
    qvt_homes_options options = QVT_HOMES_OPTIONS_INIT;
    options.give_slot = give_state;
    begin_with(&options);
    both_see(record);
}

static void holder_keeps_a_state_that_the_target_refuses(void)
{
    struct home_slot moving = MOVING;
    moving.target_refuses_states = true;
    begin_move_with_state(moving);
    RUNS("S:save S:give-up");
    EXPECT_EQUAL(scene.failure, MOVE_FAILURE_STATE_REFUSED);
    scene_end();
}

static void slot_that_leaves_a_rejected_build_moves_without_its_state(void)
{
    struct home_slot moving = MOVING;
    moving.target_refuses_states = moving.drops_states = true;
    begin_move_with_state(moving);
    RUNS("S:save S:state-dropped S:release");
    scene_end();
}

static void target_refuses_a_state_although_the_record_does_not_say_so(void)
{
    begin_move_with_state(MOVING);
    RUNS("S:save");
    scene_end();
}

static void actors_that_end_without_a_lease_or_after_the_deadline_are_counted(void)
{
    void (*const ends[])(struct host * host) = {host_close, host_end};
    for (size_t i = 0; i < 2; i++) {
        begin_with(NULL);
        scene.now_us = ends[i] == host_close ? LEASE_US : scene.now_us;
        ends[i](scene.hosts[S]);
        RUNS("S:returned-a S:end");
        EXPECT_EQUAL(host_count(scene.hosts[S]).report.actors_unsaved, 1);
        scene_end();
    }
}

static void without_memory_the_message_is_handled_or_returned_on_its_silo(void)
{
    bool has_failed = true;
    for (unsigned long nth = 1; has_failed; nth++) {
        begin_move();
        alloc_fail_at(nth);
        const char *story = run();
        const bool is_released = strstr(story, "release") != NULL, is_handled = strstr(story, "S:a") != NULL;
        both_see(is_released ? MOVED : STAYED);
        EXPECT_COMPARE((strstr(run(), is_released ? "S:travelled-a" : "S:a") != NULL), !=, is_handled);
        has_failed = alloc_failed();
        alloc_fail_at(0);
        scene_end();
    }
}

SUITE_MAIN("client/lib/host", SUITE_CASE(target_gets_state_then_messages_then_timers_then_new_messages),
           SUITE_CASE(timer_keeps_the_time_that_it_has_left),
           SUITE_CASE(periodic_timer_skips_missed_periods_until_it_is_cancelled),
           SUITE_CASE(cancelled_move_goes_on_from_memory),
           SUITE_CASE(slot_that_comes_back_after_the_release_starts_from_storage),
           SUITE_CASE(packets_count_only_under_their_own_term), SUITE_CASE(target_takes_nothing_until_it_sees_the_move),
           SUITE_CASE(actor_that_has_not_started_travels_on),
           SUITE_CASE(actor_whose_save_meets_another_etag_goes_without_a_packet),
           SUITE_CASE(failed_save_gives_the_move_up), SUITE_CASE(state_that_cannot_be_restored_is_read_from_storage),
           SUITE_CASE(limits_refuse_messages_and_leave_states_in_storage), SUITE_CASE(long_call_gives_the_move_up),
           SUITE_CASE(without_a_lease_actors_stop_or_continue),
           SUITE_CASE(silo_whose_lease_lapses_while_it_registers_comes_as_new),
           SUITE_CASE(actor_starts_again_after_it_retired_or_met_another_etag),
           SUITE_CASE(silo_that_closes_saves_each_actor_once),
           SUITE_CASE(actors_go_on_while_the_target_does_not_answer), SUITE_CASE(slot_without_actors_needs_no_answer),
           SUITE_CASE(barred_target_is_pinged_until_the_tracker_knows_that_it_answers),
           SUITE_CASE(target_that_answers_but_takes_no_packets_gets_a_growing_backoff),
           SUITE_CASE(move_is_given_up_if_no_thread_saves),
           SUITE_CASE(message_has_travelled_only_if_the_target_can_have_all_packets),
           SUITE_CASE(holder_keeps_a_state_that_the_target_refuses),
           SUITE_CASE(slot_that_leaves_a_rejected_build_moves_without_its_state),
           SUITE_CASE(target_refuses_a_state_although_the_record_does_not_say_so),
           SUITE_CASE(operator_lets_an_actor_whose_save_fails_start_from_storage),
           SUITE_CASE(actors_that_end_without_a_lease_or_after_the_deadline_are_counted),
           SUITE_CASE(without_memory_the_message_is_handled_or_returned_on_its_silo))
