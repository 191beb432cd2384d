/* An image keeps its value parsed: once for a record from the store, and without parsing for one that was just encoded. */
#include "server/record/image.h"

#include <CUnit/CUnit.h>

#include "base/wire.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/rollouts/rollout.h"
#include "server/mirror/state.h"
#include "tests/support/suite.h"
#include "tests/unit/server/propose/rollouts/rollout_scene.h"

static unsigned parsed;

/* The linker sends the mirror's calls here. */
ProtobufCMessage *real_unpack(const ProtobufCMessageDescriptor *type, ProtobufCAllocator *allocator, size_t len,
                              const uint8_t *data) __asm__("__real_protobuf_c_message_unpack");
ProtobufCMessage *count_unpack(const ProtobufCMessageDescriptor *type, ProtobufCAllocator *allocator, size_t len,
                               const uint8_t *data) __asm__("__wrap_protobuf_c_message_unpack");

ProtobufCMessage *count_unpack(const ProtobufCMessageDescriptor *type, ProtobufCAllocator *allocator, size_t len,
                               const uint8_t *data)
{
    parsed++;
    return real_unpack(type, allocator, len, data);
}

static void expect_message_encodes_as_value(const struct image *image)
{
    uint8_t bytes[1024];
    CU_ASSERT_PTR_NOT_NULL_FATAL(image_message(image));
    EXPECT_COMPARE_FATAL(protobuf_c_message_get_packed_size(image_message(image)), <=, sizeof bytes);
    const size_t len = protobuf_c_message_pack(image_message(image), bytes);
    CU_ASSERT_TRUE(qvt_slice_equal(qvt_slice_make(bytes, len), image_value(image)));
}

static struct image *read_image(uint32_t kind, qvt_slice value)
{
    struct image *image;
    const struct image_origin origin = {.revision = 1};
    EXPECT_EQUAL_FATAL(image_new(&image, kind, 0, qvt_slice_text("00/Order"), value, origin), QVT_OK);
    return image;
}

static void records_that_were_just_encoded_are_not_parsed(void)
{
    struct scene scene;
    struct start start;
    scene_begin_rollouts(&scene, &start, 3);
    scene_register_many(&scene, "new", 2, "Order=2.0.0");

    parsed = 0;
    EXPECT_EQUAL(scene_start(&scene, &start), QVT_OK);
    EXPECT_EQUAL(scene_control(&scene, "Order", ACTION(PAUSE)), QVT_OK);
    EXPECT_EQUAL(scene_control(&scene, "Order", ACTION(ROLL_BACK)), QVT_OK);
    EXPECT_EQUAL(scene_update(&scene, "new1", "scheduling", SCHEDULING_DRAINING), QVT_OK);

    scene_expect_rollout(&scene, "Order", "#1 ROLLED_BACK, step 0, current 1.0.0");
    expect_message_encodes_as_value(mirror_last_rollout(scene.mirror, owner_type(qvt_slice_text("Order"))));
    expect_message_encodes_as_value(mirror_type_state(scene.mirror, qvt_slice_text("Order"))->image);
    expect_message_encodes_as_value(mirror_drain(scene.mirror, qvt_slice_text("new1")).image);
    EXPECT_EQUAL(parsed, 0);
    scene_deinit(&scene);
}

static void record_from_the_store_is_parsed_once_and_keeps_unknown_fields(void)
{
    enum { CURRENT_VERSION = 2, ROLLED_BACK_VERSIONS = 7, UNKNOWN = 99 };
    struct buf value = BUF_INIT;
    EXPECT_EQUAL(wire_put_text(&value, CURRENT_VERSION, qvt_slice_text("1.0.0")), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&value, ROLLED_BACK_VERSIONS, qvt_slice_text("2.0.0")), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&value, ROLLED_BACK_VERSIONS, qvt_slice_text("3.0.0")), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&value, UNKNOWN, qvt_slice_text("of a newer tracker")), QVT_OK);

    parsed = 0;
    struct image *image = read_image(RECORD_KIND_ACTOR_TYPE, buf_slice(&value));
    buf_deinit(&value);

    expect_message_encodes_as_value(image);
    EXPECT_EQUAL(parsed, 1);
    image_unref(image);
}

static void record_of_homes_keeps_its_slots(void)
{
    struct home_slot slots[HOME_BLOCK_SLOTS] = {{.holder = 0}}, kept[HOME_BLOCK_SLOTS];
    struct buf value = BUF_INIT;
    for (uint32_t i = 1; i < HOME_BLOCK_SLOTS; i++) {
        slots[i] = (struct home_slot){.holder = 1 + i % 5, .term = 7, .is_pinned = i == 31};
    }
    EXPECT_EQUAL(home_block_write(&value, slots), QVT_OK);

    struct image *image = read_image(RECORD_KIND_HOMES, buf_slice(&value));
    image_homes(image, kept);
    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
        CU_ASSERT_TRUE(home_slot_equal(&slots[i], &kept[i]));
    }
    image_unref(image);
    buf_deinit(&value);
}

static void mirror_refuses_damaged_records(void)
{
    static const uint32_t kinds[] = {RECORD_KIND_POLICY, RECORD_KIND_SETTING,    RECORD_KIND_ROLLOUT,
                                     RECORD_KIND_DRAIN,  RECORD_KIND_ACTOR_TYPE, RECORD_KIND_HOMES};
    struct scene scene;
    scene_init(&scene);

    FOR_EACH_ROW(i, kinds) {
        struct image *image = read_image(kinds[i], qvt_slice_text("\x0a\x7f"));
        EXPECT_EQUAL(mirror_load_record(scene.mirror, image), QVT_DATA_LOSS);
        image_unref(image);
    }
    scene_deinit(&scene);
}

SUITE_MAIN("server/record/image", SUITE_CASE(records_that_were_just_encoded_are_not_parsed),
           SUITE_CASE(record_from_the_store_is_parsed_once_and_keeps_unknown_fields),
           SUITE_CASE(record_of_homes_keeps_its_slots), SUITE_CASE(mirror_refuses_damaged_records))
