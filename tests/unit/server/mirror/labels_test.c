/* What the mirror knows of labels equals what a look at all silos shows, whatever happens. */
#include <stdio.h>
#include <stdlib.h>

#include <CUnit/CUnit.h>

#include "rules/placement_request.h"
#include "rules/routes.h"
#include "server/mirror/label_counts.h"
#include "server/mirror/rollouts/type_offers.h"
#include "server/mirror/state.h"
#include "tests/support/suite.h"
#include "tests/unit/server/propose/rollouts/rollout_scene.h"

static struct scene scene;

static uint32_t roll(uint32_t sides)
{
    return (uint32_t)(entropy_u64(&scene.entropy) % sides);
}

/* A negative tenant gives the silo no label. An empty build gives it no service. */
static void start_silo(const char *id, const char *build, const char *types, int tenant)
{
    char value[20];
    struct given_silo given;
    given_silo(&given, id);
    given_types(&given, types);
    given.silo.service = text(build[0] == '\0' ? "" : "orders");
    given.silo.build_id = text(build);
    if (tenant >= 0) {
        (void)snprintf(value, sizeof value, "%d", tenant);
        given_label(&given, "tenant", value);
        given_label(&given, "gpu", "");
    }

    const struct command command = command_register(&given);
    EXPECT_EQUAL_FATAL(scene_run(&scene, &command), QVT_OK);
}

static const char *id_of(const char *prefix, uint32_t number)
{
    static char id[32];
    (void)snprintf(id, sizeof id, "%s-%u", prefix, number);
    return id;
}

static struct label_filter filter_of(uint32_t tenant)
{
    char labels[32];
    struct label_filter filter;
    (void)snprintf(labels, sizeof labels, "gpu,tenant=%u", tenant);
    EXPECT_EQUAL_FATAL(label_filter_read(&filter, qvt_slice_text(labels), NULL), QVT_OK);
    return filter;
}

/* ---- the index and the counts ---- */

static uint32_t count_by_looking(const struct label_filter *filter)
{
    uint32_t count = 0;
    const struct silo_view *silo = mirror_silo_after(scene.mirror, qvt_slice_text(""));
    for (; silo != NULL; silo = mirror_silo_next(silo)) {
        count += silo_lives(silo) && label_filter_matches(filter, &silo->traits.labels);
    }
    return count;
}

static uint32_t count_living(const struct label_set *set)
{
    uint32_t count = 0;
    for (const struct silo_tally *tally = set->tallies; tally != NULL; tally = tally->next) {
        count += silo_lives(tally->silo) ? tally->count : 0;
    }
    return count;
}

static void the_counts_follow_each_change(void)
{
    enum { IDS = 400, TENANTS = 150, STEPS = 3000 };
    scene_init(&scene);
    for (int step = 0; step < STEPS; step++) {
        const char *id = id_of("silo", roll(IDS));
        if (roll(5) == 0) {
            (void)scene_unregister(&scene, id);
        } else {
            start_silo(id, "", roll(2) == 0 ? "A=1.0.0" : "A=1.1.0", (int)roll(TENANTS + 1) - 1);
        }

        const struct label_scope scope = label_counts_scope(mirror_label_counts(scene.mirror), qvt_slice_text("A"));
        const struct label_filter filter = filter_of(roll(TENANTS));
        EXPECT_EQUAL_FATAL(count_living(label_counts_find(&scope, label_filter_text(&filter))),
                           count_by_looking(&filter));
        if (step % 100 != 0) {
            continue;
        }

        size_t with_silos = 0;
        for (uint32_t tenant = 0; tenant < TENANTS; tenant++) {
            const struct label_filter labels = filter_of(tenant);
            with_silos += count_by_looking(&labels) > 0;
        }
        EXPECT_EQUAL_FATAL(label_counts_values(&scope, qvt_slice_text("gpu,tenant"), 2)->count, with_silos);
    }
    scene_deinit(&scene);
}

static void a_label_set_costs_only_its_own_silos_and_is_counted_once_for_all_types(void)
{
    scene_init(&scene);
    for (uint32_t i = 0; i < 500; i++) {
        start_silo(id_of("silo", i), "", "A=1.0.0 B=1.0.0", (int)(i % 100));
    }

    const struct label_filter filter = filter_of(7);
    struct type_offers offers = {.count = 0};
    uint32_t looks = 0;
    EXPECT_EQUAL_FATAL(type_offers_read(&offers, scene.mirror, qvt_slice_text("A")), QVT_OK);
    while (type_offer_next_silo(&offers.list[0], &filter, &looks) != NULL) {}
    EXPECT_EQUAL(looks, 5);
    type_offers_deinit(&offers);

    const struct label_scope a = label_counts_scope(mirror_label_counts(scene.mirror), qvt_slice_text("A"));
    const struct label_scope b = label_counts_scope(mirror_label_counts(scene.mirror), qvt_slice_text("B"));
    const struct label_set *set = label_counts_find(&a, label_filter_text(&filter));
    EXPECT_EQUAL(count_living(set), 5);
    CU_ASSERT_PTR_EQUAL(label_counts_find(&b, label_filter_text(&filter)), set);
    scene_deinit(&scene);
}

/* ---- the labels that a change touches ---- */

enum { RELEASE_TENANTS = 5, RELEASE_SILOS = 24 };

struct seen_routes {
    uint64_t hash;
    bool has_silos;
};

