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

static void set_up(void)
{
    world_init(&world);
    traffic_init(&traffic, (struct control_context){world.replica, world.store, "one"});
    recordings_init(&recordings, &traffic);
}

static void tear_down(void)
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

static struct semver parse_version(const char *version)
{
    struct semver parsed;
    const char *why;
    EXPECT_EQUAL_FATAL(semver_parse(&parsed, qvt_slice_text(version), &why), QVT_OK);
    return parsed;
}

/* A report of the last 5 s. */
static void report_names(struct traffic *to, const struct traffic_names *names, uint8_t team, uint64_t ok,
                         uint64_t failed)
{
    const struct verdict_report report = {.calls = {.ok = ok, .failed = failed},
                                          .began_us = world.clock.monotonic_us - REPORT_S * SECOND_US,
                                          .ended_us = world.clock.monotonic_us};
    traffic_add_report(to, names, team, &report, 1);
}

static void report_version(struct traffic *to, const char *actor_type, const char *version, uint64_t ok,
                           uint64_t failed)
{
    const struct traffic_names names = {.actor_type = qvt_slice_text(actor_type), .version = qvt_slice_text(version)};
    report_names(to, &names, 0, ok, failed);
}

/* In each 5 s, the old version gets 300 calls and the new one 100. */
static void serve_s(int64_t seconds, uint64_t failed)
{
    for (; seconds > 0; seconds -= REPORT_S) {
        wait_s(REPORT_S);
        report_version(&traffic, "Order", "1.0.0", 300, 0);
        report_version(&traffic, "Order", "2.0.0", 100 - failed, failed);
    }
}

static const struct traffic_entry *find_order_version(const struct traffic *in, const char *version)
{
    const struct semver parsed = parse_version(version);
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
    set_up();
    wait_s(2);
    serve_s(20 * MINUTE_S, 0);

    const struct series *recent = &find_order_version(&traffic, "2")->recent;
    const struct traffic_period period = traffic_recent(&traffic);
    EXPECT_EQUAL(period.end_us - period.start_us, 590 * SECOND_US);
    for (int64_t at_us = period.start_us; at_us < period.end_us; at_us += SERIES_INTERVAL_US) {
        EXPECT_NEAR(recent->points[(at_us - recent->start_us) / SERIES_INTERVAL_US].calls, 100, 0.01);
    }

    wait_s(HOUR_S + 1);
    EXPECT_EQUAL(traffic.entries.count, 0);
    tear_down();
}

static void latency_is_estimated_within_its_bucket(void)
{
    const struct series_point point = {.calls = 200, .buckets = {[0] = 80, [4] = 20}};
    EXPECT_NEAR(series_latency_ms(&point, 0.4), 0.5, 0.001);
    EXPECT_NEAR(series_latency_ms(&point, 0.9), 12, 0.001);
    EXPECT_NEAR(series_latency_ms(&(struct series_point){.calls = 200}, 0.99), 0, 0.001);
}

static void deliver_exchange(const struct exchange *from, struct traffic *to)
{
    struct buf message = BUF_INIT;
    struct encoder encoder = {.out = &message};
    from->subject->encode(from->data, &encoder);
    EXPECT_EQUAL_FATAL(encoder.status, QVT_OK);
    from->subject->decode(to, &(struct store_value){.replica = from->context.tracker, .value = buf_slice(&message)}, 1);
    buf_deinit(&message);
}

