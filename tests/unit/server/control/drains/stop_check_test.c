#include "server/control/drains/stop_check.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "quark/version/v1/change.fields.h"
#include "server/mirror/rollouts/rollout.h"
#include "server/control/guard/traffic.h"
#include "tests/support/suite.h"
#include "tests/unit/server/propose/rollouts/rollout_scene.h"
#include "tests/unit/server/control/callers/asking.h"

enum { IDS_MAX = 8, TEXT_MAX = 1024 };

static struct asking asking;

/* ---- a check as text ---- */

static const char *const RESULTS[] = {"", "SAFE", "DEGRADED", "BLOCKED"};
static const char *const CAUSES[] = {"",        " to-target", " to-third", " to-rolled-back", " nowhere",
                                     " called", " last",      " half",     " rest",           " few-for-rest"};

static void add(struct buf *out, const char *before, qvt_slice text)
{
    EXPECT_EQUAL_FATAL(buf_append(out, before, strlen(before)), QVT_OK);
    EXPECT_EQUAL_FATAL(buf_append_slice(out, text), QVT_OK);
}

static void show_row(struct buf *out, const struct stop_check *check, const struct stop_row *row)
{
    char counts[64];
    (void)snprintf(counts, sizeof(counts), " (%u of %u silos left)%s", row->silos_left, row->silos_before,
                   row->assumed ? " assumed" : "");
    add(out, RESULTS[row->result], qvt_slice_text(" "));
    add(out, "", row->actor_type);
    add(out, row->version.len == 0 ? "" : " ", row->version);
    add(out, row->labels.len == 0 ? "" : " +", row->labels);
    add(out, counts, qvt_slice_text(CAUSES[row->cause]));
    for (size_t i = 0; i < row->caller_count; i++) {
        qvt_slice name = check->callers[row->first_caller + i].name;
        add(out, " ", name.len == 0 ? qvt_slice_text("?") : name);
    }
}

/* "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web app; …": a row has result, query, silos and callers. */
static void show(const struct stop_check *check, struct buf *out)
{
    add(out, RESULTS[check->result], qvt_slice_text(""));
    for (size_t i = 0; i < check->row_count; i++) {
        add(out, i == 0 ? ": " : "; ", qvt_slice_text(""));
        show_row(out, check, &check->rows[i]);
    }
    for (size_t i = 0; i < check->with_unknown_labels.count; i++) {
        add(out, ", unknown labels of ", check->with_unknown_labels.list[i]);
    }
    add(out, check->is_needed ? ", needed" : "", qvt_slice_text(check->is_last_of_version ? ", last of version" : ""));
    EXPECT_EQUAL_FATAL(buf_append_byte(out, 0), QVT_OK);
}

/* Judges the stop of these silos, "orders-1 orders-2", with the rest of the plan as given. */
static const char *judge(struct stop_plan plan, const char *stops)
{
    static char text[TEXT_MAX];
    char names[TEXT_MAX];
    qvt_slice ids[IDS_MAX];
    struct stop_check check;
    (void)snprintf(names, sizeof(names), "%s", stops);
    for (char *rest = names, *name = strtok_r(rest, " ", &rest); name != NULL; name = strtok_r(NULL, " ", &rest)) {
        EXPECT_COMPARE_FATAL(plan.silo_count, <, IDS_MAX);
        ids[plan.silo_count++] = qvt_slice_text(name);
    }
    plan.mirror = asking.scene.mirror;
    plan.demand = &asking.demand;
    plan.wall_us = demand_now_us(&asking.demand);
    plan.silo_ids = ids;
    EXPECT_EQUAL_FATAL(stop_check(&check, &plan), QVT_OK);
    struct buf shown = BUF_INIT;
    show(&check, &shown);
    (void)snprintf(text, sizeof(text), "%s", (const char *)shown.data);
    buf_deinit(&shown);
    stop_check_deinit(&check);
    return text;
}

