/* Self-preservation on virtual time. */
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "server/replica/expiry_delay.h"
#include "tests/support/suite.h"
#include "tests/unit/server/replica/world.h"

#define WINDOW_MS 30000

static const char *name(int i)
{
    static char id[16];
    snprintf(id, sizeof id, "s%d", i);
    return id;
}

/* `count` silos that beat every 5 s, each at its own moment, for longer than a window. */
static void given_cluster(struct world *world, int count)
{
    world_init(world);
    for (int i = 0; i < count; i++) {
        EXPECT_EQUAL(world_register(world, name(i), 1, 15000), QVT_OK);
    }
}

/* Silos from `alive` to `count` are silent. */
static void run_for(struct world *world, int count, int alive, int64_t duration_ms)
{
    for (int64_t t = 0; t < duration_ms; t += 500) {
        world_advance_ms(world, 500);
        for (int i = 0; i < alive && i < count; i++) {
            if ((t / 500 + i) % 10 == 0) {
                EXPECT_EQUAL(world_beat(world, name(i), -1), QVT_OK);
            }
        }
    }
}

static uint32_t dead(const struct world *world)
{
    return world_counts(world)->silos_by_status[SILO_STATUS_DEAD];
}

static void one_killed_silo_of_three_expires(void)
{
    struct world world;
    given_cluster(&world, 3);
    run_for(&world, 3, 3, 2 * WINDOW_MS);
    run_for(&world, 3, 2, 20000);
    EXPECT_EQUAL(dead(&world), 1);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

/* Two thirds of a lease lie between their heartbeats, so a quarter of them is late at any moment. */
static void among_slow_silos_a_dead_one_expires(void)
{
    struct world world;
    given_cluster(&world, 20);

    for (int second = 0; second < 120; second++) {
        world_advance_ms(&world, 1000);
        for (int i = 0; i < 20; i++) {
            if ((second + i) % 10 == 0 && (i > 0 || second < 60)) {
                EXPECT_EQUAL(world_beat(&world, name(i), -1), QVT_OK);
            }
        }
    }

    EXPECT_EQUAL(world_silo(&world, name(0))->status, SILO_STATUS_DEAD);
    EXPECT_EQUAL(dead(&world), 1);
    world_deinit(&world);
}

static void beat_from(struct world *world, int first, int count)
{
    for (int i = first; i < count; i++) {
        EXPECT_EQUAL(world_beat(world, name(i), -1), QVT_OK);
    }
}

/* The leases of s0 and s1 lapse while the other silos are late. Those return before their own leases lapse. */
static void given_fault_too_short_for_a_pause(struct world *world)
{
    given_cluster(world, 20);
    run_for(world, 20, 20, 2 * WINDOW_MS);
    beat_from(world, 0, 20);
    run_for(world, 20, 0, 3000);
    beat_from(world, 2, 20);
    run_for(world, 20, 0, 13500);
    beat_from(world, 2, 20);
}

static void the_last_silos_that_return_after_a_short_fault_do_not_expire(void)
{
    struct world world;
    given_fault_too_short_for_a_pause(&world);

    run_for(&world, 20, 0, 4000);
    EXPECT_EQUAL(dead(&world), 0);
    run_for(&world, 20, 20, 2 * WINDOW_MS);
    EXPECT_EQUAL(dead(&world), 0);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

static void silos_that_crashed_in_a_short_fault_expire_one_lease_after_it(void)
{
    struct world world;
    given_fault_too_short_for_a_pause(&world);

    for (int second = 1; second <= 17; second++) {
        run_for(&world, 20, 0, 1000);
        beat_from(&world, 2, 20);
        if (second == 13) {
            EXPECT_EQUAL(dead(&world), 0);
        }
    }
    EXPECT_EQUAL(dead(&world), 2);
    world_deinit(&world);
}

static void two_killed_silos_of_ten_expire(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 8, 20000);
    EXPECT_EQUAL(dead(&world), 2);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

static void silos_that_were_judged_together_expire_in_several_changes(void)
{
    struct world world;
    struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;
    limits.bulk_silos = 2;
    world_init_limits(&world, &limits);
    for (int i = 0; i < 50; i++) {
        EXPECT_EQUAL(world_register(&world, name(i), 1, 15000), QVT_OK);
    }
    run_for(&world, 50, 50, 2 * WINDOW_MS);

    run_for(&world, 50, 43, 20000);
    EXPECT_EQUAL(dead(&world), 7);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);

    run_for(&world, 50, 30, 20000); /* others are judged anew */
    EXPECT_EQUAL(dead(&world), 7);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

static void five_killed_silos_of_ten_pause_expiry_and_become_suspect(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);

    run_for(&world, 10, 5, 60000);
    EXPECT_EQUAL(dead(&world), 0);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(world_counts(&world)->suspect, 5);
    for (int i = 0; i < 10; i++) {
        EXPECT_EQUAL(world_silo(&world, name(i))->suspect, i >= 5);
    }
    world_deinit(&world);
}

static void the_pause_ends_when_enough_silos_send_heartbeats_again(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 5, 60000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);

    run_for(&world, 10, 8, 15000);
    EXPECT_EQUAL(dead(&world), 0);

    run_for(&world, 10, 8, 5000);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(dead(&world), 2);
    EXPECT_EQUAL(world_counts(&world)->suspect, 0);
    world_deinit(&world);
}

