#include "rules/placement.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"
#include "tests/unit/rules/scene.h"

/* One silo for each version, named by it. */
static void versions_scene(struct scene *scene)
{
    static const char *const versions[] = {"0.9.0", "1.0.0", "1.2.0", "1.2.3", "1.2.4", "1.3.0", "2.0.0"};
    *scene = (struct scene){.count = 0};
    FOR_EACH_ROW(i, versions) {
        suite_label_row(versions[i]);
        (void)scene_add(scene, versions[i], versions[i]);
    }
}

static void strict_matches_equal_versions_only(void)
{
    struct scene scene;
    versions_scene(&scene);
    EXPECT_TEXT(scene_find(&scene, "1.2.3", COMPATIBILITY_MODE_STRICT), "1.2.3");
    EXPECT_TEXT(scene_find(&scene, "1.2.3.0+build", COMPATIBILITY_MODE_STRICT), "1.2.3");
    EXPECT_TEXT(scene_find(&scene, "1.2.5", COMPATIBILITY_MODE_STRICT), "");
    EXPECT_EQUAL(scene.drops[3], DROP_REASON_VERSION);
}

static void strict_is_the_default_for_a_version(void)
{
    struct scene scene;
    versions_scene(&scene);
    EXPECT_TEXT(scene_find(&scene, "1.2.3", COMPATIBILITY_MODE_UNSPECIFIED), "1.2.3");
}

static void patch_matches_the_same_major_and_minor(void)
{
    struct scene scene;
    versions_scene(&scene);
    EXPECT_TEXT(scene_find(&scene, "1.2.3", COMPATIBILITY_MODE_PATCH), "1.2.3 1.2.4 1.2.0");
}

static void minor_matches_the_same_major(void)
{
    struct scene scene;
    versions_scene(&scene);
    EXPECT_TEXT(scene_find(&scene, "1.2.3", COMPATIBILITY_MODE_MINOR), "1.2.3 1.2.4 1.3.0 1.2.0 1.0.0");
}

static void major_matches_every_version(void)
{
    struct scene scene;
    versions_scene(&scene);
    EXPECT_TEXT(scene_find(&scene, "1.2.3", COMPATIBILITY_MODE_MAJOR), "1.2.3 1.2.4 1.3.0 2.0.0 1.2.0 1.0.0 0.9.0");
}

static void backward_matches_the_same_major_from_the_version_up(void)
{
    struct scene scene;
    versions_scene(&scene);
    EXPECT_TEXT(scene_find(&scene, "1.2.3", COMPATIBILITY_MODE_BACKWARD), "1.2.3 1.2.4 1.3.0");
    EXPECT_TEXT(scene_find(&scene, "0.1.0", COMPATIBILITY_MODE_BACKWARD), "0.9.0");
}

static void zero_major_is_special_in_the_caret_only(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "a", "0.1.0");
    (void)scene_add(&scene, "b", "0.2.0");
    EXPECT_TEXT(scene_find(&scene, "0.1.0", COMPATIBILITY_MODE_MINOR), "a b");
    EXPECT_TEXT(scene_find(&scene, "0.1.0", COMPATIBILITY_MODE_BACKWARD), "a b");
    EXPECT_TEXT(scene_find_range(&scene, "^0.1.0"), "a");
}

static void range_matches_the_versions_that_it_contains(void)
{
    struct scene scene;
    versions_scene(&scene);
    EXPECT_TEXT(scene_find_range(&scene, "~1.2.3 || 2"), "2.0.0 1.2.4 1.2.3");
    EXPECT_TEXT(scene_find_range(&scene, ">5"), "");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_VERSION);
}

static void range_decides_even_for_an_equal_version(void)
{
    struct scene scene;
    versions_scene(&scene);
    struct semver wanted = given_version("1.2.3");
    struct range range = given_range(">=1.2.4 <2");
    EXPECT_TEXT(
        scene_ask(&scene,
                  &(struct placement_query){.version = &wanted, .range = &range, .mode = COMPATIBILITY_MODE_RANGE}),
        "1.2.4 1.3.0");
}

static void range_without_a_version_applies_in_any_mode(void)
{
    struct scene scene;
    versions_scene(&scene);
    struct range range = given_range("2");
    for (int mode = COMPATIBILITY_MODE_UNSPECIFIED; mode <= COMPATIBILITY_MODE_RANGE; mode++) {
        EXPECT_TEXT(
            scene_ask(&scene, &(struct placement_query){.range = &range, .mode = (enum proto_compatibility_mode)mode}),
            "2.0.0");
    }
}

