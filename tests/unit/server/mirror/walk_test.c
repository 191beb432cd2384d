/* A seeded random walk over commands, batches and walks: what must hold after every step, whatever happened. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "server/record/silo_view.h"
#include "tests/support/suite.h"
#include "tests/unit/server/propose/scene.h"

enum { STEPS = 4000, IDS = 12, WATCHERS = 3, KEYS = 2 * IDS + 4 };

/* A watcher that walks, then follows live changes, and keeps what it was told. */
struct watcher {
    struct mirror_walk *walk; /* NULL: live */
    struct position at;
    uint64_t known[KEYS]; /* the revision of each record it knows; 0: none */
};

struct model {
    struct scene scene;
    struct entropy dice;
    uint64_t dice_state;
    uint64_t last_incarnation;
    enum proto_silo_status status[IDS];
    uint64_t incarnation[IDS];
    uint64_t revision;
    struct watcher watchers[WATCHERS];
};

static uint64_t roll(struct model *model, uint64_t sides)
{
    return entropy_u64(&model->dice) % sides;
}

static const char *id_of(uint64_t i)
{
    static const char *const ids[IDS] = {"a", "b", "c:1", "d/e", "f g", "h", "i", "j", "k", "l", "m", "n"};
    return ids[i];
}

static const char *types_of(uint64_t i)
{
    static const char *const types[] = {"",         "A=1.0.0", "A=1.0.0 B=2.0.0", "A=1.1.0 B=2.0.0", "B=2.0.0 C=3",
                                        "D=1.2.3.4"};
    return types[i];
}

static size_t key_index(uint32_t kind, qvt_slice key)
{
    for (size_t i = 0; (kind == RECORD_KIND_SILO || kind == RECORD_KIND_DRAIN) && i < IDS; i++) {
        if (qvt_slice_equal(key, qvt_slice_text(id_of(i)))) {
            return kind == RECORD_KIND_SILO ? i : IDS + 4 + i;
        }
    }
    if (kind == RECORD_KIND_POLICY) {
        return key.len == 0 ? IDS : IDS + 1;
    }
    return key.len > 0 && key.data[0] == 'e' ? IDS + 2 : IDS + 3;
}

static void set_policy(struct model *model)
{
    set_policy_request request;
    policy_message policy;
    quark__version__v1__set_policy_request__init(&request);
    quark__version__v1__policy__init(&policy);
    request.actor_type = text(roll(model, 2) == 0 ? "" : "A");
    request.policy = &policy;
    policy.mode = (Quark__Version__V1__CompatibilityMode)roll(model, 6);
    struct command command = {.kind = COMMAND_SET_POLICY, .set_policy = &request};
    (void)scene_run(&model->scene, &command);
}

static void delete_policy(struct model *model)
{
    delete_policy_request request;
    quark__version__v1__delete_policy_request__init(&request);
    request.actor_type = text(roll(model, 2) == 0 ? "" : "A");
    struct command command = {.kind = COMMAND_DELETE_POLICY, .delete_policy = &request};
    (void)scene_run(&model->scene, &command);
}

static void set_conditions(struct model *model)
{
    static const enum command_kind kinds[] = {COMMAND_EXPIRE,       COMMAND_SET_SUSPECT,   COMMAND_SET_HEALTH,
                                              COMMAND_PAUSE_EXPIRY, COMMAND_RESUME_EXPIRY, COMMAND_PURGE};
    struct silo_condition conditions[IDS];
    size_t count = 0;
    for (uint64_t i = roll(model, IDS); i < IDS; i += 1 + roll(model, 3)) {
        bool current = roll(model, 4) > 0;
        conditions[count++] =
            (struct silo_condition){qvt_slice_text(id_of(i)), current ? model->incarnation[i] : 1, roll(model, 2) == 0};
    }
    struct command command = {.kind = kinds[roll(model, 6)], .conditions = {conditions, count}};
    EXPECT_EQUAL(scene_run(&model->scene, &command), QVT_OK);
}