static const char *stop(const char *silo_ids)
{
    return judge((struct stop_plan){.silo_count = 0}, silo_ids);
}

struct example {
    const char *silos;
    const char *asked;
    const char *stops;
    const char *expected;
};

static void expect_example(const struct example *example, bool is_known)
{
    suite_label_row(example->silos);
    asking_open(&asking);
    asking_register(&asking, example->silos);
    if (is_known) {
        asking_wait(&asking);
    }
    asking_ask(&asking, example->asked);

    EXPECT_TEXT(judge((struct stop_plan){.silo_count = 0}, example->stops), example->expected);
    asking_close(&asking);
}

/* ---- the rules ---- */

static void a_query_that_keeps_too_few_silos_is_reported(void)
{
    static const struct example EXAMPLES[] = {
        /* one silo */
        {"a Order=1.0.0", "web Order 1.0.0", "a", "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web"},
        /* two */
        {"a Order=1.0.0; b Order=1.0.0", "web Order 1.0.0", "a",
         "DEGRADED: DEGRADED Order 1.0.0 (1 of 2 silos left) web"},
        {"a Order=1.0.0; b Order=1.0.0", "web Order 1.0.0", "a b",
         "BLOCKED: BLOCKED Order 1.0.0 (0 of 2 silos left) web"},
        {"a Order=1.0.0; b Order=2.0.0", "web Order 1.0.0", "a",
         "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web"},
        {"a Order=1.0.0; b Order=2.0.0", "web Order 1.0.0", "b", "SAFE"},
        /* three */
        {"a Order=1.0.0; b Order=1.0.0; c Order=1.0.0", "web Order 1.0.0", "a", "SAFE"},
        {"a Order=1.0.0; b Order=1.0.0; c Order=1.0.0", "web Order 1.0.0", "a b",
         "DEGRADED: DEGRADED Order 1.0.0 (1 of 3 silos left) web"},
        /* the last silo of a version that another version can replace, but only for some callers */
        {"a Order=1.0.0; b Order=1.1.0; c Order=1.1.0", "web Order 1.0.0 MINOR; app Order 1.0.0", "a",
         "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) app"},
        {"a Order=1.0.0; b Order=1.1.0; c Order=1.1.0", "web Order 1.0.0 MINOR", "a", "SAFE"},
        /* the worst comes first, and who asks most */
        {"a Cart=1.0.0 Order=1.0.0; b Cart=1.0.0", "web Cart 1.0.0; app Order 1.0.0; web Order 1.0.0; web Order 1.0.0",
         "a", "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web app; DEGRADED Cart 1.0.0 (1 of 2 silos left) web"},
        /* queries that look the same share a row */
        {"a Order=1.0.0; b Order=2.0.0", "web Order 1.0.0; app Order 1.0.0 STRICT; web Order 1.0.0 STRICT", "a",
         "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web app"},
        /* nobody could serve the query before either */
        {"a Order=1.0.0; b Order=2.0.0; c Order=2.0.0", "web Order 3.0.0", "b", "SAFE"},
    };

    FOR_EACH_ROW(i, EXAMPLES) {
        expect_example(&EXAMPLES[i], true);
    }
}

static void callers_that_stop_too_do_not_count(void)
{
    static const struct example EXAMPLES[] = {
        {"a Order=1.0.0; b Order=2.0.0", "a Order 1.0.0", "a", "SAFE"},
        {"a Order=1.0.0; b Order=2.0.0", "b Order 1.0.0", "a", "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) b"},
        {"a Order=1.0.0; b Order=2.0.0", "a Order 1.0.0; ? Order 1.0.0", "a",
         "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) ?"},
        /* a deployment that is scaled to zero, whose silos call only each other */
        {"a Order=1.0.0; b Order=1.0.0", "a Order 1.0.0; b Order 1.0.0", "a b", "SAFE"},
    };

    FOR_EACH_ROW(i, EXAMPLES) {
        expect_example(&EXAMPLES[i], true);
    }
}

