/* The list of trackers, on virtual time. The trackers share one replica of a store that counts as shared. */
#include "server/control/trackers.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/utf8.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/store/store_base.h"
#include "tests/support/suite.h"
#include "tests/unit/server/replica/world.h"

enum { TRACKERS = 3 };
static const char *const IDS[TRACKERS] = {"c", "b", "a"};
static const struct tracker_identity IDENTITIES[TRACKERS] = {
    {"host-3", "10.0.0.3:7070", "1.0.0"}, {"host-1", "10.0.0.1:7070", "1.0.0"}, {"host-2", "10.0.0.2:7070", "1.0.0"}};

static struct world world;
static struct trackers trackers[TRACKERS];

static void set_up(void)
{
    world_init(&world);
    EXPECT_EQUAL_FATAL(world_register(&world, "silo", 1, 15000), QVT_OK);
    for (int i = 0; i < TRACKERS; i++) {
        trackers_init(&trackers[i], &IDENTITIES[i], (struct control_context){world.replica, world.store, IDS[i]});
    }
    world.store->shared = true;
}

static void tear_down(void)
{
    for (int i = 0; i < TRACKERS; i++) {
        trackers_deinit(&trackers[i]);
    }
    world.store->shared = false;
    world_deinit(&world);
}

/* Only the first trackers run. The first one has the last turn, so it reads what the others have just written. */
static void run_s(int seconds, int running)
{
    for (; seconds > 0; seconds--) {
        virtual_clock_advance_ms(&world.clock, 1000);
        for (int i = running - 1; i >= 0; i--) {
            trackers_turn(&trackers[i], world.clock.monotonic_us);
        }
    }
}

/* The status of the first tracker. Free it with protobuf_c_message_free_unpacked. */
static get_cluster_status_response *read_status(void)
{
    struct buf out = BUF_INIT;
    trackers_encode(&trackers[0], &(struct encoder){.out = &out});
    get_cluster_status_response *status =
        quark__version__v1__get_cluster_status_response__unpack(NULL, out.len, out.data);
    CU_ASSERT_PTR_NOT_NULL_FATAL(status);
    buf_deinit(&out);
    return status;
}

/* "c b a!": the ids, with a mark behind each silent tracker. */
static const char *listed(void)
{
    static char text[64];
    get_cluster_status_response *status = read_status();
    text[0] = '\0';
    for (size_t i = 0; i < status->n_trackers; i++) {
        const tracker_info_message *tracker = status->trackers[i];
        (void)utf8_append(text, sizeof text, "%s%s%s", i > 0 ? " " : "", tracker->id, tracker->silent ? "!" : "");
    }
    protobuf_c_message_free_unpacked(&status->base, NULL);
    return text;
}

static size_t count_silent(void)
{
    return trackers_find_silent(&trackers[0], store_wall_us(world.store)).count;
}

static void crashed_tracker_is_silent_after_30_s_and_gone_after_10_minutes(void)
{
    set_up();
    run_s(1, 3);
    EXPECT_TEXT(listed(), "c b a");

    run_s(29, 2);
    EXPECT_TEXT(listed(), "c b a");
    EXPECT_EQUAL(count_silent(), 0);
    run_s(1, 2);
    EXPECT_TEXT(listed(), "c b a!");
    EXPECT_EQUAL(count_silent(), 1);

    run_s(565, 2);
    EXPECT_TEXT(listed(), "c b a!");
    run_s(10, 2);
    EXPECT_TEXT(listed(), "c b");
    EXPECT_EQUAL(count_silent(), 0);
    tear_down();
}

static void tracker_that_stops_in_order_leaves_the_list(void)
{
    set_up();
    run_s(5, 3);
    trackers_leave(&trackers[1]);
    run_s(5, 3);
    EXPECT_TEXT(listed(), "c a");
    tear_down();
}

static void store_that_is_not_shared_lists_no_tracker(void)
{
    set_up();
    world.store->shared = false;
    run_s(5, 3);
    EXPECT_TEXT(listed(), "");
    EXPECT_EQUAL(trackers_deadline_us(&trackers[0]), INT64_MAX);
    tear_down();
}

static void malformed_entry_is_left_out(void)
{
    set_up();
    EXPECT_EQUAL(replica_publish(world.replica, "x", "trackers", qvt_slice_text("\x0a\x7f"), 60000), QVT_OK);
    run_s(1, 3);
    EXPECT_TEXT(listed(), "c b a");
    tear_down();
}

