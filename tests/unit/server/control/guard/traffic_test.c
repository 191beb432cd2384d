/* The traffic of versions and its recordings for rollouts, on virtual time. */
#include <stdio.h>

#include <CUnit/CUnit.h>

#include "server/control/guard/recordings.h"
#include "tests/support/suite.h"
#include "tests/unit/server/replica/world.h"

#define SECOND_US INT64_C(1000000)

enum { REPORT_S = 5, MINUTE_S = 60, HOUR_S = 3600 };

static struct world world;
static struct traffic traffic;
static struct recordings recordings;
static struct recorded_calls recorded;

static void begin(void)
{
    world_init(&world);
    traffic_init(&traffic, world.replica, world.store, "one");
    recordings_init(&recordings, &traffic);
}

static void end(void)
{
    recordings_clear(&recordings);
    EXPECT_EQUAL(recordings.series_count, 0);
    traffic_deinit(&traffic);
    world_deinit(&world);
}

static void wait_s(int64_t seconds)
{
    world_advance_ms(&world, seconds * 1000);
    traffic_turn(&traffic, world.clock.monotonic_us);
    recordings_turn(&recordings, world.clock.monotonic_us);
}

static struct semver parse(const char *version)
{
    struct semver parsed;
    const char *why;
    EXPECT_EQUAL_FATAL(semver_parse(&parsed, qvt_slice_text(version), &why), QVT_OK);
    return parsed;
}

/* A report of the last 5 s. */
static void report_for(struct traffic *to, const struct traffic_names *names, uint8_t team, uint64_t ok,
                       uint64_t failed)
{
    const struct verdict_report said = {.calls = {.ok = ok, .failed = failed},
                                        .began_us = world.clock.monotonic_us - REPORT_S * SECOND_US,
                                        .ended_us = world.clock.monotonic_us};
    traffic_add_report(to, names, team, &said, 1);
}

static void report(struct traffic *to, const char *actor_type, const char *version, uint64_t ok, uint64_t failed)
{
    const struct traffic_names names = {.actor_type = qvt_slice_text(actor_type), .version = qvt_slice_text(version)};
    report_for(to, &names, 0, ok, failed);
}

/* In each 5 s, the old version gets 300 calls and the new one 100. */
static void serve_s(int64_t seconds, uint64_t failed)
{
    for (; seconds > 0; seconds -= REPORT_S) {
        wait_s(REPORT_S);
        report(&traffic, "Order", "1.0.0", 300, 0);
        report(&traffic, "Order", "2.0.0", 100 - failed, failed);
    }
}

static const struct traffic_entry *find(const struct traffic *in, const char *version)
{
    const struct semver parsed = parse(version);
    return traffic_find(in, traffic_key_of_version(qvt_slice_text("Order"), &parsed));
}

static struct series_point sum_of(const struct series *series)
{
    struct series_point sum = {.calls = 0};
    for (size_t i = 0; i < SERIES_POINTS; i++) {
        sum.calls += series->points[i].calls;
        sum.failed += series->points[i].failed;
    }
    return sum;
}

/* ---- versions ---- */

static void reports_that_straddle_points_give_an_even_rate(void)
{
    begin();
    wait_s(2);
    serve_s(20 * MINUTE_S, 0);
    const struct series *recent = &find(&traffic, "2")->recent;
    const struct traffic_period period = traffic_recent(&traffic);
    EXPECT_EQUAL(period.end_us - period.start_us, 590 * SECOND_US);
    for (int64_t at_us = period.start_us; at_us < period.end_us; at_us += SERIES_INTERVAL_US) {
        EXPECT_NEAR(recent->points[(at_us - recent->start_us) / SERIES_INTERVAL_US].calls, 100, 0.01);
    }
    wait_s(HOUR_S + 1);
    EXPECT_EQUAL(traffic.entries.count, 0);
    end();
}

static void latency_is_estimated_within_its_bucket(void)
{
    const struct series_point point = {.calls = 200, .buckets = {[0] = 80, [4] = 20}};
    EXPECT_NEAR(series_latency_ms(&point, 0.4), 0.5, 0.001);
    EXPECT_NEAR(series_latency_ms(&point, 0.9), 12, 0.001);
    EXPECT_NEAR(series_latency_ms(&(struct series_point){.calls = 200}, 0.99), 0, 0.001);
}