static void other_modes_ignore_a_range_beside_a_version(void)
{
    struct scene scene;
    versions_scene(&scene);
    struct semver wanted = given_version("1.2.3");
    struct range range = given_range("2");
    EXPECT_TEXT(
        scene_ask(&scene,
                  &(struct placement_query){.version = &wanted, .range = &range, .mode = COMPATIBILITY_MODE_STRICT}),
        "1.2.3");
    EXPECT_TEXT(scene_ask(&scene, &(struct placement_query){.version = &wanted, .range = &range}), "2.0.0");
}

static void without_a_version_no_mode_applies(void)
{
    struct scene scene;
    versions_scene(&scene);
    (void)scene_add(&scene, "pre", "3.0.0-a");
    for (int mode = COMPATIBILITY_MODE_UNSPECIFIED; mode < COMPATIBILITY_MODE_RANGE; mode++) {
        EXPECT_TEXT(scene_ask(&scene, &(struct placement_query){.mode = (enum proto_compatibility_mode)mode}),
                    "pre 2.0.0 1.3.0 1.2.4 1.2.3 1.2.0 1.0.0 0.9.0");
    }
}

static void fingerprint_scene(struct scene *scene)
{
    *scene = (struct scene){.count = 0};
    struct placement_candidate *same = scene_add(scene, "same", "1.0.0");
    same->has_fingerprint = true;
    same->fingerprint = 7;
    struct placement_candidate *other = scene_add(scene, "other", "1.0.0");
    other->has_fingerprint = true;
    other->fingerprint = 0;
    struct placement_candidate *none = scene_add(scene, "without", "1.0.0");
    none->fingerprint = 99;
}

static void fingerprints_must_match_under_strict_when_both_carry_one(void)
{
    struct scene scene;
    fingerprint_scene(&scene);
    struct semver wanted = given_version("1.0.0");
    struct placement_query query = {
        .version = &wanted, .mode = COMPATIBILITY_MODE_STRICT, .fingerprint = 7, .has_fingerprint = true};
    EXPECT_TEXT(scene_ask(&scene, &query), "same without");
    EXPECT_EQUAL(scene.drops[1], DROP_REASON_FINGERPRINT);

    query.fingerprint = 0;
    EXPECT_TEXT(scene_ask(&scene, &query), "other without");

    query.has_fingerprint = false;
    query.fingerprint = 5;
    EXPECT_TEXT(scene_ask(&scene, &query), "other same without");
}

static void fingerprints_do_not_matter_in_other_modes(void)
{
    struct scene scene;
    fingerprint_scene(&scene);
    struct semver wanted = given_version("1.0.0");
    for (int mode = COMPATIBILITY_MODE_PATCH; mode <= COMPATIBILITY_MODE_BACKWARD; mode++) {
        struct placement_query query = {
            .version = &wanted, .mode = (enum proto_compatibility_mode)mode, .fingerprint = 7, .has_fingerprint = true};
        EXPECT_TEXT(scene_ask(&scene, &query), "other same without");
    }
}

static void equal_precedence_is_compatible_in_every_mode_but_range(void)
{
    static const char *const versions[] = {"1.0.0", "0.0.0", "1.2.3-rc.1", "1.2.3.4", "1.2.3.4-a"};
    FOR_EACH_ROW(i, versions) {
        suite_label_row(versions[i]);
        struct scene scene = {.count = 0};
        (void)scene_add(&scene, "a", versions[i]);
        for (int mode = COMPATIBILITY_MODE_STRICT; mode <= COMPATIBILITY_MODE_BACKWARD; mode++) {
            EXPECT_TEXT(scene_find(&scene, versions[i], (enum proto_compatibility_mode)mode), "a");
        }
    }
}

static void prereleases_are_offered_to_callers_that_name_one(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "alpha", "1.2.3-alpha");
    (void)scene_add(&scene, "beta", "1.2.3-beta");
    (void)scene_add(&scene, "release", "1.2.3");
    (void)scene_add(&scene, "next", "1.2.4-alpha");
    (void)scene_add(&scene, "fourth", "1.2.3.1-alpha");

    EXPECT_TEXT(scene_find(&scene, "1.2.3", COMPATIBILITY_MODE_MAJOR), "release");
    EXPECT_TEXT(scene_find(&scene, "1.2.0", COMPATIBILITY_MODE_MINOR), "release");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_PRERELEASE);

    EXPECT_TEXT(scene_find(&scene, "1.2.3-beta", COMPATIBILITY_MODE_PATCH), "beta release fourth next alpha");
    EXPECT_TEXT(scene_find(&scene, "1.2.3-b", COMPATIBILITY_MODE_BACKWARD), "beta release fourth next");
    EXPECT_TEXT(scene_find(&scene, "1.1.0-rc.1", COMPATIBILITY_MODE_MAJOR), "alpha beta release fourth next");
    EXPECT_TEXT(scene_find(&scene, "1.1.0-rc.1", COMPATIBILITY_MODE_PATCH), "");
    EXPECT_TEXT(scene_find(&scene, "1.2.3.0-beta", COMPATIBILITY_MODE_STRICT), "beta");

    EXPECT_TEXT(scene_find_range(&scene, ">=1.2.0"), "release");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_PRERELEASE);
    EXPECT_TEXT(scene_find_range(&scene, ">=1.2.3-b"), "release beta");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_VERSION);
    EXPECT_TEXT(scene_find_range(&scene, "=1.2.3.1-alpha"), "fourth");
}