static void another_tracker_counts_each_call_since_its_start_once(void)
{
    struct traffic early, late;
    set_up();
    traffic_init(&early, (struct control_context){world.replica, world.store, "early"});
    serve_s(10, 1);
    traffic_init(&late, (struct control_context){world.replica, world.store, "late"});

    for (int round = 0; round < 3; round++) {
        deliver_exchange(&traffic.exchange, &early);
        deliver_exchange(&traffic.exchange, &early);
        deliver_exchange(&traffic.exchange, &late);
        deliver_exchange(&early.exchange, &traffic);
        serve_s(round < 2 ? 10 : 0, 1);
    }

    EXPECT_NEAR(sum_of(&find_order_version(&traffic, "2.0.0")->recent).calls, 600, 0.01);
    EXPECT_NEAR(sum_of(&find_order_version(&early, "2.0.0")->recent).calls, 600, 0.01);
    EXPECT_NEAR(sum_of(&find_order_version(&early, "2.0.0")->recent).failed, 6, 0.01);
    EXPECT_NEAR(sum_of(&find_order_version(&late, "2.0.0")->recent).calls, 400, 0.01);
    EXPECT_EQUAL(comparison_count(&find_order_version(&early, "2.0.0")->own.calls), 0);

    traffic_deinit(&early);
    traffic_deinit(&late);
    tear_down();
}

static struct traffic_names build_of(const char *service, const char *build, uint64_t key)
{
    return (struct traffic_names){.actor_type = qvt_slice_text("Order"),
                                  .service = qvt_slice_text(service),
                                  .build = qvt_slice_text(build),
                                  .build_key = key};
}

static void builds_of_services_are_counted_separately_and_exchanged(void)
{
    const struct traffic_names names[] = {build_of("shop", "a1", 1), build_of("shop", "b2", 2),
                                          build_of("shop", "b2", 3), build_of("billing", "a1", 1)};
    struct traffic other;
    set_up();
    traffic_init(&other, (struct control_context){world.replica, world.store, "other"});
    serve_s(REPORT_S, 0);
    FOR_EACH_ROW(i, names) {
        report_names(&traffic, &names[i], 0, 10 + i, 0);
    }

    deliver_exchange(&traffic.baselines, &other);
    CU_ASSERT_PTR_NULL(traffic_next(&other, &(size_t){0})); /* baselines have no names */

    deliver_exchange(&traffic.exchange, &other);
    FOR_EACH_ROW(i, names) {
        const struct traffic_key key = traffic_key_of_build(names[i].actor_type, names[i].service, names[i].build_key);
        EXPECT_EQUAL_FATAL(traffic_baseline(&other, key).calls.ok, 10 + i);
        EXPECT_SLICE(names[i].build, traffic_find(&other, key)->names->build);
        EXPECT_NEAR(sum_of(&traffic_find(&other, key)->recent).calls, (double)(10 + i), 0.01);
    }

    traffic_deinit(&other);
    tear_down();
}

static void the_counter_of_two_builds_with_one_name_does_not_fall_when_one_is_forgotten(void)
{
    const struct traffic_names bad = build_of("shop", "latest", 1), good = build_of("shop", "latest", 2);
    set_up();
    report_names(&traffic, &bad, 0, 10, 0);
    wait_s(40 * MINUTE_S);
    report_names(&traffic, &good, 0, 5, 0);
    wait_s(40 * MINUTE_S);

    EXPECT_EQUAL_FATAL(traffic.entries.count, 1);
    EXPECT_EQUAL(traffic_next(&traffic, &(size_t){0})->names->calls.ok, 15);

    wait_s(40 * MINUTE_S);
    EXPECT_EQUAL(traffic.counters.count, 0);
    tear_down();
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
            report_version(&traffic, given.versions.entry[i].key, "1", 1, 0);
        }
    }
}

static void one_team_cannot_fill_the_table_and_idle_entries_are_evicted(void)
{
    const struct traffic_names shop = build_of("shop", "a1", 1);
    set_up();

    /* Team 0 gets nine tenths of the table, and team 1 still gets an entry. */
    register_flood(true);
    EXPECT_EQUAL(traffic.entries.count, 7373);
    report_names(&traffic, &shop, 1, 1, 0);
    EXPECT_EQUAL(traffic.entries.count, 7374);

    /* Entries that have had calls in the last 10 minutes stay. */
    wait_s(9 * MINUTE_S);
    serve_s(REPORT_S, 0);
    CU_ASSERT_PTR_NULL(find_order_version(&traffic, "2.0.0"));

    /* A minute later they are evicted, although their silos live. */
    register_flood(false);
    wait_s(MINUTE_S);
    serve_s(REPORT_S, 0);
    CU_ASSERT_TRUE(silo_lives(world_silo(&world, "flood0")));
    EXPECT_EQUAL(traffic.entries.count, 2);
    tear_down();
}

