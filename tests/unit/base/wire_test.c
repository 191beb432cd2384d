#include "base/wire.h"

#include <CUnit/CUnit.h>

#include "tests/support/alloc.h"
#include "base/check.h"
#include "tests/support/suite.h"

static void fields_read_back_as_written_and_truncated_ones_are_refused(void)
{
    struct buf bytes = BUF_INIT;
    struct wire_field field;
    EXPECT_EQUAL(wire_put_varint(&bytes, 1, UINT64_MAX), QVT_OK);
    EXPECT_EQUAL(wire_put_fixed64(&bytes, 300, 0x0123456789ABCDEFu), QVT_OK);
    EXPECT_EQUAL(wire_put_bytes(&bytes, 16, qvt_slice_text("hello")), QVT_OK);
    EXPECT_EQUAL(wire_put_uint(&bytes, 17, 0), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&bytes, 17, qvt_slice_text("")), QVT_OK);
    EXPECT_EQUAL(wire_put_time_us(&bytes, 18, -1), QVT_OK);

    qvt_slice rest = buf_slice(&bytes);
    CU_ASSERT_TRUE(wire_next(&rest, &field));
    EXPECT_EQUAL(field.number, 1);
    EXPECT_EQUAL(field.type, WIRE_VARINT);
    EXPECT_EQUAL(field.value, UINT64_MAX);

    CU_ASSERT_TRUE(wire_next(&rest, &field));
    EXPECT_EQUAL(field.number, 300);
    EXPECT_EQUAL(field.type, WIRE_FIXED64);
    EXPECT_EQUAL(field.value, 0x0123456789ABCDEFu);

    CU_ASSERT_TRUE(wire_next(&rest, &field));
    EXPECT_EQUAL(field.raw.len, 2 + 1 + 5);
    EXPECT_SLICE(field.bytes, "hello");

    CU_ASSERT_TRUE(wire_next(&rest, &field));
    EXPECT_EQUAL(wire_read_time_us(field.bytes), -1);

    CU_ASSERT_FALSE(wire_next(&rest, &field));
    EXPECT_EQUAL(rest.len, 0);

    for (size_t len = 1; len < 11; len++) {
        rest = qvt_slice_make(bytes.data, len);
        CU_ASSERT_FALSE(wire_next(&rest, &field));
        EXPECT_EQUAL(rest.len, len);
    }
    buf_deinit(&bytes);
}

static void an_opened_message_gets_its_length_when_it_is_closed(void)
{
    static const size_t lengths[] = {0, 1, 127, 128, 16383, 16384, 100000};
    FOR_EACH_ROW(i, lengths) {
        struct buf opened = BUF_INIT;
        struct buf whole = BUF_INIT;
        struct buf content = BUF_INIT;
        size_t outer = 0;
        size_t inner = 0;
        EXPECT_EQUAL(buf_reserve(&content, lengths[i] + 1), QVT_OK);
        memset(content.data, 'x', lengths[i] + 1);
        content.len = lengths[i];

        EXPECT_EQUAL(wire_open(&opened, 1, &outer), QVT_OK);
        EXPECT_EQUAL(wire_open(&opened, 1000, &inner), QVT_OK);
        EXPECT_EQUAL(buf_append_slice(&opened, buf_slice(&content)), QVT_OK);
        EXPECT_EQUAL(wire_close(&opened, inner), QVT_OK);
        EXPECT_EQUAL(wire_close(&opened, outer), QVT_OK);
        EXPECT_EQUAL(wire_put_bytes(&whole, 1000, buf_slice(&content)), QVT_OK);

        qvt_slice rest = buf_slice(&opened);
        struct wire_field field;
        CU_ASSERT_TRUE(wire_next(&rest, &field));
        EXPECT_EQUAL(rest.len, 0);
        CU_ASSERT_TRUE(qvt_slice_equal(field.bytes, buf_slice(&whole)));

        buf_deinit(&opened);
        buf_deinit(&whole);
        buf_deinit(&content);
    }
}

