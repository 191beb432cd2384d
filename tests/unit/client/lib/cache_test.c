#include "client/lib/core/client.h"

#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "client/lib/codec/decode.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/virtual_time.h"
#include "tests/unit/client/lib/watch_answers.h"

#define OTHER_STORE "ffffffffffffffffffffffffffffffff"

enum { READERS = 32, LIVES = 1000, STORM_CHANGES = 300, MANY = 20, REFUSALS = 50 };

/* What the watch heard; under the tracker's lock. */
static uint64_t acknowledged, counted;
static char last_count[160]; /* `type version range mode caller fingerprint` */
static unsigned walks, streams;
static char types[128], silo_ids[128];
static uint64_t last_change; /* up to which serve_changes goes on */

static bool note_name(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    char text[64] = "", *texts = *arg;
    (void)field;
    if (stream->bytes_left >= sizeof text || !pb_read(stream, (pb_byte_t *)text, stream->bytes_left)) {
        return false;
    }
    size_t len = strlen(texts);
    snprintf(texts + len, sizeof types - len, "%s ", text);
    return true;
}

static bool copy_text(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    (void)field;
    return stream->bytes_left < 32 && pb_read(stream, *arg, stream->bytes_left);
}

static bool note_count(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    quark_version_v1_DemandCount count = quark_version_v1_DemandCount_init_zero;
    (void)field;
    (void)arg;
    char texts[4][32] = {"", "", "", ""};
    pb_callback_t *const fields[] = {&count.actor_type, &count.version, &count.range, &count.caller};
    for (size_t i = 0; i < 4; i++) {
        *fields[i] = decode_each(copy_text, texts[i]);
    }
    if (!pb_decode(stream, quark_version_v1_DemandCount_fields, &count)) {
        return false;
    }
    counted += count.finds;
    snprintf(last_count, sizeof last_count, "%s %s %s %d %s %llu%s%s", texts[0], texts[1], texts[2], (int)count.mode,
             texts[3], (unsigned long long)count.contract_fingerprint, count.no_older ? " no older" : "",
             (int)count.selector == QVT_SELECTOR_MINIMUM ? " minimum" : "");
    return true;
}

static void hear(struct fake_call *call)
{
    quark_version_v1_WatchRequest request = quark_version_v1_WatchRequest_init_zero;
    types[call->is_first ? 0 : strlen(types)] = '\0';
    silo_ids[call->is_first ? 0 : strlen(silo_ids)] = '\0';
    request.actor_types = decode_each(note_name, types);
    request.silo_ids = decode_each(note_name, silo_ids);
    request.counts = decode_each(note_count, NULL);
    EXPECT_EQUAL_FATAL(decode_message(call->request, NULL, quark_version_v1_WatchRequest_fields, &request, NULL),
                       QVT_OK);
    walks += call->is_first && !request.has_resume_after;
    streams += call->is_first;
    acknowledged = request.has_acknowledged ? request.acknowledged.revision : acknowledged;
}

/* One host in the walk at revision 5; then, as each is acknowledged, changes of it to version N.0.0 up to the last. */
static void serve_changes(struct fake_call *call)
{
    char version[32];
    hear(call);
    if (call->is_first) {
        answer_watch_reset(&call->answer, STORE_ID, 5);
        answer_watch_host(&call->more[0], "a", "5.0.0");
        answer_watch_end(&call->more[1], STORE_ID, 5);
    } else if (acknowledged >= 5 && acknowledged < last_change) {
        snprintf(version, sizeof version, "%llu.0.0", (unsigned long long)acknowledged + 1);
        answer_watch_host_change(&call->answer, STORE_ID, acknowledged + 1, "a", version);
    }
}

static qvt_client *connect_to(void (*serve)(struct fake_call *call), uint64_t last)
{
    qvt_client *client = tracker_connect(NULL);
    tracker.serve_watch = serve;
    acknowledged = 0;
    counted = 0;
    walks = 0;
    streams = 0;
    last_change = last;
    return client;
}

static qvt_find_request ask_for(const char *type)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = type;
    return request;
}

/* Finds, and copies the only silo's version and the revision; the tracker's own answers have another number of silos. */
static bool find_only(qvt_client *client, qvt_find_request request, char version[32], qvt_answer *answer)
{
    qvt_find_result *result = NULL;
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    bool is_local = qvt_find_result_count(result) == 1;
    if (is_local) {
        snprintf(version, 32, "%s", qvt_find_result_silo(result, 0)->version);
    }
    *answer = *qvt_find_result_answer(result);
    qvt_find_result_free(result);
    return is_local;
}

