/* Which lost rollouts, cordons and drains come back. */
#include <stdio.h>

#include <CUnit/CUnit.h>

#include "server/mirror/audit.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/rollouts/rollout.h"
#include "server/mirror/rollouts/service.h"
#include "tests/support/alloc.h"
#include "tests/support/suite.h"
#include "tests/unit/server/mirror/recovery/loss_scene.h"

/* ---- rollouts ---- */

static void a_lost_stop_is_restored_although_the_rollout_has_completed_since(void)
{
    static const struct {
        int action;
        enum proto_change_event event;
        const char *expected;
    } STOPS[] = {
        {ACTION(ROLL_BACK), CHANGE_EVENT_ROLLOUT_ROLLED_BACK, "#1 ROLLED_BACK, step 0, current 1.0.0"},
        {ACTION(PAUSE), CHANGE_EVENT_ROLLOUT_PAUSED, "#1 PAUSED, step 0, current 1.0.0, target 2.0.0 at 10%"},
    };

    FOR_EACH_ROW(i, STOPS) {
        suite_label_row(STOPS[i].expected);
        struct scene tracker, twin, store;
        begin(&tracker);
        start(&tracker, "Order", NULL, "2.0.0");
        copy(&store, &tracker);

        control(&tracker, STOPS[i].action);
        copy(&twin, &tracker);
        complete(&store);

        meet_both(&tracker, &twin, &store, false, false);
        scene_expect_rollout(&store, "Order", STOPS[i].expected);
        EXPECT_EQUAL(count_entries(&store, STOPS[i].event), 1);
        EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_ROLLOUT_COMPLETED), 1);
        scene_deinit(&store);
    }
}

/* Both steps need an approval. */
static void begin_with_approvals(struct scene *scene)
{
    struct start request;
    given_start(&request, "2.0.0", "Order");
    given_step(&request, 1000, 60);
    given_step(&request, 10000, 60);
    request.step[0].approval = request.step[1].approval = true;
    begin(scene);
    EXPECT_EQUAL(scene_start(later(scene), &request), QVT_OK);
}

static bool lacks_approval(const struct scene *store)
{
    return rollout_lacks_approval(
        image_message(mirror_last_rollout(store->mirror, owner_type(qvt_slice_text("Order")))));
}

static void a_lost_approval_is_restored_only_for_its_own_step(void)
{
    for (int went_on = 0; went_on < 2; went_on++) {
        struct scene tracker, store;
        begin_with_approvals(&tracker);
        copy(&store, &tracker);

        control(&tracker, ACTION(APPROVE));
        if (went_on) {
            control(&tracker, ACTION(ADVANCE));
        }

        restore_decisions(&tracker, &store, false);
        scene_expect_rollout(&store, "Order",
                             went_on ? "#1 RUNNING, step 1, current 1.0.0, target 2.0.0 at 100%"
                                     : "#1 RUNNING, step 0, current 1.0.0, target 2.0.0 at 10%");
        EXPECT_EQUAL(lacks_approval(&store), went_on);
        EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_ROLLOUT_APPROVED), 1);
        scene_deinit(&store);
    }
}

static void an_approval_does_not_undo_a_lost_pause(void)
{
    struct scene tracker, store;
    begin_with_approvals(&tracker);
    copy(&store, &tracker);
    control(&tracker, ACTION(PAUSE));
    control(&store, ACTION(APPROVE));
    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Order", "#1 PAUSED, step 0, current 1.0.0, target 2.0.0 at 10%");
    scene_deinit(&store);
}

static void the_lost_rollback_of_a_completed_rollout_is_restored(void)
{
    struct scene tracker, store;
    begin(&tracker);
    start(&tracker, "Order", NULL, "2.0.0");
    complete(&tracker);
    copy(&store, &tracker);

    control(&tracker, ACTION(ROLL_BACK));
    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Order", "#1 ROLLED_BACK, step 1, current 1.0.0");
    EXPECT_EQUAL(mirror_type_state(store.mirror, qvt_slice_text("Order"))->placement.rolled_back_count, 1);
    scene_deinit(&store);
}