static void pass_on(const struct exchange *from, struct traffic *to)
{
    struct buf told = BUF_INIT;
    struct encoder encoder = {.out = &told};
    from->subject->encode(from->data, &encoder);
    EXPECT_EQUAL_FATAL(encoder.status, QVT_OK);
    from->subject->decode(to, &(struct store_value){.replica = from->tracker, .value = buf_slice(&told)}, 1);
    buf_deinit(&told);
}

static void another_tracker_counts_each_call_since_its_start_once(void)
{
    struct traffic early, late;
    begin();
    traffic_init(&early, world.replica, world.store, "early");
    serve_s(10, 1);
    traffic_init(&late, world.replica, world.store, "late");
    for (int round = 0; round < 3; round++) {
        pass_on(&traffic.exchange, &early);
        pass_on(&traffic.exchange, &early);
        pass_on(&traffic.exchange, &late);
        pass_on(&early.exchange, &traffic);
        serve_s(round < 2 ? 10 : 0, 1);
    }
    EXPECT_NEAR(sum_of(&find(&traffic, "2.0.0")->recent).calls, 600, 0.01);
    EXPECT_NEAR(sum_of(&find(&early, "2.0.0")->recent).calls, 600, 0.01);
    EXPECT_NEAR(sum_of(&find(&early, "2.0.0")->recent).failed, 6, 0.01);
    EXPECT_NEAR(sum_of(&find(&late, "2.0.0")->recent).calls, 400, 0.01);
    EXPECT_EQUAL(comparison_count(&find(&early, "2.0.0")->own.calls), 0);
    traffic_deinit(&early);
    traffic_deinit(&late);
    end();
}

static struct traffic_names build_of(const char *service, const char *build)
{
    return (struct traffic_names){
        .actor_type = qvt_slice_text("Order"), .service = qvt_slice_text(service), .build = qvt_slice_text(build)};
}

static void builds_of_services_are_counted_apart_and_told_to_other_trackers(void)
{
    const struct traffic_names names[] = {build_of("shop", "a1"), build_of("shop", "b2"), build_of("billing", "a1")};
    struct traffic other;
    begin();
    traffic_init(&other, world.replica, world.store, "other");
    serve_s(REPORT_S, 0);
    for (size_t i = 0; i < 3; i++) {
        report_for(&traffic, &names[i], 0, 10 + i, 0);
    }
    pass_on(&traffic.baselines, &other);
    CU_ASSERT_PTR_NULL(traffic_next(&other, &(size_t){0})); /* baselines have no names */
    pass_on(&traffic.exchange, &other);
    for (size_t i = 0; i < 3; i++) {
        const struct traffic_key key = traffic_key_of_build(names[i].actor_type, names[i].service, names[i].build);
        EXPECT_EQUAL_FATAL(traffic_baseline(&other, key).calls.ok, 10 + i);
        CU_ASSERT(qvt_slice_equal(qvt_slice_text(traffic_find(&other, key)->build), names[i].build));
        EXPECT_NEAR(sum_of(&traffic_find(&other, key)->recent).calls, (double)(10 + i), 0.01);
    }
    traffic_deinit(&other);
    end();
}

/* ---- room ---- */

/* The silos of team 0 have as many actor types as the table has entries. */
static void register_flood(bool has_calls)
{
    static struct given_silo given;
    for (unsigned silo = 0; silo < TRAFFIC_ENTRIES_MAX / REQUEST_ENTRIES; silo++) {
        char silo_id[16], types[REQUEST_ENTRIES * 16];
        int len = 0;
        for (unsigned i = 0; i < REQUEST_ENTRIES; i++) {
            len += snprintf(types + len, sizeof types - (size_t)len, "%sT%u_%u=1", i > 0 ? " " : "", silo, i);
        }
        (void)snprintf(silo_id, sizeof silo_id, "flood%u", silo);
        given_silo(&given, silo_id);
        given_types(&given, types);
        given_lease(&given, 10 * MINUTE_S * 1000);
        const struct command command = command_register(&given);
        replica_submit(world.replica, &command, world_on_outcome, &world);
        world_settle(&world);
        EXPECT_EQUAL_FATAL(world.status, QVT_OK);
        for (unsigned i = 0; has_calls && i < REQUEST_ENTRIES; i++) {
            report(&traffic, given.versions.entry[i].key, "1", 1, 0);
        }
    }
}