static struct seen_routes look_at_routes(const struct label_filter *filter)
{
    static struct placement_candidate candidates[2 * RELEASE_SILOS];
    static struct mirror_host hosts[2 * RELEASE_SILOS];
    const struct placement_request request = {.actor_type = qvt_slice_text("Order"),
                                              .labels = label_filter_text(filter)};
    struct placement_rules rules;
    struct parsed_query parsed;
    struct routes *routes;
    (void)mirror_policy_for(scene.mirror, request.actor_type, &rules);
    EXPECT_EQUAL_FATAL(placement_request_read(&parsed, &request, &rules, NULL, NULL), QVT_OK);
    mirror_candidates(scene.mirror, request.actor_type, candidates, hosts);
    const uint32_t count = mirror_candidate_count(scene.mirror, request.actor_type);
    EXPECT_EQUAL_FATAL(routes_new(&routes, &parsed.query, candidates, count, NULL), QVT_OK);

    struct seen_routes seen = {.hash = routes->slots[0].empty, .has_silos = routes->silo_count > 0};
    for (const struct route *route = routes->slots; route < routes->slots + ROLLOUT_SLOTS; route++) {
        for (uint32_t i = 0; i < route->count; i++) {
            seen.hash = table_hash(candidates[routes->silos[route->silos[i]]].silo_id, seen.hash);
        }
    }
    free(routes);
    return seen;
}

struct watched_tenants {
    struct seen_routes routes[RELEASE_TENANTS];
    uint64_t revision;
    uint32_t changed; /* how often routes have changed */
    uint32_t spared;  /* how often a change did not concern a tenant */
};

/* Call it after each command. */
static void expect_no_missed_change(struct watched_tenants *watched)
{
    for (uint32_t tenant = 0; scene_revision(&scene) != watched->revision && tenant < RELEASE_TENANTS; tenant++) {
        const struct label_filter filter = filter_of(tenant);
        const struct seen_routes before = watched->routes[tenant], now = look_at_routes(&filter);
        const bool concerns = touched_labels_concern(scene.mirror, qvt_slice_text("Order"), &filter, before.has_silos);
        CU_ASSERT_TRUE_FATAL(concerns || now.hash == before.hash);

        watched->changed += now.hash != before.hash;
        watched->spared += !concerns;
        watched->routes[tenant] = now;
    }
    watched->revision = scene_revision(&scene);
}

/* Tenant 0 has one old silo and many new ones, so its routes depend on the number of lost old silos. */
static void a_silo_without_the_labels_concerns_a_find_whose_limit_it_moves(void)
{
    struct watched_tenants watched = {.revision = 0};
    scene_init(&scene);
    for (uint32_t i = 0; i < RELEASE_SILOS; i++) {
        start_silo(id_of("old", i), "old", "Order=1.0.0", i == 0 ? 0 : -1);
        expect_no_missed_change(&watched);
    }
    EXPECT_COMPARE(watched.spared, >, (RELEASE_SILOS - 4) * RELEASE_TENANTS);

    for (uint32_t i = 0; i < 8; i++) {
        start_silo(id_of("new", i), "new", "Order=1.1.0", 0);
        expect_no_missed_change(&watched);
    }

    watched.changed = 0;
    for (uint32_t i = 1; i < 6; i++) {
        EXPECT_EQUAL(scene_unregister(&scene, id_of("old", i)), QVT_OK);
        expect_no_missed_change(&watched);
    }
    EXPECT_COMPARE(watched.changed, >, 0);
    scene_deinit(&scene);
}

static void change_release(void)
{
    const bool is_new = roll(2) == 0;
    const char *build = is_new ? "new" : "old", *id = id_of(build, roll(RELEASE_SILOS));
    switch (roll(8)) {
    case 0: (void)scene_unregister(&scene, id); break;
    case 1: (void)scene_update(&scene, id, "scheduling", (int)(SCHEDULING_SCHEDULABLE + roll(2))); break;
    default:
        /* Most old silos have no label, and the last tenant has no silo. */
        start_silo(id, build, is_new ? "Order=1.1.0" : "Order=1.0.0",
                   is_new || roll(4) == 0 ? (int)roll(RELEASE_TENANTS - 1) : -1);
    }
}

static void each_change_of_labeled_routes_concerns_their_labels(void)
{
    struct watched_tenants watched = {.revision = 0};
    scene_init(&scene);
    for (uint32_t i = 0; i < RELEASE_SILOS; i++) {
        start_silo(id_of("old", i), "old", "Order=1.0.0", i < RELEASE_TENANTS - 1 ? (int)i : -1);
        expect_no_missed_change(&watched);
    }

    for (int step = 1; step <= 300; step++) {
        if (step % 50 == 0) {
            (void)scene_control(&scene, "orders", ACTION(ADVANCE));
        } else {
            change_release();
        }
        expect_no_missed_change(&watched);
    }
    EXPECT_COMPARE(watched.spared, >, watched.changed);
    scene_deinit(&scene);
}

SUITE_MAIN("server/mirror/labels", SUITE_CASE(the_counts_follow_each_change),
           SUITE_CASE(a_label_set_costs_only_its_own_silos_and_is_counted_once_for_all_types),
           SUITE_CASE(a_silo_without_the_labels_concerns_a_find_whose_limit_it_moves),
           SUITE_CASE(each_change_of_labeled_routes_concerns_their_labels))
