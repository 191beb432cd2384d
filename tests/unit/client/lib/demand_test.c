/* What a client tells the tracker about its finds. The time is virtual. */
#include "qvt/qvt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/wire.h"
#include "client/lib/core/client.h"
#include "client/lib/core/watch.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/virtual_time.h"
#include "tests/unit/client/lib/watch_answers.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60000, TENANTS = 1000 };

/* What the tracker has heard, under its lock. A count is `[type version caller silo_id finds flags]`. */
static char heard[1 << 16];
static char last_find[128]; /* `caller/silo_id` */
static qvt_client *watching;
static unsigned streams;
static bool breaks_next_report;
static bool is_tenant_heard[TENANTS]; /* counts with the label `tenant=N` show here, and not in `heard` */

static qvt_slice text_of(qvt_slice message, uint32_t number)
{
    struct wire_field field;
    while (wire_next(&message, &field)) {
        if (field.number == number) {
            return field.bytes;
        }
    }
    return qvt_slice_text("-");
}

static unsigned number_of(qvt_slice message, uint32_t number)
{
    struct wire_field field;
    while (wire_next(&message, &field)) {
        if (field.number == number) {
            return (unsigned)field.value;
        }
    }
    return 0;
}

#define TEXT(message, number) (int)text_of(message, number).len, (const char *)text_of(message, number).data

static bool hear_tenant(qvt_slice count)
{
    char label[32];
    snprintf(label, sizeof label, "%.*s", TEXT(count, DEMAND_COUNT_FIELD_LABELS));
    if (strncmp(label, "tenant=", 7) != 0) {
        return false;
    }
    is_tenant_heard[strtoul(label + 7, NULL, 10)] = true;
    return true;
}

static void hear_count(qvt_slice count)
{
    const size_t len = strlen(heard);
    snprintf(heard + len, sizeof heard - len, "[%.*s %.*s %.*s %.*s %u%s%s]",
             TEXT(count, DEMAND_COUNT_FIELD_ACTOR_TYPE), TEXT(count, DEMAND_COUNT_FIELD_VERSION),
             TEXT(count, DEMAND_COUNT_FIELD_CALLER), TEXT(count, DEMAND_COUNT_FIELD_SILO_ID),
             number_of(count, DEMAND_COUNT_FIELD_FINDS), number_of(count, DEMAND_COUNT_FIELD_IDLE) ? " idle" : "",
             number_of(count, DEMAND_COUNT_FIELD_WITHOUT_ACTOR) ? " without actor" : "");
}

static void hear_silence(const struct wire_field *field)
{
    const char *word;
    switch (field->number) {
    case WATCH_REQUEST_FIELD_SILENT: word = "silent"; break;
    case WATCH_REQUEST_FIELD_STILL_SILENT: word = "still"; break;
    case WATCH_REQUEST_FIELD_BRIEFLY_SILENT: word = "briefly"; break;
    default: return;
    }

    const size_t len = strlen(heard);
    snprintf(heard + len, sizeof heard - len, "[%s %u]", word, (unsigned)field->value);
}

static void hear_find(qvt_slice request)
{
    snprintf(last_find, sizeof last_find, "%.*s/%.*s", TEXT(request, FIND_COMPATIBLE_SILOS_REQUEST_FIELD_CALLER),
             TEXT(request, FIND_COMPATIBLE_SILOS_REQUEST_FIELD_SILO_ID));
}

/* This tracker sends no progress. A watch that left it for its silence would repeat all queries. Loop thread. */
static void tolerate_silence(qvt_client *client)
{
    for (struct list *node = client->watches.next; node != &client->watches; node = node->next) {
        LIST_ENTRY(node, struct qvt_watch, node)->options.silence_ms = 0;
    }
}

