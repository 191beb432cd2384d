#include "client/lib/codec/binder.h"

#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "qvt/record.h"
#include "base/entropy.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/field_tables.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "tests/support/alloc.h"
#include "tests/support/suite.h"

#define SILO_NUMBER quark_version_v1_GetSiloResponse_silo_tag
#define ROUNDS 500

/* ---- random records ---- */

static uint64_t seed;
static struct arena source; /* owns the texts and arrays of random records */

static void begin(void)
{
    seed = suite_seed();
    arena_init(&source, SIZE_MAX / 2);
}

/* Often 0, and of any length otherwise. */
static uint64_t random_number(void)
{
    const struct entropy entropy = entropy_seeded(&seed);
    return entropy_u64(&entropy) % 4 == 0 ? 0 : entropy_u64(&entropy) >> entropy_u64(&entropy) % 64;
}

static char *allocate(size_t size)
{
    char *memory = arena_alloc(&source, size);
    CU_ASSERT_PTR_NOT_NULL_FATAL(memory);
    return memory;
}

/* Some need two bytes for their length. */
static const char *random_text(size_t least)
{
    const size_t len = least + random_number() % 150;
    char *text = allocate(len + 1);
    for (size_t i = 0; i < len; i++) {
        text[i] = (char)(' ' + random_number() % 95);
    }
    text[len] = '\0';
    return text;
}

static void randomize(const struct bind_table *table, char *object);

static struct bind_array random_array(const struct bind_row *row)
{
    const size_t count = random_number() % 10, size = row->nested->size;
    char *items = allocate(count * size);
    struct bind_array array = {items, count};
    for (size_t i = 0; i < count; i++) {
        binder_clear(row->nested, items + i * size);
        randomize(row->nested, items + i * size);
    }
    CU_ASSERT_FATAL(row->kind == BIND_LIST || binder_sort_map(&source, size, &array) == QVT_OK);
    return array;
}

#define SET(type, value) memcpy(object + row->offset, (type[]){value}, sizeof(type))

static void randomize_member(const struct bind_row *row, char *object)
{
    static const char *const versions[] = {"", "1.2.3", "v1.2.3", "2024.01.05", "no version"};
    switch ((enum bind_kind)row->kind) {
    case BIND_SKIPPED:
    case BIND_TYPED_VERSION: break;
    case BIND_TEXT: SET(const char *, random_text(0)); break;
    case BIND_NULLABLE_TEXT: SET(const char *, random_number() == 0 ? NULL : random_text(1)); break;
    case BIND_OPTIONAL_TEXT: SET(const char *, random_number() == 0 ? NULL : random_text(0)); break;
    case BIND_VERSION: SET(const char *, versions[random_number() % 5]); break;
    case BIND_BOOL: SET(bool, random_number() % 2 == 1); break;
    case BIND_INT32:
    case BIND_UINT32: SET(uint32_t, (uint32_t)random_number()); break;
    case BIND_INT64:
    case BIND_UINT64:
    case BIND_FIXED64:
    case BIND_DOUBLE: SET(uint64_t, random_number()); break;
    case BIND_ENUM: SET(uint32_t, (uint32_t)(random_number() % (row->last + 1u))); break;
    case BIND_DURATION_MS: SET(uint32_t, (uint32_t)(random_number() % (UINT32_MAX / 2))); break;
    case BIND_TIME_US: SET(uint64_t, random_number() / 4); break;
    case BIND_MESSAGE: randomize(row->nested, object); break;
    case BIND_LIST:
    case BIND_MAP: SET(struct bind_array, random_array(row)); break;
    }
}

/* The object is cleared. */
static void randomize(const struct bind_table *table, char *object)
{
    for (const struct bind_row *row = table->rows; row < table->rows + table->row_count; row++) {
        if (row->flag == 0 || (object[row->flag] = (char)(random_number() % 2)) != 0) {
            randomize_member(row, object);
        }
    }
}

static qvt_silo_info random_silo(void)
{
    qvt_silo_info silo;
    binder_clear(&silo_fields, &silo);
    randomize(&silo_fields, (char *)&silo);
    return silo;
}

static struct buf encode_silo(const qvt_silo_info *silo)
{
    struct buf wire = BUF_INIT;
    EXPECT_EQUAL_FATAL(binder_append(&wire, SILO_NUMBER, &silo_fields, silo, NULL), QVT_OK);
    return wire;
}

static qvt_status decode_silo(qvt_slice wire, qvt_silo_info *out, struct arena *arena)
{
    return binder_decode_field(wire, SILO_NUMBER, &silo_fields, out, arena, NULL);
}

/* ---- cases ---- */

