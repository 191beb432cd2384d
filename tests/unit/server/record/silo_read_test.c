/* Compares the generated reader with that of qvt 0.4.0, on random records of each release and on damaged ones. */
#include <CUnit/CUnit.h>

#include "base/encode.h"
#include "base/entropy.h"
#include "quark/version/v1/silo.pb-c.h"
#include "quark/version/v1/silo.read.h"
#include "tests/support/suite.h"
#include "tests/unit/server/record/old_reader.h"

enum { RECORDS = 2000, DAMAGES = 20, LONG_TEXT = 200 };

static uint64_t dice_state;

static uint64_t roll(uint64_t sides)
{
    const struct entropy dice = entropy_seeded(&dice_state);
    return entropy_u64(&dice) % sides;
}

/* ---- records ---- */

static enum wire_type wire_type_of(const ProtobufCFieldDescriptor *field)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_BYTES:
    case PROTOBUF_C_TYPE_MESSAGE: return WIRE_BYTES;
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE: return WIRE_FIXED64;
    default: return WIRE_VARINT;
    }
}

static void put_message(struct encoder *encoder, const ProtobufCMessageDescriptor *message, uint32_t last_field);

static void put_field(struct encoder *encoder, const ProtobufCFieldDescriptor *field)
{
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        const size_t offset = encode_begin(encoder);
        put_message(encoder, field->descriptor, UINT32_MAX);
        encode_end(encoder, field->id, offset);
    } else if (wire_type_of(field) == WIRE_BYTES) {
        char text[LONG_TEXT];
        memset(text, 'a' + (int)roll(26), sizeof text);
        encode_bytes(encoder, field->id, qvt_slice_make(text, roll(roll(20) == 0 ? LONG_TEXT : 8)));
    } else if (wire_type_of(field) == WIRE_FIXED64) {
        encode_fixed64(encoder, field->id, roll(UINT64_MAX));
    } else if (field->type == PROTOBUF_C_TYPE_ENUM) {
        encode_uint(encoder, field->id, 1 + roll(5));
    } else {
        encode_uint(encoder, field->id, roll(UINT64_MAX) >> roll(64));
    }
}

static void put_message(struct encoder *encoder, const ProtobufCMessageDescriptor *message, uint32_t last_field)
{
    for (unsigned i = 0; i < message->n_fields && message->fields[i].id <= last_field; i++) {
        const ProtobufCFieldDescriptor *field = &message->fields[i];
        uint64_t count = roll(4);
        if (field->label != PROTOBUF_C_LABEL_REPEATED && count > 1) {
            count = 1;
        }

        while (count-- > 0) {
            put_field(encoder, field);
        }
    }
}

/* Each release has added fields behind those of the release before. */
static void roll_record(struct buf *out)
{
    static const uint32_t LAST_FIELDS[] = {SILO_INFO_FIELD_DEAD_SINCE, SILO_INFO_FIELD_LEASE_OVER,
                                           SILO_INFO_FIELD_CRASHED_AT, SILO_INFO_FIELD_STARTED_AT,
                                           SILO_INFO_FIELD_KEEPS_CLAIM};
    struct encoder encoder = {.out = out};

    buf_clear(out);
    put_message(&encoder, &quark__version__v1__silo_info__descriptor,
                LAST_FIELDS[roll(sizeof LAST_FIELDS / sizeof LAST_FIELDS[0])]);
    EXPECT_EQUAL_FATAL(encoder.status, QVT_OK);
}

/* ---- comparing ---- */

/* Whether the known fields have their wire types and their order, and no text is empty. Every tracker writes them so. */
static bool is_regular(const ProtobufCMessageDescriptor *message, qvt_slice bytes)
{
    struct wire_field field;
    for (uint32_t before = 0; wire_next(&bytes, &field); before = field.number) {
        const ProtobufCFieldDescriptor *known = protobuf_c_message_descriptor_get_field(message, field.number);
        if (field.number < before) {
            return false;
        }
        if (known == NULL) {
            continue;
        }

        if (field.type != wire_type_of(known) || (known->type == PROTOBUF_C_TYPE_STRING && field.bytes.len == 0) ||
            (known->type == PROTOBUF_C_TYPE_MESSAGE && !is_regular(known->descriptor, field.bytes))) {
            return false;
        }
    }
    return true;
}

#define EXPECT_SAME(member) EXPECT_EQUAL_FATAL(now->member, old->member)
#define EXPECT_SAME_SLICE(member) CU_ASSERT_FATAL(qvt_slice_equal(now->member, old->member))

static void compare_version(const struct silo_view_version *now, const struct silo_view_version *old)
{
    EXPECT_SAME_SLICE(text);
    EXPECT_SAME_SLICE(plain);
    EXPECT_SAME(fingerprint);
    EXPECT_SAME(has_fingerprint);
    EXPECT_SAME(schema.reads_min);
    EXPECT_SAME(schema.reads_max);
    EXPECT_SAME(schema.writes);
    EXPECT_SAME(has_schema);
    EXPECT_SAME(homed);
}

