/* A record that was just encoded comes with a view, which must be what reading the record gives; so nobody reads it. Random silos;
 * the seed is printed. */
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/entropy.h"
#include "server/record/silo_image.h"
#include "tests/support/suite.h"
#include "tests/unit/server/registry/scene.h"
#include "tests/unit/server/registry/views.h"

enum { SILOS = 5000, TEXT_MAX = 300 };

static uint64_t dice_state;

static uint64_t roll(uint64_t sides)
{
    const struct entropy dice = entropy_seeded(&dice_state);
    return entropy_u64(&dice) % sides;
}

/* From all sizes, 0 and what needs more than one byte for its length included. */
static uint64_t roll_number(void)
{
    return roll(4) == 0 ? 0 : roll(UINT64_MAX) >> roll(64);
}

static char *roll_text(char out[TEXT_MAX])
{
    size_t len = roll(4) == 0 ? 0 : roll(4) == 0 ? roll(TEXT_MAX) : roll(20);
    for (size_t i = 0; i < len; i++) {
        out[i] = (char)('a' + roll(26));
    }
    out[len] = '\0';
    return out;
}

struct texts {
    char silo_id[TEXT_MAX];
    char address[TEXT_MAX];
    char region_id[TEXT_MAX];
    char zone_id[TEXT_MAX];
    char build_id[TEXT_MAX];
    char label[TEXT_MAX];
    char assembly[TEXT_MAX];
    char etag[TEXT_MAX];
};

static void roll_asked(struct given_silo *given, struct texts *texts)
{
    char types[1000] = "";
    size_t len = 0;
    given_silo(given, roll_text(texts->silo_id));
    for (uint64_t i = 0, count = roll(3) * roll(25); i < count; i++) {
        len += (size_t)snprintf(types + len, sizeof types - len, "%sActor%02u=v%u.0", i == 0 ? "" : " ", (unsigned)i,
                                (unsigned)roll(200));
    }
    given_types(given, types);
    for (size_t i = 0; i < given->versions.count; i++) {
        given->versions.info[i].assembly_name = roll(2) == 0 ? texts->assembly : text("");
    }
    (void)roll_text(texts->assembly);
    if (roll(2) == 0) {
        given_label(given, "team", roll_text(texts->label));
    }
    given->silo.address = roll_text(texts->address);
    given->silo.port = (uint32_t)roll_number();
    given->silo.region_id = roll_text(texts->region_id);
    given->silo.zone_id = roll_text(texts->zone_id);
    given->silo.build_id = roll_text(texts->build_id);
    given->silo.deploy_epoch = roll_number();
}

static struct silo_image roll_image(const struct given_silo *given, struct texts *texts)
{
    const struct incarnation incarnation = {
        .instance_id = qvt_slice_make(given->instance, roll(2) * sizeof given->instance),
        .number = roll_number(),
        .registered_at_us = (int64_t)roll(INT64_C(4000000000000000)),
        .status = (enum placement_status)(PLACEMENT_JOINING + roll(PLACEMENT_DEAD)),
        .scheduling = (enum placement_scheduling)roll(PLACEMENT_DRAINING + 1),
        .mark = (enum placement_scheduling)roll(PLACEMENT_DRAINING + 1),
        .suspect = roll(2) == 0,
        .unhealthy = roll(2) == 0,
    };
    return (struct silo_image){
        .asked = &given->silo,
        .incarnation = incarnation,
        .lease_ttl_ms = (uint32_t)roll_number(),
        .was_ready = roll(2) == 0,
        .mod_revision = roll_number(),
        .etag = roll_text(texts->etag),
    };
}

static void the_view_of_an_encoding_is_what_reading_it_gives(void)
{
    static struct given_silo given;
    static struct texts texts;
    struct buf bytes = BUF_INIT;
    dice_state = suite_seed();
    for (int i = 0; i < SILOS; i++) {
        struct registry_silo view;
        struct image *image;
        roll_asked(&given, &texts);
        struct silo_image silo = roll_image(&given, &texts);
        const struct image_origin origin = {.revision = silo.mod_revision, .time_us = (int64_t)roll(1000000)};
        CU_ASSERT_EQUAL_FATAL(map_collect_labels(&silo.labels, &given.silo), QVT_OK);
        CU_ASSERT_EQUAL_FATAL(map_collect_versions(&silo.versions, &given.silo), QVT_OK);
        buf_clear(&bytes);
        CU_ASSERT_EQUAL_FATAL(silo_image_encode(&silo, &bytes, &view), QVT_OK);
        CU_ASSERT_EQUAL_FATAL(
            image_new(&image, RECORD_SILO, 3, qvt_slice_text(given.silo.silo_id), buf_slice(&bytes), origin), QVT_OK);
        silo_view_settle(&view, image, bytes.data);
        expect_as_parsed(&view);
        CU_ASSERT_EQUAL(view.type_count, given.versions.count);
        EXPECT_SLICE(view.address, given.silo.address);
        image_unref(image);
        map_deinit(&silo.labels);
        map_deinit(&silo.versions);
    }
    buf_deinit(&bytes);
}