static void act(struct model *model)
{
    const char *id = id_of(roll(model, IDS));
    model->scene.now_us += (int64_t)roll(model, 3000000);
    switch (roll(model, 8)) {
    case 0:
    case 1:
    case 2: (void)scene_register(&model->scene, id, (uint8_t)roll(model, 3), types_of(roll(model, 6))); break;
    case 3: (void)scene_update(&model->scene, id, "status", (int)roll(model, 6)); break;
    case 4: (void)scene_update(&model->scene, id, "scheduling", (int)roll(model, 6)); break;
    case 5: (void)scene_versions(&model->scene, id, types_of(roll(model, 6))); break;
    case 6: roll(model, 3) == 0 ? delete_policy(model) : set_policy(model); break;
    default: set_conditions(model); break;
    }
}

static void check_log(struct model *model)
{
    const struct position *head = mirror_head(model->scene.mirror);
    const struct change *change = model->scene.last.change;
    EXPECT_EQUAL(head->revision, model->revision + (change != NULL ? 1 : 0));
    model->revision = head->revision;
    for (size_t i = 0; change != NULL && i < change->put_count; i++) {
        EXPECT_EQUAL(image_origin(change->puts[i]).revision, head->revision);
    }
}

/* Only forward within an incarnation; a new incarnation is higher than any before. */
static void check_silos(struct model *model)
{
    uint32_t by_status[SILO_STATUS_DEAD + 1] = {0};
    uint64_t highest = model->last_incarnation;
    for (size_t i = 0; i < IDS; i++) {
        const struct silo_view *silo = scene_silo(&model->scene, id_of(i));
        if (silo == NULL) {
            continue;
        }
        if (silo->incarnation == model->incarnation[i]) {
            EXPECT_COMPARE(silo->status, >=, model->status[i]);
        } else {
            EXPECT_COMPARE(silo->incarnation, >, model->last_incarnation);
            highest = silo->incarnation > highest ? silo->incarnation : highest;
        }
        model->incarnation[i] = silo->incarnation;
        model->status[i] = silo->status;
        by_status[silo->status]++;
    }
    model->last_incarnation = highest;
    const struct mirror_counts *counts = mirror_counts(model->scene.mirror);
    EXPECT_EQUAL(memcmp(by_status, counts->silos_by_status, sizeof by_status), 0);
}

/* The index says of each type exactly which silos have it, and at which version. */
static void check_index(struct model *model)
{
    static const char *const types[] = {"A", "B", "C", "D"};
    uint32_t known = 0;
    for (size_t t = 0; t < 4; t++) {
        qvt_slice type = qvt_slice_text(types[t]);
        struct placement_candidate candidates[IDS];
        struct mirror_host hosts[IDS];
        uint32_t expected = 0;
        for (size_t i = 0; i < IDS; i++) {
            const struct silo_view *silo = scene_silo(&model->scene, id_of(i));
            qvt_slice info;
            expected += silo != NULL && mirror_silo_version(silo, type, &info) ? 1u : 0u;
        }
        EXPECT_EQUAL_FATAL(mirror_candidate_count(model->scene.mirror, type), expected);
        mirror_candidates(model->scene.mirror, type, candidates, hosts);
        for (uint32_t i = 0; i < expected; i++) {
            CU_ASSERT_PTR_EQUAL(hosts[i].silo, mirror_silo(model->scene.mirror, candidates[i].silo_id));
            CU_ASSERT_PTR_EQUAL(candidates[i].version, mirror_silo_semver(model->scene.mirror, hosts[i].silo, type));
        }
        known += expected > 0 ? 1u : 0u;
    }
    EXPECT_EQUAL(mirror_counts(model->scene.mirror)->actor_types, known);
}

static void check_order(struct model *model)
{
    const struct silo_view *silo = mirror_silo_after(model->scene.mirror, qvt_slice_make(NULL, 0));
    qvt_slice before = {NULL, 0};
    uint32_t count = 0;
    for (; silo != NULL; silo = mirror_silo_next(silo)) {
        EXPECT_COMPARE(qvt_slice_compare(before, silo->id), <, 0);
        CU_ASSERT_PTR_EQUAL(mirror_silo_after(model->scene.mirror, before), silo);
        before = silo->id;
        count++;
    }
    EXPECT_EQUAL(count, mirror_counts(model->scene.mirror)->silos);
}

