/* What heartbeats say of calls: each call once, in its bucket, from however many threads. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "qvt/mailbox.h"
#include "client/lib/host/activity.h"
#include "client/lib/codec/decode.h"
#include "client/lib/core/facts.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "tests/support/suite.h"

enum { THREADS = 8, CALLS = 20000 };

static const qvt_actor_version served[] = {{.actor_type = "Cart", .version = "1.0.0"},
                                           {.actor_type = "Order", .version = "2.1.0"}};

/* The sums of all CallCounts of a heartbeat. */
struct heard {
    char types[128]; /* "Type=version " each */
    uint64_t ok, failed, measured, actors;
    char buckets[256]; /* of the last one: "0 3 1 " */
};

static bool read_bucket(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    struct heard *heard = *arg;
    uint64_t calls;
    size_t len = strlen(heard->buckets);
    (void)field;
    if (!pb_decode_varint(stream, &calls)) {
        return false;
    }
    heard->measured += calls;
    snprintf(heard->buckets + len, sizeof heard->buckets - len, "%llu ", (unsigned long long)calls);
    return true;
}

static bool read_count(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    struct heard *heard = *arg;
    const char *type = "", *version = "";
    quark_version_v1_CallCount count = quark_version_v1_CallCount_init_zero;
    (void)field;
    heard->buckets[0] = '\0';
    count.actor_type = decode_text(&type);
    count.version = decode_text(&version);
    count.latency_buckets = decode_each(read_bucket, heard);
    if (!pb_decode(stream, quark_version_v1_CallCount_fields, &count)) {
        return false;
    }
    size_t len = strlen(heard->types);
    snprintf(heard->types + len, sizeof heard->types - len, "%s=%s ", type, version);
    heard->ok += count.ok;
    heard->failed += count.failed;
    heard->actors += count.actors;
    return true;
}

/* A client's side of the reports, with an activity. */
static struct facts facts;
static struct call_report sent;
static qvt_activity *activity;

static void begin(void)
{
    facts_init(&facts);
    sent = (struct call_report){.number = 0};
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    facts_set_activity(&facts, &activity->hooks);
}

static void end(void)
{
    call_report_deinit(&sent);
    facts_deinit(&facts);
    qvt_activity_free(activity);
}

static qvt_actor *order(unsigned number)
{
    char id[16];
    qvt_actor *actor;
    snprintf(id, sizeof id, "%u", number);
    EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, activity, "Order", id), QVT_OK);
    return actor;
}

/* The next report, as it would be so much later. */
static struct heard report_in(int64_t ms)
{
    struct version_set versions = {.versions = served, .count = 2};
    struct heard heard = {.ok = 0};
    struct arena arena;
    quark_version_v1_HeartbeatRequest request = quark_version_v1_HeartbeatRequest_init_zero;
    arena_init(&arena, DECODE_MEMORY_MAX);
    request.calls = decode_each(read_count, &heard);
    call_report_answered(&sent, sent.number);
    EXPECT_EQUAL_FATAL(facts_open_report(&facts, &versions, coarse_now_ms() + ms, &sent), QVT_OK);
    EXPECT_EQUAL_FATAL(
        decode_message(buf_slice(&sent.calls), &arena, quark_version_v1_HeartbeatRequest_fields, &request, NULL),
        QVT_OK);
    arena_deinit(&arena);
    return heard;
}

static struct heard report(void)
{
    return report_in(0);
}

static bool has_calls(struct heard heard, uint64_t ok, uint64_t failed)
{
    return heard.ok == ok && heard.failed == failed;
}