static void serve_watch(struct fake_call *call)
{
    struct wire_field field;
    if (call->is_first) {
        streams++;
        tolerate_silence(watching);
        answer_watch_reset(&call->answer, STORE_ID, 5);
        answer_watch_host(&call->more[0], "a", "5.0.0");
        answer_watch_end(&call->more[1], STORE_ID, 5);
    }

    for (qvt_slice rest = call->request; wire_next(&rest, &field);) {
        hear_silence(&field);
        if (field.number != WATCH_REQUEST_FIELD_COUNTS) {
            continue;
        }
        if (breaks_next_report) {
            breaks_next_report = false;
            qvt_error_set(&call->error, QVT_UNAVAILABLE, NULL, "gone");
            return;
        }
        if (!hear_tenant(field.bytes)) {
            hear_count(field.bytes);
        }
    }
}

static qvt_client *connect_with(void (*adjust)(qvt_client_options *options))
{
    qvt_client *client = tracker_connect(adjust);
    pthread_mutex_lock(&tracker.lock);
    tracker.serve_watch = serve_watch;
    tracker.hear_find = hear_find;
    tracker.ttl_ms = tracker.remaining_ms = MINUTE_MS;
    heard[0] = '\0';
    watching = client;
    streams = 0;
    breaks_next_report = false;
    pthread_mutex_unlock(&tracker.lock);
    return client;
}

static qvt_find_request asking(const char *version)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Order";
    request.version = version;
    request.actor_id = "order-1";
    return request;
}

static void find(qvt_client *client, qvt_find_request request)
{
    qvt_find_result *result = NULL;
    EXPECT_EQUAL_FATAL(qvt_client_find(&result, client, &request, NULL), QVT_OK);
    qvt_find_result_free(result);
}

/* Returns what the tracker hears in the next time. */
static const char *hear_for(uint32_t ms)
{
    static char copy[sizeof heard];
    pthread_mutex_lock(&tracker.lock);
    heard[0] = '\0';
    memset(is_tenant_heard, 0, sizeof is_tenant_heard);
    pthread_mutex_unlock(&tracker.lock);

    virtual_time_sleep(ms);
    pthread_mutex_lock(&tracker.lock);
    memcpy(copy, heard, sizeof copy);
    pthread_mutex_unlock(&tracker.lock);
    return copy;
}

static bool has(const char *text, const char *part)
{
    return strstr(text, part) != NULL;
}

/* A client whose cache answers the finds of Order. */
static qvt_client *connect_and_watch(void)
{
    qvt_client *client = connect_with(NULL);
    find(client, asking("5.0.0"));
    virtual_time_sleep(SECOND_MS);
    return client;
}

static void new_query_is_reported_within_a_second(void)
{
    qvt_client *client = connect_and_watch();
    find(client, asking("4.0.0"));
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 4.0.0 - - 1]");
    qvt_client_free(client);
}

static void only_plain_finds_without_an_id_are_without_actor(void)
{
    qvt_routes *routes = NULL;
    qvt_find_result *picked = NULL;
    qvt_client *client = connect_and_watch();
    qvt_find_request request = asking("4.0.0");
    request.actor_id = NULL;

    find(client, request);
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 4.0.0 - - 1 without actor]");
    EXPECT_EQUAL(qvt_client_routes(&routes, client, &request, NULL), QVT_OK);
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 4.0.0 - - 1]");
    EXPECT_EQUAL(qvt_client_pick(&picked, client, &request, NULL), QVT_OK);
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 4.0.0 - - 1]");

    qvt_find_result_free(picked);
    qvt_routes_free(routes);
    qvt_client_free(client);
}

static void query_is_repeated_after_the_cache_has_forgotten_it(void)
{
    qvt_client *client = connect_and_watch();
    virtual_time_sleep(15 * MINUTE_MS);
    CU_ASSERT_TRUE(has(hear_for(MINUTE_MS / 2), "[Order 5.0.0 - - 0 idle]"));
    qvt_client_free(client);
}