static void random_silo_survives_a_round_trip(void)
{
    begin();
    for (unsigned round = 0; round < ROUNDS; round++) {
        quark_version_v1_GetSiloResponse answer = quark_version_v1_GetSiloResponse_init_zero;
        const qvt_silo_info sent = random_silo();
        qvt_silo_info got;
        struct buf wire = encode_silo(&sent);
        EXPECT_EQUAL_FATAL(decode_silo(buf_slice(&wire), &got, &source), QVT_OK);
        CU_ASSERT_FATAL(binder_equal(&silo_fields, &sent, &got));
        EXPECT_EQUAL(decode_message(buf_slice(&wire), &source, quark_version_v1_GetSiloResponse_fields, &answer, NULL),
                     QVT_OK);
        EXPECT_EQUAL(answer.silo.port, sent.port);
        EXPECT_EQUAL(answer.silo.incarnation, sent.incarnation);
        EXPECT_EQUAL(decode_duration_ms(&answer.silo.lease_ttl), sent.lease_ttl_ms);
        EXPECT_EQUAL(decode_time_us(&answer.silo.registered_at), sent.registered_at_us);
        buf_deinit(&wire);
    }
    arena_deinit(&source);
}

static void silos_are_equal_exactly_if_their_bytes_are(void)
{
    unsigned differing = 0;
    begin();

    for (unsigned round = 0; round < ROUNDS; round++) {
        const qvt_silo_info one = random_silo();
        qvt_silo_info other = one;
        randomize_member(&silo_fields.rows[round % silo_fields.row_count], (char *)&other);
        struct buf a = encode_silo(&one), b = encode_silo(&other);
        const bool is_equal = qvt_slice_equal(buf_slice(&a), buf_slice(&b));
        EXPECT_EQUAL(binder_equal(&silo_fields, &one, &other), is_equal);
        differing += !is_equal;
        buf_deinit(&a);
        buf_deinit(&b);
    }

    EXPECT_COMPARE(differing, >, 0);
    EXPECT_COMPARE(differing, <, ROUNDS);
    arena_deinit(&source);
}

static void versions_differ_in_each_member(void)
{
    static const qvt_actor_version others[] = {
        {.actor_type = "a"},
        {.version = "1"},
        {.assembly_name = ""},
        {.build_id = "b"},
        {.reads_min = 1},
        {.reads_max = 1},
        {.writes = 1},
        {.has_state_schema = true},
        {.contract_fingerprint = UINT64_C(1) << 40},
        {.has_contract_fingerprint = true},
    };
    const qvt_actor_version none = {.actor_type = NULL};
    FOR_EACH_ROW(i, others) {
        CU_ASSERT(!binder_equal(&actor_version_fields, &none, &others[i]));
    }
}

static void copy_outlives_its_original(void)
{
    begin();
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct arena arena;
        qvt_silo_info silo = random_silo();
        struct buf before = encode_silo(&silo);
        arena_init(&arena, SIZE_MAX / 2);
        EXPECT_EQUAL_FATAL(binder_copy(&arena, &silo_fields, &silo), QVT_OK);
        arena_deinit(&source);
        (void)random_silo(); /* overwrites the freed memory, for builds without a sanitizer */
        struct buf after = encode_silo(&silo);
        CU_ASSERT(qvt_slice_equal(buf_slice(&before), buf_slice(&after)));
        buf_deinit(&before);
        buf_deinit(&after);
        arena_deinit(&arena);
    }
    arena_deinit(&source);
}

static void damaged_silo_is_refused_or_decoded(void)
{
    unsigned refused = 0;
    begin();
    for (unsigned round = 0; round < ROUNDS; round++) {
        qvt_silo_info silo = random_silo();
        struct buf wire = encode_silo(&silo);
        wire.data[random_number() % wire.len] ^= (uint8_t)(1u << random_number() % 8);
        const qvt_status status = decode_silo(buf_slice(&wire), &silo, &source);
        CU_ASSERT(status == QVT_OK || status == QVT_INTERNAL);
        refused += status == QVT_INTERNAL;
        buf_deinit(&wire);
    }
    EXPECT_COMPARE(refused, >, 0);
    arena_deinit(&source);
}

/* A struct with the kinds of numbers, whether or not the contract has them. */
struct numbers {
    int32_t int32;
    uint32_t uint32;
    int64_t int64;
    double real;
    uint32_t choice;
};
static const struct bind_row number_rows[] = {
    {1, .kind = BIND_INT32, .offset = offsetof(struct numbers, int32)},
    {2, .kind = BIND_UINT32, .offset = offsetof(struct numbers, uint32)},
    {3, .kind = BIND_INT64, .offset = offsetof(struct numbers, int64)},
    {4, .kind = BIND_DOUBLE, .offset = offsetof(struct numbers, real)},
    {5, .kind = BIND_ENUM, .offset = offsetof(struct numbers, choice), .last = 2},
};
static const struct bind_table number_fields = {number_rows, 5, sizeof(struct numbers), NULL};

static qvt_status decode_numbers(qvt_slice wire, struct numbers *out)
{
    return binder_decode_field(wire, 1, &number_fields, out, NULL, NULL);
}

#define BYTES(literal) qvt_slice_make((literal), sizeof(literal) - 1)