static bool find_local(qvt_client *client, const char *type, char version[32], qvt_answer *answer)
{
    return find_only(client, ask_for(type), version, answer);
}

/* Until the watch has shown what is found. */
static void await_local(qvt_client *client, const char *type)
{
    char version[32];
    qvt_answer answer;
    while (!find_local(client, type, version, &answer)) {
        virtual_time_sleep(1);
    }
}

static void await_acknowledged(uint64_t revision)
{
    pthread_mutex_lock(&tracker.lock);
    AWAIT(acknowledged >= revision);
    pthread_mutex_unlock(&tracker.lock);
}

static unsigned finds_of_tracker(void)
{
    pthread_mutex_lock(&tracker.lock);
    unsigned finds = tracker.finds;
    pthread_mutex_unlock(&tracker.lock);
    return finds;
}

static void first_find_of_a_type_asks_the_tracker_and_later_ones_do_not(void)
{
    char version[32];
    qvt_answer answer;
    qvt_client *client = connect_to(serve_changes, 5);

    CU_ASSERT_FALSE(find_local(client, "Order", version, &answer));
    EXPECT_EQUAL(finds_of_tracker(), 1);

    await_acknowledged(5);
    unsigned before = finds_of_tracker();
    for (unsigned i = 0; i < 100; i++) {
        CU_ASSERT_TRUE(find_local(client, "Order", version, &answer));
        EXPECT_TEXT(version, "5.0.0");
        EXPECT_TEXT(answer.position.store_id, STORE_ID);
        EXPECT_EQUAL(answer.position.revision, 5);
        EXPECT_EQUAL(answer.position.token, 55);
        EXPECT_EQUAL(answer.cache_ttl_ms, 10000);
        CU_ASSERT_FALSE(answer.is_aged || answer.is_stale);
    }

    EXPECT_EQUAL(finds_of_tracker(), before);
    qvt_client_free(client);
    EXPECT_TEXT(types, "Order ");
}

/* Finds until the answer is a prepared one. Returns how many silos it has. */
static size_t count_prepared(qvt_client *client, const qvt_find_request *request)
{
    for (;;) {
        qvt_find_result *result = NULL;
        EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, request, NULL), QVT_OK);
        const bool is_prepared = result->is_reserved;
        const size_t count = qvt_find_result_count(result);
        qvt_find_result_free(result);
        if (is_prepared) {
            return count;
        }
    }
}

static void changed_text_in_the_same_buffer_is_another_request(void)
{
    char text[16];
    qvt_client *client = connect_to(serve_changes, 5);
    qvt_find_request by_version = ask_for("Order"), by_range = by_version;
    by_version.version = by_range.range = text;

    for (unsigned i = 0; i < 24; i++) {
        const bool is_other = i / 4 % 2 == 1; /* each text stays until the thread guesses its slot */
        snprintf(text, sizeof text, "%s", is_other ? "6.0.0" : "5.0.0");
        EXPECT_EQUAL(count_prepared(client, &by_version), !is_other);
        EXPECT_EQUAL(count_prepared(client, &by_range), !is_other);
    }
    qvt_client_free(client);
}

static void request_of_the_first_size_is_read_only_to_its_end(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    qvt_find_request request = ask_for("Order");
    request.version = "5.1.0";
    request.mode = QVT_COMPATIBILITY_MAJOR;
    request.has_no_older = request.no_older = true;
    EXPECT_EQUAL(count_prepared(client, &request), 0);
    request.size = offsetof(qvt_find_request, caller);
    EXPECT_EQUAL(count_prepared(client, &request), 1);
    qvt_client_free(client);
}