static void a_resume_wins_whichever_tracker_comes_first(void)
{
    for (int round = 0; round < 4; round++) {
        struct scene all, paused, store;
        bool was_emptied = round >= 2;
        begin(&all);
        start(&all, "Order", NULL, "2.0.0");
        was_emptied ? begin_empty(&store) : copy(&store, &all);

        control(&all, ACTION(PAUSE));
        copy(&paused, &all);
        control(&all, ACTION(RESUME));

        meet_both(&paused, &all, &store, round % 2 == 1, was_emptied);
        scene_expect_rollout(&store, "Order", "#1 RUNNING, step 0, current 1.0.0, target 2.0.0 at 10%");
        EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_ROLLOUT_PAUSED), 1);
        EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_ROLLOUT_RESUMED), 1);
        scene_deinit(&store);
    }
}

static void a_new_start_wins_whichever_tracker_comes_first(void)
{
    for (int round = 0; round < 2; round++) {
        struct scene all, rolled_back, store;
        begin(&all);
        start(&all, "Order", NULL, "2.0.0");
        copy(&store, &all);

        control(&all, ACTION(ROLL_BACK));
        copy(&rolled_back, &all);
        start(&all, "Order", NULL, "2.0.0");

        meet_both(&rolled_back, &all, &store, round == 1, false);
        scene_expect_rollout(&store, "Order", "#3 RUNNING, step 0, current 1.0.0, target 2.0.0 at 10%");
        scene_deinit(&store);
    }
}

static void a_lost_resume_ends_a_pause_that_the_store_kept(void)
{
    struct scene tracker, store;
    begin(&tracker);
    start(&tracker, "Order", NULL, "2.0.0");
    control(&tracker, ACTION(PAUSE));
    copy(&store, &tracker);
    control(&tracker, ACTION(RESUME));
    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Order", "#1 RUNNING, step 0, current 1.0.0, target 2.0.0 at 10%");
    EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_ROLLOUT_RESUMED), 1);
    scene_deinit(&store);
}

static void a_later_pause_does_not_undo_a_rollback(void)
{
    struct scene tracker, store;
    begin(&tracker);
    start(&tracker, "Order", NULL, "2.0.0");
    copy(&store, &tracker);
    control(&tracker, ACTION(ROLL_BACK));
    control(&store, ACTION(PAUSE));
    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Order", "#1 ROLLED_BACK, step 0, current 1.0.0");
    scene_deinit(&store);
}

static void a_rollout_whose_number_was_reused_gets_the_next_number(void)
{
    struct scene tracker, twin, store;
    begin(&tracker);
    copy(&store, &tracker);

    start(&tracker, "Order", NULL, "2.0.0");
    control(&tracker, ACTION(PAUSE));
    copy(&twin, &tracker);
    control(&twin, ACTION(ROLL_BACK));
    start(&store, "Cart", NULL, "3.0.0");

    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Order", "#2 PAUSED, step 0, current 1.0.0, target 2.0.0 at 10%");
    EXPECT_EQUAL(mirror_type_state(store.mirror, qvt_slice_text("Order"))->placement.rollout, 2);

    restore_decisions(&twin, &store, false);
    scene_expect_rollout(&store, "Order", "#2 ROLLED_BACK, step 0, current 1.0.0");
    scene_expect_rollout(&store, "Cart", "#1 RUNNING, step 0, current 1.0.0, target 3.0.0 at 10%");
    EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_ROLLOUT_STARTED), 2);
    scene_deinit(&store);
}

static void a_later_start_goes_on_from_the_version_before_a_lost_rollback(void)
{
    struct scene tracker, store;
    begin(&tracker);
    start(&tracker, "Order", "Cart", "2.0.0");
    copy(&store, &tracker);

    control(&tracker, ACTION(ROLL_BACK));
    complete(&store);
    start(&store, "Cart", NULL, "3.0.0");

    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Order", "#1 ROLLED_BACK, step 0, current 1.0.0");
    scene_expect_rollout(&store, "Cart", "#2 RUNNING, step 0, current 1.0.0, target 3.0.0 at 10%");
    EXPECT_TEXT(((const actor_type_state_message *)image_message(
                     mirror_type_state(store.mirror, qvt_slice_text("Cart"))->image))
                    ->short_version,
                "");
    scene_deinit(&store);
}

static const service_message *orders_in(const struct scene *scene)
{
    return mirror_service(scene->mirror, qvt_slice_text("orders"))->message;
}

