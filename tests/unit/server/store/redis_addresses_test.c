/* A name with several addresses: here the last one leads to Redis, and nobody listens at the others. */
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include <netinet/in.h>
#include <arpa/inet.h>

#include <CUnit/CUnit.h>

#include "server/store/redis/conn.h"
#include "tests/support/suite.h"
#include "tests/unit/server/store/redis_child.h"

static const char *const addresses[] = {"127.0.0.3", "127.0.0.2", "127.0.0.1"};

struct entry {
    struct addrinfo info;
    struct sockaddr_in address;
};

/* These two take the place of the C library's, also for libuv and hiredis. */
QVT_API int getaddrinfo(const char *restrict name, const char *restrict service, const struct addrinfo *restrict hints,
                        struct addrinfo **restrict out)
{
    size_t first = strcmp(name, "redis.test") == 0 ? 0 : 2;
    struct addrinfo *next = NULL;
    (void)hints;
    for (size_t i = 3; i-- > first;) {
        struct entry *entry = calloc(1, sizeof *entry);
        if (entry == NULL) {
            return EAI_MEMORY;
        }
        entry->address.sin_family = AF_INET;
        entry->address.sin_port = htons((uint16_t)strtoul(service, NULL, 10));
        (void)inet_pton(AF_INET, addresses[i], &entry->address.sin_addr);
        entry->info = (struct addrinfo){.ai_family = AF_INET,
                                        .ai_socktype = SOCK_STREAM,
                                        .ai_addrlen = sizeof entry->address,
                                        .ai_addr = (struct sockaddr *)&entry->address,
                                        .ai_next = next};
        next = &entry->info;
    }
    *out = next;
    return 0;
}

QVT_API void freeaddrinfo(struct addrinfo *info)
{
    while (info != NULL) {
        struct addrinfo *next = info->ai_next;
        free(info);
        info = next;
    }
}

struct attempts {
    struct redis_waiter waiter;
    struct redis_conn *conn;
    unsigned failed;
    bool up;
    bool closed;
};

static void on_ready(struct redis_waiter *waiter, bool up)
{
    struct attempts *attempts = LIST_ENTRY(waiter, struct attempts, waiter);
    attempts->up = up;
    attempts->failed += up ? 0 : 1;
}

static void on_closed(void *data)
{
    *(bool *)data = true;
}

static void every_address_of_a_name_is_tried(void)
{
    uv_loop_t loop;
    struct attempts attempts = {.waiter = {.on_ready = on_ready}};
    struct redis_url url = {.addresses = {{.host = "redis.test", .port = (uint16_t)redis_child_fresh()}}, .count = 1};
    const struct redis_conn_options options = {.loop = &loop, .url = &url, .name = "test", .timeout_ms = 5000};
    EXPECT_EQUAL_FATAL(uv_loop_init(&loop), 0);
    EXPECT_EQUAL_FATAL(redis_conn_new(&attempts.conn, &options), QVT_OK);

    while (!attempts.up && attempts.failed < 6) {
        unsigned failed = attempts.failed;
        redis_conn_wait(attempts.conn, &attempts.waiter);
        while (!attempts.up && attempts.failed == failed) {
            (void)uv_run(&loop, UV_RUN_ONCE);
        }
    }

    CU_ASSERT_TRUE(attempts.up);
    EXPECT_EQUAL(attempts.failed, 2);

    redis_conn_close(attempts.conn, on_closed, &attempts.closed);
    while (!attempts.closed) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    EXPECT_EQUAL(uv_loop_close(&loop), 0);
}

SUITE_MAIN("server/store/redis/addresses", SUITE_CASE(every_address_of_a_name_is_tried))