static void restart_watcher(struct model *model, struct watcher *watcher)
{
    mirror_walk_end(watcher->walk);
    memset(watcher->known, 0, sizeof watcher->known);
    EXPECT_EQUAL_FATAL(mirror_walk_begin(model->scene.mirror, &watcher->walk), QVT_OK);
}

static void hear(struct watcher *watcher, const struct image *image)
{
    uint64_t *known = &watcher->known[key_index(image_kind(image), image_key(image))];
    EXPECT_COMPARE(image_origin(image).revision, >=, *known);
    *known = image_origin(image).revision;
}

static void step_walk(struct model *model, struct watcher *watcher)
{
    struct mirror_step step;
    if (!mirror_walk_next(watcher->walk, &step)) {
        watcher->at = *mirror_head(model->scene.mirror);
        mirror_walk_end(watcher->walk);
        watcher->walk = NULL;
    } else if (step.image != NULL) {
        hear(watcher, step.image);
    } else {
        watcher->known[key_index(step.removed_kind, step.removed_key)] = 0;
    }
}

static void step_live(struct model *model, struct watcher *watcher)
{
    const struct change *change = mirror_change(model->scene.mirror, watcher->at.revision + 1);
    CU_ASSERT_PTR_NOT_NULL_FATAL(change);
    EXPECT_EQUAL(change->previous_token, watcher->at.token);
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) != RECORD_KIND_AUDIT) { /* walks do not pass audit entries */
            hear(watcher, change->puts[i]);
        }
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        watcher->known[key_index(change->deletes[i].kind, change->deletes[i].key)] = 0;
    }
    watcher->at = change->position;
}

static void watch(struct model *model, struct watcher *watcher, uint64_t steps)
{
    for (uint64_t i = 0; i < steps; i++) {
        if (watcher->walk != NULL) {
            step_walk(model, watcher);
        } else if (watcher->at.revision < model->revision) {
            if (mirror_resume(model->scene.mirror, &watcher->at) == RESUME_LIVE) {
                step_live(model, watcher);
            } else {
                restart_watcher(model, watcher);
            }
        }
    }
}

/* One that has caught up knows every record, at its present revision, and no other. */
static void check_watcher(struct model *model, struct watcher *watcher)
{
    struct mirror_walk *all;
    struct mirror_step step;
    uint64_t present[KEYS] = {0};
    watch(model, watcher, 100000);
    CU_ASSERT_PTR_NULL(watcher->walk);
    EXPECT_EQUAL_FATAL(mirror_walk_begin(model->scene.mirror, &all), QVT_OK);
    while (mirror_walk_next(all, &step)) {
        if (step.image != NULL) {
            present[key_index(image_kind(step.image), image_key(step.image))] = image_origin(step.image).revision;
        }
    }
    mirror_walk_end(all);
    EXPECT_EQUAL(memcmp(present, watcher->known, sizeof present), 0);
}

static void random_commands_keep_the_mirror_consistent(void)
{
    static struct model model;
    struct cluster_limits limits = CLUSTER_LIMITS_DEFAULT;
    limits.history_changes = 50;
    limits.dead_silos = 2;

    memset(&model, 0, sizeof model);
    scene_init(&model.scene);
    mirror_free(model.scene.mirror);
    EXPECT_EQUAL_FATAL(mirror_new(&model.scene.mirror, &limits), QVT_OK);
    model.dice_state = suite_seed();
    model.dice = entropy_seeded(&model.dice_state);
    for (size_t i = 0; i < WATCHERS; i++) {
        restart_watcher(&model, &model.watchers[i]);
    }

    for (int step = 0; step < STEPS; step++) {
        act(&model);
        check_log(&model);
        check_silos(&model);
        check_index(&model);
        check_order(&model);

        struct watcher *watcher = &model.watchers[roll(&model, WATCHERS)];
        watch(&model, watcher, roll(&model, 8));
        if (roll(&model, 50) == 0) {
            check_watcher(&model, watcher);
        }
        if (roll(&model, 100) == 0) {
            restart_watcher(&model, watcher);
        }
    }

    for (size_t i = 0; i < WATCHERS; i++) {
        mirror_walk_end(model.watchers[i].walk);
    }
    scene_deinit(&model.scene);
}