/* The rejection comes back into one store, and a second fail-over loses it again. */
static void lose_rejection_twice(bool keeps_start)
{
    struct scene tracker, first, store;
    scene_init(&tracker);
    deploy(&tracker, "a");
    if (keeps_start) {
        deploy(&tracker, "bad");
    }
    copy(&first, &tracker);
    deploy(&tracker, "bad");
    control(&tracker, ACTION(ROLL_BACK));
    deploy(&tracker, "fix");
    deploy(&first, "next");
    copy(&store, &first);
    restore_decisions(&tracker, &first, false);
    restore_decisions(&first, &store, false);
    const build_message *last = orders_in(&store)->builds[orders_in(&store)->n_builds - 1];
    EXPECT_TEXT(last->build_id, "bad");
    EXPECT_EQUAL((int)last->standing, STANDING_REJECTED);
    const rollout_message *open = image_message(mirror_rollout(store.mirror, orders_in(&store)->rollout));
    EXPECT_TEXT(open->target_build->build_id, "next");
    scene_deinit(&store);
}

static void a_lost_rejection_is_restored_beside_later_builds_of_its_service(void)
{
    lose_rejection_twice(true);
    lose_rejection_twice(false);
}

static void a_restored_pause_brings_the_stage_of_its_step(void)
{
    struct scene tracker, store;
    scene_init(&tracker);
    deploy(&tracker, "a");
    deploy(&tracker, "b");
    copy(&store, &tracker);

    for (int step = 0; step < 3; step++) {
        control(&tracker, ACTION(ADVANCE));
    }
    control(&tracker, ACTION(PAUSE));
    restore_decisions(&tracker, &store, false);

    const rollout_message *open = image_message(mirror_rollout(store.mirror, orders_in(&store)->rollout));
    EXPECT_EQUAL(open->step, 3);
    EXPECT_EQUAL(service_stage(orders_in(&store)), ROLLOUT_STAGE_LAST_STEP);
    scene_deinit(&store);
}

static void start_build(struct scene *scene, const char *target)
{
    struct start request;
    given_start(&request, target, "Order");
    request.rollout.whole_build = request.request.replace = true;
    EXPECT_EQUAL(scene_start(later(scene), &request), QVT_OK);
}

static void a_lost_replacement_is_restored_with_the_target_of_each_type(void)
{
    struct scene tracker, store;
    begin(&tracker);
    EXPECT_EQUAL(scene_register(later(&tracker), "new", 2, "Order=2.0.0 Cart=1.1.0"), QVT_OK);
    start_build(&tracker, "2.0.0");
    copy(&store, &tracker);

    EXPECT_EQUAL(scene_register(later(&tracker), "fix", 3, "Order=2.0.1 Cart=1.2.0"), QVT_OK);
    start_build(&tracker, "2.0.1");

    restore_decisions(&tracker, &store, false);
    EXPECT_EQUAL(rollout_state_of(mirror_rollout(store.mirror, 1)), ROLLOUT_STATE_REPLACED);
    scene_expect_rollout(&store, "Cart", "#2 RUNNING, step 0, current 1.0.0, target 1.2.0 at 1%");
    scene_deinit(&store);
}

static void a_type_that_joined_after_the_loss_is_rolled_back_too(void)
{
    struct scene tracker, store;
    begin(&tracker);
    start_build(&tracker, "2.0.0");
    copy(&store, &tracker);
    control(&tracker, ACTION(ROLL_BACK));
    EXPECT_EQUAL(scene_register(later(&store), "new", 2, "Order=2.0.0 Cart=1.1.0"), QVT_OK);
    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Cart", "#1 ROLLED_BACK, step 0, current 1.0.0");
    scene_deinit(&store);
}

static void the_lost_end_of_a_rollout_is_restored_with_the_next_rollout(void)
{
    struct scene tracker, store;
    begin(&tracker);
    start(&tracker, "Order", NULL, "2.0.0");
    copy(&store, &tracker);

    complete(&tracker);
    start(&tracker, "Order", NULL, "3.0.0");
    control(&tracker, ACTION(ROLL_BACK));

    restore_decisions(&tracker, &store, false);
    scene_expect_rollout(&store, "Order", "#2 ROLLED_BACK, step 0, current 2.0.0");
    EXPECT_EQUAL(rollout_state_of(mirror_record_after(store.mirror, RECORD_KIND_ROLLOUT, qvt_slice_make(NULL, 0))),
                 ROLLOUT_STATE_COMPLETED);
    scene_deinit(&store);
}