/* Twenty silos have lost the network for 35 s. All but the last two have been back for 5 s. */
static void given_ending_pause(struct world *world, int64_t last_lease_ms)
{
    given_cluster(world, 19);
    EXPECT_EQUAL(world_register(world, name(19), 1, last_lease_ms), QVT_OK);
    run_for(world, 20, 20, 2 * WINDOW_MS);
    run_for(world, 20, 0, 35000);
    run_for(world, 20, 18, 5000);
    CU_ASSERT_TRUE(world_counts(world)->expiry_paused);
}

static void the_last_silos_that_return_end_the_pause_and_none_expires(void)
{
    struct world world;
    given_ending_pause(&world, 15000);
    run_for(&world, 20, 18, 5000);
    run_for(&world, 20, 20, 6000);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);

    run_for(&world, 20, 20, WINDOW_MS);
    EXPECT_EQUAL(dead(&world), 0);
    world_deinit(&world);
}

/* The longer lease has not lapsed when the others return, but would lapse a few seconds later. */
static void each_remaining_silo_gets_its_own_lease_time(void)
{
    struct world world;
    given_ending_pause(&world, 45000);
    run_for(&world, 20, 18, 20000);
    EXPECT_EQUAL(world_silo(&world, name(18))->status, SILO_STATUS_DEAD);

    run_for(&world, 20, 18, 20000);
    EXPECT_EQUAL(world_silo(&world, name(19))->status, SILO_STATUS_ACTIVE);

    run_for(&world, 20, 18, 10000);
    EXPECT_EQUAL(world_silo(&world, name(19))->status, SILO_STATUS_DEAD);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

static void a_silo_that_crashes_while_the_pause_ends_expires_with_its_lease(void)
{
    struct world world;
    given_ending_pause(&world, 60000);
    run_for(&world, 20, 18, 20000);
    EXPECT_EQUAL(dead(&world), 1);

    run_for(&world, 20, 17, 16000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(world_silo(&world, name(17))->status, SILO_STATUS_DEAD);
    world_deinit(&world);
}

static void a_second_fault_gives_the_remaining_silos_their_time_again(void)
{
    struct world world;
    given_ending_pause(&world, 15000);
    run_for(&world, 20, 0, 35000);
    run_for(&world, 20, 18, 15000);
    EXPECT_EQUAL(dead(&world), 0);

    run_for(&world, 20, 18, 10000);
    EXPECT_EQUAL(dead(&world), 2);
    world_deinit(&world);
}

static void a_tracker_that_starts_while_the_pause_ends_spares_the_remaining_silos(void)
{
    struct world world;
    given_ending_pause(&world, 15000);
    world_restart(&world);
    run_for(&world, 20, 18, 10000);
    EXPECT_EQUAL(dead(&world), 0);

    run_for(&world, 20, 18, 15000);
    EXPECT_EQUAL(dead(&world), 2);
    world_deinit(&world);
}

/* Once most silos of the first team are back, the second team alone keeps the pause going. */
static void the_last_silo_of_a_team_is_spared_when_only_another_team_is_still_silent(void)
{
    struct world world;
    world_init(&world);
    for (int i = 0; i < 20; i++) {
        EXPECT_EQUAL(world_register_in_team(&world, name(i), 1, i < 10 ? "shop" : "billing"), QVT_OK);
    }
    run_for(&world, 20, 20, 2 * WINDOW_MS);
    run_for(&world, 20, 0, 35000);

    run_for(&world, 20, 9, 15000);
    EXPECT_EQUAL(dead(&world), 0);

    run_for(&world, 20, 9, 10000);
    EXPECT_EQUAL(dead(&world), 1);
    EXPECT_EQUAL(world_silo(&world, name(9))->status, SILO_STATUS_DEAD);
    world_deinit(&world);
}

static void an_operator_ends_an_ending_pause_at_once(void)
{
    struct world world;
    resume_expiry_request request;
    const struct command command = {.kind = COMMAND_RESUME_ON_REQUEST, .resume_expiry = &request};
    quark__version__v1__resume_expiry_request__init(&request);
    given_ending_pause(&world, 15000);

    replica_submit(world.replica, &command, world_on_outcome, &world);
    world_settle(&world);
    run_for(&world, 20, 18, 500);
    EXPECT_EQUAL(dead(&world), 2);
    world_deinit(&world);
}

/* How many silos callers are offered for the type that all of them have. */
static uint32_t offered(const struct world *world)
{
    struct placement_candidate candidates[16];
    struct mirror_host hosts[16];
    enum proto_drop_reason drops[16];
    uint32_t order[16];
    uint32_t chosen = 0;
    enum proto_empty_reason empty;
    const struct placement_query query = {.version = NULL};
    struct mirror *mirror = replica_mirror(world->replica);
    uint32_t count = mirror_candidate_count(mirror, qvt_slice_text("Order"));
    EXPECT_COMPARE_FATAL(count, <=, 16);
    mirror_candidates(mirror, qvt_slice_text("Order"), candidates, hosts);
    placement_answer(&query, candidates, count, order, drops, &chosen, &empty);
    return chosen;
}

/* After a power cut, half of the silos come back. Expiry pauses for the others. */
static void silos_without_a_heartbeat_since_the_start_are_not_offered_beside_others(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);

    world_advance_ms(&world, 5000);
    world_restart(&world);

    for (int i = 5; i < 10; i++) {
        EXPECT_EQUAL(world_unregister(&world, name(i)), QVT_OK);
        EXPECT_EQUAL(world_register(&world, name(i), 2, 15000), QVT_OK);
    }
    for (int second = 0; second < 15; second++) {
        world_advance_ms(&world, 1000);
        for (int i = 5; i < 10; i++) {
            EXPECT_EQUAL(world_beat(&world, name(i), -1), QVT_OK);
        }
    }

    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(dead(&world), 0);
    EXPECT_EQUAL(offered(&world), 5);
    world_deinit(&world);
}

static void on_outcome(void *data, const struct replica_outcome *outcome)
{
    *(qvt_status *)data = outcome->status;
}

/* A third of the silos has died with its machine, and an operator knows it. He asks another tracker than the one that is
 * about to expire them. */
static void a_pause_that_an_operator_ends_does_not_begin_again(void)
{
    struct world world;
    struct replica *asked;
    qvt_status status = QVT_INTERNAL;
    resume_expiry_request request;
    const struct command command = {.kind = COMMAND_RESUME_ON_REQUEST, .resume_expiry = &request};
    quark__version__v1__resume_expiry_request__init(&request);

    given_cluster(&world, 9);
    run_for(&world, 9, 9, 2 * WINDOW_MS);
    run_for(&world, 9, 6, 17000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);

    const struct replica_options options = {
        .store = world.store, .cluster = "default", .entropy = &world.entropy, .limits = world.limits};
    EXPECT_EQUAL_FATAL(replica_new(&asked, &options), QVT_OK);
    replica_submit(asked, &command, on_outcome, &status);
    replica_turn(asked);
    EXPECT_EQUAL(status, QVT_OK);

    run_for(&world, 9, 6, 1000);
    EXPECT_EQUAL(dead(&world), 3);
    run_for(&world, 9, 6, 2 * WINDOW_MS);
    EXPECT_EQUAL(dead(&world), 3);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);

    replica_close(asked, NULL, NULL);
    world_deinit(&world);
}