/* Starts a tracker that writes its entry once, and then crashes or stops in order. */
static void run_briefly(const char *id, const struct tracker_identity *identity, bool stops_in_order)
{
    struct trackers brief;
    virtual_clock_advance_ms(&world.clock, 1);
    trackers_init(&brief, identity, (struct control_context){world.replica, world.store, id});
    trackers_turn(&brief, world.clock.monotonic_us);
    if (stops_in_order) {
        trackers_leave(&brief);
    }
    trackers_deinit(&brief);
}

static void replaced_tracker_leaves_the_list_for_good(void)
{
    set_up();
    run_s(10, 3);
    run_briefly("next", &IDENTITIES[2], false);
    run_s(5, 2);
    EXPECT_TEXT(listed(), "c b next");

    run_briefly("last", &IDENTITIES[2], true);
    run_s(40, 2);
    EXPECT_TEXT(listed(), "c b");
    EXPECT_EQUAL(count_silent(), 0);
    tear_down();
}

static void tracker_of_the_last_release_replaces_one_too(void)
{
    set_up();
    run_s(10, 3);
    run_s(30, 2);
    EXPECT_TEXT(listed(), "c b a!");

    struct buf value = BUF_INIT;
    struct encoder encoder = {.out = &value};
    encode_text(&encoder, TRACKER_INFO_FIELD_ID, "old");
    encode_text(&encoder, TRACKER_INFO_FIELD_HOST, IDENTITIES[2].host);
    encode_text(&encoder, TRACKER_INFO_FIELD_ADDRESS, IDENTITIES[2].address);
    encode_time_us(&encoder, TRACKER_INFO_FIELD_SEEN_AT, store_wall_us(world.store));
    EXPECT_EQUAL(replica_publish(world.replica, "old", "trackers", buf_slice(&value), 60000), QVT_OK);
    buf_deinit(&value);

    run_s(5, 2);
    EXPECT_TEXT(listed(), "c b old");
    tear_down();
}

static void another_host_with_the_same_address_replaces_nobody(void)
{
    static const struct tracker_identity ELSEWHERE = {"host-4", "10.0.0.2:7070", "1.0.0"};
    set_up();
    run_s(10, 3);
    run_s(30, 2);
    run_briefly("other", &ELSEWHERE, false);
    run_s(5, 2);
    EXPECT_TEXT(listed(), "c b a! other");
    tear_down();
}

static void two_running_trackers_with_one_host_and_address_are_both_listed(void)
{
    set_up();
    trackers[2].identity = &IDENTITIES[1];
    run_s(10, 2);
    run_s(10, 3);
    EXPECT_TEXT(listed(), "c a b");

    run_s(35, 2);
    EXPECT_TEXT(listed(), "c a! b");
    tear_down();
}

static void crash_loop_with_new_names_gets_few_rows_and_hides_no_running_tracker(void)
{
    set_up();
    run_s(10, 3);
    for (unsigned i = 0; i < 200; i++) {
        struct tracker_identity identity = {"", "0.0.0.0:7070", "1.0.0"};
        (void)snprintf(identity.host, sizeof identity.host, "pod-%03u", i);
        run_briefly(identity.host + strlen("pod-"), &identity, false);
    }

    run_s(5, 3);
    EXPECT_TEXT(listed(), "c b a 195 196 197 198 199");
    run_s(30, 3);
    EXPECT_TEXT(listed(), "c b a 195! 196! 197! 198! 199!");
    EXPECT_EQUAL(count_silent(), 200);
    tear_down();
}

static void tracker_that_could_not_read_the_store_blames_no_other(void)
{
    set_up();
    run_s(10, 3);
    run_s(40, 0);
    EXPECT_TEXT(listed(), "c b! a!");
    EXPECT_EQUAL(count_silent(), 0);

    /* It is the first to reach the store again. */
    run_s(4, 1);
    EXPECT_EQUAL(count_silent(), 0);
    run_s(7, 2);
    EXPECT_EQUAL(count_silent(), 1);
    tear_down();
}

SUITE_MAIN("server/control/trackers", SUITE_CASE(crashed_tracker_is_silent_after_30_s_and_gone_after_10_minutes),
           SUITE_CASE(tracker_that_stops_in_order_leaves_the_list),
           SUITE_CASE(store_that_is_not_shared_lists_no_tracker), SUITE_CASE(malformed_entry_is_left_out),
           SUITE_CASE(replaced_tracker_leaves_the_list_for_good),
           SUITE_CASE(tracker_of_the_last_release_replaces_one_too),
           SUITE_CASE(another_host_with_the_same_address_replaces_nobody),
           SUITE_CASE(two_running_trackers_with_one_host_and_address_are_both_listed),
           SUITE_CASE(crash_loop_with_new_names_gets_few_rows_and_hides_no_running_tracker),
           SUITE_CASE(tracker_that_could_not_read_the_store_blames_no_other))