static void a_restored_policy_survives_a_fail_over(void)
{
    struct scene tracker, store, standby;
    set_policy_request request;
    policy_message policy;
    quark__version__v1__set_policy_request__init(&request);
    quark__version__v1__policy__init(&policy);
    policy.mode = (Quark__Version__V1__CompatibilityMode)COMPATIBILITY_MODE_MAJOR;
    request.policy = &policy;

    begin(&tracker);
    const struct command command = {.kind = COMMAND_SET_POLICY, .set_policy = &request};
    EXPECT_EQUAL(scene_run(later(&tracker), &command), QVT_OK);

    begin_empty(&store);
    copy(&standby, &store);
    restore_decisions(&tracker, &store, true);
    restore_decisions(&store, &standby, false);

    CU_ASSERT_PTR_NOT_NULL(mirror_policy(standby.mirror, qvt_slice_text("")));
    scene_deinit(&standby);
}

static void a_crash_counts_once_if_it_is_restored_with_its_rollout(void)
{
    struct scene tracker, store;
    begin(&tracker);
    EXPECT_EQUAL(scene_register(later(&tracker), "new", 2, "Order=2.0.0"), QVT_OK);
    copy(&store, &tracker);

    start(&tracker, "Order", NULL, "2.0.0");
    EXPECT_EQUAL(scene_register(later(&tracker), "new", 3, "Order=2.0.0"), QVT_OK);
    restore_decisions(&tracker, &store, false);

    for (uint8_t crashes = 1; crashes <= 2; crashes++) {
        EXPECT_EQUAL(scene_register(later(&store), "new", (uint8_t)(2 + crashes), "Order=2.0.0"), QVT_OK);
        const rollout_message *rollout =
            image_message(mirror_last_rollout(store.mirror, owner_type(qvt_slice_text("Order"))));
        EXPECT_EQUAL(rollout->crashes->count, crashes);
    }
    scene_deinit(&store);
}

static void decisions_survive_a_second_loss_before_they_are_restored(void)
{
    struct scene tracker, first, second;
    struct decisions decisions = {.entry_count = 0};
    begin(&tracker);
    start(&tracker, "Order", NULL, "2.0.0");
    copy(&first, &tracker);
    copy(&second, &tracker);

    control(&tracker, ACTION(ROLL_BACK));
    drain(&tracker, false);

    EXPECT_EQUAL(decisions_compare(&decisions, tracker.mirror, first.mirror, FAIL_OVER), QVT_OK);
    schedule(&first, SCHEDULING_CORDONED);
    decisions_on_change(&decisions, first.last.change);

    EXPECT_EQUAL(decisions_compare(&decisions, first.mirror, second.mirror, FAIL_OVER), QVT_OK);
    (void)put_back(&decisions, &second);
    scene_expect_rollout(&second, "Order", "#1 ROLLED_BACK, step 0, current 1.0.0");
    expect_silo(&second, "DRAINING ANNOUNCED");
    EXPECT_EQUAL(scene_silo(&second, "s")->operator_scheduling, SCHEDULING_CORDONED);

    decisions_deinit(&decisions);
    scene_deinit(&tracker);
    scene_deinit(&first);
    scene_deinit(&second);
}

/* ---- silos ---- */

static void lost_cordons_are_restored_unless_a_tracker_knows_a_later_uncordon(void)
{
    for (int round = 0; round < 4; round++) {
        struct scene all, cordoned, twin, store;
        bool was_emptied = round >= 2;
        begin(&all);
        was_emptied ? begin_empty(&store) : copy(&store, &all);

        schedule(&all, round % 2 == 0 ? SCHEDULING_CORDONED : SCHEDULING_STAGED);
        copy(&cordoned, &all);
        copy(&twin, &all);
        schedule(&all, SCHEDULING_SCHEDULABLE);

        restore_decisions(&cordoned, &store, was_emptied);
        expect_silo(&store, round % 2 == 0 ? "CORDONED -" : "STAGED -");

        meet_both(&all, &twin, &store, false, was_emptied);
        register_as(&store, 1);
        expect_silo(&store, "SCHEDULABLE -");
        EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_SILO_UPDATED), 2);
        scene_deinit(&store);
    }
}

static void a_cancel_wins_whichever_tracker_comes_first(void)
{
    for (int round = 0; round < 4; round++) {
        struct scene all, draining, store;
        bool was_emptied = round >= 2;
        begin(&all);
        was_emptied ? begin_empty(&store) : copy(&store, &all);

        drain(&all, false);
        copy(&draining, &all);
        cancel(&all);

        meet_both(&draining, &all, &store, round % 2 == 1, was_emptied);
        register_as(&store, 1);
        expect_silo(&store, round % 2 == 0 ? "SCHEDULABLE CANCELLED" : "SCHEDULABLE -");
        scene_deinit(&store);
    }
}

