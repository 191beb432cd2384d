/* The generated encoders against protobuf-c. Messages are filled through their descriptors, so a new field is tested too. */
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/arena.h"
#include "base/wire.h"
#include "golden/v1/record.encode.h"
#include "quark/version/v1/silo.aliases.h"
#include "quark/version/v1/silo.encode.h"
#include "quark/version/v1/silo.fields.h"
#include "tests/support/alloc.h"
#include "tests/support/suite.h"

enum { ROUNDS = 2000, ELEMENTS_MAX = 4, ARENA_CAP = 1 << 24 };

static const struct silo_info_maps no_writers;
static struct arena arena;
static uint64_t state;

static uint64_t roll(void)
{
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return state;
}

static void *allocate(size_t size)
{
    void *memory = arena_alloc(&arena, size);
    CU_ASSERT_PTR_NOT_NULL_FATAL(memory);
    return memset(memory, 0, size);
}

/* Long texts make the lengths around them take two or three bytes. */
static char *roll_text(void)
{
    size_t len = roll() % 3 == 0 ? 0 : roll() % (roll() % 500 == 0 ? 20000 : roll() % 8 == 0 ? 300 : 12);
    char *text = allocate(len + 1);
    for (size_t i = 0; i < len; i++) {
        text[i] = (char)(1 + roll() % 255);
    }
    return text;
}

static void *roll_message(const ProtobufCMessageDescriptor *type);

/* Returns the size of the member. */
static size_t roll_value(const ProtobufCFieldDescriptor *field, void *member)
{
    uint64_t number = roll() % 3 == 0 ? 0 : roll();
    number >>= roll() % 2 == 0 ? 0 : roll() % 64;
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING: *(char **)member = roll_text(); return sizeof(char *);
    case PROTOBUF_C_TYPE_MESSAGE: *(void **)member = roll_message(field->descriptor); return sizeof(void *);
    case PROTOBUF_C_TYPE_BYTES: {
        char *text = roll_text();
        *(ProtobufCBinaryData *)member = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
        return sizeof(ProtobufCBinaryData);
    }
    case PROTOBUF_C_TYPE_DOUBLE: *(double *)member = (double)number / 8; return sizeof(double);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64: *(uint64_t *)member = number; return sizeof(uint64_t);
    default: *(uint32_t *)member = (uint32_t)number; return sizeof(uint32_t);
    }
}

static bool is_map(const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *entry = field->descriptor;
    return field->type == PROTOBUF_C_TYPE_MESSAGE && strstr(entry->short_name, "Entry") != NULL;
}

/* The keys of a map ascend, because protobuf-c writes them as they come. The first key may be empty. */
static void roll_list(const ProtobufCFieldDescriptor *field, char *message)
{
    size_t count = roll() % (ELEMENTS_MAX + 1);
    char *element = allocate(ELEMENTS_MAX * sizeof(ProtobufCBinaryData));
    *(size_t *)(void *)(message + field->quantifier_offset) = count;
    *(void **)(void *)(message + field->offset) = element;
    for (size_t i = 0; i < count; i++) {
        size_t size = roll_value(field, element);
        if (is_map(field)) {
            const ProtobufCMessageDescriptor *entry = field->descriptor;
            char *key = *(char **)(void *)(*(char **)(void *)element + entry->fields[0].offset);
            char *ordered = allocate(strlen(key) + 2);
            snprintf(ordered, strlen(key) + 2, "%c%s", (int)(i * 60), key);
            *(char **)(void *)(*(char **)(void *)element + entry->fields[0].offset) = ordered;
        }
        element += size;
    }
}

static void *roll_message(const ProtobufCMessageDescriptor *type)
{
    char *message = allocate(type->sizeof_message);
    protobuf_c_message_init(type, message);
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            roll_list(field, message);
        } else if (roll() % 4 != 0) {
            (void)roll_value(field, message + field->offset);
            if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
                *(uint32_t *)(void *)(message + field->quantifier_offset) = field->id;
            }
        }
    }
    return message;
}

static qvt_slice packed(const ProtobufCMessage *message)
{
    uint8_t *bytes = allocate(protobuf_c_message_get_packed_size(message) + 1);
    return qvt_slice_make(bytes, protobuf_c_message_pack(message, bytes));
}

static void expect_silo(const silo_info_message *silo, const struct silo_info_maps *maps, qvt_slice expected)
{
    struct buf out = BUF_INIT;
    EXPECT_EQUAL(silo_info_encode(&out, silo, maps), QVT_OK);
    CU_ASSERT_TRUE(qvt_slice_equal(buf_slice(&out), expected));
    buf_deinit(&out);
}

static void for_random_silos(void (*check)(silo_info_message *silo))
{
    state = suite_seed() | 1;
    for (unsigned i = 0; i < ROUNDS; i++) {
        arena_init(&arena, ARENA_CAP);
        check(roll_message(&quark__version__v1__silo_info__descriptor));
        arena_deinit(&arena);
    }
}

static void check_bytes(silo_info_message *silo)
{
    expect_silo(silo, &no_writers, packed(&silo->base));
}

static void silo_has_the_bytes_of_protobuf_c(void)
{
    for_random_silos(check_bytes);
}

static void other_kinds_of_fields_have_the_bytes_of_protobuf_c(void)
{
    state = suite_seed() | 1;
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct buf out = BUF_INIT;
        arena_init(&arena, ARENA_CAP);
        Golden__V1__Ledger *ledger = roll_message(&golden__v1__ledger__descriptor);
        Golden__V1__Ledger input;
        ledger_copy_input(&input, ledger);
        ledger->total = 0;
        EXPECT_EQUAL(ledger_encode(&out, &input), QVT_OK);
        CU_ASSERT_TRUE(qvt_slice_equal(buf_slice(&out), packed(&ledger->base)));
        buf_deinit(&out);
        arena_deinit(&arena);
    }
}