static void another_type_is_watched_beside_the_first(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    await_local(client, "Order");
    await_local(client, "Cart");

    unsigned before = finds_of_tracker();
    await_local(client, "Order");
    EXPECT_EQUAL(finds_of_tracker(), before);

    pthread_mutex_lock(&tracker.lock);
    EXPECT_EQUAL(walks, 2);
    EXPECT_EQUAL(streams, 2);
    CU_ASSERT(strcmp(types, "Order Cart ") == 0 || strcmp(types, "Cart Order ") == 0);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void adjust_types(qvt_client_options *options)
{
    static const char *const cached[] = {"Order"};
    options->cached_types = cached;
    options->cached_type_count = 1;
    tracker.serve_watch = serve_changes;
}

static void types_of_the_options_are_watched_from_the_start(void)
{
    char version[32];
    qvt_answer answer;
    last_change = 5;
    acknowledged = 0;
    qvt_client *client = tracker_connect(adjust_types);
    await_acknowledged(5);
    CU_ASSERT_TRUE(find_local(client, "Order", version, &answer));
    EXPECT_EQUAL(finds_of_tracker(), 0);
    qvt_client_free(client);
}

static void find_begun_after_an_acknowledgement_uses_no_older_state(void)
{
    qvt_client *client = connect_to(serve_changes, 50);
    await_local(client, "Order");

    for (uint64_t revision = 6; revision <= 50; revision++) {
        char version[32];
        qvt_answer answer;
        await_acknowledged(revision);
        CU_ASSERT_TRUE(find_local(client, "Order", version, &answer));
        EXPECT_COMPARE(answer.position.revision, >=, revision);
        EXPECT_EQUAL(strtoull(version, NULL, 10), answer.position.revision);
    }
    qvt_client_free(client);
}

static void linearizable_finds_and_finds_ahead_of_the_snapshot_ask_the_tracker(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    await_local(client, "Order");
    await_acknowledged(5);
    unsigned before = finds_of_tracker();

    qvt_find_result *result;
    qvt_find_request request = ask_for("Order");
    request.linearizable = true;
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    qvt_find_result_free(result);
    EXPECT_EQUAL(finds_of_tracker(), before + 1);

    qvt_position position = {STORE_ID, 6, 66};
    request = ask_for("Order");
    request.min_position = &position;
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    qvt_find_result_free(result);
    EXPECT_EQUAL(finds_of_tracker(), before + 2);

    position = (qvt_position){STORE_ID, 5, 55};
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    qvt_find_result_free(result);
    EXPECT_EQUAL(finds_of_tracker(), before + 2);
    qvt_client_free(client);
}

static void invalid_finds_are_refused_without_asking_the_tracker(void)
{
    qvt_error error;
    qvt_find_result *result;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    qvt_find_request request = ask_for("Order");
    qvt_client *client = connect_to(serve_changes, 5);
    await_local(client, "Order");
    unsigned before = finds_of_tracker();

    call.error = &error;
    request.version = "1.0.x";
    EXPECT_EQUAL(qvt_client_find(&result, client, &request, &call), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "version");
    EXPECT_EQUAL(finds_of_tracker(), before);

    request.version = "5.0.0";
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, &call), QVT_OK);
    EXPECT_EQUAL(error.status, QVT_OK);
    EXPECT_EQUAL(qvt_find_result_count(result), 1);
    qvt_find_result_free(result);
    qvt_client_free(client);
}