static void lapsed_silos_expire_after_a_pause_of_ten_minutes(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 5, 600000);
    EXPECT_EQUAL(dead(&world), 0);

    run_for(&world, 10, 5, 30000);
    EXPECT_EQUAL(dead(&world), 5);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

/* The clock is set 15 min forward: the pause goes on as if nothing had happened. */
static void a_wall_clock_that_steps_forward_does_not_end_the_pause(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 5, 60000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);

    world.clock.wall_us += INT64_C(900) * 1000000;
    run_for(&world, 10, 5, 5000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(dead(&world), 0);
    world_deinit(&world);
}

static void a_wall_clock_that_steps_back_does_not_prolong_the_pause(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 5, 60000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    world.clock.wall_us -= INT64_C(7200) * 1000000;
    run_for(&world, 10, 5, 600000);
    EXPECT_EQUAL(dead(&world), 5);
    world_deinit(&world);
}

static void a_tracker_that_starts_in_a_pause_counts_the_elapsed_time(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 5, 300000);

    world_restart(&world);
    run_for(&world, 10, 5, 200000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    run_for(&world, 10, 5, 130000);
    EXPECT_EQUAL(dead(&world), 5);
    world_deinit(&world);
}

static void two_hundred_killed_silos_of_a_thousand_pause_expiry_before_any_expires(void)
{
    struct world world;
    given_cluster(&world, 1000);
    run_for(&world, 1000, 1000, WINDOW_MS + 5000);
    run_for(&world, 1000, 800, 25000);
    EXPECT_EQUAL(dead(&world), 0);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(world_counts(&world)->suspect, 200);
    world_deinit(&world);
}