/* Records and history of one mirror, loaded into another in any order, make the same mirror. */
static void a_loaded_mirror_equals_its_original(void)
{
    static struct model model;
    struct mirror *loaded;
    struct mirror_walk *walk;
    struct mirror_step step;

    memset(&model, 0, sizeof model);
    scene_init(&model.scene);
    model.dice_state = suite_seed();
    model.dice = entropy_seeded(&model.dice_state);
    for (int i = 0; i < 500; i++) {
        act(&model);
    }

    EXPECT_EQUAL_FATAL(mirror_new(&loaded, &model.scene.limits), QVT_OK);
    EXPECT_EQUAL_FATAL(mirror_walk_begin(model.scene.mirror, &walk), QVT_OK);
    struct image *images[KEYS];
    size_t count = 0;
    while (mirror_walk_next(walk, &step)) {
        images[count++] = step.image;
    }
    mirror_walk_end(walk);

    for (size_t i = count; i-- > 0;) {
        EXPECT_EQUAL(mirror_load_record(loaded, images[i]), QVT_OK);
    }
    uint64_t first = mirror_history_first(model.scene.mirror);
    for (uint64_t r = first; r <= mirror_head(model.scene.mirror)->revision; r++) {
        EXPECT_EQUAL(mirror_load_change(loaded, mirror_change(model.scene.mirror, r)), QVT_OK);
    }
    EXPECT_EQUAL(mirror_load_end(loaded, mirror_head(model.scene.mirror)), QVT_OK);

    EXPECT_EQUAL(memcmp(mirror_counts(loaded), mirror_counts(model.scene.mirror), sizeof(struct mirror_counts)), 0);
    EXPECT_EQUAL(mirror_history_first(loaded), first);
    EXPECT_EQUAL_FATAL(mirror_walk_begin(loaded, &walk), QVT_OK);
    uint64_t before = 0;
    for (size_t i = 0; mirror_walk_next(walk, &step); i++) {
        EXPECT_COMPARE(image_origin(step.image).revision, >=, before);
        before = image_origin(step.image).revision;
        EXPECT_COMPARE(i, <, count);
    }
    mirror_walk_end(walk);

    /* The loaded mirror goes on with higher incarnations. */
    struct mirror *original = model.scene.mirror;
    model.scene.mirror = loaded;
    (void)scene_register(&model.scene, "fresh", 1, "");
    EXPECT_COMPARE(scene_silo(&model.scene, "fresh")->incarnation, >, model.last_incarnation);
    mirror_free(original);
    scene_deinit(&model.scene);
}

/* A silo has this actor type. */
static void put_type(struct buf *value, const char *actor_type)
{
    size_t entry = 0;
    size_t version = 0;
    EXPECT_EQUAL(wire_open(value, SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS, &entry), QVT_OK);
    EXPECT_EQUAL(wire_put_text(value, MAP_ENTRY_FIELD_KEY, qvt_slice_text(actor_type)), QVT_OK);
    EXPECT_EQUAL(wire_open(value, MAP_ENTRY_FIELD_VALUE, &version), QVT_OK);
    EXPECT_EQUAL(wire_put_text(value, ASSEMBLY_VERSION_INFO_FIELD_VERSION, qvt_slice_text("1.0.0")), QVT_OK);
    EXPECT_EQUAL(wire_close(value, version), QVT_OK);
    EXPECT_EQUAL(wire_close(value, entry), QVT_OK);
}

static void load_dead_as(struct mirror *mirror, const char *id, int number, int64_t dead_since_us)
{
    struct buf value = BUF_INIT;
    struct image *image = NULL;
    EXPECT_EQUAL(wire_put_text(&value, SILO_INFO_FIELD_SILO_ID, qvt_slice_text(id)), QVT_OK);
    EXPECT_EQUAL(wire_put_uint(&value, SILO_INFO_FIELD_INCARNATION, (uint64_t)number + 1), QVT_OK);
    EXPECT_EQUAL(wire_put_uint(&value, SILO_INFO_FIELD_STATUS, SILO_STATUS_DEAD), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&value, SILO_INFO_FIELD_REGION_ID, qvt_slice_text("\"eu\"")), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&value, SILO_INFO_FIELD_ZONE_ID, qvt_slice_text("eu-1 ")), QVT_OK);
    put_type(&value, "\"A\"");
    EXPECT_EQUAL(wire_put_time_us(&value, SILO_INFO_FIELD_DEAD_SINCE, dead_since_us), QVT_OK);
    struct image_origin origin = {(uint64_t)number + 1, dead_since_us};
    EXPECT_EQUAL_FATAL(
        image_new(&image, RECORD_KIND_SILO, RECORD_FIELD_SILO, qvt_slice_text(id), buf_slice(&value), origin), QVT_OK);
    EXPECT_EQUAL(mirror_load_record(mirror, image), QVT_OK);
    image_unref(image);
    buf_deinit(&value);
}

