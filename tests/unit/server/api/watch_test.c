#include "server/api/watch/watch.h"

#include <stdio.h>

#include <CUnit/Basic.h>

#include "server/api/api_impl.h"
#include "tests/support/suite.h"
#include "tests/unit/server/api/fixture.h"

static struct fixture fixture;

static void a_watcher_walks_then_sees_changes(void)
{
    struct fake_watch watch = {.room = 100};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");

    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", NULL, NULL), QVT_OK);
    EXPECT_TEXT(watch.events, "RrrE");
    EXPECT_EQUAL(watch.revision, 2);

    (void)fixture_register(&fixture, "", "c", "Order", "1.0.0");
    EXPECT_TEXT(watch.events, "RrrEc");
    EXPECT_TEXT(watch.last_key, "c");
    EXPECT_EQUAL(watch.revision, 3);
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void watchers_with_the_same_filter_share_the_encoding(void)
{
    struct fake_watch one = {.room = 100};
    struct fake_watch two = {.room = 100};
    struct fake_watch other = {.room = 100};
    fixture_open(&fixture, NULL);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &one, "", "Order", NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &two, "", "Order", NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &other, "", NULL, NULL), QVT_OK);

    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    CU_ASSERT_PTR_NOT_NULL(one.last_blob);
    CU_ASSERT_PTR_EQUAL(one.last_blob, two.last_blob);
    CU_ASSERT_PTR_NOT_EQUAL(one.last_blob, other.last_blob);

    watcher_free(one.watcher);
    watcher_free(two.watcher);
    watcher_free(other.watcher);
    fixture_close(&fixture);
}

static void a_new_watcher_starts_without_a_round_through_the_others(void)
{
    struct fake_watch old = {.room = 100};
    struct fake_watch new = {.room = 100};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &old, "", NULL, NULL), QVT_OK);
    const uint64_t round = watcher_cluster(old.watcher)->round;

    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &new, "", NULL, NULL), QVT_OK);
    EXPECT_TEXT(new.events, "RrE");
    EXPECT_EQUAL(watcher_cluster(old.watcher)->round, round);

    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");
    EXPECT_TEXT(old.events, "RrEc");
    EXPECT_TEXT(new.events, "RrEc");

    watcher_free(old.watcher);
    watcher_free(new.watcher);
    fixture_close(&fixture);
}