static void capabilities_of_a_silo_that_is_watched_come_from_the_snapshot(void)
{
    qvt_capabilities *capabilities;
    qvt_client *client = connect_to(serve_changes, 5);
    await_local(client, "Order");

    EXPECT_EQUAL_FATAL(qvt_client_silo_capabilities(&capabilities, client, "a", NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_capabilities_count(capabilities), 1);
    const qvt_silo_versions *silo = qvt_capabilities_silo(capabilities, 0);
    EXPECT_TEXT(silo->silo_id, "a");
    EXPECT_EQUAL(silo->incarnation, 7);
    EXPECT_EQUAL_FATAL(silo->version_count, 2);
    EXPECT_TEXT(qvt_capabilities_find(capabilities, 0, "Cart")->version, "5.0.0");
    EXPECT_EQUAL(qvt_capabilities_answer(capabilities)->position.revision, 5);

    qvt_client_free(client);
    EXPECT_TEXT(qvt_capabilities_find(capabilities, 0, "Order")->version, "5.0.0");
    qvt_capabilities_free(capabilities);
}

static void results_outlive_snapshots_and_client(void)
{
    qvt_find_result *results[MANY];
    qvt_find_request request = ask_for("Order");
    qvt_client *client = connect_to(serve_changes, 5);
    await_local(client, "Order");

    for (size_t i = 0; i < MANY; i++) {
        EXPECT_EQUAL_FATAL(qvt_client_find(&results[i], client, &request, NULL), QVT_OK);
    }

    pthread_mutex_lock(&tracker.lock);
    last_change = 60;
    pthread_mutex_unlock(&tracker.lock);
    await_local(client, "Cart"); /* the new walk is acknowledged, and changes begin */
    await_acknowledged(60);
    qvt_client_free(client);

    for (size_t i = 0; i < MANY; i++) {
        EXPECT_TEXT(qvt_find_result_silo(results[i], 0)->version, "5.0.0");
        EXPECT_EQUAL(qvt_find_result_answer(results[i])->position.revision, 5);
        qvt_find_result_free(results[i]);
    }
}

static void demand_is_reported_on_the_watch(void)
{
    char version[32];
    qvt_answer answer;
    qvt_client *client = connect_to(serve_changes, 5);
    client->cache.report_us = 0;
    client->cache.tick_ms = 20;
    await_local(client, "Order");

    pthread_mutex_lock(&tracker.lock);
    uint64_t before = counted;
    pthread_mutex_unlock(&tracker.lock);

    for (unsigned i = 0; i < 50; i++) {
        CU_ASSERT_TRUE(find_local(client, "Order", version, &answer));
    }

    pthread_mutex_lock(&tracker.lock);
    AWAIT(counted >= before + 50);
    pthread_mutex_unlock(&tracker.lock);
    qvt_client_free(client);
}

static void await_count(qvt_client *client, const qvt_find_request *request, const char *expected)
{
    bool is_reported = false;
    while (!is_reported) {
        qvt_find_result *result = NULL;
        virtual_time_sleep(5);
        EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, request, NULL), QVT_OK);
        qvt_find_result_free(result);
        pthread_mutex_lock(&tracker.lock);
        is_reported = strcmp(last_count, expected) == 0;
        pthread_mutex_unlock(&tracker.lock);
    }
}

static void demand_says_what_was_asked_and_by_whom(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    const qvt_silo_options silo = a_silo();
    qvt_find_request request = ask_for("Order");
    client->cache.report_us = 0;
    client->cache.tick_ms = 20;
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);

    request.version = "5.0.0";
    request.range = "^5.0";
    request.mode = QVT_COMPATIBILITY_RANGE;
    request.has_contract_fingerprint = true;
    request.contract_fingerprint = 17;
    await_count(client, &request, "Order 5.0.0 ^5.0 6 silo-1 17");

    request.caller = "web";
    await_count(client, &request, "Order 5.0.0 ^5.0 6 web 17");

    request.has_no_older = request.no_older = true;
    await_count(client, &request, "Order 5.0.0 ^5.0 6 web 17 no older");

    request.selector = QVT_SELECTOR_MINIMUM;
    await_count(client, &request, "Order 5.0.0 ^5.0 6 web 17 no older minimum");
    qvt_client_free(client);
}

/* So that it hears of its drain at once. */
static void silo_that_finds_watches_itself_too(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    const qvt_silo_options silo = a_silo();
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    await_local(client, "Order");
    qvt_client_free(client);
    EXPECT_TEXT(types, "Order ");
    EXPECT_TEXT(silo_ids, "silo-1 ");
}

static void demand_has_explained_finds_too(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    qvt_find_request request = ask_for("Order");
    client->cache.report_us = 0;
    client->cache.tick_ms = 20;
    request.version = "5.0.0";
    request.explain = true;
    await_count(client, &request, "Order 5.0.0  0  0");
    qvt_client_free(client);
}

/* The tracker ends a watch that reports such a caller. */
static void find_whose_caller_is_not_utf8_asks_the_tracker(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    qvt_find_request request = ask_for("Order");
    await_local(client, "Order");
    const unsigned before = finds_of_tracker();

    request.caller = "\xff";
    for (unsigned i = 0; i < MANY; i++) {
        qvt_find_result *result = NULL;
        EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
        qvt_find_result_free(result);
    }
    EXPECT_EQUAL(finds_of_tracker(), before + MANY);
    qvt_client_free(client);
}

static void serve_and_break(struct fake_call *call)
{
    hear(call);
    if (call->is_first && walks == 1) {
        answer_watch_reset(&call->answer, STORE_ID, 5);
        answer_watch_host(&call->more[0], "a", "5.0.0");
        answer_watch_end(&call->more[1], STORE_ID, 5);
        qvt_error_set(&call->error, QVT_UNAVAILABLE, NULL, "gone");
    } else {
        call->hold = true;
    }
}