static void load_dead(struct mirror *mirror, int number, int64_t dead_since_us)
{
    char id[16];
    snprintf(id, sizeof id, "s%d", number);
    load_dead_as(mirror, id, number, dead_since_us);
}

static qvt_status register_named(struct scene *scene, const char *silo_id, const char *region_id, const char *zone_id)
{
    struct given_silo given;
    given_silo(&given, silo_id);
    given.silo.address = text("a");
    given.silo.region_id = text(region_id);
    given.silo.zone_id = text(zone_id);
    given_types(&given, "\"A\"=1.0.0");
    struct command command = command_register(&given);
    return scene_run(scene, &command);
}

static void names_that_an_earlier_version_accepted_stay_valid(void)
{
    struct scene scene;
    const struct position head = {.store_id = "0123456789abcdef0123456789abcdef", .revision = 1, .token = 1};
    scene_init(&scene);
    load_dead_as(scene.mirror, "\"old\"", 0, scene.now_us);
    EXPECT_EQUAL(mirror_load_end(scene.mirror, &head), QVT_OK);

    EXPECT_EQUAL(register_named(&scene, "\"old\"", "\"us\"", ""), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(scene.error.field, "silo.region_id");
    EXPECT_EQUAL(register_named(&scene, "\"old\"", "\"eu\"", "eu-2 "), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(scene.error.field, "silo.zone_id");

    EXPECT_EQUAL(register_named(&scene, "\"old\"", "\"eu\"", "eu-1 "), QVT_OK);
    EXPECT_EQUAL(register_named(&scene, "\"old\"", "\"eu\"", "eu-1 "), QVT_OK);

    EXPECT_EQUAL(scene_versions(&scene, "\"old\"", "\"A\"=1.0.0"), QVT_OK);
    EXPECT_EQUAL(scene_versions(&scene, "\"old\"", "\"B\"=1.0.0"), QVT_INVALID_ARGUMENT);

    EXPECT_EQUAL(scene_register(&scene, "new", 0, "\"A\"=1.0.0"), QVT_OK);
    EXPECT_EQUAL(scene_register(&scene, "new", 0, "\"B\"=1.0.0"), QVT_INVALID_ARGUMENT);

    EXPECT_EQUAL(register_named(&scene, "\"new\"", "", ""), QVT_INVALID_ARGUMENT);
    EXPECT_EQUAL(register_named(&scene, "newer", "\"eu\"", ""), QVT_INVALID_ARGUMENT);
    scene_deinit(&scene);
}

/* Such a record may have been stored by 0.10.0. */
static void load_living_at(struct scene *scene, const char *address, const char *zone_id)
{
    const struct position head = {.store_id = "0123456789abcdef0123456789abcdef", .revision = 1, .token = 1};
    struct buf value = BUF_INIT;
    EXPECT_EQUAL(wire_put_text(&value, SILO_INFO_FIELD_SILO_ID, qvt_slice_text("old")), QVT_OK);
    EXPECT_EQUAL(wire_put_uint(&value, SILO_INFO_FIELD_INCARNATION, 1), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&value, SILO_INFO_FIELD_ADDRESS, qvt_slice_text(address)), QVT_OK);
    EXPECT_EQUAL(wire_put_uint(&value, SILO_INFO_FIELD_STATUS, SILO_STATUS_ACTIVE), QVT_OK);
    EXPECT_EQUAL(wire_put_uint(&value, SILO_INFO_FIELD_SCHEDULING, SCHEDULING_SCHEDULABLE), QVT_OK);
    EXPECT_EQUAL(wire_put_text(&value, SILO_INFO_FIELD_ZONE_ID, qvt_slice_text(zone_id)), QVT_OK);

    struct image *image = NULL;
    const struct image_origin origin = {1, scene->now_us};
    EXPECT_EQUAL_FATAL(
        image_new(&image, RECORD_KIND_SILO, RECORD_FIELD_SILO, qvt_slice_text("old"), buf_slice(&value), origin),
        QVT_OK);
    EXPECT_EQUAL(mirror_load_record(scene->mirror, image), QVT_OK);
    EXPECT_EQUAL(mirror_load_end(scene->mirror, &head), QVT_OK);
    image_unref(image);
    buf_deinit(&value);
}

static void a_stored_silo_with_a_padded_address_and_a_long_zone_can_go_on_and_leave(void)
{
    char zone_id[1000] = "";
    memset(zone_id, 'z', sizeof zone_id - 1);
    struct scene scene;
    scene_init(&scene);
    load_living_at(&scene, "10.0.0.005", zone_id);

    struct given_silo given;
    given_silo(&given, "old");
    given.silo.address = text("10.0.0.005");
    given.silo.zone_id = zone_id;
    struct command command = command_register(&given);
    EXPECT_EQUAL(scene_run(&scene, &command), QVT_OK);

    given.silo.zone_id = zone_id + 1;
    EXPECT_EQUAL(scene_run(&scene, &command), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(scene.error.field, "silo.zone_id");

    EXPECT_EQUAL(scene_update(&scene, "old", "scheduling", SCHEDULING_DRAINING), QVT_OK);
    EXPECT_EQUAL(scene_unregister(&scene, "old"), QVT_OK);

    given.silo.zone_id = zone_id;
    EXPECT_EQUAL(scene_run(&scene, &command), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(scene.error.field, "silo.address");
    scene_deinit(&scene);
}

static void a_silo_that_registers_again_keeps_its_names_without_a_record(void)
{
    struct scene scene;
    struct given_silo given;
    scene_init(&scene);
    given_silo(&given, "\"a\"");
    given.silo.address = text("a");
    given.silo.region_id = text("\"eu\"");
    given_types(&given, "\"A\"=1.0.0");

    struct command command = command_register(&given);
    EXPECT_EQUAL(scene_run(&scene, &command), QVT_INVALID_ARGUMENT);

    given_held(&given, (uint64_t)scene.now_us, "0123456789abcdef0123456789abcdef");
    EXPECT_EQUAL(scene_run(&scene, &command), QVT_OK);
    scene_deinit(&scene);
}

/* They come in any order. So many that loading would take minutes if each were compared with all others. */
static void of_many_dead_silos_the_first_to_die_is_purged_first(void)
{
    enum { DEAD = 50000, STEP = 7919 };
    struct scene scene;
    const struct position head = {.store_id = "0123456789abcdef0123456789abcdef", .revision = DEAD, .token = 1};
    const struct command purge = {.kind = COMMAND_PURGE};
    scene_init(&scene);
    mirror_free(scene.mirror);
    scene.limits.dead_silos = DEAD - 1;
    EXPECT_EQUAL_FATAL(mirror_new(&scene.mirror, &scene.limits), QVT_OK);

    for (int i = 0; i < DEAD; i++) {
        load_dead(scene.mirror, i, scene.now_us - DEAD + (int64_t)(i + 1) * STEP % DEAD);
    }
    EXPECT_EQUAL(mirror_load_end(scene.mirror, &head), QVT_OK);

    EXPECT_EQUAL(scene_run(&scene, &purge), QVT_OK);
    EXPECT_EQUAL(mirror_counts(scene.mirror)->silos, DEAD - 1);
    CU_ASSERT_PTR_NULL(scene_silo(&scene, "s49999"));
    scene_deinit(&scene);
}

SUITE_MAIN("server/mirror/walk", SUITE_CASE(random_commands_keep_the_mirror_consistent),
           SUITE_CASE(a_loaded_mirror_equals_its_original),
           SUITE_CASE(names_that_an_earlier_version_accepted_stay_valid),
           SUITE_CASE(a_stored_silo_with_a_padded_address_and_a_long_zone_can_go_on_and_leave),
           SUITE_CASE(a_silo_that_registers_again_keeps_its_names_without_a_record),
           SUITE_CASE(of_many_dead_silos_the_first_to_die_is_purged_first))