static void a_type_that_nobody_called_may_lose_its_last_silo(void)
{
    static const struct example EXAMPLES[] = {
        {"a Order=1.0.0; b Order=2.0.0", "", "a", "SAFE"},
        {"a Order=1.0.0; b Order=2.0.0", "", "a b", "SAFE"},
        {"a Order=1.0.0; b Cart=2.0.0", "", "a", "SAFE"},
        {"a Order=1.0.0", "~web Order", "a", "BLOCKED: BLOCKED Order (0 of 1 silos left) web"},
    };
    FOR_EACH_ROW(i, EXAMPLES) {
        expect_example(&EXAMPLES[i], true);
    }
}

static void the_last_silo_of_a_type_is_not_safe_while_it_reports_calls(void)
{
    struct traffic traffic;
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=1.0.0");
    asking_deploy(&asking, "carts", "b1", "c Cart=1.0.0");
    asking_wait(&asking);
    traffic_init(&traffic, asking.demand.context);
    const struct stop_plan plan = {.traffic = &traffic};
    EXPECT_TEXT(judge(plan, "a b c"), "SAFE");

    const struct traffic_names of_version = {.actor_type = qvt_slice_text("Order"), .version = qvt_slice_text("1.0.0")};
    const struct traffic_names of_build = {
        .actor_type = qvt_slice_text("Cart"),
        .service = qvt_slice_text("carts"),
        .build = qvt_slice_text("b1"),
        .build_key = mirror_silo_build_key(mirror_silo(asking.scene.mirror, qvt_slice_text("c")))};
    virtual_clock_advance_ms(&asking.clock, 5000);
    const int64_t now_us = traffic_now_us(&traffic);
    const struct verdict_report report = {.calls = {.ok = 1}, .began_us = now_us - 5000000, .ended_us = now_us};
    traffic_add_report(&traffic, &of_version, 0, &report, 1);
    traffic_add_report(&traffic, &of_build, 0, &report, 1);
    EXPECT_TEXT(judge(plan, "a"), "SAFE");
    EXPECT_TEXT(judge(plan, "a b"), "DEGRADED: DEGRADED Order (0 of 2 silos left) called");
    EXPECT_TEXT(judge(plan, "c"), "DEGRADED: DEGRADED Cart (0 of 1 silos left) called");

    asking_wait(&asking);
    EXPECT_TEXT(judge(plan, "a b c"), "SAFE");
    traffic_deinit(&traffic);
    asking_close(&asking);
}

static void the_last_silo_of_a_first_rollout_is_not_safe(void)
{
    char actor_type[] = "Order", target[] = "1.0.0";
    actor_type_state_message state;
    quark__version__v1__actor_type_state__init(&state);
    state.actor_type = actor_type;
    state.target_version = target;
    state.rollout = 1;

    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0");
    asking_put(&asking, RECORD_KIND_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE, qvt_slice_text(actor_type), &state.base);
    asking_wait(&asking);
    EXPECT_TEXT(stop("a"), "DEGRADED: DEGRADED Order (0 of 1 silos left) last");
    asking_close(&asking);
}

static void an_unknown_demand_makes_every_version_count(void)
{
    static const struct example EXAMPLES[] = {
        {"a Order=1.0.0; b Order=2.0.0; c Order=2.0.0", "", "a",
         "DEGRADED: DEGRADED Order 1.0.0 (0 of 1 silos left) assumed"},
        {"a Order=1.0.0; b Order=1.0.0; c Order=1.0.0", "", "a", "SAFE"},
        /* what was really asked still blocks */
        {"a Order=1.0.0; b Order=2.0.0; c Order=2.0.0", "web Order 1.0.0", "a",
         "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web"},
    };

    FOR_EACH_ROW(i, EXAMPLES) {
        expect_example(&EXAMPLES[i], false);
    }
}