static void a_full_sink_delays_its_watcher_and_loses_no_event(void)
{
    struct fake_watch watch = {.room = 3};
    fixture_open(&fixture, NULL);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", NULL, NULL), QVT_OK);
    EXPECT_TEXT(watch.events, "RE");

    for (unsigned i = 0; i < 5; i++) {
        char version[16];
        snprintf(version, sizeof(version), "1.0.%u", i);
        (void)fixture_register(&fixture, "", "a", "Order", version);
    }
    EXPECT_TEXT(watch.events, "REc");
    EXPECT_EQUAL(watch.revision, 1);

    watch.queued = 0;
    watcher_continue(watch.watcher);
    EXPECT_TEXT(watch.events, "REcccc");

    watch.queued = 0;
    watcher_continue(watch.watcher);
    EXPECT_TEXT(watch.events, "REccccc");
    EXPECT_EQUAL(watch.revision, 5);

    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void a_watcher_that_falls_behind_the_history_walks_again(void)
{
    struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;
    struct fake_watch watch = {.room = 2};
    limits.history_changes = 3;
    fixture_open(&fixture, &limits);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", NULL, NULL), QVT_OK);

    for (unsigned i = 0; i < 10; i++) {
        char id[16];
        snprintf(id, sizeof(id), "silo-%u", i);
        (void)fixture_register(&fixture, "", id, "", "");
    }
    EXPECT_TEXT(watch.events, "RE");

    watch.room = 100;
    watcher_continue(watch.watcher);
    EXPECT_TEXT(watch.events, "RERrrrrrrrrrrE");
    EXPECT_EQUAL(watch.revision, 10);
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void a_change_during_a_walk_is_sent_before_the_walk_ends(void)
{
    struct fake_watch watch = {.room = 2};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");

    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", NULL, NULL), QVT_OK);
    EXPECT_TEXT(watch.events, "Rr");

    (void)fixture_register(&fixture, "", "a", "Order", "2.0.0");
    watch.room = 100;
    watcher_continue(watch.watcher);
    EXPECT_TEXT(watch.events, "RrrrE");
    EXPECT_EQUAL(watch.revision, 3);
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void a_silo_that_stops_matching_during_a_walk_is_removed(void)
{
    struct fake_watch watch = {.room = 2};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");

    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", "Order", NULL), QVT_OK);
    EXPECT_TEXT(watch.events, "Rr");

    (void)fixture_register(&fixture, "", "a", "Cart", "1.0.0");
    watch.room = 4;
    watcher_continue(watch.watcher);
    EXPECT_TEXT(watch.events, "Rrrx");
    EXPECT_TEXT(watch.last_key, "a");
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void a_filtered_watcher_gets_only_the_change_by_which_a_silo_stops_matching(void)
{
    struct fake_watch watch = {.room = 100};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "b", "Cart", "1.0.0");

    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", "Order", NULL), QVT_OK);
    EXPECT_TEXT(watch.events, "RrE");

    (void)fixture_register(&fixture, "", "b", "Cart", "2.0.0");
    EXPECT_TEXT(watch.events, "RrE");

    (void)fixture_register(&fixture, "", "a", "Cart", "1.0.0");
    EXPECT_TEXT(watch.events, "RrEc");
    EXPECT_TEXT(watch.last_key, "a");

    (void)fixture_register(&fixture, "", "a", "Cart", "2.0.0");
    EXPECT_TEXT(watch.events, "RrEc");
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void an_idle_watch_sends_progress_every_four_seconds(void)
{
    struct fake_watch watch = {.room = 100};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "", "");
    (void)fixture_unregister(&fixture, "", "a");
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", NULL, NULL), QVT_OK);
    EXPECT_TEXT(watch.events, "RrE");

    fixture_advance_ms(&fixture, 3999);
    EXPECT_TEXT(watch.events, "RrE");

    watch.queued = 0;
    fixture_advance_ms(&fixture, 1);
    EXPECT_TEXT(watch.events, "RrEp");
    EXPECT_EQUAL(watch.revision, 2);

    watch.queued = 0;
    fixture_advance_ms(&fixture, 8000);
    EXPECT_TEXT(watch.events, "RrEppp");
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void filtered_changes_do_not_delay_progress_events(void)
{
    struct fake_watch watch = {.room = 100};
    fixture_open(&fixture, NULL);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", "Order", NULL), QVT_OK);
    EXPECT_TEXT(watch.events, "RE");

    for (unsigned second = 1; second <= 9; second++) {
        char version[16];
        fixture_advance_ms(&fixture, 1000);
        snprintf(version, sizeof(version), "1.0.%u", second);
        (void)fixture_register(&fixture, "", "a", "Cart", version);
    }

    EXPECT_TEXT(watch.events, "REpp");
    EXPECT_EQUAL(watch.revision, 7);
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void a_long_walk_sends_1000_events_a_turn(void)
{
    static struct fake_watch watch;
    watch = (struct fake_watch){.room = FAKE_EVENTS_MAX};
    fixture_open(&fixture, NULL);
    for (unsigned i = 0; i < 2500; i++) {
        char id[16];
        snprintf(id, sizeof(id), "silo-%u", i);
        (void)fixture_register(&fixture, "", id, "", "");
    }

    EXPECT_EQUAL_FATAL(fake_watch_begin(&fixture, &watch, "", NULL, NULL), QVT_OK);
    api_turn(fixture.api);
    EXPECT_EQUAL(watch.event_count, 1000);
    api_turn(fixture.api);
    EXPECT_EQUAL(watch.event_count, 2000);

    fixture_settle(&fixture);
    EXPECT_EQUAL(watch.event_count, 1 + 2500 + 1);
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

static void new_watchers_share_the_limit_of_one_turn(void)
{
    enum { WATCHERS = 30, SILOS = 200 };
    static struct fake_watch watches[WATCHERS];
    fixture_open(&fixture, NULL);
    for (unsigned i = 0; i < SILOS; i++) {
        char id[16];
        snprintf(id, sizeof(id), "silo-%u", i);
        (void)fixture_register(&fixture, "", id, "", "");
    }

    for (unsigned i = 0; i < WATCHERS; i++) {
        watches[i] = (struct fake_watch){.room = FAKE_EVENTS_MAX};
        EXPECT_EQUAL_FATAL(fake_watch_begin(&fixture, &watches[i], "", NULL, NULL), QVT_OK);
    }

    size_t sent = 0;
    api_turn(fixture.api);
    for (unsigned i = 0; i < WATCHERS; i++) {
        sent += watches[i].event_count;
    }
    EXPECT_COMPARE(sent, >=, 1000);
    EXPECT_COMPARE(sent, <, 1000 + SILOS + 2);

    fixture_settle(&fixture);
    for (unsigned i = 0; i < WATCHERS; i++) {
        EXPECT_EQUAL(watches[i].event_count, 1 + SILOS + 1);
        watcher_free(watches[i].watcher);
    }
    fixture_close(&fixture);
}

static void a_watcher_that_reads_nothing_for_a_minute_is_ended(void)
{
    struct fake_watch stalled = {.room = 1};
    struct fake_watch slow = {.room = 1};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "", "");
    (void)fixture_unregister(&fixture, "", "a");
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &stalled, "", NULL, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &slow, "", NULL, NULL), QVT_OK);
    slow.queued = 1000;

    for (unsigned second = 0; second < 80; second++) {
        fixture_advance_ms(&fixture, 1000);
        slow.queued--;
    }

    EXPECT_EQUAL(stalled.ended, 1);
    EXPECT_TEXT(stalled.error.reason, "WATCHER_STALLED");
    EXPECT_EQUAL(slow.ended, 0);
    watcher_free(slow.watcher);
    fixture_close(&fixture);
}

static void a_watcher_that_reads_is_not_stalled_although_its_queue_stays_full(void)
{
    struct fake_watch steady = {.room = 3};
    fixture_open(&fixture, NULL);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &steady, "", NULL, NULL), QVT_OK);

    for (unsigned second = 0; second < 160; second++) {
        (void)fixture_register(&fixture, "", "a", "", "");
        (void)fixture_unregister(&fixture, "", "a");
        if (second % 8 == 0) {
            steady.queued = steady.room - 1;
            watcher_continue(steady.watcher);
            EXPECT_EQUAL_FATAL(steady.queued, steady.room);
        }
        fixture_advance_ms(&fixture, 1000);
        EXPECT_EQUAL_FATAL(steady.ended, 0);
    }

    watcher_free(steady.watcher);
    fixture_close(&fixture);
}

static void a_shutdown_ends_watches_and_refuses_new_ones(void)
{
    struct fake_watch watch = {.room = 100};
    struct fake_watch late = {.room = 100};
    fixture_open(&fixture, NULL);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", NULL, NULL), QVT_OK);
    api_drain(fixture.api);
    EXPECT_EQUAL(watch.ended, 1);
    EXPECT_EQUAL(watch.error.status, QVT_UNAVAILABLE);
    EXPECT_EQUAL(fake_watch_start(&fixture, &late, "", NULL, NULL), QVT_UNAVAILABLE);
    fixture_close(&fixture);
}

static void resuming_in_the_history_skips_the_walk(void)
{
    struct fake_watch first = {.room = 100};
    struct fake_watch again = {.room = 100};
    struct position position = {.revision = 0};
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");

    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &first, "", NULL, &position), QVT_OK);
    EXPECT_TEXT(first.events, "cc");

    position.revision = 1;
    position.token = 12345;
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &again, "", NULL, &position), QVT_OK);
    EXPECT_TEXT(again.events, "RrrE");

    watcher_free(first.watcher);
    watcher_free(again.watcher);
    fixture_close(&fixture);
}