/* Each label comes twice: first with another value, and then in descending order. */
static void check_order(silo_info_message *silo)
{
    qvt_slice expected = packed(&silo->base);
    size_t count = silo->n_labels;
    silo_info_labels_entry_message *labels[2 * ELEMENTS_MAX];
    for (size_t i = 0; i < count; i++) {
        labels[i] = roll_message(silo->labels[i]->base.descriptor);
        labels[i]->key = silo->labels[i]->key;
        labels[2 * count - 1 - i] = silo->labels[i];
    }
    silo->labels = labels;
    silo->n_labels = 2 * count;
    expect_silo(silo, &no_writers, expected);
}

static void maps_are_sorted_and_the_last_of_equal_keys_wins(void)
{
    for_random_silos(check_order);
}

static qvt_status put_labels(struct buf *out, const void *context)
{
    const silo_info_message *silo = context;
    qvt_status status = QVT_OK;
    for (size_t i = 0; i < silo->n_labels && status == QVT_OK; i++) {
        status =
            silo_info_put_labels(out, qvt_slice_text(silo->labels[i]->key), qvt_slice_text(silo->labels[i]->value));
    }
    return status;
}

static void check_writer(silo_info_message *silo)
{
    const silo_info_message *other = roll_message(silo->base.descriptor);
    silo_info_message expected = *silo;
    expected.labels = other->labels;
    expected.n_labels = other->n_labels;
    expect_silo(silo, &(struct silo_info_maps){.labels = {put_labels, other}}, packed(&expected.base));
}

static void a_writer_replaces_the_map_of_the_message(void)
{
    for_random_silos(check_writer);
}

/* A silo must not be able to set these. The list is independent of the comments from which the generator reads them. */
static bool is_the_trackers(uint32_t number)
{
    switch (number) {
    case SILO_INFO_FIELD_INCARNATION:
    case SILO_INFO_FIELD_SUSPECT:
    case SILO_INFO_FIELD_UNHEALTHY:
    case SILO_INFO_FIELD_REGISTERED_AT:
    case SILO_INFO_FIELD_MOD_REVISION:
    case SILO_INFO_FIELD_ETAG:
    case SILO_INFO_FIELD_DEAD_SINCE:
    case SILO_INFO_FIELD_SCHEDULING_AFTER_DRAIN:
    case SILO_INFO_FIELD_DISPLACED_BY:
    case SILO_INFO_FIELD_WAS_READY:
    case SILO_INFO_FIELD_LEASE_OVER:
    case SILO_INFO_FIELD_TEAM:
    case SILO_INFO_FIELD_PREDECESSORS:
    case SILO_INFO_FIELD_LAST_HEARTBEAT:
    case SILO_INFO_FIELD_HEALTH:
    case SILO_INFO_FIELD_ACTIVITY:
    case SILO_INFO_FIELD_LEASE_REMAINING_MS:
    case SILO_INFO_FIELD_SHARES_ADDRESS_WITH:
    case SILO_INFO_FIELD_STARTED_AT:
    case SILO_INFO_FIELD_CLAIM:
    case SILO_INFO_FIELD_KEEPS_CLAIM:
    case SILO_INFO_FIELD_RECENT_CALLS:
    case SILO_INFO_FIELD_REGISTERED_LABELS:
    case SILO_INFO_FIELD_CRASHED_AT: return true;
    default: return false;
    }
}

static void check_input(silo_info_message *silo)
{
    struct buf expected = BUF_INIT;
    struct wire_field field;
    for (qvt_slice rest = packed(&silo->base); wire_next(&rest, &field);) {
        CU_ASSERT_TRUE(is_the_trackers(field.number) || buf_append_slice(&expected, field.raw) == QVT_OK);
    }
    silo->base.n_unknown_fields = 1;
    silo->base.unknown_fields = &(ProtobufCMessageUnknownField){.tag = 999, .len = 1, .data = (uint8_t[]){1}};
    silo_info_message input;
    silo_info_copy_input(&input, silo);
    CU_ASSERT_TRUE(qvt_slice_equal(packed(&input.base), buf_slice(&expected)));
    buf_deinit(&expected);
}

static void the_input_has_neither_output_only_nor_unknown_fields(void)
{
    for_random_silos(check_input);
}

static void check_no_memory(silo_info_message *silo)
{
    bool failed = true;
    for (unsigned long nth = 1; failed; nth++) {
        struct buf out = BUF_INIT;
        alloc_fail_at(nth);
        qvt_status status = silo_info_encode(&out, silo, &no_writers);
        failed = alloc_failed();
        alloc_fail_at(0);
        EXPECT_EQUAL(status, failed ? QVT_NO_MEMORY : QVT_OK);
        buf_deinit(&out);
    }
}

static void each_failed_allocation_is_reported(void)
{
    for_random_silos(check_no_memory);
}

SUITE_MAIN("generator/encode", SUITE_CASE(silo_has_the_bytes_of_protobuf_c),
           SUITE_CASE(other_kinds_of_fields_have_the_bytes_of_protobuf_c),
           SUITE_CASE(maps_are_sorted_and_the_last_of_equal_keys_wins),
           SUITE_CASE(a_writer_replaces_the_map_of_the_message),
           SUITE_CASE(the_input_has_neither_output_only_nor_unknown_fields),
           SUITE_CASE(each_failed_allocation_is_reported))