/* The store shows the process as alive again. It expires once more, and its drain ends with it. */
static void the_cancel_of_a_purged_silo_stays_lost_and_its_next_process_does_not_drain(void)
{
    struct scene tracker, store;
    begin(&tracker);
    drain(&tracker, false);
    copy(&store, &tracker);

    struct silo_condition lapsed = {qvt_slice_text("s"), scene_silo(&tracker, "s")->incarnation, true};
    const struct command expire = {.kind = COMMAND_EXPIRE, .conditions = {&lapsed, 1}};
    cancel(&tracker);
    EXPECT_EQUAL(scene_run(later(&tracker), &expire), QVT_OK);
    tracker.now_us += tracker.limits.dead_us;
    EXPECT_EQUAL(scene_run(&tracker, &(const struct command){.kind = COMMAND_PURGE}), QVT_OK);
    expect_silo(&tracker, "- -");

    restore_decisions(&tracker, &store, false);
    expect_silo(&store, "DRAINING ANNOUNCED");

    EXPECT_EQUAL(scene_run(later(&store), &expire), QVT_OK);
    register_as(&store, 2);
    expect_silo(&store, "SCHEDULABLE LOST");
    scene_deinit(&store);
}

/* The store is emptied while the silo s drains or waits in the queue. */
static void lose_drain(struct scene *store, bool is_queued)
{
    struct scene tracker;
    begin(&tracker);
    drain(&tracker, is_queued);
    begin_empty(store);
    restore_decisions(&tracker, store, true);
    expect_silo(store, is_queued ? "- QUEUED" : "- ANNOUNCED");
}

static void a_drain_holds_for_the_next_registration_unless_it_names_another_instance(void)
{
    static const struct {
        bool is_queued;
        uint8_t instance;
        const char *expected;
    } CASES[] = {
        {false, 1, "DRAINING ANNOUNCED"}, {false, 0, "DRAINING ANNOUNCED"}, {false, 3, "SCHEDULABLE LOST"},
        {true, 1, "SCHEDULABLE QUEUED"},  {true, 3, "SCHEDULABLE LOST"},
    };

    FOR_EACH_ROW(i, CASES) {
        struct scene store;
        lose_drain(&store, CASES[i].is_queued);
        register_as(&store, CASES[i].instance);
        CU_ASSERT_PTR_EQUAL(store.last.image, scene_silo(&store, "s")->image);
        expect_silo(&store, CASES[i].expected);
        EXPECT_EQUAL(mirror_awaited_until_us(store.mirror), 0);
        scene_deinit(&store);
    }
}

static void a_drain_also_holds_if_the_silo_has_registered_first(void)
{
    for (uint8_t instance = 1; instance <= 3; instance += 2) {
        struct scene tracker, store;
        begin(&tracker);
        drain(&tracker, false);
        begin_empty(&store);
        register_as(&store, instance);
        restore_decisions(&tracker, &store, true);
        expect_silo(&store, instance == 1 ? "DRAINING ANNOUNCED" : "SCHEDULABLE LOST");
        scene_deinit(&store);
    }
}

static void a_lost_drain_is_restored_although_the_previous_process_drains_too(void)
{
    struct scene tracker, store;
    begin(&tracker);
    drain(&tracker, false);
    copy(&store, &tracker);

    register_as(&tracker, 3);
    drain(&tracker, false);

    restore_decisions(&tracker, &store, false);
    register_as(&store, 3);
    expect_silo(&store, "DRAINING ANNOUNCED");
    scene_deinit(&store);
}

static void a_drain_whose_silo_has_not_registered_again_delays_no_other_drain(void)
{
    for (int is_queued = 0; is_queued <= 1; is_queued++) {
        struct scene store;
        drain_silo_request request;
        lose_drain(&store, is_queued != 0);
        EXPECT_EQUAL(scene_register(&store, "other", 2, "Order=1.0.0"), QVT_OK);

        quark__version__v1__drain_silo_request__init(&request);
        request.silo_id = text("other");
        request.careful = request.force = true;
        const struct command command = {.kind = COMMAND_DRAIN_SILO, .drain_silo = {.request = &request}};
        EXPECT_EQUAL(scene_run(&store, &command), QVT_OK);
        EXPECT_EQUAL(mirror_drain(store.mirror, qvt_slice_text("other")).phase, DRAIN_PHASE_ANNOUNCED);
        scene_deinit(&store);
    }
}