static void each_report_has_the_calls_since_the_one_before(void)
{
    begin();
    qvt_actor *actor = order(1);
    call_counts_add(&facts.counts, "Order", 10, false);
    qvt_actor_note_call(actor, 10, true);
    struct heard heard = report();
    EXPECT_TEXT(heard.types, "Order=2.1.0 ");
    CU_ASSERT(has_calls(heard, 1, 1));
    EXPECT_EQUAL(sent.number, 1);
    call_counts_add(&facts.counts, "Order", 10, false);
    CU_ASSERT(has_calls(report(), 1, 0));
    EXPECT_EQUAL(sent.number, 2);
    CU_ASSERT(has_calls(report(), 0, 0));
    EXPECT_EQUAL(sent.number, 3);
    call_report_answered(&sent, 2);
    CU_ASSERT(sent.is_open);
    qvt_actor_release(actor);
    end();
}

static void calls_of_an_activity_that_is_taken_away_are_still_reported(void)
{
    begin();
    qvt_actor *actor = order(1);
    qvt_actor_note_call(actor, 10, true);
    qvt_actor_release(actor);
    facts_set_activity(&facts, NULL);
    CU_ASSERT(has_calls(report(), 0, 1));
    end();
}

static void call_is_in_the_first_bucket_above_its_latency(void)
{
    static const struct {
        uint64_t latency_us;
        const char *buckets;
    } TABLE[] = {
        {0, "1 "},
        {999, "1 "},
        {1000, "0 1 "},
        {1999, "0 1 "},
        {2000, "0 0 1 "},
        {4000, "0 0 0 1 "},
        {7999, "0 0 0 1 "},
        {UINT64_MAX - 1, "0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 1 "},
        {CALL_LATENCY_UNKNOWN, ""},
    };

    begin();
    facts_set_hang_time(&facts, UINT64_MAX);

    FOR_EACH_ROW(i, TABLE) {
        call_type_add(call_counts_type(&facts.counts, "Cart"), TABLE[i].latency_us, i % 2 == 0);
        struct heard heard = report();
        EXPECT_TEXT(heard.buckets, TABLE[i].buckets);
        EXPECT_EQUAL(heard.ok + heard.failed, 1);
    }
    end();
}

static void types_that_the_silo_does_not_serve_are_not_reported(void)
{
    begin();
    call_type_add(call_counts_type(&facts.counts, "Stranger"), 10, false);
    EXPECT_TEXT(report().types, "");
    end();
}

static void type_names_over_the_limit_share_one_counter(void)
{
    begin();
    char name[16];
    for (unsigned i = 0; i < CALL_TYPES_MAX; i++) {
        snprintf(name, sizeof name, "T%u", i);
        CU_ASSERT_PTR_NOT_NULL_FATAL(call_counts_type(&facts.counts, name));
    }

    struct call_type *last = call_counts_type(&facts.counts, name);
    struct call_type *other = call_counts_type(&facts.counts, "Order");
    CU_ASSERT_PTR_NOT_EQUAL(other, last);
    CU_ASSERT_PTR_EQUAL(other, call_counts_type(&facts.counts, "Cart"));
    call_type_add(other, 10, false);
    EXPECT_TEXT(report().types, "");
    end();
}

static void *count_on(void *data)
{
    struct call_counts *counts = data;
    for (unsigned i = 0; i < CALLS; i++) {
        call_type_add(call_counts_type(counts, served[i % 2].actor_type), i, i % 10 == 0);
    }
    return NULL;
}

static void each_call_is_reported_once_while_threads_count(void)
{
    begin();
    pthread_t threads[THREADS];
    uint64_t ok = 0, failed = 0;
    for (unsigned i = 0; i < THREADS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&threads[i], NULL, count_on, &facts.counts), 0);
    }

    for (unsigned i = 0; i < 2 * THREADS; i++) {
        if (i >= THREADS) {
            pthread_join(threads[i - THREADS], NULL);
        }
        struct heard heard = report();
        EXPECT_EQUAL(heard.measured, heard.ok + heard.failed);
        ok += heard.ok;
        failed += heard.failed;
    }

    EXPECT_EQUAL(failed, THREADS * CALLS / 10);
    EXPECT_EQUAL(ok, THREADS * CALLS - failed);
    end();
}