static void entries_of_versions_without_silos_are_evicted(void)
{
    set_up();
    EXPECT_EQUAL_FATAL(world_register(&world, "a", 1, 15000), QVT_OK);
    serve_s(REPORT_S, 0);

    register_flood(true);

    CU_ASSERT_PTR_NOT_NULL(find_order_version(&traffic, "1.0.0"));
    CU_ASSERT_PTR_NULL(find_order_version(&traffic, "2.0.0"));
    tear_down();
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
    start_rollout_request request;
    rollout_message rollout;
    rollout_type_message type, *types[] = {&type};

    quark__version__v1__rollout_type__init(&type);
    type.actor_type = text("Order");
    type.from_version = text("1.0.0");

    quark__version__v1__rollout__init(&rollout);
    rollout.target_version = text("2.0.0");
    rollout.actor_types = types;
    rollout.n_actor_types = 1;
    rollout.on_bad_version = QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_FREEZE;

    quark__version__v1__start_rollout_request__init(&request);
    request.rollout = &rollout;
    EXPECT_EQUAL_FATAL(world_register(&world, "a", 1, 15000), QVT_OK);
    submit(&(struct command){.kind = COMMAND_START_ROLLOUT, .start_rollout = &request});
}

static void control_rollout(Quark__Version__V1__RolloutAction action)
{
    control_rollout_request request;
    quark__version__v1__control_rollout_request__init(&request);
    request.actor_type = text("Order");
    request.action = action;
    request.why = text("a test");
    submit(&(struct command){.kind = COMMAND_CONTROL_ROLLOUT, .control_rollout = &request});
}

static bool read_recording(enum recording_kind kind, struct recorded_calls *out)
{
    const rollout_message *rollout = image_message(mirror_rollout(replica_mirror(world.replica), 1));
    return recordings_read(&recordings, rollout, NULL, kind, out);
}

static int recorded_s(const struct recorded_calls *recorded)
{
    return (int)((recorded->period.end_us - recorded->period.start_us) / SECOND_US);
}

static void a_rollout_of_days_keeps_all_calls_and_its_stop_in_detail(void)
{
    struct recorded_calls recorded;
    set_up();
    serve_s(5 * MINUTE_S, 0);
    start_rollout();
    serve_s(48 * HOUR_S, 0);
    CU_ASSERT_FALSE(read_recording(RECORDING_STOP, &recorded));

    serve_s(20, 50);
    control_rollout(QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_FREEZE);
    serve_s(3 * HOUR_S, 0);
    control_rollout(QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_ROLL_BACK);
    serve_s(HOUR_S, 0);

    CU_ASSERT_FATAL(read_recording(RECORDING_WHOLE, &recorded));
    EXPECT_EQUAL(recorded_s(&recorded), MINUTE_S + 51 * HOUR_S + 20 + MINUTE_S);
    EXPECT_EQUAL(recorded.target.interval_us, 2560 * SECOND_US);
    EXPECT_NEAR(sum_of(&recorded.target).calls, 20 * recorded_s(&recorded), 1);
    EXPECT_NEAR(sum_of(&recorded.current).calls, 60 * recorded_s(&recorded), 1);
    EXPECT_NEAR(sum_of(&recorded.target).failed, 200, 0.01);

    CU_ASSERT_FATAL(read_recording(RECORDING_STOP, &recorded));
    EXPECT_EQUAL(recorded_s(&recorded), 5 * MINUTE_S);
    EXPECT_NEAR(recorded.target.points[4 * MINUTE_S / REPORT_S - 1].failed, 50, 0.01);
    CU_ASSERT_FALSE(recorded.is_incomplete);
    tear_down();
}