static void eight_newest_queries_are_repeated(void)
{
    char version[16];
    qvt_client *client = connect_and_watch();
    for (unsigned minor = 1; minor <= 8; minor++) {
        snprintf(version, sizeof version, "1.%u.0", minor);
        find(client, asking(version));
        virtual_time_sleep(SECOND_MS);
    }
    find(client, asking("5.0.0"));
    virtual_time_sleep(MINUTE_MS);

    const char *repeated = hear_for(MINUTE_MS / 2);
    CU_ASSERT_TRUE(has(repeated, "[Order 5.0.0 - - 0 idle]"));
    for (unsigned minor = 1; minor <= 8; minor++) {
        snprintf(version, sizeof version, " 1.%u.0 ", minor);
        EXPECT_EQUAL(has(repeated, version), minor > 1);
    }
    qvt_client_free(client);
}

/* Finds and picks once for each tenant. Returns how many of these answers were prepared. */
static unsigned ask_for_tenants(qvt_client *client)
{
    unsigned prepared = 0;
    for (unsigned i = 0; i < 2 * TENANTS; i++) {
        char label[32];
        qvt_find_result *result = NULL;
        qvt_find_request request = asking("5.0.0");
        snprintf(label, sizeof label, "tenant=%u", i / 2);
        request.labels = label;

        EXPECT_EQUAL_FATAL((i % 2 == 0 ? qvt_client_find : qvt_client_pick)(&result, client, &request, NULL), QVT_OK);
        prepared += result->is_reserved;
        qvt_find_result_free(result);
    }
    return prepared;
}

static void ask_for_tenants_on_the_loop(struct job *job)
{
    (void)job;
    (void)ask_for_tenants(watching);
}

static unsigned count_heard_tenants(void)
{
    unsigned count = 0;
    pthread_mutex_lock(&tracker.lock);
    for (unsigned i = 0; i < TENANTS; i++) {
        count += is_tenant_heard[i];
    }
    pthread_mutex_unlock(&tracker.lock);
    return count;
}

/* The finds run on the loop thread, so that all their queries wait for it at once. */
static void thousand_tenants_that_asked_once_are_repeated_beside_the_plain_query(void)
{
    struct job job = {.run = ask_for_tenants_on_the_loop};
    qvt_client *client = connect_and_watch();
    loop_post(&client->loop, &job);
    virtual_time_sleep(11 * MINUTE_MS);

    CU_ASSERT_TRUE(has(hear_for(MINUTE_MS / 2), "[Order 5.0.0 - - 0 idle]"));
    EXPECT_EQUAL(count_heard_tenants(), TENANTS);
    qvt_client_free(client);
}

static void finds_and_picks_of_a_thousand_tenants_are_prepared(void)
{
    qvt_client *client = connect_and_watch();
    (void)ask_for_tenants(client);
    virtual_time_sleep(SECOND_MS);
    EXPECT_EQUAL(ask_for_tenants(client), 2 * TENANTS);
    qvt_client_free(client);
}

static void callers_of_one_query_displace_no_other_query(void)
{
    char caller[16];
    qvt_client *client = connect_and_watch();
    qvt_find_request request = asking("4.0.0");
    request.caller = caller;
    for (unsigned i = 0; i < 20; i++) {
        snprintf(caller, sizeof caller, "job-%u", i);
        find(client, request);
    }

    virtual_time_sleep(MINUTE_MS);
    CU_ASSERT_TRUE(has(hear_for(MINUTE_MS / 2), "[Order 5.0.0 - - 0 idle]"));
    qvt_client_free(client);
}

static void query_of_a_lost_report_is_repeated_on_the_next_stream(void)
{
    qvt_client *client = connect_and_watch();
    pthread_mutex_lock(&tracker.lock);
    breaks_next_report = true;
    pthread_mutex_unlock(&tracker.lock);

    find(client, asking("4.0.0"));
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 4.0.0 - - 0 idle][Order 5.0.0 - - 0 idle]");
    qvt_client_free(client);
    EXPECT_EQUAL(streams, 2);
}