static void mailbox_counts_the_messages_that_are_handled(void)
{
    begin();
    qvt_actor *actor = order(1);
    qvt_mailbox *mailbox;
    char message;
    EXPECT_EQUAL_FATAL(qvt_mailbox_new(&mailbox, 4, actor), QVT_OK);

    for (unsigned i = 0; i < CALLS; i++) {
        void *taken;
        EXPECT_EQUAL_FATAL(qvt_mailbox_put(mailbox, &message, NULL), QVT_OK);
        EXPECT_EQUAL_FATAL(qvt_mailbox_take(mailbox, &taken), QVT_OK);
        (i % 4 == 0 ? qvt_mailbox_failed : qvt_mailbox_done)(mailbox);
    }
    qvt_actor_note_call(actor, 10, false);

    struct heard heard = report();
    EXPECT_EQUAL(heard.ok, CALLS * 3 / 4 + 1);
    EXPECT_EQUAL(heard.failed, CALLS / 4);
    /* Few calls are all measured; of many, some are. */
    EXPECT_COMPARE(heard.measured, >=, 64);
    EXPECT_COMPARE(heard.measured, <=, heard.ok + heard.failed);

    qvt_mailbox_free(mailbox);
    qvt_actor_release(actor);
    end();
}

/* ---- calls that hang ---- */

enum { LATE_MS = 31000, LATE_US = LATE_MS * 1000 };

static void call_that_hangs_fails_once_and_not_again_when_it_ends(void)
{
    begin();
    qvt_actor *actor = order(1);
    for (int by_client = 0; by_client <= 1; by_client++) {
        qvt_actor_call_began(actor);
        CU_ASSERT(has_calls(report_in(20000), 0, 0));
        CU_ASSERT(has_calls(report_in(LATE_MS), 0, 1));
        CU_ASSERT(has_calls(report_in(2 * LATE_MS), 0, 0));
        qvt_actor_call_ended(actor);
        if (by_client) {
            call_counts_add(&facts.counts, "Order", LATE_US, false);
        } else {
            qvt_actor_note_call(actor, LATE_US, true);
        }
        CU_ASSERT(has_calls(report(), 0, 0));
    }
    qvt_actor_release(actor);
    end();
}

static void long_call_that_ends_between_two_reports_fails_beside_one_that_hangs(void)
{
    begin();
    qvt_actor *actor = order(1);
    qvt_actor_call_began(actor);
    CU_ASSERT(has_calls(report_in(LATE_MS), 0, 1));
    call_counts_add(&facts.counts, "Order", LATE_US, false);
    call_counts_add(&facts.counts, "Order", 29999999, false);
    CU_ASSERT(has_calls(report_in(LATE_MS), 1, 1));
    qvt_actor_release(actor);
    end();
}

/* Lets the actor's calls have begun so much earlier. */
static void age(qvt_actor *actor, uint32_t ms)
{
    actor->called_ms -= ms;
    actor->waiting_ms -= ms;
}

static void overlapping_calls_hang_only_when_that_is_certain(void)
{
    begin();
    qvt_actor *busy = order(1), *stuck = order(2);
    qvt_actor_call_began(busy);
    age(busy, LATE_MS);
    qvt_actor_call_began(busy);
    qvt_actor_call_ended(busy);
    CU_ASSERT(has_calls(report(), 0, 0));
    qvt_actor_call_ended(busy);
    qvt_actor_call_began(stuck);
    age(stuck, LATE_MS);
    qvt_actor_call_began(stuck);
    qvt_actor_call_began(stuck);
    CU_ASSERT(has_calls(report(), 0, 1));
    CU_ASSERT(has_calls(report_in(LATE_MS), 0, 2));
    qvt_actor_release(busy);
    qvt_actor_release(stuck);
    end();
}

