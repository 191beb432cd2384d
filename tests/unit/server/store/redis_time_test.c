/* What Redis's clock does to leases, and what a replica that keeps losing gets: rules of the script alone. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/server/store/redis_child.h"
#include "tests/unit/server/store/scene.h"

static struct scene scene;
static struct store_log *log_one;
static struct position head;

static void begin(void)
{
    scene_init(&scene, SCENE_redis);
    log_one = scene_log(&scene, "one");
    head = (struct position){.revision = 0};
}

static void end(void)
{
    store_close_log(log_one);
    scene_deinit(&scene);
}

static enum store_append_outcome append(const struct store_lease *grant, const uint64_t *lapsed)
{
    struct position next = head;
    struct appended answer;
    struct change *change = scene_put(&scene, &next, RECORD_KIND_POLICY, "k", "v");
    struct store_append asked = {.expected = &head,
                                 .changes = &change,
                                 .change_count = 1,
                                 .grants = grant,
                                 .grant_count = grant == NULL ? 0 : 1,
                                 .lapsed = lapsed,
                                 .lapsed_count = lapsed == NULL ? 0 : 1,
                                 .keep_from = 1};
    scene_append(&scene, log_one, &asked, &answer);
    if (answer.outcome == STORE_APPENDED) {
        head = next;
    }
    appended_deinit(&answer);
    change_unref(change);
    return answer.outcome;
}

static void grant(uint64_t incarnation, uint32_t ttl_ms)
{
    struct store_lease lease = {incarnation, ttl_ms};
    EXPECT_EQUAL(append(&lease, NULL), STORE_APPENDED);
}

struct lapsed_answer {
    bool done;
    size_t count;
};

static void on_lapsed(void *data, qvt_status status, const uint64_t *incarnations, size_t count)
{
    (void)incarnations;
    EXPECT_EQUAL(status, QVT_OK);
    *(struct lapsed_answer *)data = (struct lapsed_answer){true, count};
}

static size_t lapsed(void)
{
    struct lapsed_answer answer = {.done = false};
    store_lapsed(log_one, 8, on_lapsed, &answer);
    scene_wait(&scene, &answer.done);
    return answer.count;
}

static void register_silo(const char *id, struct store_lease lease, const uint64_t *before)
{
    struct appended answer;
    struct position expected = head;
    struct change *change = scene_silo(&scene, &head, id, lease, false);
    struct store_append asked = {.expected = &expected,
                                 .changes = &change,
                                 .change_count = 1,
                                 .grants = &lease,
                                 .grant_count = 1,
                                 .ends = before,
                                 .end_count = before == NULL ? 0 : 1,
                                 .keep_from = 1};
    scene_append(&scene, log_one, &asked, &answer);
    EXPECT_EQUAL(answer.outcome, STORE_APPENDED);
    appended_deinit(&answer);
    change_unref(change);
}

/* The silo restarts within its lease. The other replica knew the lease that ended with that, and must not ask for it. */
static void the_lease_of_a_previous_incarnation_is_not_granted_again(void)
{
    uint64_t before = 7;
    begin();
    register_silo("s", (struct store_lease){7, 4000}, NULL);
    struct store_log *other = scene_log(&scene, "one");
    register_silo("s", (struct store_lease){8, 4000}, &before);
    while (store_lease_remaining_ms(other, 8) == 0) {
        scene_tick(&scene, other);
    }
    EXPECT_EQUAL(store_lease_remaining_ms(other, 7), 0);
    EXPECT_EQUAL(store_lease_count(other), 1);
    scene_advance_ms(&scene, other, 5000);
    EXPECT_TEXT(redis_child_ask("ZSCORE", "{qvt:one}:leases", "7", NULL), "");
    EXPECT_TEXT(redis_child_ask("HGET", "{qvt:one}:ttls", "7", NULL), "");
    store_close_log(other);
    end();
}