static void without_cache(qvt_client_options *options)
{
    options->without_cache = true;
}

static void client_without_a_cache_repeats_its_queries(void)
{
    qvt_client *client = connect_with(without_cache);
    find(client, asking("4.0.0"));
    virtual_time_sleep(MINUTE_MS);
    CU_ASSERT_TRUE(has(hear_for(MINUTE_MS / 2), "[Order 4.0.0 - - 0 idle]"));
    qvt_client_free(client);
}

static void linearizable_query_is_repeated_before_and_after_the_cache_watches(void)
{
    qvt_client *client = connect_with(NULL);
    qvt_find_request request = asking("4.0.0");
    request.linearizable = true;
    find(client, request);
    CU_ASSERT_TRUE(has(hear_for(MINUTE_MS / 2), "[Order 4.0.0 - - 0 idle]"));

    find(client, asking("5.0.0"));
    virtual_time_sleep(MINUTE_MS);
    CU_ASSERT_TRUE(has(hear_for(MINUTE_MS / 2), "[Order 4.0.0 - - 0 idle]"));
    qvt_client_free(client);
}

static void invalid_query_is_never_reported(void)
{
    qvt_find_result *result = NULL;
    qvt_client *client = connect_and_watch();
    const qvt_find_request request = asking("five");
    EXPECT_EQUAL(qvt_client_find(&result, client, &request, NULL), QVT_INVALID_ARGUMENT);
    CU_ASSERT_FALSE(has(hear_for(MINUTE_MS), "five"));
    qvt_client_free(client);
}

static void finds_of_a_silo_carry_its_id_whatever_their_caller(void)
{
    const qvt_silo_options silo = a_silo();
    qvt_client *client = connect_with(NULL);
    qvt_find_request request = asking("5.0.0");
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);

    request.linearizable = true;
    find(client, request);
    EXPECT_TEXT(last_find, "silo-1/-");
    request.linearizable = false;
    request.caller = "web";
    find(client, request);
    EXPECT_TEXT(last_find, "web/silo-1");

    virtual_time_sleep(SECOND_MS);
    request.version = "4.0.0";
    find(client, request);
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 4.0.0 web silo-1 1]");
    qvt_client_free(client);
}

static void finds_carry_the_id_of_the_wrapper_unless_the_program_has_a_silo(void)
{
    setenv("QVT_SILO_ID", "wrapped", 1);
    qvt_client *client = connect_and_watch();
    unsetenv("QVT_SILO_ID");
    EXPECT_TEXT(last_find, "-/wrapped");

    qvt_find_request request = asking("4.0.0");
    find(client, request);
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 4.0.0 - wrapped 1]");

    const qvt_silo_options silo = a_silo();
    request.linearizable = true;
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    find(client, request);
    EXPECT_TEXT(last_find, "silo-1/-");

    EXPECT_EQUAL_FATAL(qvt_client_unregister(client, NULL), QVT_OK);
    find(client, request);
    EXPECT_TEXT(last_find, "-/wrapped");
    qvt_client_free(client);
}

static void wrapper_id_that_is_no_text_is_not_sent(void)
{
    setenv("QVT_SILO_ID", "\xff", 1);
    qvt_client *client = connect_and_watch();
    unsetenv("QVT_SILO_ID");

    EXPECT_TEXT(last_find, "-/-");
    qvt_client_free(client);
}

static void ignore_end(void *data, const qvt_error *error)
{
    (void)data;
    (void)error;
}

static void find_during_the_registration_carries_the_id(void)
{
    const qvt_silo_options silo = a_silo();
    qvt_client *client = connect_with(NULL);
    tracker.delay_registers_ms = SECOND_MS;
    EXPECT_EQUAL_FATAL(qvt_client_register_async(client, &silo, NULL, ignore_end, NULL), QVT_OK);
    find(client, asking("5.0.0"));
    EXPECT_TEXT(last_find, "-/silo-1");
    qvt_client_free(client);
}