static void an_open_rollout_shows_copied_and_recent_calls_once(void)
{
    struct recorded_calls recorded;
    set_up();
    start_rollout();

    for (int round = 0; round < 60; round++) {
        serve_s(25, 0);
        CU_ASSERT_FATAL(read_recording(RECORDING_WHOLE, &recorded));
        EXPECT_EQUAL(recorded_s(&recorded), 25 * (round + 1) - REPORT_S);
        EXPECT_NEAR(sum_of(&recorded.target).calls, 20 * recorded_s(&recorded), 0.1);
    }
    tear_down();
}

static void recording_is_incomplete_if_the_traffic_table_was_full(void)
{
    struct recorded_calls recorded;
    set_up();
    start_rollout();
    CU_ASSERT_FATAL(read_recording(RECORDING_WHOLE, &recorded));
    EXPECT_EQUAL(recorded.is_incomplete, false);

    register_flood(true);
    CU_ASSERT_FATAL(read_recording(RECORDING_WHOLE, &recorded));
    EXPECT_EQUAL(recorded.is_incomplete, true);
    tear_down();
}

static void small_rollout_is_recorded_in_the_reserved_series(void)
{
    struct recorded_calls recorded;
    const size_t taken = RECORDINGS_SERIES_MAX - RECORDINGS_SERIES_RESERVED;
    set_up();
    recordings.series_count = taken;

    start_rollout();
    serve_s(5 * MINUTE_S, 0);

    CU_ASSERT_FATAL(read_recording(RECORDING_WHOLE, &recorded));
    EXPECT_EQUAL(recorded.is_incomplete, false);
    EXPECT_EQUAL(recordings.series_count, taken + 2);

    recordings.series_count -= taken;
    tear_down();
}

/* A tracker with another store id publishes a baseline of 300 calls, later_ms after the first audit entry here. Returns
 * how many of these calls count here. */
static uint64_t count_baseline_of_other_history(int64_t later_ms)
{
    const struct semver version = parse_version("1.0.0");
    struct world lost;
    struct traffic dead;
    set_up();
    wait_s(REPORT_S);
    start_rollout();

    world_init(&lost);
    world_advance_ms(&lost, REPORT_S * 1000 + later_ms);
    traffic_init(&dead, (struct control_context){lost.replica, lost.store, "dead"});
    report_version(&dead, "Order", "1.0.0", 300, 0);

    deliver_exchange(&dead.baselines, &traffic);
    const uint64_t ok = traffic_baseline(&traffic, traffic_key_of_version(qvt_slice_text("Order"), &version)).calls.ok;

    traffic_deinit(&dead);
    world_deinit(&lost);
    tear_down();
    return ok;
}

static void baseline_of_a_dead_tracker_survives_a_fail_over_but_not_a_reset(void)
{
    EXPECT_EQUAL(count_baseline_of_other_history(1000), 300);
    EXPECT_EQUAL(count_baseline_of_other_history(-1000), 0);
}

SUITE_MAIN("server/control/traffic", SUITE_CASE(reports_that_straddle_points_give_an_even_rate),
           SUITE_CASE(latency_is_estimated_within_its_bucket),
           SUITE_CASE(another_tracker_counts_each_call_since_its_start_once),
           SUITE_CASE(builds_of_services_are_counted_separately_and_exchanged),
           SUITE_CASE(the_counter_of_two_builds_with_one_name_does_not_fall_when_one_is_forgotten),
           SUITE_CASE(one_team_cannot_fill_the_table_and_idle_entries_are_evicted),
           SUITE_CASE(entries_of_versions_without_silos_are_evicted),
           SUITE_CASE(a_rollout_of_days_keeps_all_calls_and_its_stop_in_detail),
           SUITE_CASE(an_open_rollout_shows_copied_and_recent_calls_once),
           SUITE_CASE(small_rollout_is_recorded_in_the_reserved_series),
           SUITE_CASE(baseline_of_a_dead_tracker_survives_a_fail_over_but_not_a_reset),
           SUITE_CASE(recording_is_incomplete_if_the_traffic_table_was_full))