/* In an irregular AssemblyVersionInfo, the old reader breaks the rules of protobuf. The last test shows that case. */
static void compare_versions(const struct mirror_silo *now, const struct mirror_silo *old)
{
    qvt_slice entries = now->versions, rest = now->versions, old_rest = old->versions, name, info;
    struct silo_view_version version, old_version;
    bool are_all_regular = true;

    while (old_reader_next_version(&old_rest, &old_version)) {
        CU_ASSERT_FATAL(silo_view_next_version(&rest, &version));
        CU_ASSERT_FATAL(qvt_slice_equal(version.actor_type, old_version.actor_type));

        if (silo_info_next_actor_type_versions(&entries, &name, &info) &&
            !is_regular(&quark__version__v1__assembly_version_info__descriptor, info)) {
            are_all_regular = false;
        } else {
            compare_version(&version, &old_version);
        }
    }

    CU_ASSERT_FALSE_FATAL(silo_view_next_version(&rest, &version));
    if (are_all_regular) {
        EXPECT_SAME(homed);
    }
}

static void compare_views(const struct mirror_silo *now, const struct mirror_silo *old)
{
    EXPECT_SAME_SLICE(id);
    EXPECT_SAME_SLICE(instance_id);
    EXPECT_SAME_SLICE(address);
    EXPECT_SAME_SLICE(zone_id);
    EXPECT_SAME_SLICE(etag);
    EXPECT_SAME_SLICE(displaced_by);
    EXPECT_SAME_SLICE(versions);

    EXPECT_SAME(incarnation);
    EXPECT_SAME(mod_revision);
    EXPECT_SAME(address_hash);
    EXPECT_SAME(registered_at_us);
    EXPECT_SAME(started_at_us);
    EXPECT_SAME(dead_since_us);
    EXPECT_SAME(crashed_at_us);
    EXPECT_SAME(port);
    EXPECT_SAME(peer_port);
    EXPECT_SAME(lease_ttl_ms);
    EXPECT_SAME(status);
    EXPECT_SAME(scheduling);
    EXPECT_SAME(operator_scheduling);
    EXPECT_SAME(team);
    EXPECT_SAME(suspect);
    EXPECT_SAME(unhealthy);
    EXPECT_SAME(has_service);
    EXPECT_SAME(has_claim);
    EXPECT_SAME(keeps_claim);
    EXPECT_SAME(was_ready);
    EXPECT_SAME(is_lease_over);
    EXPECT_SAME(type_count);

    compare_versions(now, old);
}

/* Returns whether both readers accept the record. */
static bool compare_readers(qvt_slice record)
{
    struct image *image;
    const struct image_origin origin = {.revision = 1, .time_us = 7};
    EXPECT_EQUAL_FATAL(image_new(&image, RECORD_KIND_SILO, RECORD_FIELD_SILO, qvt_slice_text("a"), record, origin),
                       QVT_OK);

    struct mirror_silo now, old;
    const qvt_status status = old_reader_parse(&old, image);
    EXPECT_EQUAL_FATAL(silo_view_parse(&now, image), status);
    if (status == QVT_OK) {
        compare_views(&now, &old);
    }

    image_unref(image);
    return status == QVT_OK;
}

static void records_of_each_release_read_as_before(void)
{
    struct buf record = BUF_INIT;
    unsigned accepted = 0;
    dice_state = suite_seed();

    for (int i = 0; i < RECORDS; i++) {
        roll_record(&record);
        CU_ASSERT(is_regular(&quark__version__v1__silo_info__descriptor, buf_slice(&record)));
        accepted += compare_readers(buf_slice(&record));
    }

    EXPECT_COMPARE(accepted, >, RECORDS / 2);
    EXPECT_COMPARE(accepted, <, RECORDS); /* some have no known status */
    buf_deinit(&record);
}

static void truncated_and_damaged_records_read_as_before(void)
{
    struct buf record = BUF_INIT;
    unsigned accepted = 0;
    dice_state = suite_seed();

    for (int i = 0; i < RECORDS; i++) {
        roll_record(&record);
        for (int k = 0; k < DAMAGES && record.len > 0; k++) {
            const size_t at = roll(record.len);
            const uint8_t bits = (uint8_t)(1 + roll(255));
            (void)compare_readers(qvt_slice_make(record.data, at));

            record.data[at] ^= bits;
            accepted += compare_readers(buf_slice(&record));
            record.data[at] ^= bits;
        }
    }

    EXPECT_COMPARE(accepted, >, RECORDS * DAMAGES / 4);
    buf_deinit(&record);
}

static void a_field_of_the_wrong_wire_type_is_skipped(void)
{
    /* The version "1" of the type "A", and then the same field as the number 5. */
    static const uint8_t RECORD[] = {0x7A, 10, 0x0A, 1, 'A', 0x12, 5, 0x0A, 1, '1', 0x08, 5};
    qvt_slice rest = qvt_slice_make(RECORD, sizeof RECORD);
    struct silo_view_version version;

    CU_ASSERT_FATAL(silo_view_next_version(&rest, &version));
    CU_ASSERT(qvt_slice_equal(version.plain, qvt_slice_text("1")));
}

SUITE_MAIN("server/record/silo_read", SUITE_CASE(records_of_each_release_read_as_before),
           SUITE_CASE(truncated_and_damaged_records_read_as_before),
           SUITE_CASE(a_field_of_the_wrong_wire_type_is_skipped))