static void silos_that_take_no_calls_do_not_count_as_remaining(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=1.0.0; c Order=1.0.0");
    asking_wait(&asking);
    asking_ask(&asking, "web Order 1.0.0");

    EXPECT_EQUAL(scene_update(&asking.scene, "b", "scheduling", SCHEDULING_CORDONED), QVT_OK);
    EXPECT_EQUAL(scene_update(&asking.scene, "c", "scheduling", SCHEDULING_DRAINING), QVT_OK);
    EXPECT_TEXT(judge((struct stop_plan){.silo_count = 0}, "a"),
                "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web");

    EXPECT_EQUAL(scene_update(&asking.scene, "a", "scheduling", SCHEDULING_DRAINING), QVT_OK);
    EXPECT_TEXT(judge((struct stop_plan){.silo_count = 0}, "a"),
                "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web");
    asking_close(&asking);
}

static void callers_that_died_do_not_count(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0; web Cart=1.0.0");
    asking_wait(&asking);
    asking_ask(&asking, "web Order 1.0.0");

    EXPECT_TEXT(stop("a"), "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web");
    asking.scene.now_us = demand_now_us(&asking.demand);
    EXPECT_EQUAL(scene_unregister(&asking.scene, "web"), QVT_OK);
    EXPECT_TEXT(stop("a"), "SAFE");

    /* The last report of the dead process comes late. */
    virtual_clock_advance_ms(&asking.clock, 10000);
    asking_ask(&asking, "web Order 1.0.0");
    EXPECT_TEXT(stop("a"), "SAFE");

    /* Whoever asks now only has its name. */
    virtual_clock_advance_ms(&asking.clock, 1);
    asking_ask(&asking, "web Order 1.0.0");
    EXPECT_TEXT(stop("a"), "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web");
    EXPECT_TEXT(stop("a web"), "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web");
    asking_close(&asking);
}

static void finds_that_exceeded_the_quota_keep_the_last_silo_of_each_version(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.2.0; b Order=2.0.0; c Order=2.0.0; d Order=2.0.0; e Cart=1.0.0; f Cart=2.0.0");
    asking_wait(&asking);

    asking_flood(&asking, "? Order 7.0.#", 2000);
    asking_ask(&asking, "? Order 1.0.0 MINOR");
    EXPECT_TEXT(stop("a"), "BLOCKED: BLOCKED Order 1.2.0 (0 of 1 silos left) assumed rest");
    EXPECT_TEXT(stop("b"), "SAFE");
    EXPECT_TEXT(stop("b c"), "DEGRADED: DEGRADED Order 2.0.0 (1 of 3 silos left) assumed few-for-rest");
    EXPECT_TEXT(stop("e"), "SAFE");

    asking_wait(&asking);
    EXPECT_TEXT(stop("a"), "SAFE");
    asking_close(&asking);
}

static void queries_of_more_than_10_minutes_ago_do_not_count(void)
{
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0");
    asking_ask(&asking, "web Order 1.0.0");
    virtual_clock_advance_ms(&asking.clock, DEMAND_TIME_US / 1000 - 10000);
    EXPECT_TEXT(judge((struct stop_plan){.silo_count = 0}, "a"),
                "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web");

    virtual_clock_advance_ms(&asking.clock, 10000);
    EXPECT_TEXT(judge((struct stop_plan){.silo_count = 0}, "a"), "SAFE");
    asking_close(&asking);
}

/* ---- what if ---- */

