#include "qvtctl/agent/containers.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define ID "0123456789abcdef"

/* What a list says of the container. */
enum listed { MISSING, EXITED, RUNNING };

struct agent {
    struct containers containers;
    int64_t now_ms;
};

static void apply_list(struct agent *agent, enum listed listed)
{
    agent->now_ms += 100;
    if (listed != MISSING) {
        const struct container_listing listing = {.is_running = listed == RUNNING};
        containers_apply_listing(&agent->containers, ID, &listing, agent->now_ms);
    }
    containers_end_list(&agent->containers, agent->now_ms);
}

/* The lists agree for so long that they overrule the events. */
static void apply_lists_beyond_lag(struct agent *agent, enum listed listed)
{
    apply_list(agent, listed);
    agent->now_ms += CONTAINER_LAG_MS;
    apply_list(agent, listed);
}

/* Applies the first list, and returns the entry that the container has or will get. */
static struct container *begin_with_list(struct agent *agent, enum listed listed)
{
    memset(agent, 0, sizeof *agent);
    apply_list(agent, listed);
    return &agent->containers.items[0];
}

static void apply_event(struct agent *agent, enum container_action action, int number)
{
    const struct container_event event = {.action = action, .number = number};
    containers_apply_event(&agent->containers, ID, event, ++agent->now_ms);
}

static void replay_event(struct agent *agent, enum container_action action, int number)
{
    const struct container_event event = {.action = action, .number = number, .is_replayed = true};
    containers_apply_event(&agent->containers, ID, event, ++agent->now_ms);
}

static void only_a_failure_without_a_stop_signal_is_a_crash(void)
{
    static const struct {
        int signal; /* 0: none */
        int exit_code;
        enum container_end end;
    } rows[] = {
        {0, 1, END_CRASH}, {0, 128 + SIGKILL, END_CRASH},      {SIGHUP, 1, END_CRASH},
        {0, 0, END_STOP},  {SIGUSR1, 128 + SIGUSR1, END_STOP}, {SIGTERM, 1, END_STOP},
    };

    FOR_EACH_ROW(i, rows) {
        struct agent agent;
        struct container *shop = begin_with_list(&agent, RUNNING);

        if (rows[i].signal != 0) {
            apply_event(&agent, CONTAINER_KILL, rows[i].signal);
        }
        apply_event(&agent, CONTAINER_DIE, rows[i].exit_code);

        EXPECT_EQUAL(container_take_end(shop), rows[i].end);
    }
}

static void a_restart_clears_the_stop_signal(void)
{
    struct agent agent;
    struct container *shop = begin_with_list(&agent, RUNNING);

    apply_event(&agent, CONTAINER_KILL, SIGTERM);
    apply_event(&agent, CONTAINER_DIE, 1);
    EXPECT_EQUAL(container_take_end(shop), END_STOP);

    apply_event(&agent, CONTAINER_START, 0);
    apply_event(&agent, CONTAINER_DIE, 1);
    EXPECT_EQUAL(container_take_end(shop), END_CRASH);
    EXPECT_EQUAL(container_take_end(shop), END_NONE);
}

static void a_stop_signal_makes_a_container_unfit_for_a_while(void)
{
    struct agent agent;
    struct container *shop = begin_with_list(&agent, RUNNING);

    apply_event(&agent, CONTAINER_KILL, SIGHUP);
    CU_ASSERT_FALSE(container_is_unfit(shop, agent.now_ms));

    apply_event(&agent, CONTAINER_KILL, SIGQUIT);
    CU_ASSERT(container_is_unfit(shop, agent.now_ms));
    CU_ASSERT_FALSE(container_is_unfit(shop, agent.now_ms + CONTAINER_STOP_MS));
}

static void quick_crashes_are_reported_after_a_list_names_their_build(void)
{
    struct agent agent;
    struct container *shop = begin_with_list(&agent, MISSING);

    for (int i = 0; i < 3; i++) {
        apply_event(&agent, CONTAINER_START, 0);
        apply_event(&agent, CONTAINER_DIE, 1);
    }
    EXPECT_COMPARE(container_take_end(shop), !=, END_CRASH);

    apply_lists_beyond_lag(&agent, EXITED);
    for (int i = 0; i < 3; i++) {
        containers_forget_if_over(&agent.containers, shop);
        EXPECT_EQUAL(container_take_end(shop), END_CRASH);
    }

    containers_forget_if_over(&agent.containers, shop);
    EXPECT_TEXT(shop->id, "");
}