static void a_position_older_than_the_history_gets_a_walk_even_without_new_changes(void)
{
    struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;
    struct fake_watch young = {.room = 100};
    struct fake_watch old = {.room = 100};
    limits.lease_default_ms = limits.lease_max_ms = 86400000;
    fixture_open(&fixture, &limits);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    struct position first = *mirror_head(replica_mirror(cluster_find(fixture.api, "default")->replica));
    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "c", "Order", "1.0.0");

    fixture_advance_ms(&fixture, limits.history_us / 1000);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &young, "", NULL, &first), QVT_OK);
    EXPECT_TEXT(young.events, "cc");
    watcher_free(young.watcher);

    fixture_advance_ms(&fixture, 1);
    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &old, "", NULL, &first), QVT_OK);
    EXPECT_TEXT(old.events, "RrrrE");
    watcher_free(old.watcher);
    fixture_close(&fixture);
}

/* The position of revision 3, which is the same in every such fixture. */
static struct position third_position(void)
{
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "c", "Order", "1.0.0");
    struct position position = *mirror_head(replica_mirror(cluster_find(fixture.api, "default")->replica));
    fixture_close(&fixture);
    return position;
}

static void an_interrupted_walk_restarts_even_if_the_requested_position_exists_by_then(void)
{
    struct fake_watch watch = {.room = 2};
    struct position third = third_position();
    fixture_open(&fixture, NULL);
    (void)fixture_register(&fixture, "", "a", "Order", "1.0.0");
    (void)fixture_register(&fixture, "", "b", "Order", "1.0.0");

    EXPECT_EQUAL_FATAL(fake_watch_start(&fixture, &watch, "", NULL, &third), QVT_OK);
    EXPECT_TEXT(watch.events, "Rr");
    (void)fixture_register(&fixture, "", "c", "Order", "1.0.0");

    struct cluster *cluster = cluster_find(fixture.api, "default");
    watch_stop_cluster(cluster); /* the mirror is loaded anew */
    watch.room = 100;
    cluster->has_changed = true;
    api_wake(fixture.api);
    fixture_settle(&fixture);
    EXPECT_TEXT(watch.events, "RrRrrrE");
    watcher_free(watch.watcher);
    fixture_close(&fixture);
}