static void a_drain_is_lost_after_a_lease_time_and_not_before(void)
{
    struct scene store;
    const struct command end = {.kind = COMMAND_END_AWAITED_DRAINS};
    lose_drain(&store, false);
    const struct drain_step step = {qvt_slice_text("s"),
                                    mirror_drain(store.mirror, qvt_slice_text("s")).incarnation,
                                    DRAIN_PHASE_ANNOUNCED,
                                    DRAIN_PHASE_LOST,
                                    0,
                                    mirror_drain(store.mirror, qvt_slice_text("s")).announced_revision};
    const struct command steps = {.kind = COMMAND_DRAIN_STEPS, .drain_steps = {&step, 1}};

    store.now_us += (int64_t)store.limits.lease_default_ms * 1000 - 1;
    EXPECT_EQUAL(scene_run(&store, &steps), QVT_OK);
    EXPECT_EQUAL(scene_run(&store, &end), QVT_OK);
    expect_silo(&store, "- ANNOUNCED");

    store.now_us++;
    EXPECT_EQUAL(scene_run(&store, &end), QVT_OK);
    register_as(&store, 1);
    expect_silo(&store, "SCHEDULABLE LOST");
    scene_deinit(&store);
}

static void a_drain_that_waits_for_its_silo_can_be_cancelled_or_lost_again(void)
{
    struct scene store, twin, again;
    lose_drain(&store, false);
    copy(&twin, &store);

    cancel(&store);
    register_as(&store, 1);
    expect_silo(&store, "SCHEDULABLE CANCELLED");

    begin_empty(&again);
    restore_decisions(&twin, &again, true);
    register_as(&again, 1);
    expect_silo(&again, "DRAINING ANNOUNCED");
    scene_deinit(&store);
    scene_deinit(&again);
}

static void a_silo_is_ready_again_only_with_the_same_versions(void)
{
    for (int is_same = 0; is_same < 2; is_same++) {
        struct scene tracker, store;
        struct decisions decisions = {.entry_count = 0};
        check_silo_ready_request request;
        quark__version__v1__check_silo_ready_request__init(&request);
        request.silo_id = text("s");
        const struct command ready = {.kind = COMMAND_CHECK_READY, .readiness_check = &request};

        begin(&tracker);
        EXPECT_EQUAL(scene_run(later(&tracker), &ready), QVT_OK);

        begin_empty(&store);
        EXPECT_EQUAL(decisions_compare(&decisions, tracker.mirror, store.mirror, EMPTIED), QVT_OK);
        CU_ASSERT_FALSE(decisions_are_waiting(&decisions));

        EXPECT_EQUAL(scene_register(later(&store), "s", 1, is_same ? TYPES : "Order=2.0.0"), QVT_OK);
        decisions_on_change(&decisions, store.last.change);
        (void)put_back(&decisions, &store);
        EXPECT_EQUAL(scene_silo(&store, "s")->was_ready, is_same);

        decisions_deinit(&decisions);
        scene_deinit(&tracker);
        scene_deinit(&store);
    }
}

/* ---- limits ---- */

static void many_lost_cordons_are_restored_in_several_changes(void)
{
    struct scene tracker, store;
    struct decisions decisions = {.entry_count = 0};
    begin(&tracker);
    scene_register_many(&tracker, "silo", 3, TYPES);
    for (char silo_id[] = "silo1"; silo_id[4] <= '3'; silo_id[4]++) {
        EXPECT_EQUAL(scene_update(later(&tracker), silo_id, "scheduling", SCHEDULING_CORDONED), QVT_OK);
    }

    /* The store is emptied, and a change has room for only one record. */
    scene_init(&store);
    mirror_free(store.mirror);
    store.seed++;
    store.limits.bulk_bytes = 1;
    EXPECT_EQUAL_FATAL(mirror_new(&store.mirror, &store.limits), QVT_OK);
    register_as(&store, 1);

    EXPECT_EQUAL(decisions_compare(&decisions, tracker.mirror, store.mirror, EMPTIED), QVT_OK);
    /* Each cordon fills a change, and the last change has the audit entries. */
    EXPECT_EQUAL(put_back(&decisions, &store), 4);
    EXPECT_EQUAL(mirror_counts(store.mirror)->dead_cordoned, 3);
    EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_SILO_UPDATED), 3);

    decisions_deinit(&decisions);
    scene_deinit(&tracker);
    scene_deinit(&store);
}