static void numbers_have_the_encoding_of_protobuf(void)
{
    const qvt_slice expected = BYTES("\x0a\x24"
                                     "\x08\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01"
                                     "\x10\xac\x02"
                                     "\x18\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
                                     "\x21\0\0\0\0\0\0\xf8\x3f"
                                     "\x28\x02");
    const struct numbers sent = {-2, 300, -1, 1.5, 2};
    struct numbers got;
    struct buf wire = BUF_INIT;

    EXPECT_EQUAL(binder_append(&wire, 1, &number_fields, &sent, NULL), QVT_OK);
    CU_ASSERT(qvt_slice_equal(buf_slice(&wire), expected));

    EXPECT_EQUAL(decode_numbers(expected, &got), QVT_OK);
    EXPECT_EQUAL(got.int32, -2);
    EXPECT_EQUAL(got.uint32, 300);
    EXPECT_EQUAL(got.int64, -1);
    EXPECT_EQUAL(got.real, 1.5);
    EXPECT_EQUAL(got.choice, 2);
    buf_deinit(&wire);
}

static void unknown_fields_and_enum_values_are_ignored(void)
{
    struct numbers got;
    EXPECT_EQUAL(decode_numbers(BYTES("\x0a\x07\x28\x03\x32\x01x\x10\x07"), &got), QVT_OK);
    EXPECT_EQUAL(got.choice, 0);
    EXPECT_EQUAL(got.uint32, 7);
}

static void malformed_fields_are_refused(void)
{
    struct numbers got;
    EXPECT_EQUAL(decode_numbers(BYTES("\x0a\x06\x10\x80\x80\x80\x80\x10"), &got), QVT_INTERNAL); /* 2^32 */
    EXPECT_EQUAL(decode_numbers(BYTES("\x0a\x02\x12\x00"), &got), QVT_INTERNAL); /* bytes for a number */
    EXPECT_EQUAL(decode_numbers(BYTES("\x0a\x02\x00\x00"), &got), QVT_INTERNAL); /* the number 0 */
    EXPECT_EQUAL(decode_numbers(BYTES("\x0a\x01\x10\x07"), &got), QVT_INTERNAL); /* the value is outside */
}

static void unsorted_map_of_a_silo_is_sorted_and_the_last_entry_counts(void)
{
    static const qvt_actor_version versions[] = {
        {.actor_type = "b", .version = "1"}, {.actor_type = "a", .version = "2"}, {.actor_type = "b", .version = "3"}};
    qvt_silo_info silo = {.versions = versions, .version_count = 3};
    struct buf wire = encode_silo(&silo);
    begin();
    EXPECT_EQUAL_FATAL(decode_silo(buf_slice(&wire), &silo, &source), QVT_OK);
    EXPECT_EQUAL_FATAL(silo.version_count, 2);
    EXPECT_TEXT(silo.versions[0].version, "2");
    EXPECT_TEXT(silo.versions[1].version, "3");
    CU_ASSERT(silo.versions[0].build_id == NULL && silo.shard_group_id == NULL);
    EXPECT_TEXT(silo.region_id, "");
    buf_deinit(&wire);
    arena_deinit(&source);
}

/* The arena's cap makes each single allocation fail, and alloc_fail_at each malloc. */
static void every_failing_allocation_is_a_status(void)
{
    static const qvt_label labels[] = {{"a", "1"}, {"b", "2"}, {"c", "3"}};
    static const qvt_actor_version versions[] = {{.actor_type = "b", .version = "v1"}, {.actor_type = "a"}};
    const qvt_silo_info sent = {
        .silo_id = "s", .labels = labels, .label_count = 3, .versions = versions, .version_count = 2};
    struct buf wire = BUF_INIT;

    unsigned long nth = 0;
    do {
        buf_deinit(&wire);
        alloc_fail_at(++nth);
        const qvt_status status = binder_append(&wire, SILO_NUMBER, &silo_fields, &sent, NULL);
        EXPECT_EQUAL(status, alloc_failed() ? QVT_NO_MEMORY : QVT_OK);
    } while (alloc_failed());
    alloc_fail_at(0);

    qvt_status status = QVT_NO_MEMORY;
    for (size_t cap = 0; status == QVT_NO_MEMORY && cap < 10000; cap += 8) {
        struct arena arena;
        qvt_silo_info got;
        arena_init(&arena, cap);
        status = decode_silo(buf_slice(&wire), &got, &arena);
        status = status == QVT_OK ? binder_copy(&arena, &silo_fields, &got) : status;
        CU_ASSERT(status == QVT_NO_MEMORY || (cap > 0 && got.label_count == 3 && got.version_count == 2));
        arena_deinit(&arena);
    }
    EXPECT_EQUAL(status, QVT_OK);
    buf_deinit(&wire);
}

SUITE_MAIN("client/binder", SUITE_CASE(random_silo_survives_a_round_trip),
           SUITE_CASE(silos_are_equal_exactly_if_their_bytes_are), SUITE_CASE(versions_differ_in_each_member),
           SUITE_CASE(copy_outlives_its_original), SUITE_CASE(damaged_silo_is_refused_or_decoded),
           SUITE_CASE(numbers_have_the_encoding_of_protobuf), SUITE_CASE(unknown_fields_and_enum_values_are_ignored),
           SUITE_CASE(malformed_fields_are_refused),
           SUITE_CASE(unsorted_map_of_a_silo_is_sorted_and_the_last_entry_counts),
           SUITE_CASE(every_failing_allocation_is_a_status))
