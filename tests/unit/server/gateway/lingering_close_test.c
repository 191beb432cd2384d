#include "server/gateway/lingering_close.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <CUnit/Basic.h>

#include "tests/support/suite.h"

static uv_loop_t loop;
static bool closed;

static void on_closed(void *data)
{
    (void)data;
    closed = true;
}

static struct gateway *closing_gateway(void)
{
    struct gateway *gateway = calloc(1, sizeof(*gateway));
    CU_ASSERT_PTR_NOT_NULL_FATAL(gateway);
    EXPECT_EQUAL_FATAL(uv_loop_init(&loop), 0);
    closed = false;
    gateway->options.loop = &loop;
    gateway->on_closed = on_closed;
    return gateway;
}

/* A TCP connection with room for an answer on the server's side, and for little on the client's. */
static void connect_pair(int *client, int *server)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t len = sizeof(address);
    int little = 4096;
    int much = 128 * 1024;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    *client = socket(AF_INET, SOCK_STREAM, 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQUAL_FATAL(bind(listener, (struct sockaddr *)&address, len), 0);
    EXPECT_EQUAL_FATAL(listen(listener, 1), 0);
    EXPECT_EQUAL_FATAL(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    EXPECT_EQUAL_FATAL(setsockopt(*client, SOL_SOCKET, SO_RCVBUF, &little, sizeof(little)), 0);
    EXPECT_EQUAL_FATAL(connect(*client, (struct sockaddr *)&address, len), 0);
    *server = accept(listener, NULL, NULL);
    EXPECT_COMPARE_FATAL(*server, >=, 0);
    EXPECT_EQUAL_FATAL(setsockopt(*server, SOL_SOCKET, SO_SNDBUF, &much, sizeof(much)), 0);
    close(listener);
}

/* As MHD_stop_daemon ends a connection. */
static void stop(struct gateway *gateway, int server)
{
    EXPECT_EQUAL(shutdown(server, SHUT_RDWR), 0);
    lingering_close_begin(gateway, server);
    close(server);
}

static void a_stop_waits_for_an_answer_in_flight(void)
{
    static char answer[32 * 1024];
    int client = -1;
    int server = -1;
    size_t received = 0;
    struct gateway *gateway = closing_gateway();
    connect_pair(&client, &server);
    EXPECT_EQUAL_FATAL(send(server, answer, sizeof(answer), 0), (ssize_t)sizeof(answer));

    stop(gateway, server);
    EXPECT_EQUAL_FATAL(gateway->lingering_sockets, 1);
    uv_run(&loop, UV_RUN_NOWAIT);
    CU_ASSERT_FALSE_FATAL(closed);

    for (ssize_t len = 1; len > 0; received += len > 0 ? (size_t)len : 0) {
        len = recv(client, answer, sizeof(answer), 0);
    }
    EXPECT_EQUAL(received, sizeof(answer));

    uv_run(&loop, UV_RUN_DEFAULT);
    CU_ASSERT(closed);
    EXPECT_EQUAL(uv_loop_close(&loop), 0);
    close(client);
}

static void a_stop_does_not_wait_for_a_client_that_has_everything(void)
{
    int client = -1;
    int server = -1;
    struct gateway *gateway = closing_gateway();
    connect_pair(&client, &server);
    stop(gateway, server);
    EXPECT_EQUAL(gateway->lingering_sockets, 0);
    EXPECT_EQUAL(uv_loop_close(&loop), 0);
    free(gateway);
    close(client);
}

SUITE_MAIN("server/gateway/lingering_close", SUITE_CASE(a_stop_waits_for_an_answer_in_flight),
           SUITE_CASE(a_stop_does_not_wait_for_a_client_that_has_everything))