static void cached_answers_have_an_age_while_the_tracker_is_unreachable(void)
{
    char version[32];
    qvt_answer answer = {.is_aged = false};
    qvt_client *client = connect_to(serve_and_break, 5);
    client->cache.tick_ms = 20;
    await_local(client, "Order");
    unsigned before = finds_of_tracker();

    while (answer.age_ms == 0) {
        virtual_time_sleep(5);
        CU_ASSERT_TRUE_FATAL(find_local(client, "Order", version, &answer));
    }

    CU_ASSERT_TRUE(answer.is_aged);
    CU_ASSERT_FALSE(answer.is_stale);
    EXPECT_EQUAL(answer.position.revision, 5);
    EXPECT_TEXT(version, "5.0.0");
    EXPECT_EQUAL(finds_of_tracker(), before);
    qvt_client_free(client);
}

/* The first stream ends after its walk; the second is another store. */
static void serve_two_stores(struct fake_call *call)
{
    static const char *const stores[] = {STORE_ID, OTHER_STORE};
    hear(call);
    if (!call->is_first) {
        return;
    }
    bool is_first_store = streams == 1;
    const char *store_id = stores[is_first_store ? 0 : 1];
    answer_watch_reset(&call->answer, store_id, is_first_store ? 5 : 2);
    answer_watch_host(&call->more[0], "a", is_first_store ? "5.0.0" : "2.0.0");
    answer_watch_end(&call->more[1], store_id, is_first_store ? 5 : 2);
    if (is_first_store) {
        qvt_error_set(&call->error, QVT_UNAVAILABLE, NULL, "gone");
    }
}

static void another_store_with_all_silos_is_shown_at_once(void)
{
    char version[32];
    qvt_answer answer;
    qvt_client *client = connect_to(serve_two_stores, 5);
    await_local(client, "Order");

    do {
        virtual_time_sleep(5);
        CU_ASSERT_TRUE_FATAL(find_local(client, "Order", version, &answer) && !answer.is_stale);
    } while (strcmp(answer.position.store_id, OTHER_STORE) != 0);
    EXPECT_TEXT(version, "2.0.0");
    qvt_client_free(client);
}

/* The second store is empty until the client has acknowledged that. The third walk is of the same store. */
static void serve_emptied_store(struct fake_call *call)
{
    hear(call);
    if (call->is_first && streams == 1) {
        answer_watch_reset(&call->answer, STORE_ID, 1);
        answer_watch_host(&call->more[0], "a", "5.0.0");
        answer_watch_host(&call->more[1], "BAD", "1.5.0");
        answer_watch_state(&call->more[2], "Order", "", "");
        answer_watch_end(&call->more[3], STORE_ID, 1);
        qvt_error_set(&call->error, QVT_UNAVAILABLE, NULL, "gone");
    } else if (call->is_first && streams == 2) {
        answer_watch_reset(&call->answer, OTHER_STORE, 2);
        answer_watch_end(&call->more[0], OTHER_STORE, 2);
    } else if (call->is_first) {
        answer_watch_reset(&call->answer, OTHER_STORE, 4);
        answer_watch_host(&call->more[0], "b", "7.0.0");
        answer_watch_end(&call->more[1], OTHER_STORE, 4);
    } else if (streams == 2 && acknowledged == 2) {
        answer_watch_host_change(&call->answer, OTHER_STORE, 3, "a", "6.0.0");
    }
}

static void lost_silos_stay_for_one_ttl_and_changes_act_at_once(void)
{
    static const char *const versions[] = {"", "5.0.0", "5.0.0", "6.0.0", "7.0.0"};
    char version[32];
    qvt_answer answer;
    bool saw_change = false;
    qvt_client *client = connect_to(serve_emptied_store, 0);
    qvt_silo_options silo = a_silo();
    client->cache.tick_ms = 20;
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK); /* with TTL_MS */

    qvt_find_request best = ask_for("Order");
    best.limit = 1; /* the silo BAD would be the first one if it was not rolled back */
    while (!find_only(client, best, version, &answer)) {
        virtual_time_sleep(1);
    }

    do {
        virtual_time_sleep(5);
        CU_ASSERT_TRUE_FATAL(find_only(client, best, version, &answer));
        EXPECT_TEXT(version, versions[answer.position.revision]);
        EXPECT_EQUAL(answer.is_stale, answer.position.revision == 2 || answer.position.revision == 3);
        saw_change |= answer.position.revision == 3;
    } while (answer.position.revision < 4);

    CU_ASSERT_TRUE(saw_change);
    qvt_client_free(client);
}