static void message_that_hangs_fails_once_after_the_hang_time_of_the_silo(void)
{
    qvt_mailbox *mailbox;
    void *message = &mailbox;
    begin();
    facts_set_hang_time(&facts, 100000);
    qvt_actor *actor = order(1);
    EXPECT_EQUAL_FATAL(qvt_mailbox_new(&mailbox, 4, actor), QVT_OK);

    for (uint64_t is_seen = 0; is_seen <= 1; is_seen++) {
        EXPECT_EQUAL_FATAL(qvt_mailbox_put(mailbox, message, NULL), QVT_OK);
        EXPECT_EQUAL_FATAL(qvt_mailbox_take(mailbox, &message), QVT_OK);
        age(actor, LATE_MS);
        CU_ASSERT(has_calls(report(), 0, 0));
        age(actor, 100000);
        CU_ASSERT(!is_seen || has_calls(report(), 0, 1));
        qvt_mailbox_done(mailbox);
        CU_ASSERT(has_calls(report(), 0, 1 - is_seen));
    }

    qvt_mailbox_free(mailbox);
    qvt_actor_release(actor);
    end();
}

static void save_counts_once_if_it_fails_or_hangs(void)
{
    struct running_save good, bad, stuck;
    begin();
    facts_begin_save(&facts, &stuck, "Order");
    facts_begin_save(&facts, &good, "Order");
    facts_begin_save(&facts, &bad, "Order");
    facts_end_save(&facts, &good, false);
    facts_end_save(&facts, &bad, true);
    CU_ASSERT(has_calls(report(), 0, 1));
    CU_ASSERT(has_calls(report_in(LATE_MS), 0, 1));
    facts_end_save(&facts, &stuck, true);
    CU_ASSERT(has_calls(report_in(LATE_MS), 0, 0));
    end();
}

/* ---- actors ---- */

static void report_says_about_how_many_actors_were_called_in_the_last_minute(void)
{
    static const unsigned COUNTS[] = {1, 2, 8, 80, 500, 800, 8000, 80000};
    FOR_EACH_ROW(i, COUNTS) {
        begin();
        for (unsigned call = 0; call < 2 * COUNTS[i]; call++) {
            qvt_actor *actor = order(call % COUNTS[i]);
            qvt_actor_note_call(actor, 10, false);
            qvt_actor_end(actor);
            qvt_actor_release(actor);
        }

        const uint64_t actors = report().actors;
        EXPECT_COMPARE(actors, >=, COUNTS[i] - COUNTS[i] / 5);
        EXPECT_COMPARE(actors, <=, COUNTS[i] + COUNTS[i] / 5);
        EXPECT_EQUAL(report_in(50000).actors, actors);
        EXPECT_TEXT(report_in(80000).types, "");
        end();
    }
}

static void actors_that_the_library_does_not_know_are_left_out(void)
{
    begin();
    call_counts_add(&facts.counts, "Order", 10, false);
    EXPECT_EQUAL(report().actors, 0);
    end();
}

SUITE_MAIN("client/call_counts", SUITE_CASE(each_report_has_the_calls_since_the_one_before),
           SUITE_CASE(calls_of_an_activity_that_is_taken_away_are_still_reported),
           SUITE_CASE(call_that_hangs_fails_once_and_not_again_when_it_ends),
           SUITE_CASE(long_call_that_ends_between_two_reports_fails_beside_one_that_hangs),
           SUITE_CASE(overlapping_calls_hang_only_when_that_is_certain),
           SUITE_CASE(message_that_hangs_fails_once_after_the_hang_time_of_the_silo),
           SUITE_CASE(save_counts_once_if_it_fails_or_hangs),
           SUITE_CASE(report_says_about_how_many_actors_were_called_in_the_last_minute),
           SUITE_CASE(actors_that_the_library_does_not_know_are_left_out),
           SUITE_CASE(call_is_in_the_first_bucket_above_its_latency),
           SUITE_CASE(types_that_the_silo_does_not_serve_are_not_reported),
           SUITE_CASE(type_names_over_the_limit_share_one_counter),
           SUITE_CASE(each_call_is_reported_once_while_threads_count),
           SUITE_CASE(mailbox_counts_the_messages_that_are_handled))