static void one_team_leaves_room_for_others_and_idle_entries_make_room(void)
{
    const struct traffic_names shop = build_of("shop", "a1");
    begin();
    register_flood(true);
    EXPECT_EQUAL(traffic.entries.count, 7373);
    report_for(&traffic, &shop, 1, 1, 0);
    EXPECT_EQUAL(traffic.entries.count, 7374);
    wait_s(9 * MINUTE_S);
    serve_s(REPORT_S, 0);
    CU_ASSERT_PTR_NULL(find(&traffic, "2.0.0"));
    register_flood(false);
    wait_s(MINUTE_S);
    serve_s(REPORT_S, 0);
    CU_ASSERT_TRUE(silo_lives(world_silo(&world, "flood0")));
    EXPECT_EQUAL(traffic.entries.count, 2);
    end();
}

static void versions_without_silos_make_room(void)
{
    begin();
    EXPECT_EQUAL_FATAL(world_register(&world, "a", 1, 15000), QVT_OK);
    serve_s(REPORT_S, 0);
    register_flood(true);
    CU_ASSERT(find(&traffic, "1.0.0") != NULL && find(&traffic, "2.0.0") == NULL);
    end();
}

/* ---- rollouts ---- */

static void submit(const struct command *command)
{
    replica_submit(world.replica, command, world_on_outcome, &world);
    world_settle(&world);
    EXPECT_EQUAL_FATAL(world.status, QVT_OK);
    recordings_on_change(&recordings, NULL);
}

static void start_rollout(void)
{
    Quark__Version__V1__StartRolloutRequest request;
    rollout_message rollout;
    rollout_type_message type, *types[] = {&type};
    quark__version__v1__rollout_type__init(&type);
    type.actor_type = text("Order");
    type.from_version = text("1.0.0");
    quark__version__v1__rollout__init(&rollout);
    rollout.target_version = text("2.0.0");
    rollout.actor_types = types;
    rollout.n_actor_types = 1;
    quark__version__v1__start_rollout_request__init(&request);
    request.rollout = &rollout;
    EXPECT_EQUAL_FATAL(world_register(&world, "a", 1, 15000), QVT_OK);
    submit(&(struct command){.kind = COMMAND_START_ROLLOUT, .start_rollout = &request});
}

static void control(Quark__Version__V1__RolloutAction action)
{
    Quark__Version__V1__ControlRolloutRequest request;
    quark__version__v1__control_rollout_request__init(&request);
    request.actor_type = text("Order");
    request.action = action;
    request.why = text("a test");
    submit(&(struct command){.kind = COMMAND_CONTROL_ROLLOUT, .control_rollout = &request});
}

static bool read_recording(enum recording_kind kind)
{
    const rollout_message *rollout = image_message(mirror_rollout(replica_mirror(world.replica), 1));
    return recordings_read(&recordings, rollout, NULL, kind, &recorded);
}

static int recorded_s(void)
{
    return (int)((recorded.period.end_us - recorded.period.start_us) / SECOND_US);
}

static void a_rollout_of_days_keeps_all_calls_and_its_stop_in_detail(void)
{
    begin();
    serve_s(5 * MINUTE_S, 0);
    start_rollout();
    serve_s(48 * HOUR_S, 0);
    CU_ASSERT_FALSE(read_recording(RECORDING_STOP));
    serve_s(20, 50);
    control(QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_FREEZE);
    serve_s(3 * HOUR_S, 0);
    control(QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_ROLL_BACK);
    serve_s(HOUR_S, 0);

    CU_ASSERT_FATAL(read_recording(RECORDING_WHOLE));
    EXPECT_EQUAL(recorded_s(), MINUTE_S + 51 * HOUR_S + 20 + MINUTE_S);
    EXPECT_EQUAL(recorded.target.interval_us, 2560 * SECOND_US);
    EXPECT_NEAR(sum_of(&recorded.target).calls, 20 * recorded_s(), 1);
    EXPECT_NEAR(sum_of(&recorded.current).calls, 60 * recorded_s(), 1);
    EXPECT_NEAR(sum_of(&recorded.target).failed, 200, 0.01);

    CU_ASSERT_FATAL(read_recording(RECORDING_STOP));
    EXPECT_EQUAL(recorded_s(), 5 * MINUTE_S);
    EXPECT_NEAR(recorded.target.points[4 * MINUTE_S / REPORT_S - 1].failed, 50, 0.01);
    CU_ASSERT_FALSE(recorded.is_incomplete);
    end();
}