static void serve_refusal(struct fake_call *call)
{
    qvt_error_set(&call->error, QVT_UNIMPLEMENTED, NULL, "no watch here");
}

static void tracker_without_watch_is_asked_each_time(void)
{
    char version[32];
    qvt_answer answer;
    qvt_client *client = connect_to(serve_refusal, 5);
    for (unsigned i = 1; i <= 50; i++) {
        CU_ASSERT_FALSE(find_local(client, "Order", version, &answer));
        EXPECT_EQUAL(finds_of_tracker(), i);
    }
    qvt_client_free(client);
}

static atomic_bool is_over;

static void serve_one_state_and_refuse(struct fake_call *call)
{
    serve_changes(call);
    if (!call->is_first) {
        qvt_error_field(&call->error, "actor_types", "too many");
    }
}

static void *find_until_it_is_over(void *data)
{
    while (!atomic_load(&is_over)) {
        char version[32];
        qvt_answer answer;
        (void)find_local(data, "Order", version, &answer);
    }
    return NULL;
}

static void concurrent_finds_go_on_while_the_snapshot_is_dropped(void)
{
    for (unsigned i = 0; i < REFUSALS; i++) {
        pthread_t threads[2];
        qvt_client *client = connect_to(serve_one_state_and_refuse, 5);
        atomic_store(&is_over, false);

        for (size_t t = 0; t < 2; t++) {
            EXPECT_EQUAL_FATAL(pthread_create(&threads[t], NULL, find_until_it_is_over, client), 0);
        }

        await_acknowledged(5);
        unsigned before = finds_of_tracker();
        pthread_mutex_lock(&tracker.lock);
        AWAIT(tracker.finds > before + 2);
        pthread_mutex_unlock(&tracker.lock);

        atomic_store(&is_over, true);
        for (size_t t = 0; t < 2; t++) {
            pthread_join(threads[t], NULL);
        }
        qvt_client_free(client);
    }
}

static void serve_after_two_denials(struct fake_call *call)
{
    if (call->is_first && streams < 2) {
        streams++;
        qvt_error_set(&call->error, QVT_UNAUTHENTICATED, "TOKEN_UNKNOWN", "who?");
    } else {
        serve_changes(call);
    }
}

static void try_often(qvt_client_options *options)
{
    options->reconnect_max_ms = 20;
}

static void snapshot_comes_when_the_caller_is_admitted(void)
{
    qvt_client *client = tracker_connect(try_often);
    tracker.serve_watch = serve_after_two_denials;
    acknowledged = streams = walks = 0;
    last_change = 5;
    await_local(client, "Order");
    qvt_client_free(client);
    EXPECT_COMPARE(streams, >=, 3);
}

struct asked {
    qvt_client *client;
    atomic_uint answers;
    qvt_status blocking;
};

static void on_found(void *data, qvt_find_result *result, const qvt_error *error)
{
    struct asked *asked = data;
    qvt_find_request request = ask_for("Order");
    qvt_find_result *again = NULL;
    EXPECT_EQUAL(error->status, QVT_OK);
    EXPECT_EQUAL(qvt_find_result_count(result), 1);
    qvt_find_result_free(result);
    asked->blocking = qvt_client_find(&again, asked->client, &request, NULL);
    qvt_find_result_free(again);
    atomic_fetch_add(&asked->answers, 1);
}

static void callbacks_get_local_answers_and_may_find(void)
{
    struct asked asked = {.blocking = QVT_UNKNOWN};
    qvt_find_request request = ask_for("Order");
    asked.client = connect_to(serve_changes, 5);
    await_local(asked.client, "Order");
    await_acknowledged(5);

    EXPECT_EQUAL_FATAL(qvt_client_find_async(asked.client, &request, NULL, on_found, &asked), QVT_OK);
    while (atomic_load(&asked.answers) == 0) {}
    EXPECT_EQUAL(asked.blocking, QVT_OK);
    qvt_client_free(asked.client);
}

/* Versions and revisions only grow, and belong together. */
static void *read_on(void *data)
{
    uint64_t seen = 0;
    while (!atomic_load(&is_over)) {
        char version[32];
        qvt_answer answer;
        if (!find_local(data, "Order", version, &answer)) {
            return data;
        }
        if (strtoull(version, NULL, 10) != answer.position.revision || answer.position.revision < seen) {
            return data;
        }
        seen = answer.position.revision;
        (void)sched_yield(); /* one loop feeds them all */
    }
    return NULL;
}

