/* The limit of load among the silos of a label or a zone. The group's silos have the label gpu, and are in the zone a. */
#include "rules/group_load.h"

#include <stdio.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "rules/routes.h"
#include "tests/support/suite.h"
#include "tests/unit/rules/scene.h"

enum { SLOT_ORDER = 7 };

static const char ORDERS[] = "orders";

static struct scene scene;
static struct placement_build old_build, new_build;
static struct silo_traits inside, outside;
static struct label_filter gpu;

/* The old build has had 24 silos, and the new build has so many slots. Neither has a silo yet. */
static void given_rollout(uint32_t slots)
{
    static uint8_t encoded[64];
    const uint8_t *end = silo_label_encode(encoded, qvt_slice_text("gpu"), qvt_slice_text("a100"));
    inside = (struct silo_traits){.zone_id = qvt_slice_text("a"),
                                  .labels = silo_labels_read(qvt_slice_make(encoded, (size_t)(end - encoded)))};
    outside = (struct silo_traits){.zone_id = qvt_slice_text("b")};
    EXPECT_EQUAL_FATAL(label_filter_read(&gpu, qvt_slice_text("gpu"), NULL), QVT_OK);

    scene.count = 0;
    old_build = (struct placement_build){.service = ORDERS,
                                         .slot_order = SLOT_ORDER,
                                         .first_rank = slots,
                                         .slots = ROLLOUT_SLOTS - slots,
                                         .size = 24,
                                         .standing = STANDING_PROVEN};
    new_build = (struct placement_build){.service = ORDERS,
                                         .slot_order = SLOT_ORDER,
                                         .slots = slots,
                                         .trust = 1,
                                         .standing = STANDING_UNTRIED,
                                         .is_target = true};
}

static void given_silos(const struct placement_build *build, uint32_t in_group, uint32_t others)
{
    static char ids[SCENE_SILO_MAX][16];
    for (uint32_t i = 0; i < in_group + others; i++) {
        char *id = ids[scene.count];
        (void)snprintf(id, sizeof ids[0], "silo-%02u", scene.count);

        struct placement_candidate *silo = scene_add(&scene, id, "1.0.0");
        silo->build = build;
        silo->traits = i < in_group ? &inside : &outside;
    }
}

/* A release at 25 % has replaced seven of the group's eight silos. */
static void given_last_old_silo(void)
{
    given_rollout(256);
    given_silos(&old_build, 1, 16);
    given_silos(&new_build, 7, 0);
}

static struct placement_query with_label(void)
{
    return (struct placement_query){.labels = &gpu};
}

static struct placement_query with_zone(void)
{
    return (struct placement_query){.zone_id = qvt_slice_text("a")};
}

static const struct placement_candidate *find_slot(struct placement_query query, uint32_t slot)
{
    placement_ask_for_slot(&query, slot);
    (void)group_load_answer(&query, scene.silo, scene.count, scene.order, scene.drops, &scene.chosen, &scene.empty);
    EXPECT_COMPARE(scene.chosen, >, 0);
    return &scene.silo[scene.order[0]];
}

static const struct placement_candidate *pick_slot(struct placement_query query, uint32_t slot)
{
    placement_ask_for_slot(&query, slot);
    (void)routes_pick(&query, scene.silo, scene.count, scene.order, scene.drops, &scene.chosen, &scene.empty);
    EXPECT_COMPARE(scene.chosen, >, 0);
    return &scene.silo[scene.order[0]];
}

/* How many slots go first to the build's silos in the group. Routes, picks and finds must agree on each slot. */
static uint32_t count_slots(struct placement_query query, const struct placement_build *build)
{
    struct routes *routes;
    uint32_t count = 0;
    EXPECT_EQUAL_FATAL(routes_new(&routes, &query, scene.silo, scene.count, NULL), QVT_OK);

    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        const struct placement_candidate *first = &scene.silo[routes->silos[routes->slots[slot].silos[0]]];
        CU_ASSERT_PTR_EQUAL(pick_slot(query, slot), first);
        CU_ASSERT_PTR_EQUAL(find_slot(query, slot)->build, first->build);
        count += first->build == build && first->traits == &inside;
    }
    free(routes);
    return count;
}