static void every_wire_type_but_groups_is_read(void)
{
    static const uint8_t bytes[] = {0x08, 1, 0x11, 1, 0, 0, 0, 0, 0, 0, 0, 0x1d, 1, 0, 0, 0, 0x22, 1, 'x'};
    static const enum wire_type types[] = {WIRE_VARINT, WIRE_FIXED64, WIRE_FIXED32, WIRE_BYTES};
    qvt_slice rest = {bytes, sizeof(bytes)};
    struct wire_field field;
    for (uint32_t number = 1; number <= 4; number++) {
        CU_ASSERT_TRUE(wire_next(&rest, &field));
        EXPECT_EQUAL(field.number, number);
        EXPECT_EQUAL(field.type, types[number - 1]);
        EXPECT_EQUAL(field.value, number < 4 ? 1 : 0);
    }
    EXPECT_EQUAL(rest.len, 0);
}

/* Stored records and request hashes depend on it. */
static void of_a_number_over_64_bits_the_lower_64_count(void)
{
    static const char bytes[] = "\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02";
    qvt_slice rest = qvt_slice_make(bytes, 11);
    struct wire_field field;
    CU_ASSERT_TRUE(wire_next(&rest, &field));
    EXPECT_EQUAL(field.value, INT64_MAX);
    EXPECT_EQUAL(rest.len, 0);
}

static void malformed_fields_are_refused(void)
{
    static const struct {
        const char *bytes;
        size_t len;
    } bad[] = {
        {"\x08", 1},                                              /* no value */
        {"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", 12}, /* eleven bytes */
        {"\x0a\x05xxxx", 6},                                      /* shorter than it says */
        {"\x0a\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", 11},     /* length over any */
        {"\x00\x01", 2},                                          /* field 0 */
        {"\x0b\x0c", 2},                                          /* group */
        {"\x0b", 1},
        {"\x0c", 1},
        {"\x0e\x00", 2}, /* no wire type */
        {"\x0f\x00", 2},
        {"\x09xxxxxxx", 8},
        {"\x0dxxx", 4},
        {"\x80\x80\x80\x80\x80\x01", 6},     /* tag over 32 bits */
        {"\x88\x80\x80\x80\x80\x00\x01", 7}, /* tag of six bytes */
        {"\x0a\x80\x80\x80\x80\x80\x00", 7}, /* length of six bytes */
    };

    FOR_EACH_ROW(i, bad) {
        qvt_slice rest = qvt_slice_make(bad[i].bytes, bad[i].len);
        struct wire_field field;
        CU_ASSERT_FALSE(wire_next(&rest, &field));
        EXPECT_EQUAL(rest.len, bad[i].len);
    }
}

static qvt_status put_message(struct buf *out)
{
    char text[200] = {0};
    size_t offset = 0;
    QVT_TRY(wire_open(out, 1, &offset));
    QVT_TRY(wire_put_bytes(out, 2, qvt_slice_make(text, sizeof text)));
    QVT_TRY(wire_put_fixed64(out, 3, 3));
    QVT_TRY(wire_put_varint(out, 4, 4));
    return wire_close(out, offset);
}

static void writers_report_out_of_memory(void)
{
    unsigned long nth = 1;
    do {
        struct buf out = BUF_INIT;
        alloc_fail_at(nth++);
        qvt_status status = put_message(&out);
        EXPECT_EQUAL(status, alloc_failed() ? QVT_NO_MEMORY : QVT_OK);
        buf_deinit(&out);
    } while (alloc_failed());
    alloc_fail_at(0);
    EXPECT_COMPARE(nth, >, 2);
}

static void time_that_overflows_by_its_nanos_is_zero(void)
{
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        struct buf time = BUF_INIT;
        EXPECT_EQUAL(wire_put_varint(&time, 1, (uint64_t)(sign * (INT64_MAX / 1000000 - 1))), QVT_OK);
        EXPECT_EQUAL(wire_put_varint(&time, 2, (uint64_t)(sign * INT32_MAX)), QVT_OK);
        EXPECT_EQUAL(wire_read_time_us(buf_slice(&time)), 0);
        buf_deinit(&time);
    }
}

SUITE_MAIN("base/wire", SUITE_CASE(fields_read_back_as_written_and_truncated_ones_are_refused),
           SUITE_CASE(an_opened_message_gets_its_length_when_it_is_closed),
           SUITE_CASE(every_wire_type_but_groups_is_read), SUITE_CASE(of_a_number_over_64_bits_the_lower_64_count),
           SUITE_CASE(malformed_fields_are_refused), SUITE_CASE(writers_report_out_of_memory),
           SUITE_CASE(time_that_overflows_by_its_nanos_is_zero))
