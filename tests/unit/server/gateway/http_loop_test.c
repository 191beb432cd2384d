#include "server/gateway/http_loop.h"

#include <sys/socket.h>
#include <unistd.h>

#include <CUnit/Basic.h>

#include "tests/support/suite.h"

enum { BODY_BYTES = 100 * 1000 };

static size_t received;
static unsigned pieces;
static bool answered;

static enum MHD_Result on_request(void *data, struct MHD_Connection *connection, const char *url, const char *method,
                                  const char *version, const char *upload, size_t *upload_len, void **context)
{
    (void)url;
    (void)method;
    (void)version;
    (void)upload;
    http_loop_active(data);
    if (*context == NULL) {
        *context = data;
        return MHD_YES;
    }
    if (*upload_len > 0) {
        received += *upload_len;
        pieces++;
        *upload_len = 0;
        return MHD_YES;
    }
    struct MHD_Response *response = MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);
    enum MHD_Result result = MHD_queue_response(connection, MHD_HTTP_OK, response);
    MHD_destroy_response(response);
    answered = true;
    return result;
}

/* The whole request is in the socket before the daemon gets it. */
static int send_request(struct MHD_Daemon *daemon)
{
    static char body[BODY_BYTES];
    static const struct sockaddr address = {.sa_family = AF_UNIX};
    int ends[2];
    EXPECT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    EXPECT_COMPARE(dprintf(ends[0], "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", BODY_BYTES), >, 0);
    EXPECT_EQUAL_FATAL(send(ends[0], body, sizeof(body), 0), BODY_BYTES);
    EXPECT_EQUAL_FATAL(MHD_add_connection(daemon, ends[1], &address, sizeof(address)), MHD_YES);
    return ends[0];
}

static void a_turn_of_the_loop_reads_only_a_part_of_a_large_body(void)
{
    uv_loop_t uv;
    struct http_loop loop;
    EXPECT_EQUAL_FATAL(uv_loop_init(&uv), 0);
    struct MHD_Daemon *daemon =
        MHD_start_daemon(MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_TURBO | MHD_USE_NO_LISTEN_SOCKET, 0, NULL,
                         NULL, on_request, &loop, MHD_OPTION_END);
    CU_ASSERT_PTR_NOT_NULL_FATAL(daemon);
    EXPECT_EQUAL_FATAL(http_loop_start(&loop, &uv, daemon, NULL), QVT_OK);

    int client = send_request(daemon);
    http_loop_kick(&loop);
    while (!answered) {
        unsigned before = pieces;
        uv_run(&uv, UV_RUN_ONCE);
        EXPECT_COMPARE(pieces - before, <=, 2);
    }

    EXPECT_EQUAL(received, BODY_BYTES);
    EXPECT_COMPARE(pieces, >, 2);

    http_loop_stop(&loop, NULL);
    MHD_stop_daemon(daemon);
    close(client);
    uv_run(&uv, UV_RUN_DEFAULT);
    EXPECT_EQUAL(uv_loop_close(&uv), 0);
}

SUITE_MAIN("server/gateway/http_loop", SUITE_CASE(a_turn_of_the_loop_reads_only_a_part_of_a_large_body))