static void other_policies_and_more_silos_are_taken_into_account(void)
{
    const struct stop_policy lax = {.rules = {.mode = COMPATIBILITY_MODE_MAJOR, .min_ready = 1, .has_min_ready = true}};
    const struct stop_policy strict = {.actor_type = qvt_slice_text("Order"),
                                       .rules = {.mode = COMPATIBILITY_MODE_STRICT}};
    const struct stop_policy both[] = {lax, strict};
    struct semver version;
    const char *why = NULL;
    EXPECT_EQUAL_FATAL(semver_parse(&version, qvt_slice_text("1.0.0"), &why), QVT_OK);
    const struct stop_added added[] = {
        {qvt_slice_text("Order"), {.version = &version, .status = SILO_STATUS_ACTIVE}},
        {qvt_slice_text("Order"), {.version = &version, .status = SILO_STATUS_ACTIVE}},
    };

    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=2.0.0");
    asking_wait(&asking);
    asking_ask(&asking, "web Order 1.0.0");

    EXPECT_TEXT(judge((struct stop_plan){.policies = &lax, .policy_count = 1}, "a"), "SAFE");
    EXPECT_TEXT(judge((struct stop_plan){.policies = both, .policy_count = 2}, "a"),
                "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) web");
    EXPECT_TEXT(judge((struct stop_plan){.added = added, .added_count = 1}, "a"), "SAFE");
    EXPECT_TEXT(judge((struct stop_plan){.added = added, .added_count = 2}, "a"), "SAFE");
    asking_close(&asking);
}

/* ---- rollouts ---- */

/* Six silos `old1`... of Order 1.0.0, and a rollout to 2.0.0 at this share with so many silos `new1`... Nobody calls. */
static void begin_rollout(uint32_t basis_points, int new_silos)
{
    struct start start;
    asking_open(&asking);
    scene_register_many(&asking.scene, "old", 6, "Order=1.0.0");
    given_start(&start, "2.0.0", "Order");
    given_step(&start, basis_points, 3600);
    if (basis_points < 10000) {
        given_step(&start, 10000, 3600);
    }
    EXPECT_EQUAL_FATAL(scene_start(&asking.scene, &start), QVT_OK);
    scene_register_many(&asking.scene, "new", new_silos, "Order=2.0.0");
    asking_wait(&asking);
}

#define ALL_OLD "old1 old2 old3 old4 old5 old6"

static void a_canary_does_not_get_the_actors_of_the_current_version(void)
{
    begin_rollout(100, 2);
    EXPECT_TEXT(stop(ALL_OLD), "BLOCKED: BLOCKED Order 1.0.0 (0 of 6 silos left) to-target");
    EXPECT_TEXT(stop("old1 old2 old3 old4"), "DEGRADED: DEGRADED Order 1.0.0 (2 of 6 silos left) half");
    EXPECT_TEXT(stop("old1 old2 old3"), "SAFE");
    EXPECT_TEXT(stop("new1"), "SAFE");
    EXPECT_TEXT(stop("new1 new2"), "DEGRADED: DEGRADED Order 2.0.0 (0 of 2 silos left) last");
    EXPECT_TEXT(
        stop(ALL_OLD " new1 new2"),
        "BLOCKED: BLOCKED Order 1.0.0 (0 of 8 silos left) nowhere; DEGRADED Order 2.0.0 (0 of 2 silos left) last");
    asking_close(&asking);
}

static void a_third_version_does_not_get_the_actors_of_the_current_version(void)
{
    begin_rollout(100, 0);
    asking_register(&asking, "third Order=3.0.0");
    EXPECT_TEXT(stop(ALL_OLD), "BLOCKED: BLOCKED Order 1.0.0 (0 of 6 silos left) to-third");
    asking_close(&asking);
}

static void at_the_full_share_the_old_silos_may_stop(void)
{
    begin_rollout(10000, 6);
    EXPECT_TEXT(stop(ALL_OLD), "SAFE");
    EXPECT_TEXT(stop("new1 new2 new3"), "SAFE");
    EXPECT_TEXT(stop("new1 new2 new3 new4"), "DEGRADED: DEGRADED Order 2.0.0 (2 of 6 silos left) half");
    asking_close(&asking);
}

