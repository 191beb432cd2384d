/* Which silos share a set of versions. */
#include <CUnit/CUnit.h>

#include "server/mirror/state.h"
#include "tests/support/suite.h"
#include "tests/unit/server/propose/scene.h"

static struct scene scene;

/* Registers the silo, and returns its set. A service has the build "one". */
static const struct version_set *join_set(const char *silo_id, const char *types, const char *assembly,
                                          const char *service)
{
    struct given_silo given;
    given_silo(&given, silo_id);
    given_types(&given, types);
    given.silo.actor_type_versions[0]->value->assembly_name = text(assembly);
    given.silo.service = text(service);
    given.silo.build_id = text("one");
    const struct command command = command_register(&given);
    EXPECT_EQUAL_FATAL(scene_run(&scene, &command), QVT_OK);
    return silo_find_set(scene.mirror, scene_silo(&scene, silo_id));
}

static void silos_share_a_set_although_their_records_differ_in_other_things(void)
{
    scene_init(&scene);
    const struct version_set *set = join_set("a", "Order=1.0.0", "Shop", "");
    CU_ASSERT(join_set("b", "Order=1.0.0", "Shop", "") == set);
    CU_ASSERT(join_set("c", "Order=1.0.0", "Other", "") == set);

    /* The silo that made the set leaves, and one with other bytes takes its place. */
    CU_ASSERT(join_set("a", "Order=2.0.0", "Shop", "") != set);
    CU_ASSERT(join_set("d", "Order=1.0.0", "Shop", "") == set);
    EXPECT_EQUAL(set->member_count, 3);
    scene_deinit(&scene);
}

static void the_same_versions_in_another_service_are_another_set(void)
{
    scene_init(&scene);
    const struct version_set *plain = join_set("a", "Order=1.0.0", "Shop", "");
    const struct version_set *shop = join_set("b", "Order=1.0.0", "Shop", "shop");
    CU_ASSERT(shop != plain);
    CU_ASSERT(join_set("c", "Order=1.0.0", "Shop", "shop") == shop);
    CU_ASSERT(join_set("d", "Order=1.0.0", "Shop", "billing") != shop);
    scene_deinit(&scene);
}

SUITE_MAIN("server/mirror/version_set", SUITE_CASE(silos_share_a_set_although_their_records_differ_in_other_things),
           SUITE_CASE(the_same_versions_in_another_service_are_another_set))