static void a_hundred_killed_silos_of_a_thousand_expire(void)
{
    struct world world;
    given_cluster(&world, 1000);
    run_for(&world, 1000, 1000, WINDOW_MS + 5000);
    run_for(&world, 1000, 900, 25000);
    EXPECT_EQUAL(dead(&world), 100);
    world_deinit(&world);
}

static void planned_shutdowns_of_all_silos_never_pause_expiry(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);

    for (int i = 0; i < 5; i++) {
        EXPECT_EQUAL(world_update_status(&world, name(i), SILO_STATUS_SHUTTING_DOWN), QVT_OK);
    }
    for (int i = 5; i < 10; i++) {
        EXPECT_EQUAL(world_unregister(&world, name(i)), QVT_OK);
    }

    run_for(&world, 10, 0, 20000);
    EXPECT_EQUAL(dead(&world), 10);
    CU_ASSERT_PTR_NULL(strstr(world.events, "EXPIRY_PAUSED"));
    world_deinit(&world);
}

static void silos_that_expired_count_in_their_window_until_they_register_again(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 8, 20000);
    EXPECT_EQUAL(dead(&world), 2);

    run_for(&world, 10, 7, 16000);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(dead(&world), 2);

    run_for(&world, 10, 7, 60000);
    EXPECT_EQUAL(world_counts(&world)->suspect, 1);

    EXPECT_EQUAL(world_register(&world, name(9), 2, 15000), QVT_OK);
    run_for(&world, 10, 7, 17000);
    CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
    EXPECT_EQUAL(world_silo(&world, name(7))->status, SILO_STATUS_DEAD);
    world_deinit(&world);
}