static void the_last_old_silo_with_a_label_keeps_twice_its_usual_load(void)
{
    given_last_old_silo();
    EXPECT_EQUAL(count_slots(with_label(), &old_build), 2 * ROLLOUT_SLOTS / 8);

    old_build.max_load = new_build.max_load = 3;
    EXPECT_EQUAL(count_slots(with_label(), &old_build), 3 * ROLLOUT_SLOTS / 8);
    old_build.max_load = new_build.max_load = 1e12;
    EXPECT_EQUAL(count_slots(with_label(), &old_build), old_build.slots);
}

static void one_new_silo_with_a_label_does_not_take_the_calls_of_seven(void)
{
    given_rollout(ROLLOUT_SLOTS);
    given_silos(&old_build, 7, 17);
    given_silos(&new_build, 1, 23);
    EXPECT_EQUAL(count_slots(with_label(), &new_build), 2 * ROLLOUT_SLOTS / 8);
}

static void in_a_zone_the_other_slots_lose_the_preference_and_keep_their_build(void)
{
    given_last_old_silo();
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        CU_ASSERT_PTR_EQUAL(pick_slot(with_zone(), slot)->build, pick_slot((struct placement_query){0}, slot)->build);
    }

    /* The silo is also one of the 17 that share the 512 other slots. */
    const uint32_t slots = count_slots(with_zone(), &old_build);
    EXPECT_COMPARE(slots, >=, 2 * ROLLOUT_SLOTS / 8);
    EXPECT_COMPARE(slots, <=, 2 * ROLLOUT_SLOTS / 8 + 2 * 512 / 17);
}

static void a_plain_query_keeps_the_share_of_the_step(void)
{
    given_last_old_silo();
    EXPECT_EQUAL(count_slots((struct placement_query){0}, &new_build), new_build.slots);
}

static void new_silos_beside_the_old_ones_keep_the_share_of_the_step(void)
{
    given_rollout(51);
    given_silos(&old_build, 1, 23);
    given_silos(&new_build, 6, 0);
    EXPECT_EQUAL(count_slots(with_label(), &new_build), 51);
    EXPECT_EQUAL(count_slots(with_zone(), &old_build), ROLLOUT_SLOTS - 51);
}

static void a_build_that_may_not_take_actors_gets_no_further_slot(void)
{
    given_last_old_silo();
    old_build.is_one_way = new_build.is_one_way = true;
    EXPECT_EQUAL(count_slots(with_label(), &new_build), new_build.slots);

    given_last_old_silo();
    old_build.first_rank = new_build.slots = 0;
    old_build.slots = ROLLOUT_SLOTS;
    EXPECT_EQUAL(count_slots(with_label(), &new_build), 0);

    new_build.is_target = false;
    new_build.standing = STANDING_REJECTED;
    EXPECT_EQUAL(count_slots(with_label(), &new_build), 0);
    EXPECT_EQUAL(count_slots(with_zone(), &new_build), 0);
}

static void silos_that_take_no_calls_do_not_count(void)
{
    given_last_old_silo();
    scene.silo[17].suspect = true;
    scene.silo[18].scheduling = SCHEDULING_CORDONED;
    scene.silo[19].status = SILO_STATUS_JOINING;
    EXPECT_EQUAL(count_slots(with_label(), &old_build), 2 * ROLLOUT_SLOTS / 5);
}

static void no_later_step_moves_a_slot_back_to_the_old_build(void)
{
    bool has_moved[ROLLOUT_SLOTS] = {false};
    for (uint32_t replaced = 1; replaced < 8; replaced++) {
        given_rollout(replaced * 40);
        given_silos(&old_build, 8 - replaced, 16);
        given_silos(&new_build, replaced, 0);

        for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
            const bool is_new = find_slot(with_label(), slot)->build == &new_build;
            CU_ASSERT(is_new || !has_moved[slot]);
            has_moved[slot] = is_new;
        }
    }
}

SUITE_MAIN("rules/group_load", SUITE_CASE(the_last_old_silo_with_a_label_keeps_twice_its_usual_load),
           SUITE_CASE(one_new_silo_with_a_label_does_not_take_the_calls_of_seven),
           SUITE_CASE(in_a_zone_the_other_slots_lose_the_preference_and_keep_their_build),
           SUITE_CASE(a_plain_query_keeps_the_share_of_the_step),
           SUITE_CASE(new_silos_beside_the_old_ones_keep_the_share_of_the_step),
           SUITE_CASE(a_build_that_may_not_take_actors_gets_no_further_slot),
           SUITE_CASE(silos_that_take_no_calls_do_not_count),
           SUITE_CASE(no_later_step_moves_a_slot_back_to_the_old_build))