static void readers_see_consistent_snapshots_during_many_changes(void)
{
    pthread_t threads[READERS];
    qvt_client *client = connect_to(serve_changes, STORM_CHANGES);
    await_local(client, "Order");

    atomic_store(&is_over, false);
    for (size_t i = 0; i < READERS; i++) {
        EXPECT_EQUAL_FATAL(pthread_create(&threads[i], NULL, read_on, client), 0);
    }

    await_acknowledged(STORM_CHANGES);
    atomic_store(&is_over, true);
    for (size_t i = 0; i < READERS; i++) {
        void *failed = client;
        pthread_join(threads[i], &failed);
        CU_ASSERT_PTR_NULL(failed);
    }
    qvt_client_free(client);
}

/* The leak checker looks at what they leave behind. */
static void a_thousand_clients_leak_no_memory(void)
{
    for (unsigned i = 0; i < LIVES; i++) {
        char version[32];
        qvt_answer answer;
        qvt_client *client = connect_to(serve_changes, 5);
        (void)find_local(client, "Order", version, &answer);
        if (i % 10 == 0) {
            await_local(client, "Order");
        }
        qvt_client_free(client);
    }
}

static void forked_child_is_refused(void)
{
    qvt_client *client = connect_to(serve_changes, 5);
    await_local(client, "Order");

    pid_t child = fork();
    if (child == 0) {
        qvt_error error;
        qvt_find_result *result;
        qvt_call_options call = QVT_CALL_OPTIONS_INIT;
        qvt_find_request request = ask_for("Order");
        call.error = &error;
        bool refused = qvt_client_find(&result, client, &request, &call) == QVT_FAILED_PRECONDITION &&
                       strcmp(error.reason, "FORKED") == 0 &&
                       qvt_client_find(&result, client, &request, NULL) == QVT_FAILED_PRECONDITION &&
                       qvt_client_unregister(client, NULL) == QVT_FAILED_PRECONDITION;
        qvt_client_free(client);
        _exit(refused ? 0 : 1);
    }

    int status = -1;
    EXPECT_EQUAL(waitpid(child, &status, 0), child);
    CU_ASSERT(WIFEXITED(status));
    EXPECT_EQUAL(WEXITSTATUS(status), 0);

    await_local(client, "Order");
    qvt_client_free(client);
}

SUITE_MAIN("client/lib/cache", SUITE_CASE(first_find_of_a_type_asks_the_tracker_and_later_ones_do_not),
           SUITE_CASE(changed_text_in_the_same_buffer_is_another_request),
           SUITE_CASE(request_of_the_first_size_is_read_only_to_its_end),
           SUITE_CASE(another_type_is_watched_beside_the_first),
           SUITE_CASE(types_of_the_options_are_watched_from_the_start),
           SUITE_CASE(find_begun_after_an_acknowledgement_uses_no_older_state),
           SUITE_CASE(linearizable_finds_and_finds_ahead_of_the_snapshot_ask_the_tracker),
           SUITE_CASE(invalid_finds_are_refused_without_asking_the_tracker),
           SUITE_CASE(snapshot_comes_when_the_caller_is_admitted),
           SUITE_CASE(capabilities_of_a_silo_that_is_watched_come_from_the_snapshot),
           SUITE_CASE(results_outlive_snapshots_and_client), SUITE_CASE(demand_is_reported_on_the_watch),
           SUITE_CASE(demand_says_what_was_asked_and_by_whom), SUITE_CASE(demand_has_explained_finds_too),
           SUITE_CASE(silo_that_finds_watches_itself_too), SUITE_CASE(find_whose_caller_is_not_utf8_asks_the_tracker),
           SUITE_CASE(cached_answers_have_an_age_while_the_tracker_is_unreachable),
           SUITE_CASE(another_store_with_all_silos_is_shown_at_once),
           SUITE_CASE(lost_silos_stay_for_one_ttl_and_changes_act_at_once),
           SUITE_CASE(tracker_without_watch_is_asked_each_time),
           SUITE_CASE(concurrent_finds_go_on_while_the_snapshot_is_dropped),
           SUITE_CASE(callbacks_get_local_answers_and_may_find),
           SUITE_CASE(readers_see_consistent_snapshots_during_many_changes),
           SUITE_CASE(a_thousand_clients_leak_no_memory), SUITE_CASE(forked_child_is_refused))