static void what_if_queries_follow_the_shares(void)
{
    struct stop_share share = {qvt_slice_text("Order"), 10000};
    const struct stop_plan with_share = {.shares = &share, .share_count = 1};
    begin_rollout(100, 2);
    EXPECT_TEXT(judge(with_share, ALL_OLD), "DEGRADED: DEGRADED Order 2.0.0 (2 of 2 silos left) half");

    share.basis_points = 5000;
    EXPECT_TEXT(judge(with_share, ""), "SAFE");
    EXPECT_TEXT(judge(with_share, ALL_OLD), "BLOCKED: BLOCKED Order 1.0.0 (0 of 6 silos left) to-target");

    const struct semver *current = mirror_type_state(asking.scene.mirror, share.actor_type)->placement.current;
    const struct stop_added added = {share.actor_type, {.version = current, .status = SILO_STATUS_ACTIVE}};
    EXPECT_TEXT(judge((struct stop_plan){.added = &added, .added_count = 1}, ALL_OLD),
                "DEGRADED: DEGRADED Order 1.0.0 (1 of 6 silos left) half");
    asking_close(&asking);
}

static void after_a_rollback_only_good_versions_replace_the_current_one(void)
{
    begin_rollout(100, 2);
    EXPECT_EQUAL(scene_control(&asking.scene, "Order", ACTION(ROLL_BACK)), QVT_OK);
    EXPECT_TEXT(stop(ALL_OLD), "BLOCKED: BLOCKED Order 1.0.0 (0 of 6 silos left) to-rolled-back");
    EXPECT_TEXT(stop("old1 old2 old3 old4"), "DEGRADED: DEGRADED Order 1.0.0 (2 of 6 silos left) half");
    EXPECT_TEXT(stop("new1 new2"), "SAFE");
    scene_register_many(&asking.scene, "later", 3, "Order=2.0.1");
    EXPECT_TEXT(stop(ALL_OLD), "SAFE");
    asking_close(&asking);
}

static void pass_step(void)
{
    const struct image *image = mirror_last_rollout(asking.scene.mirror, owner_type(qvt_slice_text("Order")));
    rollout_message rollout = *(const rollout_message *)image_message(image);
    step_state_message step;
    char key[ROLLOUT_KEY_MAX];
    quark__version__v1__step_state__init(&step);
    step.passed = true;
    rollout.step_state = &step;
    asking_put(&asking, RECORD_KIND_ROLLOUT, RECORD_FIELD_ROLLOUT, rollout_key(key, rollout.number), &rollout.base);
}

static void the_last_old_silo_may_make_room_for_the_last_step(void)
{
    static const char *const REPLACED[] = {"old1", "old2", "old3", "old4", "old5"};
    begin_rollout(5000, 5);
    for (size_t i = 0; i < sizeof REPLACED / sizeof REPLACED[0]; i++) {
        EXPECT_EQUAL(scene_unregister(&asking.scene, REPLACED[i]), QVT_OK);
    }

    EXPECT_TEXT(stop("old6"), "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) to-target");
    pass_step();
    EXPECT_TEXT(stop("old6"), "DEGRADED: DEGRADED Order 1.0.0 (0 of 1 silos left) half");

    EXPECT_EQUAL(scene_control(&asking.scene, "Order", ACTION(PAUSE)), QVT_OK);
    EXPECT_TEXT(stop("old6"), "BLOCKED: BLOCKED Order 1.0.0 (0 of 1 silos left) to-target");
    asking_close(&asking);

    begin_rollout(100, 5);
    pass_step();
    EXPECT_TEXT(stop(ALL_OLD), "BLOCKED: BLOCKED Order 1.0.0 (0 of 6 silos left) to-target");
    asking_close(&asking);
}

static void an_overflow_is_no_rollout(void)
{
    asking_open(&asking);
    scene_register_many(&asking.scene, "old", 3, "Order=1.0.0");
    scene_register_many(&asking.scene, "new", 3, "Order=2.0.0");
    asking_overflow(&asking, 6);
    asking_wait(&asking);
    EXPECT_TEXT(stop("old1 old2 old3"), "SAFE");
    EXPECT_TEXT(stop("new1 new2 new3"), "SAFE");
    EXPECT_TEXT(stop("old1 new1 new2 new3"), "DEGRADED: DEGRADED Order 1.0.0 (2 of 6 silos left) half");
    asking_close(&asking);
}

