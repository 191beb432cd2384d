#include "server/api/answer.h"

#include <CUnit/Basic.h>

#include "quark/version/v1/version_tracker.bindings.h"
#include "tests/support/suite.h"

/* Returns how many responses of unary methods have the field. */
static unsigned expect_number(const char *name, uint32_t number)
{
    unsigned count = 0;
    for (size_t i = 0; i < QUARK_VERSION_V1_VERSION_TRACKER_METHOD_COUNT; i++) {
        const struct json_binding *binding = &quark_version_v1_version_tracker_bindings[i];
        const ProtobufCFieldDescriptor *field =
            protobuf_c_message_descriptor_get_field_by_name(binding->response->descriptor, name);
        if (binding->dispatch != NULL && field != NULL) {
            EXPECT_EQUAL(field->id, number);
            count++;
        }
    }
    return count;
}

static void all_responses_have_the_same_numbers_for_their_common_fields(void)
{
    EXPECT_COMPARE(expect_number("position", ANSWER_POSITION), >, 1);
    EXPECT_COMPARE(expect_number("cache_ttl", ANSWER_CACHE_TTL), >, 1);
    EXPECT_COMPARE(expect_number("age", ANSWER_AGE), >, 1);
    EXPECT_COMPARE(expect_number("next_page_token", ANSWER_NEXT_PAGE), >, 1);
}

SUITE_MAIN("server/api/answer", SUITE_CASE(all_responses_have_the_same_numbers_for_their_common_fields))