static void earlier_query_is_repeated_with_the_id_of_the_new_silo(void)
{
    const qvt_silo_options silo = a_silo();
    qvt_client *client = connect_and_watch();
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    EXPECT_TEXT(hear_for(SECOND_MS), "[Order 5.0.0 silo-1 - 0 idle]");
    qvt_client_free(client);
}

static void silo_that_has_unregistered_does_not_look_like_another_caller(void)
{
    const qvt_silo_options silo = a_silo();
    qvt_client *client = connect_and_watch();
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    virtual_time_sleep(SECOND_MS);
    find(client, asking("5.0.0"));

    EXPECT_EQUAL_FATAL(qvt_client_unregister(client, NULL), QVT_OK);
    CU_ASSERT_FALSE(has(hear_for(19 * SECOND_MS), "5.0.0 - -"));
    qvt_client_free(client);
}

static void silence_is_reported_within_a_second_and_only_once_as_news(void)
{
    qvt_client *client = connect_and_watch();
    qvt_client_note_silence(client, 7);
    qvt_client_note_silence(client, 7);
    EXPECT_TEXT(hear_for(SECOND_MS), "[silent 7]");

    qvt_client_note_silence(client, 8);
    EXPECT_TEXT(hear_for(SECOND_MS), "[still 7][silent 8]");
    CU_ASSERT_FALSE(has(hear_for(MINUTE_MS), "silent"));
    CU_ASSERT_FALSE(has(hear_for(MINUTE_MS), "still"));
    qvt_client_free(client);
}

static void brief_silence_is_reported_even_if_it_is_over(void)
{
    qvt_client *client = connect_and_watch();
    qvt_client_note_silence(client, 7);
    (void)hear_for(11 * SECOND_MS);

    for (int pick = 1; pick <= 5; pick++) {
        silence_count_pick(&client->silences, 7, 7);
        if (pick == 3) {
            qvt_client_note_silence(client, 7);
        }
    }

    CU_ASSERT_TRUE(has(hear_for(SECOND_MS), "[briefly 7]"));
    CU_ASSERT_FALSE(has(hear_for(MINUTE_MS), " 7]"));
    qvt_client_free(client);
}

SUITE_MAIN("client/lib/demand", SUITE_CASE(new_query_is_reported_within_a_second),
           SUITE_CASE(only_plain_finds_without_an_id_are_without_actor),
           SUITE_CASE(query_is_repeated_after_the_cache_has_forgotten_it),
           SUITE_CASE(eight_newest_queries_are_repeated), SUITE_CASE(callers_of_one_query_displace_no_other_query),
           SUITE_CASE(thousand_tenants_that_asked_once_are_repeated_beside_the_plain_query),
           SUITE_CASE(finds_and_picks_of_a_thousand_tenants_are_prepared),
           SUITE_CASE(query_of_a_lost_report_is_repeated_on_the_next_stream),
           SUITE_CASE(client_without_a_cache_repeats_its_queries),
           SUITE_CASE(linearizable_query_is_repeated_before_and_after_the_cache_watches),
           SUITE_CASE(invalid_query_is_never_reported), SUITE_CASE(finds_of_a_silo_carry_its_id_whatever_their_caller),
           SUITE_CASE(finds_carry_the_id_of_the_wrapper_unless_the_program_has_a_silo),
           SUITE_CASE(wrapper_id_that_is_no_text_is_not_sent), SUITE_CASE(find_during_the_registration_carries_the_id),
           SUITE_CASE(earlier_query_is_repeated_with_the_id_of_the_new_silo),
           SUITE_CASE(silo_that_has_unregistered_does_not_look_like_another_caller),
           SUITE_CASE(silence_is_reported_within_a_second_and_only_once_as_news),
           SUITE_CASE(brief_silence_is_reported_even_if_it_is_over))