static void an_open_rollout_shows_copied_and_recent_calls_once(void)
{
    begin();
    start_rollout();
    for (int round = 0; round < 60; round++) {
        serve_s(25, 0);
        CU_ASSERT_FATAL(read_recording(RECORDING_WHOLE));
        EXPECT_EQUAL(recorded_s(), 25 * (round + 1) - REPORT_S);
        EXPECT_NEAR(sum_of(&recorded.target).calls, 20 * recorded_s(), 0.1);
    }
    end();
}

static void a_recording_says_if_there_was_no_room_for_calls(void)
{
    begin();
    start_rollout();
    CU_ASSERT(read_recording(RECORDING_WHOLE) && !recorded.is_incomplete);
    register_flood(true);
    CU_ASSERT(read_recording(RECORDING_WHOLE) && recorded.is_incomplete);
    end();
}

static void a_small_rollout_is_recorded_while_large_ones_fill_the_room(void)
{
    const size_t taken = RECORDINGS_SERIES_MAX - RECORDINGS_SERIES_RESERVED;
    begin();
    recordings.series_count = taken;
    start_rollout();
    serve_s(5 * MINUTE_S, 0);
    CU_ASSERT(read_recording(RECORDING_WHOLE) && !recorded.is_incomplete);
    EXPECT_EQUAL(recordings.series_count, taken + 2);
    recordings.series_count -= taken;
    end();
}

/* The calls that count here, if a tracker with another store id told 300 of them so long after the first audit entry. */
static uint64_t hear_other_history(int64_t later_ms)
{
    const struct semver version = parse("1.0.0");
    struct world lost;
    struct traffic dead;
    begin();
    wait_s(REPORT_S);
    start_rollout();
    world_init(&lost);
    world_advance_ms(&lost, REPORT_S * 1000 + later_ms);
    traffic_init(&dead, lost.replica, lost.store, "dead");
    report(&dead, "Order", "1.0.0", 300, 0);
    pass_on(&dead.baselines, &traffic);
    const uint64_t ok = traffic_baseline(&traffic, traffic_key_of_version(qvt_slice_text("Order"), &version)).calls.ok;
    traffic_deinit(&dead);
    world_deinit(&lost);
    end();
    return ok;
}

static void the_baseline_of_a_dead_tracker_outlasts_a_fail_over_but_no_reset(void)
{
    EXPECT_EQUAL(hear_other_history(1000), 300);
    EXPECT_EQUAL(hear_other_history(-1000), 0);
}

SUITE_MAIN("server/control/traffic", SUITE_CASE(reports_that_straddle_points_give_an_even_rate),
           SUITE_CASE(latency_is_estimated_within_its_bucket),
           SUITE_CASE(another_tracker_counts_each_call_since_its_start_once),
           SUITE_CASE(builds_of_services_are_counted_apart_and_told_to_other_trackers),
           SUITE_CASE(one_team_leaves_room_for_others_and_idle_entries_make_room),
           SUITE_CASE(versions_without_silos_make_room),
           SUITE_CASE(a_rollout_of_days_keeps_all_calls_and_its_stop_in_detail),
           SUITE_CASE(an_open_rollout_shows_copied_and_recent_calls_once),
           SUITE_CASE(a_small_rollout_is_recorded_while_large_ones_fill_the_room),
           SUITE_CASE(the_baseline_of_a_dead_tracker_outlasts_a_fail_over_but_no_reset),
           SUITE_CASE(a_recording_says_if_there_was_no_room_for_calls))