/* ---- what the registry does with the record ---- */

static void make_unreadable(const struct image *record)
{
    const union {
        const uint8_t *read;
        uint8_t *write;
    } value = {image_value(record).data};
    memset(value.write, 0xff, image_value(record).len);
}

/* Registers the silo with Order=VERSION and this fingerprint. Between the proposal and the apply, nobody can read the record. */
static qvt_status register_unreadable(struct scene *scene, struct batch *batch, const char *silo_id, const char *types,
                                      uint64_t fingerprint)
{
    struct given_silo given;
    given_silo(&given, silo_id);
    given_types(&given, types);
    given.versions.info[0]._contract_fingerprint_case =
        QUARK__VERSION__V1__ASSEMBLY_VERSION_INFO___CONTRACT_FINGERPRINT_CONTRACT_FINGERPRINT;
    given.versions.info[0].contract_fingerprint = fingerprint;
    const struct command command = command_register(&given);
    proposal_deinit(&scene->last);
    qvt_status status = batch_propose(batch, &command, scene->now_us, &scene->entropy, &scene->last, &scene->error);
    if (status == QVT_OK) {
        make_unreadable(scene->last.image);
    }
    memset(&given, 0xff, sizeof given); /* the batch does not borrow from the request */
    return status;
}

static void apply_all(struct scene *scene, struct batch *batch)
{
    size_t count;
    struct change *const *changes = batch_changes(batch, &count);
    for (size_t i = 0; i < count; i++) {
        CU_ASSERT_EQUAL_FATAL(registry_apply(scene->registry, changes[i], scene->now_us), QVT_OK);
    }
    batch_free(batch);
}

static void a_record_that_was_just_encoded_is_never_read(void)
{
    struct scene scene;
    struct batch *batch;
    Quark__Version__V1__SetPolicyRequest set;
    Quark__Version__V1__Policy policy;
    quark__version__v1__set_policy_request__init(&set);
    quark__version__v1__policy__init(&policy);
    set.policy = &policy;
    policy.other_contents = QUARK__VERSION__V1__OTHER_CONTENTS__OTHER_CONTENTS_REFUSE;
    const struct command command = {.kind = COMMAND_SET_POLICY, .set_policy = &set};
    scene_init(&scene);
    CU_ASSERT_EQUAL(scene_run(&scene, &command), QVT_OK);

    CU_ASSERT_EQUAL_FATAL(batch_new(&batch, scene.registry), QVT_OK);
    CU_ASSERT_EQUAL(register_unreadable(&scene, batch, "a", "Order=v1.0 Cart=1", 7), QVT_OK);
    CU_ASSERT_EQUAL(register_unreadable(&scene, batch, "b", "Order=v1.0 Cart=1", 7), QVT_OK);
    CU_ASSERT_EQUAL(register_unreadable(&scene, batch, "c", "Order=1.0", 8), QVT_FAILED_PRECONDITION);
    apply_all(&scene, batch);
    EXPECT_TEXT(scene_find(&scene, "Order", "1.0"), "a b");
    EXPECT_TEXT(scene_find(&scene, "Cart", "1"), "a b");

    CU_ASSERT_EQUAL_FATAL(batch_new(&batch, scene.registry), QVT_OK);
    CU_ASSERT_EQUAL(register_unreadable(&scene, batch, "a", "Order=2.0", 8), QVT_OK);
    CU_ASSERT_EQUAL_FATAL(scene.last.change->previous_type_count, 2);
    EXPECT_SLICE(scene.last.change->previous_types[0], "Cart");
    apply_all(&scene, batch);
    EXPECT_TEXT(scene_find(&scene, "Order", "2.0"), "a");
    EXPECT_TEXT(scene_find(&scene, "Cart", "1"), "b");
    scene_deinit(&scene);
}

SUITE_MAIN("server/registry/silo_view", SUITE_CASE(the_view_of_an_encoding_is_what_reading_it_gives),
           SUITE_CASE(a_record_that_was_just_encoded_is_never_read))
