/* Whether a batch may put the records that trackers of commit d63d2b7 do not know. */
#include <string.h>

#include <CUnit/CUnit.h>

#include "server/propose/draft.h"
#include "tests/support/suite.h"
#include "tests/unit/server/propose/scene.h"

static void a_batch_that_lacks_upgrades_names_the_command_that_allows_them(void)
{
    struct scene scene;
    struct batch *batch;
    struct draft draft;
    scene_init(&scene);
    EXPECT_EQUAL_FATAL(batch_new(&batch, scene.mirror), QVT_OK);
    draft_init(&draft, batch, scene.now_us, &scene.entropy, &scene.error);
    qvt_error_clear(&scene.error);

    EXPECT_EQUAL(draft_put(&draft, RECORD_KIND_DRAIN, RECORD_FIELD_DRAIN, qvt_slice_text("a"), NULL), QVT_OK);

    batch_limit_format(batch, RECORD_FORMAT_SILOS);
    EXPECT_EQUAL(draft_put(&draft, RECORD_KIND_DRAIN, RECORD_FIELD_DRAIN, qvt_slice_text("b"), NULL),
                 QVT_FAILED_PRECONDITION);
    EXPECT_TEXT(scene.error.reason, "STORE_FORMAT");
    CU_ASSERT_PTR_NOT_NULL(strstr(scene.error.message, "qvtctl store upgrade --yes"));

    EXPECT_EQUAL(draft_put(&draft, RECORD_KIND_POLICY, RECORD_FIELD_POLICY, qvt_slice_text("c"), NULL), QVT_OK);
    EXPECT_EQUAL(draft.change.put_count, 2);

    draft_deinit(&draft);
    batch_free(batch);
    scene_deinit(&scene);
}

/* Puts a lost drain and a lost policy back, and returns how many records that puts. */
static size_t restore(bool lacks_upgrades)
{
    struct scene scene;
    struct batch *batch;
    struct proposal proposal;
    struct decisions lost = {.rollout_count = 0};
    bool is_whole = false;
    const struct command command = {.kind = COMMAND_PUT_BACK, .put_back = {&lost, &is_whole}};
    scene_init(&scene);
    for (uint32_t kind = RECORD_KIND_POLICY; kind <= RECORD_KIND_DRAIN;
         kind += RECORD_KIND_DRAIN - RECORD_KIND_POLICY) {
        struct image *image;
        EXPECT_EQUAL_FATAL(image_new(&image, kind, kind + 2, qvt_slice_text("a"), qvt_slice_make(NULL, 0),
                                     (struct image_origin){1, 1}),
                           QVT_OK);
        EXPECT_EQUAL_FATAL(images_put(&lost.records, image), QVT_OK);
        image_unref(image);
    }
    EXPECT_EQUAL_FATAL(batch_new(&batch, scene.mirror), QVT_OK);
    if (lacks_upgrades) {
        batch_limit_format(batch, RECORD_FORMAT_SILOS);
    }
    EXPECT_EQUAL_FATAL(batch_propose(batch, &command, scene.now_us, &scene.entropy, &proposal, &scene.error), QVT_OK);
    size_t count = proposal.change->put_count;
    proposal_deinit(&proposal);
    batch_free(batch);
    decisions_deinit(&lost);
    scene_deinit(&scene);
    return count;
}

static void an_emptied_store_gets_back_only_records_that_its_format_allows(void)
{
    EXPECT_EQUAL(restore(false), 2);
    EXPECT_EQUAL(restore(true), 1);
}

SUITE_MAIN("server/propose/upgrade_records", SUITE_CASE(a_batch_that_lacks_upgrades_names_the_command_that_allows_them),
           SUITE_CASE(an_emptied_store_gets_back_only_records_that_its_format_allows))
