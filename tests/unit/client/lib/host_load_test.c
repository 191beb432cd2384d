/* What a host reports of its load. */
#include "base/wire.h"
#include "rules/homes/home_load.h"
#include "tests/unit/client/lib/host_scene.h"

#define SECOND_US INT64_C(1000000)

struct report {
    uint64_t load, calls_per_minute, term_sum, measured_ms;
    uint64_t slot, slot_load, actor_load; /* 0: not listed */
};

static struct report read_report(int silo)
{
    struct wire_field top[2], fields[LOAD_REPORT_FIELD_TYPES + 1], type[TYPE_LOAD_FIELD_ACTORS + 1];
    struct wire_field actor[ACTOR_LOAD_FIELD_LOAD + 1];
    struct buf request = BUF_INIT;
    EXPECT_EQUAL_FATAL(host_write_load(scene.hosts[silo], 1, &request), QVT_OK);
    CU_ASSERT_FATAL(wire_read_fields(buf_slice(&request), top, 2));
    CU_ASSERT_FATAL(wire_read_fields(top[1].bytes, fields, LOAD_REPORT_FIELD_TYPES + 1));
    CU_ASSERT_FATAL(wire_read_fields(fields[LOAD_REPORT_FIELD_TYPES].bytes, type, TYPE_LOAD_FIELD_ACTORS + 1));
    CU_ASSERT_FATAL(wire_read_fields(type[TYPE_LOAD_FIELD_ACTORS].bytes, actor, ACTOR_LOAD_FIELD_LOAD + 1));
    buf_deinit(&request);
    return (struct report){
        .load = fields[LOAD_REPORT_FIELD_LOAD].value,
        .calls_per_minute = fields[LOAD_REPORT_FIELD_CALLS_PER_MINUTE].value,
        .term_sum = fields[LOAD_REPORT_FIELD_TERM_SUM].value,
        .measured_ms = fields[LOAD_REPORT_FIELD_MEASURED_MS].value,
        .slot = type[TYPE_LOAD_FIELD_SLOTS].value,
        .slot_load = type[TYPE_LOAD_FIELD_LOADS].value,
        .actor_load = actor[ACTOR_LOAD_FIELD_LOAD].value,
    };
}

static void take_a_quarter_second(void)
{
    scene.now_us += SECOND_US / 4;
}

/* Each second has one call and one report. Returns the last report. */
static struct report run_seconds(int seconds, void (*during_call)(void))
{
    struct report report = {.load = 0};
    for (int i = 0; i < seconds; i++) {
        const int64_t end_us = scene.now_us + SECOND_US;
        scene.during_call = during_call;
        EXPECT_EQUAL(post(S, "hello"), QVT_OK);
        (void)run();
        scene.now_us = end_us;
        report = read_report(S);
    }
    return report;
}

static bool is_about(uint64_t value, double wanted)
{
    return (double)value > 0.97 * wanted && (double)value < 1.03 * wanted;
}

static void a_report_is_about_a_slot_only_after_the_slot_was_measured(void)
{
    scene_begin(QVT_WITHOUT_LEASE_CONTINUE, NULL);
    EXPECT_EQUAL(run_seconds(1, NULL).term_sum, 0);
    const struct report report = run_seconds(2, take_a_quarter_second);
    EXPECT_EQUAL(report.term_sum, 1);
    EXPECT_EQUAL(report.measured_ms, 2000);
    EXPECT_EQUAL(report.calls_per_minute, 60);
    EXPECT_EQUAL(report.slot, rollout_slot(qvt_slice_text("Order"), qvt_slice_text("1")));
    CU_ASSERT(is_about(report.load, HOME_LOAD_THREAD / 4));
    EXPECT_EQUAL(report.slot_load, report.load);
    EXPECT_EQUAL(read_report(T).term_sum, 0);
    EXPECT_EQUAL(read_report(T).load, 0);
    see(S, (struct home_slot){.holder = T, .term = 2});
    EXPECT_EQUAL(read_report(S).term_sum, 0);
    EXPECT_EQUAL(read_report(S).slot_load, 0);
    (void)run();
    scene_end();
}

static void old_calls_fade_and_quick_ones_count_a_little(void)
{
    scene_begin(QVT_WITHOUT_LEASE_CONTINUE, NULL);
    (void)run_seconds(1, NULL);
    CU_ASSERT(is_about(run_seconds(5, NULL).load, 100));
    struct report report = run_seconds(300, take_a_quarter_second);
    CU_ASSERT(is_about(report.load, HOME_LOAD_THREAD / 4) && is_about(report.actor_load, HOME_LOAD_THREAD / 4));
    report = run_seconds(60, NULL);
    CU_ASSERT(is_about(report.load, 0.14 * HOME_LOAD_THREAD / 4));
    EXPECT_COMPARE(report.actor_load, <=, report.load);
    scene_end();
}

SUITE_MAIN("client/host_load", SUITE_CASE(a_report_is_about_a_slot_only_after_the_slot_was_measured),
           SUITE_CASE(old_calls_fade_and_quick_ones_count_a_little))
