/* A client whose tracker refuses every connection. */
#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "qvt/qvt.h"
#include "tests/support/suite.h"

#define PATIENCE_MS 60000

static unsigned ends;

static void on_written(void *data, const qvt_error *error)
{
    (void)data;
    EXPECT_EQUAL(error->status, QVT_CANCELLED);
    ends++;
}

/* A port that is taken, and where nobody listens. */
static int take_port(char endpoint[32])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int taken = socket(AF_INET, SOCK_STREAM, 0);
    EXPECT_EQUAL_FATAL(bind(taken, (struct sockaddr *)&address, sizeof address), 0);
    EXPECT_EQUAL_FATAL(getsockname(taken, (struct sockaddr *)&address, &size), 0);
    snprintf(endpoint, 32, "127.0.0.1:%u", (unsigned)ntohs(address.sin_port));
    return taken;
}

static void fail_fast_write_does_not_wait_for_an_earlier_write_that_waits(void)
{
    static const qvt_actor_version version = {.actor_type = "Order", .version = "1.0.0"};
    char endpoint[32];
    int taken = take_port(endpoint);
    const char *endpoints[] = {endpoint};
    qvt_client *client = NULL;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    qvt_call_options patient = QVT_CALL_OPTIONS_INIT, hasty = QVT_CALL_OPTIONS_INIT;
    options.endpoints = endpoints;
    options.endpoint_count = 1;
    silo.silo_id = "silo-1";
    silo.address = "10.0.0.1";
    silo.port = 1;
    patient.timeout_ms = PATIENCE_MS;
    hasty.timeout_ms = PATIENCE_MS;
    hasty.fail_fast = true;

    EXPECT_EQUAL_FATAL(qvt_client_new(&client, &options, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_client_register_async(client, &silo, &patient, on_written, NULL), QVT_OK);

    /* The first attempt may be under way still; it has failed when the second call begins. */
    EXPECT_EQUAL(qvt_client_set_versions(client, &version, 1, &hasty), QVT_UNAVAILABLE);
    EXPECT_EQUAL(qvt_client_set_versions(client, &version, 1, &hasty), QVT_UNAVAILABLE);
    EXPECT_EQUAL(ends, 0);

    qvt_client_free(client);
    EXPECT_EQUAL(ends, 1);
    close(taken);
}

SUITE_MAIN("client/unreachable", SUITE_CASE(fail_fast_write_does_not_wait_for_an_earlier_write_that_waits))