static void a_list_that_is_early_or_late_changes_nothing(void)
{
    struct agent agent;
    struct container *shop = begin_with_list(&agent, RUNNING);

    apply_list(&agent, EXITED);
    EXPECT_EQUAL(container_take_end(shop), END_NONE);

    apply_event(&agent, CONTAINER_DIE, 0);
    containers_forget_if_over(&agent.containers, shop);
    apply_list(&agent, RUNNING);
    CU_ASSERT_FALSE(container_needs_silo(shop));

    apply_event(&agent, CONTAINER_START, 0);
    CU_ASSERT_FALSE(container_needs_silo(shop));

    apply_list(&agent, RUNNING);
    CU_ASSERT(container_needs_silo(shop));
}

static void lists_correct_the_state_after_lost_events(void)
{
    struct agent agent;
    struct container *shop = begin_with_list(&agent, RUNNING);

    apply_event(&agent, CONTAINER_KILL, SIGTERM);
    apply_lists_beyond_lag(&agent, MISSING);
    EXPECT_EQUAL(container_take_end(shop), END_STOP);

    apply_lists_beyond_lag(&agent, RUNNING);
    CU_ASSERT(container_needs_silo(shop));
    CU_ASSERT_FALSE(container_is_unfit(shop, agent.now_ms));
}

static void replayed_events_record_only_signals(void)
{
    struct agent agent;
    struct container *shop = begin_with_list(&agent, RUNNING);

    replay_event(&agent, CONTAINER_DIE, 1);
    replay_event(&agent, CONTAINER_START, 0);
    EXPECT_EQUAL(container_take_end(shop), END_NONE);

    replay_event(&agent, CONTAINER_KILL, SIGTERM);
    apply_event(&agent, CONTAINER_DIE, 1);
    EXPECT_EQUAL(container_take_end(shop), END_STOP);
}

static void a_container_with_a_wrapper_gets_no_silo_and_reports_no_crash(void)
{
    struct agent agent;
    struct container *shop = begin_with_list(&agent, RUNNING);

    shop->has_wrapper_silo = true;
    CU_ASSERT_FALSE(container_needs_silo(shop));

    apply_event(&agent, CONTAINER_DIE, 1);
    EXPECT_EQUAL(container_take_end(shop), END_STOP);
}

static void only_running_containers_count_against_the_limit(void)
{
    struct agent agent;
    (void)begin_with_list(&agent, EXITED);

    for (int i = 0; i <= CONTAINERS_MAX; i++) {
        char id[16];
        snprintf(id, sizeof id, "%d", i);
        CU_ASSERT_FALSE(agent.containers.was_full);
        containers_apply_listing(&agent.containers, id, &(struct container_listing){.is_running = true}, agent.now_ms);
    }
    CU_ASSERT(agent.containers.was_full);
}

static void the_id_replaces_a_name_that_may_not_resolve(void)
{
    char address[CONTAINER_ADDRESS_SIZE];
    container_choose_address(address, "my_shop-1", ID);
    EXPECT_TEXT(address, "my_shop-1");

    const char *const names[] = {"", "Shop", "10.0.0.1", "42", (ID ID ID ID)};
    FOR_EACH_ROW(i, names) {
        suite_label_row(names[i]);
        container_choose_address(address, names[i], ID);
        EXPECT_TEXT(address, "0123456789ab");
    }
}

SUITE_MAIN("qvtctl/containers", SUITE_CASE(only_a_failure_without_a_stop_signal_is_a_crash),
           SUITE_CASE(a_restart_clears_the_stop_signal), SUITE_CASE(a_stop_signal_makes_a_container_unfit_for_a_while),
           SUITE_CASE(quick_crashes_are_reported_after_a_list_names_their_build),
           SUITE_CASE(a_list_that_is_early_or_late_changes_nothing),
           SUITE_CASE(lists_correct_the_state_after_lost_events), SUITE_CASE(replayed_events_record_only_signals),
           SUITE_CASE(a_container_with_a_wrapper_gets_no_silo_and_reports_no_crash),
           SUITE_CASE(only_running_containers_count_against_the_limit),
           SUITE_CASE(the_id_replaces_a_name_that_may_not_resolve))
