/* Which clients with a token may start without TLS. fake_rpc.c stands in for the channel, so no client connects. */
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "qvt/client.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/fake_rpc.h"

#define TOKEN "qvt_0a_b1"
#define FAR "tracker.invalid:7070"

/* The options name the endpoint after one on loopback. tls_variable NULL: QVT_CLIENT_TLS is not set. */
static qvt_status start_client(const char *endpoint, const char *token, const char *tls_variable, qvt_error *error)
{
    const char *const endpoints[] = {"127.0.0.1:7070", endpoint};
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    options.endpoints = endpoints;
    options.endpoint_count = 2;
    options.token = token;
    EXPECT_EQUAL(tls_variable != NULL ? setenv("QVT_CLIENT_TLS", tls_variable, 1) : unsetenv("QVT_CLIENT_TLS"), 0);

    qvt_client *client;
    const qvt_status status = qvt_client_new(&client, &options, error);
    if (status == QVT_OK) {
        qvt_client_free(client);
    }
    fake_rpc_await_end();
    return status;
}

static void token_may_go_to_loopback(void)
{
    static const char *const endpoints[] = {
        "localhost:1", "LocalHost:1", "http://localhost:1/", "dns:///localhost:1",
        "127.8.0.1:1", "[::1]:1",     "[0:0:0:0:0:0:0:1]:1", "[::ffff:127.0.0.2]:1",
    };
    FOR_EACH_ROW(i, endpoints) {
        qvt_error error;
        suite_label_row(endpoints[i]);
        EXPECT_EQUAL(start_client(endpoints[i], TOKEN, NULL, &error), QVT_OK);
    }
}

static void one_other_endpoint_stops_a_client_with_a_token(void)
{
    static const char *const endpoints[] = {
        FAR,         "192.0.2.1:1",         "[2001:db8::1]:1",     "[::ffff:192.0.2.1]:1",
        "0.0.0.0:1", "localhost.invalid:1", "127.0.0.1.invalid:1", "a.localhost:1",
    };
    FOR_EACH_ROW(i, endpoints) {
        qvt_error error;
        suite_label_row(endpoints[i]);
        EXPECT_EQUAL(start_client(endpoints[i], NULL, NULL, &error), QVT_OK);
        EXPECT_EQUAL(start_client(endpoints[i], TOKEN, NULL, &error), QVT_INVALID_ARGUMENT);
        CU_ASSERT_PTR_NOT_NULL(strstr(error.message, endpoints[i]));
    }
}

static void only_a_false_variable_allows_other_endpoints(void)
{
    static const struct {
        const char *variable;
        qvt_status status;
    } cases[] = {
        {"false", QVT_OK},
        {" \"Off\"\r", QVT_OK},
        {"", QVT_INVALID_ARGUMENT},
        {"maybe", QVT_INVALID_ARGUMENT},
        {"true", QVT_INVALID_ARGUMENT}, /* it gives no TLS to the endpoints of the options */
    };
    FOR_EACH_ROW(i, cases) {
        qvt_error error;
        suite_label_row(cases[i].variable);
        EXPECT_EQUAL(start_client(FAR, TOKEN, cases[i].variable, &error), cases[i].status);
        EXPECT_EQUAL(start_client("localhost:1", TOKEN, cases[i].variable, &error), QVT_OK);
    }
}

static void error_names_the_option_for_tls_if_the_options_name_the_endpoints(void)
{
    qvt_error error;
    EXPECT_EQUAL_FATAL(start_client(FAR, TOKEN, NULL, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.message, "the token would go to " FAR " without TLS: turn TLS on, as with tls_authority_file, "
                               "or allow plain text with QVT_CLIENT_TLS=false");
}

SUITE_MAIN("client/plain_token", SUITE_CASE(token_may_go_to_loopback),
           SUITE_CASE(one_other_endpoint_stops_a_client_with_a_token),
           SUITE_CASE(only_a_false_variable_allows_other_endpoints),
           SUITE_CASE(error_names_the_option_for_tls_if_the_options_name_the_endpoints))