static void a_type_retires_only_if_it_is_known_that_nobody_calls_it(void)
{
    begin_rollout(100, 0);
    EXPECT_EQUAL(scene_control(&asking.scene, "Order", ACTION(ROLL_BACK)), QVT_OK);
    EXPECT_TEXT(stop(ALL_OLD), "SAFE");
    demand_restart(&asking.demand);
    EXPECT_TEXT(stop(ALL_OLD), "BLOCKED: BLOCKED Order 1.0.0 (0 of 6 silos left) nowhere");
    asking_ask(&asking, "web Order 1.0.0");
    EXPECT_TEXT(stop(ALL_OLD), "BLOCKED: BLOCKED Order 1.0.0 (0 of 6 silos left) web");
    asking_close(&asking);
}

static void a_silo_is_needed_if_no_other_version_serves_a_caller(void)
{
    const struct stop_plan plan = {.looks_for_need = true};
    asking_open(&asking);
    asking_register(&asking, "a Order=1.0.0; b Order=1.0.0; c Order=1.0.0; d Order=1.1.0");
    asking_wait(&asking);
    asking_ask(&asking, "web Order 1.0.0 MINOR; a Order 1.0.0");

    EXPECT_TEXT(judge(plan, "a"), "SAFE");
    EXPECT_TEXT(judge(plan, "b"), "SAFE, needed");
    EXPECT_TEXT(judge(plan, "d"), "SAFE, last of version");
    asking_close(&asking);
}

/* ---- labels ---- */

static void only_silos_with_the_labels_of_a_query_count_for_it(void)
{
    static const struct example EXAMPLES[] = {
        {"a+gpu Order=1.0.0; b Order=1.0.0; c Order=1.0.0", "web Order+gpu 1.0.0; app Order 1.0.0", "a",
         "BLOCKED: BLOCKED Order 1.0.0 +gpu (0 of 1 silos left) web"},
        {"a+gpu Order=1.0.0; b+gpu Order=1.0.0; c Order=1.0.0", "web Order+gpu 1.0.0", "a c",
         "DEGRADED: DEGRADED Order 1.0.0 +gpu (1 of 2 silos left) web"},
        {"a+gpu Order=1.0.0; b+gpu Order=1.0.0; c+gpu Order=1.0.0; d+gpu Order=1.0.0", "web Order+gpu 1.0.0", "a",
         "SAFE"},
        /* The counts are exact if too few silos are left. */
        {"a+gpu Order=1.0.0; b+gpu Order=1.0.0; c+gpu Order=1.0.0; d+gpu Order=1.0.0", "web Order+gpu 1.0.0", "a b c",
         "DEGRADED: DEGRADED Order 1.0.0 +gpu (1 of 4 silos left) web"},
        /* The other silo with the label has the wrong version. */
        {"a+gpu Order=1.0.0; b+gpu Order=2.0.0; c Order=1.0.0", "web Order+gpu 1.0.0", "a",
         "BLOCKED: BLOCKED Order 1.0.0 +gpu (0 of 1 silos left) web"},
        /* The caller has no silo anyway. */
        {"a Order=1.0.0; b Order=1.0.0; c Order=1.0.0", "web Order+gpu 1.0.0", "a", "SAFE"},
    };
    FOR_EACH_ROW(i, EXAMPLES) {
        expect_example(&EXAMPLES[i], true);
    }
}

static void the_actors_of_a_query_with_labels_do_not_go_to_a_version_that_was_rolled_back(void)
{
    begin_rollout(100, 2);
    asking_register(&asking,
                    "old-a+gpu Order=1.0.0; old-b+gpu Order=1.0.0; new-a+gpu Order=2.0.0; new-b+gpu Order=2.0.0");
    asking_ask(&asking, "trainer Order+gpu");
    EXPECT_TEXT(stop("old-a"), "SAFE");
    EXPECT_TEXT(stop("old-a old-b"), "DEGRADED: DEGRADED Order +gpu (0 of 2 silos left) to-target trainer");

    EXPECT_EQUAL(scene_control(&asking.scene, "Order", ACTION(ROLL_BACK)), QVT_OK);
    EXPECT_TEXT(stop("old-a old-b"), "BLOCKED: BLOCKED Order +gpu (0 of 2 silos left) to-rolled-back trainer");
    EXPECT_TEXT(stop("new-a new-b"), "SAFE");
    asking_close(&asking);
}

