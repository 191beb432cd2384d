/* qvt_client_routes, with the local tracker. tests/integration/qvtctl/test_route.py shows that drains wait for
 * qvt_client_acknowledge. */
#include <semaphore.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "qvt/qvt.h"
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
    CU_ASSERT_EQUAL_FATAL(sem_init(&snapshots, 0, 0), 0);
    options.on_snapshot = on_snapshot;
    options.data = &snapshots;
    silo.silo_id = silo.address = "a";
    silo.port = 9000;
    silo.versions = &order;
    silo.version_count = 1;
    request.actor_type = "Order";
    CU_ASSERT_EQUAL_FATAL(qvt_client_new(&client, &options, NULL), QVT_OK);
    CU_ASSERT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    while (qvt_client_routes(&routes, client, &request, NULL) != QVT_OK) {
        (void)sem_wait(&snapshots);
    }
    CU_ASSERT_EQUAL(qvt_client_acknowledge(client, qvt_routes_answer(routes)), QVT_OK);
    qvt_routes *refused = NULL;
    request.version = "x";
    CU_ASSERT_EQUAL(qvt_client_routes(&refused, client, &request, NULL), QVT_INVALID_ARGUMENT);
    request.version = NULL;
    request.actor_type = "Cart";
    CU_ASSERT_EQUAL(qvt_client_routes(&refused, client, &request, NULL), QVT_UNAVAILABLE);
    request.linearizable = true;
    CU_ASSERT_EQUAL(qvt_client_routes(&refused, client, &request, NULL), QVT_FAILED_PRECONDITION);
    CU_ASSERT_EQUAL(qvt_client_routes(&refused, client, NULL, NULL), QVT_INVALID_ARGUMENT);
    qvt_client_free(client);
    CU_ASSERT_STRING_EQUAL(qvt_routes_silo(routes, QVT_ROUTES_SLOTS - 1, 0)->silo_id, "a");
    CU_ASSERT_PTR_NULL(qvt_routes_silo(routes, 0, 1));
    CU_ASSERT_PTR_NULL(qvt_routes_silo(routes, QVT_ROUTES_SLOTS, 0));
    qvt_routes_free(routes);
    (void)sem_destroy(&snapshots);
}

SUITE_MAIN("client/routes", SUITE_CASE(routes_come_after_a_snapshot_and_outlive_their_client))