static void a_replica_that_is_behind_drops_only_leases_that_are_over(void)
{
    const uint64_t strays[] = {7, 8};
    begin();
    grant(7, 2000);
    grant(8, 4000);
    struct store_log *other = scene_log(&scene, "one");
    scene_advance_ms(&scene, log_one, 2500);
    /* A head that the other log has not heard of. */
    (void)redis_child_ask("HSET", "{qvt:one}:records", "head", "another", NULL);
    store_drop(other, strays, 2);
    while (redis_child_ask("ZSCORE", "{qvt:one}:leases", "7", NULL)[0] != '\0') {
        (void)uv_run(&scene.loop, UV_RUN_NOWAIT);
    }
    EXPECT_COMPARE(redis_child_ask("ZSCORE", "{qvt:one}:leases", "8", NULL)[0], !=, '\0');
    store_close_log(other);
    end();
}

static void on_collect(void *data, qvt_status status, const struct store_value *values, size_t count)
{
    (void)values;
    EXPECT_EQUAL(status, QVT_OK);
    EXPECT_EQUAL(count, 1);
    *(bool *)data = true;
}

static void values_published_by_replicas_that_are_gone_are_deleted(void)
{
    bool done = false;
    begin();
    EXPECT_EQUAL(store_publish(log_one, "gone", "load", qvt_slice_text("5"), 1000), QVT_OK);
    EXPECT_EQUAL(store_publish(log_one, "here", "load", qvt_slice_text("6"), 9000), QVT_OK);
    scene_advance_ms(&scene, log_one, 2000);
    store_collect(log_one, "load", on_collect, &done);
    scene_wait(&scene, &done);
    EXPECT_TEXT(redis_child_ask("HGET", "{qvt:one}:soft:load", "gone", NULL), "");
    end();
}

static void publish_large(const char *letter)
{
    char value[4096];
    memset(value, letter[0], sizeof value);
    EXPECT_EQUAL(store_publish(log_one, "here", "load", qvt_slice_make(value, sizeof value), 1000), QVT_OK);
}

struct collected {
    bool done;
    char letter[2]; /* the last one of the only value */
};

static void on_large(void *data, qvt_status status, const struct store_value *values, size_t count)
{
    struct collected *collected = data;
    EXPECT_EQUAL(status, QVT_OK);
    if (count > 0) {
        collected->letter[0] = (char)values[0].value.data[values[0].value.len - 1];
    }
    collected->done = true;
}

static void expect_large(const char *letter)
{
    struct collected collected = {.done = false};
    store_collect(log_one, "load", on_large, &collected);
    scene_wait(&scene, &collected.done);
    EXPECT_TEXT(collected.letter, letter);
}

static void a_large_value_lasts_while_it_is_published_again(void)
{
    begin();
    for (int i = 0; i < 3; i++) {
        publish_large("a");
        scene_advance_ms(&scene, log_one, 900);
        expect_large("a");
    }

    scene_advance_ms(&scene, log_one, 100);
    expect_large("");
    EXPECT_TEXT(redis_child_ask("HGET", "{qvt:one}:soft:load:digests", "here", NULL), "");
    end();
}

static void a_large_value_is_replaced_while_it_is_collected(void)
{
    struct collected first = {.done = false};
    begin();
    publish_large("a");
    store_collect(log_one, "load", on_large, &first);
    publish_large("b");
    expect_large("b");
    EXPECT_TEXT(first.letter, "a");

    EXPECT_EQUAL(store_publish(log_one, "here", "load", qvt_slice_text("c"), 5000), QVT_OK);
    scene_advance_ms(&scene, log_one, 2000);
    expect_large("c");
    end();
}