SUITE_MAIN("server/api/watch", SUITE_CASE(an_interrupted_walk_restarts_even_if_the_requested_position_exists_by_then),
           SUITE_CASE(a_position_older_than_the_history_gets_a_walk_even_without_new_changes),
           SUITE_CASE(a_watcher_walks_then_sees_changes), SUITE_CASE(watchers_with_the_same_filter_share_the_encoding),
           SUITE_CASE(a_new_watcher_starts_without_a_round_through_the_others),
           SUITE_CASE(a_full_sink_delays_its_watcher_and_loses_no_event),
           SUITE_CASE(a_watcher_that_falls_behind_the_history_walks_again),
           SUITE_CASE(a_change_during_a_walk_is_sent_before_the_walk_ends),
           SUITE_CASE(a_silo_that_stops_matching_during_a_walk_is_removed),
           SUITE_CASE(a_filtered_watcher_gets_only_the_change_by_which_a_silo_stops_matching),
           SUITE_CASE(an_idle_watch_sends_progress_every_four_seconds),
           SUITE_CASE(filtered_changes_do_not_delay_progress_events), SUITE_CASE(a_long_walk_sends_1000_events_a_turn),
           SUITE_CASE(new_watchers_share_the_limit_of_one_turn),
           SUITE_CASE(a_watcher_that_reads_nothing_for_a_minute_is_ended),
           SUITE_CASE(a_watcher_that_reads_is_not_stalled_although_its_queue_stays_full),
           SUITE_CASE(a_shutdown_ends_watches_and_refuses_new_ones), SUITE_CASE(resuming_in_the_history_skips_the_walk))