static void prerelease_that_a_ramp_names_is_offered_like_a_release(void)
{
    struct scene scene = {.count = 0};
    struct semver wanted = given_version("2.0.0");
    struct semver target = given_version("2.1.0-rc.2");
    struct range range = given_range(">=2");
    (void)scene_add(&scene, "old", "2.0.0");
    (void)scene_add(&scene, "named", "2.1.0-rc.1");
    (void)scene_add(&scene, "other", "2.2.0-rc.1");
    (void)scene_add(&scene, "major", "3.0.0-rc.1");

    struct placement_query query = {.version = &wanted, .mode = COMPATIBILITY_MODE_MINOR, .ramp_target = &target};
    EXPECT_TEXT(scene_ask(&scene, &query), "old named");
    EXPECT_EQUAL(scene.drops[2], DROP_REASON_PRERELEASE);
    EXPECT_EQUAL(scene.drops[3], DROP_REASON_VERSION);

    query = (struct placement_query){.range = &range, .mode = COMPATIBILITY_MODE_RANGE, .ramp_target = &target};
    EXPECT_TEXT(scene_ask(&scene, &query), "named old");

    query.mode = COMPATIBILITY_MODE_STRICT;
    query.range = NULL;
    query.version = &wanted;
    EXPECT_TEXT(scene_ask(&scene, &query), "old");

    target = given_version("2.1.0");
    query.mode = COMPATIBILITY_MODE_MINOR;
    EXPECT_TEXT(scene_ask(&scene, &query), "old");
}

static void no_older_rules_out_older_versions_beside_every_mode(void)
{
    struct scene scene = {.count = 0};
    struct semver wanted = given_version("1.2.0");
    struct range range = given_range(">=1");
    (void)scene_add(&scene, "older", "1.1.9");
    (void)scene_add(&scene, "equal", "1.2.0");
    (void)scene_add(&scene, "newer", "1.2.1");
    (void)scene_add(&scene, "major", "2.0.0");

    struct placement_query query = {.version = &wanted, .mode = COMPATIBILITY_MODE_MAJOR, .no_older = true};
    EXPECT_TEXT(scene_ask(&scene, &query), "equal newer major");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_VERSION);

    query.mode = COMPATIBILITY_MODE_MINOR;
    EXPECT_TEXT(scene_ask(&scene, &query), "equal newer");

    query.mode = COMPATIBILITY_MODE_RANGE;
    query.range = &range;
    EXPECT_TEXT(scene_ask(&scene, &query), "equal newer major");

    query.version = NULL;
    EXPECT_TEXT(scene_ask(&scene, &query), "major newer equal older");
}

static void incompatible_prerelease_is_dropped_for_its_version(void)
{
    struct scene scene = {.count = 0};
    (void)scene_add(&scene, "a", "2.0.0-a");
    EXPECT_TEXT(scene_find(&scene, "1.0.0", COMPATIBILITY_MODE_MINOR), "");
    EXPECT_EQUAL(scene.drops[0], DROP_REASON_VERSION);
}

SUITE_MAIN("rules/placement_match", SUITE_CASE(strict_matches_equal_versions_only),
           SUITE_CASE(strict_is_the_default_for_a_version), SUITE_CASE(patch_matches_the_same_major_and_minor),
           SUITE_CASE(minor_matches_the_same_major), SUITE_CASE(major_matches_every_version),
           SUITE_CASE(backward_matches_the_same_major_from_the_version_up),
           SUITE_CASE(zero_major_is_special_in_the_caret_only), SUITE_CASE(range_matches_the_versions_that_it_contains),
           SUITE_CASE(range_decides_even_for_an_equal_version), SUITE_CASE(range_without_a_version_applies_in_any_mode),
           SUITE_CASE(other_modes_ignore_a_range_beside_a_version), SUITE_CASE(without_a_version_no_mode_applies),
           SUITE_CASE(fingerprints_must_match_under_strict_when_both_carry_one),
           SUITE_CASE(fingerprints_do_not_matter_in_other_modes),
           SUITE_CASE(equal_precedence_is_compatible_in_every_mode_but_range),
           SUITE_CASE(prereleases_are_offered_to_callers_that_name_one),
           SUITE_CASE(prerelease_that_a_ramp_names_is_offered_like_a_release),
           SUITE_CASE(no_older_rules_out_older_versions_beside_every_mode),
           SUITE_CASE(incompatible_prerelease_is_dropped_for_its_version))