static void a_replica_that_has_just_loaded_counts_more_lapsed_silos_than_fit_into_one_change(void)
{
    struct world world;
    struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;
    limits.bulk_silos = 4;
    world_init_limits(&world, &limits);
    for (int i = 0; i < 40; i++) {
        EXPECT_EQUAL(world_register(&world, name(i), 1, 15000), QVT_OK);
    }

    run_for(&world, 40, 40, 2 * WINDOW_MS);
    run_for(&world, 40, 20, 10000);

    world_restart(&world);
    run_for(&world, 40, 20, 10000);
    EXPECT_EQUAL(dead(&world), 0);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

static void a_replica_that_has_just_loaded_does_not_expire_the_first_of_many_lapsed_silos(void)
{
    struct world world;
    given_cluster(&world, 10);
    run_for(&world, 10, 10, 2 * WINDOW_MS);
    run_for(&world, 10, 5, 10000);
    world_restart(&world);
    run_for(&world, 10, 5, 10000);
    EXPECT_EQUAL(dead(&world), 0);
    CU_ASSERT_TRUE(world_counts(&world)->expiry_paused);
    world_deinit(&world);
}

static void silos_that_came_within_the_window_are_not_expected_after_a_restart_either(void)
{
    for (int restarts = 0; restarts < 2; restarts++) {
        struct world world;
        given_cluster(&world, 10);
        run_for(&world, 10, 10, 2 * WINDOW_MS);

        for (int i = 10; i < 30; i++) {
            EXPECT_EQUAL(world_register(&world, name(i), 1, 15000), QVT_OK);
        }
        if (restarts == 1) {
            world_restart(&world);
        }

        run_for(&world, 30, 22, 20000);
        EXPECT_EQUAL(dead(&world), 8);
        CU_ASSERT_FALSE(world_counts(&world)->expiry_paused);
        world_deinit(&world);
    }
}

static void a_pause_needs_three_lapsed_silos_and_more_than_fifteen_percent(void)
{
    static const struct {
        uint32_t expected;
        uint32_t lapsed;
        enum lapse_verdict verdict;
    } rows[] = {{10, 2, LAPSE_EXPIRE}, {3, 3, LAPSE_PAUSE},     {20, 3, LAPSE_EXPIRE},
                {19, 3, LAPSE_PAUSE},  {100, 15, LAPSE_EXPIRE}, {100, 16, LAPSE_PAUSE}};
    struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;

    FOR_EACH_ROW(i, rows) {
        struct lapse_counts scene = {.expected = rows[i].expected, .lapsed = rows[i].lapsed};
        EXPECT_EQUAL(expiry_delay_decide(&limits, &scene), rows[i].verdict);
        scene.paused = true;
        bool holds = rows[i].verdict == LAPSE_PAUSE;
        EXPECT_EQUAL(expiry_delay_decide(&limits, &scene), holds ? LAPSE_HOLD : LAPSE_RESUME);
        scene.spared = 1;
        EXPECT_EQUAL(expiry_delay_decide(&limits, &scene), holds ? LAPSE_HOLD : LAPSE_ENDING);
        scene.paused_us = limits.preserve_max_us;
        EXPECT_EQUAL(expiry_delay_decide(&limits, &scene), LAPSE_RESUME);
    }
}

static void a_pause_that_another_tracker_began_holds_while_more_silos_are_late(void)
{
    struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;
    struct lapse_counts scene = {.expected = 10, .lapsed = 2, .late = 3, .paused = true};
    EXPECT_EQUAL(expiry_delay_decide(&limits, &scene), LAPSE_HOLD);
    scene.late = 0;
    EXPECT_EQUAL(expiry_delay_decide(&limits, &scene), LAPSE_RESUME);
}

SUITE_MAIN("server/replica/expiry_delay",
           SUITE_CASE(a_replica_that_has_just_loaded_does_not_expire_the_first_of_many_lapsed_silos),
           SUITE_CASE(a_replica_that_has_just_loaded_counts_more_lapsed_silos_than_fit_into_one_change),
           SUITE_CASE(silos_that_came_within_the_window_are_not_expected_after_a_restart_either),
           SUITE_CASE(a_pause_that_another_tracker_began_holds_while_more_silos_are_late),
           SUITE_CASE(one_killed_silo_of_three_expires), SUITE_CASE(among_slow_silos_a_dead_one_expires),
           SUITE_CASE(the_last_silos_that_return_after_a_short_fault_do_not_expire),
           SUITE_CASE(silos_that_crashed_in_a_short_fault_expire_one_lease_after_it),
           SUITE_CASE(two_killed_silos_of_ten_expire),
           SUITE_CASE(silos_that_were_judged_together_expire_in_several_changes),
           SUITE_CASE(five_killed_silos_of_ten_pause_expiry_and_become_suspect),
           SUITE_CASE(the_pause_ends_when_enough_silos_send_heartbeats_again),
           SUITE_CASE(the_last_silos_that_return_end_the_pause_and_none_expires),
           SUITE_CASE(each_remaining_silo_gets_its_own_lease_time),
           SUITE_CASE(a_silo_that_crashes_while_the_pause_ends_expires_with_its_lease),
           SUITE_CASE(a_second_fault_gives_the_remaining_silos_their_time_again),
           SUITE_CASE(a_tracker_that_starts_while_the_pause_ends_spares_the_remaining_silos),
           SUITE_CASE(the_last_silo_of_a_team_is_spared_when_only_another_team_is_still_silent),
           SUITE_CASE(an_operator_ends_an_ending_pause_at_once),
           SUITE_CASE(silos_without_a_heartbeat_since_the_start_are_not_offered_beside_others),
           SUITE_CASE(a_pause_that_an_operator_ends_does_not_begin_again),
           SUITE_CASE(lapsed_silos_expire_after_a_pause_of_ten_minutes),
           SUITE_CASE(a_wall_clock_that_steps_forward_does_not_end_the_pause),
           SUITE_CASE(a_wall_clock_that_steps_back_does_not_prolong_the_pause),
           SUITE_CASE(a_tracker_that_starts_in_a_pause_counts_the_elapsed_time),
           SUITE_CASE(two_hundred_killed_silos_of_a_thousand_pause_expiry_before_any_expires),
           SUITE_CASE(a_hundred_killed_silos_of_a_thousand_expire),
           SUITE_CASE(planned_shutdowns_of_all_silos_never_pause_expiry),
           SUITE_CASE(silos_that_expired_count_in_their_window_until_they_register_again),
           SUITE_CASE(a_pause_needs_three_lapsed_silos_and_more_than_fifteen_percent))