static void uncounted_time_gives_each_lease_its_own_time_again(void)
{
    uint64_t gone = 7;
    begin();
    grant(7, 2000);
    grant(8, 600000);
    scene_advance_ms(&scene, log_one, 1000);
    scene.clock.wall_us += INT64_C(3600) * 1000000;
    EXPECT_EQUAL(lapsed(), 0);
    EXPECT_EQUAL(append(NULL, &gone), STORE_UNMET);
    scene_advance_ms(&scene, log_one, 1900);
    EXPECT_EQUAL(lapsed(), 0);
    EXPECT_EQUAL(store_renewed_us(log_one), scene.clock.monotonic_us - 1900000);
    scene_advance_ms(&scene, log_one, 200);
    EXPECT_EQUAL(lapsed(), 1);
    EXPECT_EQUAL(append(NULL, &gone), STORE_APPENDED);
    end();
}

static void a_clock_that_steps_back_cuts_leases_to_their_own_length(void)
{
    begin();
    grant(7, 2000);
    grant(8, 60000);
    scene.clock.wall_us -= INT64_C(3600) * 1000000;
    EXPECT_EQUAL(lapsed(), 0);
    int64_t now_us = scene.clock.wall_us;
    EXPECT_EQUAL(strtoll(redis_child_ask("ZSCORE", "{qvt:one}:leases", "7", NULL), NULL, 10), now_us + 2000000);
    EXPECT_EQUAL(strtoll(redis_child_ask("ZSCORE", "{qvt:one}:leases", "8", NULL), NULL, 10), now_us + 60000000);
    scene_advance_ms(&scene, log_one, 61000);
    EXPECT_EQUAL(lapsed(), 2);
    end();
}

/* A replica looks at the lease again when half of it has passed by Redis's new time. */
static void a_clock_that_steps_back_does_not_hide_what_another_replica_renews(void)
{
    begin();
    register_silo("s", (struct store_lease){7, 4000}, NULL);
    struct store_log *other = scene_log(&scene, "one");
    while (store_lease_remaining_ms(other, 7) == 0) {
        scene_tick(&scene, other);
    }

    scene.clock.wall_us -= INT64_C(3600) * 1000000;
    scene_tick(&scene, other);
    EXPECT_EQUAL(store_lease_remaining_ms(other, 7), 4000);

    scene_advance_ms(&scene, other, 2500);
    grant(7, 4000);
    scene_advance_ms(&scene, other, 1000);
    while (store_lease_remaining_ms(other, 7) <= 1500) {
        scene_tick(&scene, other);
    }
    EXPECT_EQUAL(store_lease_remaining_ms(other, 7), 3000);

    store_close_log(other);
    end();
}

static void ticks_each_second_do_not_extend_leases(void)
{
    begin();
    grant(7, 2000);
    scene_advance_ms(&scene, log_one, 2000);
    EXPECT_EQUAL(lapsed(), 1);
    EXPECT_TEXT(redis_child_ask("HGET", "{qvt:one}:records", "renewed", NULL), "");
    end();
}

static void a_turn_left_by_a_loser_makes_others_wait_until_it_is_over(void)
{
    begin();
    grant(7, 2000);
    char turn[64];
    (void)snprintf(turn, sizeof turn, "another 3 %lld", (long long)scene.clock.wall_us + 20000);
    (void)redis_child_ask("HSET", "{qvt:one}:records", "turn", turn, NULL);

    struct position next = head;
    struct appended answer;
    struct change *change = scene_put(&scene, &next, RECORD_KIND_POLICY, "k", "w");
    struct store_append asked = {.expected = &head, .changes = &change, .change_count = 1};
    scene_append_start(log_one, &asked, &answer);

    for (int i = 0; i < 20; i++) {
        CU_ASSERT_FALSE(answer.done);
        (void)uv_run(&scene.loop, UV_RUN_ONCE);
    }

    (void)redis_child_ask("HDEL", "{qvt:one}:records", "turn", NULL);
    scene_wait(&scene, &answer.done);
    EXPECT_EQUAL(answer.outcome, STORE_APPENDED);
    head = next;

    appended_deinit(&answer);
    change_unref(change);
    end();
}

