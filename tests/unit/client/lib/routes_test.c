/* qvt_client_routes, with the local tracker. tests/integration/qvtctl/test_route.py shows that drains wait for
 * qvt_client_acknowledge. */
#include <semaphore.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "qvt/qvt.h"
#include "qvt/life.h"
#include "tests/support/suite.h"

static void on_snapshot(void *data)
{
    (void)sem_post(data);
}

static void routes_come_after_a_snapshot_and_outlive_their_client(void)
{
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    const qvt_actor_version order = {.actor_type = "Order", .version = "1.0.0"};
    qvt_client *client;
    qvt_routes *routes;
    sem_t snapshots;

    unsetenv("QVT_ENDPOINTS");
    EXPECT_EQUAL_FATAL(sem_init(&snapshots, 0, 0), 0);
    options.on_snapshot = on_snapshot;
    options.data = &snapshots;
    silo.silo_id = silo.address = "a";
    silo.port = 9000;
    silo.versions = &order;
    silo.version_count = 1;
    request.actor_type = "Order";

    EXPECT_EQUAL_FATAL(qvt_client_new(&client, &options, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    while (qvt_client_routes(&routes, client, &request, NULL) != QVT_OK) {
        (void)sem_wait(&snapshots);
    }
    EXPECT_EQUAL(qvt_client_acknowledge(client, qvt_routes_answer(routes)), QVT_OK);

    qvt_routes *refused = NULL;
    request.version = "x";
    EXPECT_EQUAL(qvt_client_routes(&refused, client, &request, NULL), QVT_INVALID_ARGUMENT);
    request.version = NULL;
    request.actor_type = "Cart";
    EXPECT_EQUAL(qvt_client_routes(&refused, client, &request, NULL), QVT_UNAVAILABLE);
    request.linearizable = true;
    EXPECT_EQUAL(qvt_client_routes(&refused, client, &request, NULL), QVT_FAILED_PRECONDITION);
    EXPECT_EQUAL(qvt_client_routes(&refused, client, NULL, NULL), QVT_INVALID_ARGUMENT);

    qvt_client_free(client);
    EXPECT_TEXT(qvt_routes_silo(routes, QVT_ROUTES_SLOTS - 1, 0)->silo_id, "a");
    CU_ASSERT_PTR_NULL(qvt_routes_silo(routes, 0, 1));
    CU_ASSERT_PTR_NULL(qvt_routes_silo(routes, QVT_ROUTES_SLOTS, 0));

    qvt_routes_free(routes);
    (void)sem_destroy(&snapshots);
}

static sem_t is_noted;
static void *noted_data;

static void note_data(void *data)
{
    noted_data = data;
    (void)sem_post(&is_noted);
}

static void client_of_a_silo_passes_the_applications_data_to_on_snapshot(void)
{
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    const qvt_actor_version order = {.actor_type = "Order", .version = "1.0.0"};
    qvt_silo *silo;

    unsetenv("QVT_ENDPOINTS");
    client.on_snapshot = note_data;
    client.data = &client;
    client.cached_types = &order.actor_type;
    client.cached_type_count = 1;
    who.silo_id = who.address = "a";
    who.port = 9000;
    who.versions = &order;
    who.version_count = 1;
    life.client = &client;
    life.silo = &who;

    EXPECT_EQUAL_FATAL(sem_init(&is_noted, 0, 0), 0);
    EXPECT_EQUAL_FATAL(qvt_silo_start(&silo, &life, NULL), QVT_OK);
    (void)sem_wait(&is_noted);
    qvt_silo_free(silo);
    CU_ASSERT_PTR_EQUAL(noted_data, &client);
    (void)sem_destroy(&is_noted);
}

SUITE_MAIN("client/routes", SUITE_CASE(routes_come_after_a_snapshot_and_outlive_their_client),
           SUITE_CASE(client_of_a_silo_passes_the_applications_data_to_on_snapshot))