static void at_the_full_share_the_old_silos_with_labels_may_stop(void)
{
    begin_rollout(10000, 6);
    asking_register(&asking, "old-a+gpu Order=1.0.0; new-a+gpu Order=2.0.0; new-b+gpu Order=2.0.0");
    asking_ask(&asking, "trainer Order+gpu");
    EXPECT_TEXT(stop("old-a"), "SAFE");
    asking_close(&asking);
}

static void labels_that_no_silo_has_leave_the_quota_of_the_type_to_other_queries(void)
{
    asking_open(&asking);
    asking_register(&asking, "a+gpu Order=1.0.0; b+disk Order=1.0.0; c Order=1.0.0; d+qvt/agent Order=1.0.0");
    asking_wait(&asking);
    asking_flood(&asking, "web Order+tenant=# 1.0.0", 100);
    EXPECT_TEXT(stop("b"), "SAFE");

    asking_flood(&asking, "web-# Order+team-#=7 1.0.0", 6000);
    asking_ask(&asking, "trainer Order+gpu 1.0.0");
    EXPECT_TEXT(stop("a"), "BLOCKED: BLOCKED Order 1.0.0 +gpu (0 of 1 silos left) trainer, unknown labels of Order");
    EXPECT_TEXT(stop("b"), "SAFE, unknown labels of Order");
    EXPECT_TEXT(stop("c d"), "SAFE");
    asking_close(&asking);
}

SUITE_MAIN("server/control/stop_check", SUITE_CASE(a_query_that_keeps_too_few_silos_is_reported),
           SUITE_CASE(callers_that_stop_too_do_not_count), SUITE_CASE(a_type_that_nobody_called_may_lose_its_last_silo),
           SUITE_CASE(the_last_silo_of_a_type_is_not_safe_while_it_reports_calls),
           SUITE_CASE(the_last_silo_of_a_first_rollout_is_not_safe),
           SUITE_CASE(an_unknown_demand_makes_every_version_count),
           SUITE_CASE(silos_that_take_no_calls_do_not_count_as_remaining), SUITE_CASE(callers_that_died_do_not_count),
           SUITE_CASE(finds_that_exceeded_the_quota_keep_the_last_silo_of_each_version),
           SUITE_CASE(queries_of_more_than_10_minutes_ago_do_not_count),
           SUITE_CASE(other_policies_and_more_silos_are_taken_into_account),
           SUITE_CASE(a_canary_does_not_get_the_actors_of_the_current_version),
           SUITE_CASE(a_third_version_does_not_get_the_actors_of_the_current_version),
           SUITE_CASE(at_the_full_share_the_old_silos_may_stop), SUITE_CASE(what_if_queries_follow_the_shares),
           SUITE_CASE(after_a_rollback_only_good_versions_replace_the_current_one),
           SUITE_CASE(the_last_old_silo_may_make_room_for_the_last_step), SUITE_CASE(an_overflow_is_no_rollout),
           SUITE_CASE(a_type_retires_only_if_it_is_known_that_nobody_calls_it),
           SUITE_CASE(a_silo_is_needed_if_no_other_version_serves_a_caller),
           SUITE_CASE(only_silos_with_the_labels_of_a_query_count_for_it),
           SUITE_CASE(the_actors_of_a_query_with_labels_do_not_go_to_a_version_that_was_rolled_back),
           SUITE_CASE(at_the_full_share_the_old_silos_with_labels_may_stop),
           SUITE_CASE(labels_that_no_silo_has_leave_the_quota_of_the_type_to_other_queries))
