/* What homed actors count as calls in a rollout. */
#include "tests/unit/client/lib/host_scene.h"

static struct call_counts counts;

static void begin(void)
{
    counts = (struct call_counts){.hang_ms = 5000};
    scene_begin(QVT_WITHOUT_LEASE_STOP, NULL);
}

static void end(void)
{
    scene_end();
    call_counts_deinit(&counts);
}

/* The calls that were found hanging since the last time. */
static uint64_t survey(void)
{
    struct call_sums sums = {.ok = 0};
    host_survey(scene.hosts[S], &counts);
    call_type_take(call_counts_type(&counts, "Order"), &sums);
    return sums.failed;
}

static void failed_activation_is_a_failed_call_of_a_called_actor(void)
{
    struct census census = {.period = 0};
    begin();
    scene.load_status = QVT_DATA_LOSS;
    post(S, "a");
    RUNS("S:load S:returned-a");
    EXPECT_EQUAL(scene.ok, 0);
    EXPECT_EQUAL(scene.failed, 1);
    EXPECT_EQUAL(survey(), 0);
    census_take(&census, &call_counts_type(&counts, "Order")->sketch);
    EXPECT_EQUAL(census_estimate(&census), 1);
    end();
}

static void activation_that_falls_back_to_storage_has_not_failed(void)
{
    const struct home_slot records[] = {{.holder = S, .term = 1, .target = T, .target_term = 2},
                                        {.holder = T, .term = 2}};
    begin();
    post(S, "a");
    scene.unpack_status = QVT_INVALID_ARGUMENT;
    for (size_t i = 0; i < 2; i++) {
        run();
        see(S, records[i]);
        see(T, records[i]);
    }
    RUNS("S:end T:unpack T:load");
    EXPECT_EQUAL(scene.ok, 1);
    EXPECT_EQUAL(scene.failed, 0);
    end();
}

static void first_call_after_each_start_is_marked_and_so_is_a_move(void)
{
    const struct home_slot records[] = {{.holder = S, .term = 1, .target = T, .target_term = 2},
                                        {.holder = T, .term = 2}};
    begin();
    post(S, "a");
    post(S, "b");
    run();
    EXPECT_EQUAL(scene.first_calls, 1);
    EXPECT_EQUAL(scene.calls_after_move, 0);

    FOR_EACH_ROW(i, records) {
        see(S, records[i]);
        see(T, records[i]);
        run();
    }
    post(T, "retire");
    run();
    EXPECT_EQUAL(scene.first_calls, 2);
    EXPECT_EQUAL(scene.calls_after_move, 1);

    post(T, "c");
    RUNS("T:load T:c");
    EXPECT_EQUAL(scene.first_calls, 3);
    EXPECT_EQUAL(scene.calls_after_move, 1);
    end();
}

static void failed_save_is_a_failed_call(void)
{
    begin();
    scene.save_status = QVT_UNAVAILABLE;
    post(S, "retire");
    RUNS("S:load S:retire S:save");
    EXPECT_EQUAL(scene.ok, 1);
    EXPECT_EQUAL(scene.failed, 1);
    end();
}

static unsigned hung;

static void hang_in_each_call(void)
{
    scene.now_us += 4999000;
    EXPECT_EQUAL(survey(), 0);
    scene.now_us += 1000;
    EXPECT_EQUAL(survey(), 1);
    EXPECT_EQUAL(survey(), 0);
    hung++;
    scene.during_call = hang_in_each_call;
}

static void restore_handle_and_save_that_hang_fail_once_each(void)
{
    begin();
    scene.save_status = QVT_UNAVAILABLE;
    scene.during_call = hang_in_each_call;
    post(S, "retire");
    RUNS("S:load S:retire S:save");
    EXPECT_EQUAL(hung, 3);
    EXPECT_EQUAL(scene.ok, 0);
    EXPECT_EQUAL(scene.failed, 0);
    scene.during_call = NULL;
    post(S, "a");
    RUNS("S:a");
    scene.now_us += 5000000;
    EXPECT_EQUAL(scene.ok, 1);
    EXPECT_EQUAL(survey(), 0);
    end();
}

SUITE_MAIN("client/host_calls", SUITE_CASE(failed_activation_is_a_failed_call_of_a_called_actor),
           SUITE_CASE(activation_that_falls_back_to_storage_has_not_failed),
           SUITE_CASE(first_call_after_each_start_is_marked_and_so_is_a_move), SUITE_CASE(failed_save_is_a_failed_call),
           SUITE_CASE(restore_handle_and_save_that_hang_fail_once_each))