static void a_comparison_that_runs_out_of_memory_can_be_repeated(void)
{
    bool failed = true;
    for (unsigned long nth = 1; failed; nth++) {
        struct scene tracker, store;
        struct decisions decisions = {.entry_count = 0};
        begin(&tracker);
        start(&tracker, "Order", NULL, "2.0.0");
        copy(&store, &tracker);
        control(&tracker, ACTION(ROLL_BACK));
        drain(&tracker, false);

        alloc_fail_at(nth);
        qvt_status status = decisions_compare(&decisions, tracker.mirror, store.mirror, FAIL_OVER);
        failed = alloc_failed();
        alloc_fail_at(0);
        EXPECT_EQUAL(status, failed ? QVT_NO_MEMORY : QVT_OK);

        EXPECT_EQUAL(decisions_compare(&decisions, tracker.mirror, store.mirror, FAIL_OVER), QVT_OK);
        (void)put_back(&decisions, &store);
        scene_expect_rollout(&store, "Order", "#1 ROLLED_BACK, step 0, current 1.0.0");
        expect_silo(&store, "DRAINING ANNOUNCED");
        EXPECT_EQUAL(count_entries(&store, CHANGE_EVENT_ROLLOUT_ROLLED_BACK), 1);

        decisions_deinit(&decisions);
        scene_deinit(&tracker);
        scene_deinit(&store);
    }
}

SUITE_MAIN("server/mirror/decisions", SUITE_CASE(a_lost_stop_is_restored_although_the_rollout_has_completed_since),
           SUITE_CASE(a_lost_approval_is_restored_only_for_its_own_step),
           SUITE_CASE(an_approval_does_not_undo_a_lost_pause),
           SUITE_CASE(the_lost_rollback_of_a_completed_rollout_is_restored),
           SUITE_CASE(a_resume_wins_whichever_tracker_comes_first),
           SUITE_CASE(a_new_start_wins_whichever_tracker_comes_first),
           SUITE_CASE(a_lost_resume_ends_a_pause_that_the_store_kept),
           SUITE_CASE(a_later_pause_does_not_undo_a_rollback),
           SUITE_CASE(a_rollout_whose_number_was_reused_gets_the_next_number),
           SUITE_CASE(a_later_start_goes_on_from_the_version_before_a_lost_rollback),
           SUITE_CASE(a_lost_rejection_is_restored_beside_later_builds_of_its_service),
           SUITE_CASE(a_restored_pause_brings_the_stage_of_its_step),
           SUITE_CASE(a_lost_replacement_is_restored_with_the_target_of_each_type),
           SUITE_CASE(a_type_that_joined_after_the_loss_is_rolled_back_too),
           SUITE_CASE(the_lost_end_of_a_rollout_is_restored_with_the_next_rollout),
           SUITE_CASE(a_restored_policy_survives_a_fail_over),
           SUITE_CASE(a_crash_counts_once_if_it_is_restored_with_its_rollout),
           SUITE_CASE(decisions_survive_a_second_loss_before_they_are_restored),
           SUITE_CASE(lost_cordons_are_restored_unless_a_tracker_knows_a_later_uncordon),
           SUITE_CASE(a_cancel_wins_whichever_tracker_comes_first),
           SUITE_CASE(the_cancel_of_a_purged_silo_stays_lost_and_its_next_process_does_not_drain),
           SUITE_CASE(a_drain_holds_for_the_next_registration_unless_it_names_another_instance),
           SUITE_CASE(a_drain_also_holds_if_the_silo_has_registered_first),
           SUITE_CASE(a_lost_drain_is_restored_although_the_previous_process_drains_too),
           SUITE_CASE(a_drain_whose_silo_has_not_registered_again_delays_no_other_drain),
           SUITE_CASE(a_drain_is_lost_after_a_lease_time_and_not_before),
           SUITE_CASE(a_drain_that_waits_for_its_silo_can_be_cancelled_or_lost_again),
           SUITE_CASE(a_silo_is_ready_again_only_with_the_same_versions),
           SUITE_CASE(many_lost_cordons_are_restored_in_several_changes),
           SUITE_CASE(a_comparison_that_runs_out_of_memory_can_be_repeated))