/* A writer counts its wait by its own monotonic clock, which has nothing to do with Redis's clock. */
static void the_turn_of_another_writer_ends_by_the_monotonic_clock(void)
{
    begin();
    grant(7, 2000);
    char turn[64];
    (void)snprintf(turn, sizeof turn, "another 3 %lld", (long long)scene.clock.wall_us + 20000);
    (void)redis_child_ask("HSET", "{qvt:one}:records", "turn", turn, NULL);

    struct position old = head;
    old.token ^= 1;
    struct position next = old;
    struct appended answer;
    struct change *change = scene_put(&scene, &next, RECORD_KIND_POLICY, "k", "w");
    struct store_append asked = {.expected = &old, .changes = &change, .change_count = 1};

    int64_t until_us = INT64_MIN;
    scene_append_start(log_one, &asked, &answer);
    while (!answer.done) {
        (void)uv_run(&scene.loop, UV_RUN_ONCE);
        until_us = store_turn_us(log_one) > until_us ? store_turn_us(log_one) : until_us;
    }

    int64_t now_us = store_monotonic_us(scene.store);
    EXPECT_COMPARE(until_us, >, now_us);
    EXPECT_COMPARE(until_us, <=, now_us + 21000);
    EXPECT_EQUAL(answer.outcome, STORE_CONFLICT);

    appended_deinit(&answer);
    change_unref(change);
    end();
}

struct head_answer {
    bool done;
    struct position head;
};

static void on_reset(void *data, qvt_status status, const struct position *position)
{
    struct head_answer *answer = data;
    EXPECT_EQUAL_FATAL(status, QVT_OK);
    answer->done = true;
    answer->head = *position;
}

static void a_reset_needs_the_head_it_saw_and_forgets_the_history(void)
{
    static const char store_id[] = "ffffffffffffffffffffffffffffffff";
    struct head_answer answer = {.done = false};
    struct loaded loaded;
    begin();
    grant(7, 2000);
    grant(8, 2000);

    struct position wrong = head;
    wrong.token ^= 1;
    store_reset(log_one, &wrong, store_id, on_reset, &answer);
    scene_wait(&scene, &answer.done);
    CU_ASSERT_TRUE(position_equal(&answer.head, &head));

    answer.done = false;
    store_reset(log_one, &head, store_id, on_reset, &answer);
    scene_wait(&scene, &answer.done);
    EXPECT_TEXT(answer.head.store_id, store_id);
    EXPECT_EQUAL(answer.head.revision, head.revision);
    EXPECT_EQUAL(answer.head.token, head.token);

    scene_load(&scene, log_one, &loaded);
    EXPECT_EQUAL(loaded.history_count, 0);
    EXPECT_EQUAL(loaded.record_count, 1);
    loaded_deinit(&loaded);

    head = answer.head;
    grant(9, 2000);
    end();
}

int main(int argc, char **argv)
{
    static const struct suite_case cases[] = {
        SUITE_CASE(uncounted_time_gives_each_lease_its_own_time_again),
        SUITE_CASE(a_clock_that_steps_back_cuts_leases_to_their_own_length),
        SUITE_CASE(a_clock_that_steps_back_does_not_hide_what_another_replica_renews),
        SUITE_CASE(ticks_each_second_do_not_extend_leases),
        SUITE_CASE(values_published_by_replicas_that_are_gone_are_deleted),
        SUITE_CASE(a_large_value_lasts_while_it_is_published_again),
        SUITE_CASE(a_large_value_is_replaced_while_it_is_collected),
        SUITE_CASE(the_lease_of_a_previous_incarnation_is_not_granted_again),
        SUITE_CASE(a_replica_that_is_behind_drops_only_leases_that_are_over),
        SUITE_CASE(a_turn_left_by_a_loser_makes_others_wait_until_it_is_over),
        SUITE_CASE(the_turn_of_another_writer_ends_by_the_monotonic_clock),
        SUITE_CASE(a_reset_needs_the_head_it_saw_and_forgets_the_history),
    };
    return suite_run("server/store/redis", cases, sizeof cases / sizeof cases[0], argc, argv);
}
