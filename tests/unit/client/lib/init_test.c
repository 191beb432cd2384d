/* The functions that fill structs do what the macros do. */
#include "qvt/init.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "qvt/rpc/init.h"
#include "tests/support/suite.h"

enum { MORE = 16, SHORT = 8, GARBAGE = 0xa5 };

static bool has_only(const unsigned char *bytes, size_t size, unsigned char expected)
{
    size_t i = 0;
    while (i < size && bytes[i] == expected) {
        i++;
    }
    return i == size;
}

/* The padding of static structs is 0. */
static bool is_same(const void *a, const void *b, size_t size)
{
    return memcmp(a, b, size) == 0;
}

/* The struct of this version, that of an older one, and that of a newer one. */
#define CHECK(type, macro)                                                                                             \
    do {                                                                                                               \
        static const type expected = macro;                                                                            \
        union {                                                                                                        \
            type made;                                                                                                 \
            uint32_t size;                                                                                             \
            unsigned char bytes[sizeof(type) + MORE];                                                                  \
        } out;                                                                                                         \
        memset(&out, GARBAGE, sizeof out);                                                                             \
        type##_init(&out.made, sizeof out.made);                                                                       \
        CU_ASSERT_TRUE(is_same(&out, &expected, sizeof expected));                                                     \
        CU_ASSERT_TRUE(has_only(out.bytes + sizeof expected, MORE, GARBAGE));                                          \
        memset(&out, GARBAGE, sizeof out);                                                                             \
        type##_init(&out.made, SHORT);                                                                                 \
        EXPECT_EQUAL(out.size, SHORT);                                                                                 \
        CU_ASSERT_TRUE(has_only(out.bytes + SHORT, sizeof out.bytes - SHORT, GARBAGE));                                \
        type##_init(&out.made, sizeof out.bytes);                                                                      \
        EXPECT_EQUAL(out.size, sizeof out.bytes);                                                                      \
        CU_ASSERT_TRUE(has_only(out.bytes + sizeof expected, MORE, 0));                                                \
    } while (0)

static void functions_of_libqvt_do_what_the_macros_do(void)
{
    CHECK(qvt_activity_options, QVT_ACTIVITY_OPTIONS_INIT);
    CHECK(qvt_client_options, QVT_CLIENT_OPTIONS_INIT);
    CHECK(qvt_call_options, QVT_CALL_OPTIONS_INIT);
    CHECK(qvt_find_request, QVT_FIND_REQUEST_INIT);
    CHECK(qvt_life_options, QVT_LIFE_OPTIONS_INIT);
    CHECK(qvt_silo_options, QVT_SILO_OPTIONS_INIT);
    CHECK(qvt_registration, QVT_REGISTRATION_INIT);
    CHECK(qvt_watch_options, QVT_WATCH_OPTIONS_INIT);
}

static void functions_of_libqvtrpc_do_what_the_macros_do(void)
{
    CHECK(qvt_rpc_channel_options, QVT_RPC_CHANNEL_OPTIONS_INIT);
    CHECK(qvt_rpc_call_options, QVT_RPC_CALL_OPTIONS_INIT);
    CHECK(qvt_rpc_runtime_options, QVT_RPC_RUNTIME_OPTIONS_INIT);
    CHECK(qvt_rpc_server_options, QVT_RPC_SERVER_OPTIONS_INIT);
    CHECK(qvt_rpc_tls_server_options, QVT_RPC_TLS_SERVER_OPTIONS_INIT);
    CHECK(qvt_rpc_tls_client_options, QVT_RPC_TLS_CLIENT_OPTIONS_INIT);
}

SUITE_MAIN("client/init", SUITE_CASE(functions_of_libqvt_do_what_the_macros_do),
           SUITE_CASE(functions_of_libqvtrpc_do_what_the_macros_do))
