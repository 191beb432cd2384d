#include "base/hex.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void every_byte_and_number_survives(void)
{
    uint8_t bytes[256], back[256];
    char text[512], number[16];
    for (unsigned i = 0; i < 256; i++) {
        bytes[i] = (uint8_t)i;
    }
    CU_ASSERT_PTR_EQUAL(hex_write(text, bytes, sizeof bytes), text + sizeof text);
    CU_ASSERT(memcmp(text, "000102", 6) == 0 && memcmp(text + 506, "fdfeff", 6) == 0);
    CU_ASSERT(hex_read(back, sizeof back, qvt_slice_make(text, sizeof text)));
    CU_ASSERT(memcmp(bytes, back, sizeof bytes) == 0);
    CU_ASSERT_PTR_EQUAL(hex_write_u64(number, UINT64_C(0xfedcba9876543210)), number + sizeof number);
    EXPECT_SLICE(qvt_slice_make(number, sizeof number), "fedcba9876543210");
}

static void other_characters_and_short_texts_are_refused(void)
{
    static const char *const bad[] = {"", "a", "abc", "abcg", "ab c", "abCd", "/0:0", "`0a0"};
    uint8_t bytes[2];
    FOR_EACH_ROW(i, bad) {
        suite_label_row(bad[i]);
        CU_ASSERT_FALSE(hex_read(bytes, sizeof bytes, qvt_slice_text(bad[i])));
    }
    CU_ASSERT(hex_read(bytes, sizeof bytes, qvt_slice_text("00ffg")));
    EXPECT_EQUAL(bytes[0], 0);
    EXPECT_EQUAL(bytes[1], 0xff);
}

SUITE_MAIN("base/hex", SUITE_CASE(every_byte_and_number_survives),
           SUITE_CASE(other_characters_and_short_texts_are_refused))
