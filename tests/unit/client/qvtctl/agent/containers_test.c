#include "client/qvtctl/agent/containers.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

#define ID "0123456789abcdef"

enum shown { MISSING, EXITED, RUNNING };

static struct containers all;
static struct container *const shop = &all.items[0];
static int64_t now_ms;

static void list(enum shown shown)
{
    now_ms += 100;
    if (shown != MISSING) {
        containers_apply_listing(&all, ID, &(struct container_listing){.is_running = shown == RUNNING}, now_ms);
    }
    containers_end_list(&all, now_ms);
}

static void list_for_long(enum shown shown)
{
    list(shown);
    now_ms += CONTAINER_LAG_MS;
    list(shown);
}

static void begin(enum shown shown)
{
    memset(&all, 0, sizeof all);
    list(shown);
}

static void tell(enum container_action action, int number)
{
    containers_apply_event(&all, ID, (struct container_event){action, number, false}, ++now_ms);
}

static void replay(enum container_action action, int number)
{
    containers_apply_event(&all, ID, (struct container_event){action, number, true}, ++now_ms);
}

static enum container_end end_after(int signal, int exit_code)
{
    begin(RUNNING);
    if (signal != 0) {
        tell(CONTAINER_KILL, signal);
    }
    tell(CONTAINER_DIE, exit_code);
    return container_take_end(shop);
}

static void only_a_failure_that_nobody_asked_for_is_a_crash(void)
{
    EXPECT_EQUAL(end_after(0, 1), END_CRASH);
    EXPECT_EQUAL(end_after(0, 128 + SIGKILL), END_CRASH);
    EXPECT_EQUAL(end_after(SIGHUP, 1), END_CRASH);
    EXPECT_EQUAL(end_after(0, 0), END_STOP);
    EXPECT_EQUAL(end_after(SIGUSR1, 128 + SIGUSR1), END_STOP);
    EXPECT_EQUAL(end_after(SIGTERM, 1), END_STOP);

    tell(CONTAINER_START, 0);
    tell(CONTAINER_DIE, 1);
    EXPECT_EQUAL(container_take_end(shop), END_CRASH);
    EXPECT_EQUAL(container_take_end(shop), END_NONE);
}

static void a_stop_signal_makes_a_container_unfit_for_a_while(void)
{
    begin(RUNNING);
    tell(CONTAINER_KILL, SIGHUP);
    CU_ASSERT_FALSE(container_is_unfit(shop, now_ms));

    tell(CONTAINER_KILL, SIGQUIT);
    CU_ASSERT(container_is_unfit(shop, now_ms));
    CU_ASSERT_FALSE(container_is_unfit(shop, now_ms + CONTAINER_STOP_MS));
}

static void short_lives_count_once_a_list_names_their_build(void)
{
    begin(MISSING);
    for (int i = 0; i < 3; i++) {
        tell(CONTAINER_START, 0);
        tell(CONTAINER_DIE, 1);
    }
    EXPECT_COMPARE(container_take_end(shop), !=, END_CRASH);

    list_for_long(EXITED);
    for (int i = 0; i < 3; i++) {
        containers_forget_if_over(&all, shop);
        EXPECT_EQUAL(container_take_end(shop), END_CRASH);
    }
    containers_forget_if_over(&all, shop);
    CU_ASSERT_STRING_EQUAL(shop->id, "");
}

static void a_list_that_is_early_or_late_changes_nothing(void)
{
    begin(RUNNING);
    list(EXITED);
    EXPECT_EQUAL(container_take_end(shop), END_NONE);

    tell(CONTAINER_DIE, 0);
    containers_forget_if_over(&all, shop);
    list(RUNNING);
    CU_ASSERT_FALSE(container_needs_silo(shop));

    tell(CONTAINER_START, 0);
    CU_ASSERT_FALSE(container_needs_silo(shop));
    list(RUNNING);
    CU_ASSERT(container_needs_silo(shop));
}

static void lists_make_up_for_lost_events(void)
{
    begin(RUNNING);
    tell(CONTAINER_KILL, SIGTERM);
    list_for_long(MISSING);
    EXPECT_EQUAL(container_take_end(shop), END_STOP);

    list_for_long(RUNNING);
    CU_ASSERT(container_needs_silo(shop));
    CU_ASSERT_FALSE(container_is_unfit(shop, now_ms));
}

static void replayed_events_only_tell_of_signals(void)
{
    begin(RUNNING);
    replay(CONTAINER_DIE, 1);
    replay(CONTAINER_START, 0);
    EXPECT_EQUAL(container_take_end(shop), END_NONE);

    replay(CONTAINER_KILL, SIGTERM);
    tell(CONTAINER_DIE, 1);
    EXPECT_EQUAL(container_take_end(shop), END_STOP);
}

static void a_wrapper_speaks_for_its_container(void)
{
    begin(RUNNING);
    shop->has_wrapper_silo = true;
    CU_ASSERT_FALSE(container_needs_silo(shop));

    tell(CONTAINER_DIE, 1);
    EXPECT_EQUAL(container_take_end(shop), END_STOP);
}

static void only_running_containers_take_the_limited_room(void)
{
    begin(EXITED);
    for (int i = 0; i <= CONTAINERS_MAX; i++) {
        char id[16];
        snprintf(id, sizeof id, "%d", i);
        CU_ASSERT_FALSE(all.was_full);
        containers_apply_listing(&all, id, &(struct container_listing){.is_running = true}, now_ms);
    }
    CU_ASSERT(all.was_full);
}

static void the_id_replaces_a_name_that_may_not_resolve(void)
{
    char address[CONTAINER_ADDRESS_SIZE];
    container_choose_address(address, "my_shop-1", ID);
    EXPECT_TEXT(address, "my_shop-1");

    const char *const names[] = {"", "Shop", "10.0.0.1", "42", (ID ID ID ID)};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        container_choose_address(address, names[i], ID);
        EXPECT_TEXT(address, "0123456789ab");
    }
}

SUITE_MAIN("qvtctl/containers", SUITE_CASE(only_a_failure_that_nobody_asked_for_is_a_crash),
           SUITE_CASE(a_stop_signal_makes_a_container_unfit_for_a_while),
           SUITE_CASE(short_lives_count_once_a_list_names_their_build),
           SUITE_CASE(a_list_that_is_early_or_late_changes_nothing), SUITE_CASE(lists_make_up_for_lost_events),
           SUITE_CASE(replayed_events_only_tell_of_signals), SUITE_CASE(a_wrapper_speaks_for_its_container),
           SUITE_CASE(only_running_containers_take_the_limited_room),
           SUITE_CASE(the_id_replaces_a_name_that_may_not_resolve))
