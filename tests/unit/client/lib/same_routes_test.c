/* Routes that two actor types share must equal the routes that are computed for each type alone.
 *
 * Each case makes the type Order from random choices. The type Cart gets the same choices, except for a few. So their
 * tables often differ in only one input of placement. If tables_have_same_routes overlooks that input, the routes
 * differ. */
#include "client/lib/cache/same_routes.h"

#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "client/lib/cache/found.h"
#include "client/lib/cache/spares.h"
#include "tests/support/suite.h"

enum { CASES = 20000, SILOS = 3, BUILDS = 2 };
enum { CART, ORDER, TYPES }; /* in the order in which a silo keeps its types */

static const char *const type_names[TYPES] = {"Cart", "Order"};
static const char *const silo_ids[SILOS] = {"a", "b", "c"};
static const char *const versions[] = {"1.0.0", "1.1.0", "1.2.0-rc.1"};
static const char *const optional_versions[] = {"", "1.0.0", "1.1.0", "1.2.0-rc.1"};
static const char *const ranges[] = {"", "", "^1.0", "~1.1"};

/* ---- random choices ---- */

struct choices {
    unsigned seed;    /* both types begin with the same one */
    bool may_deviate; /* some choices do not follow the seed */
    bool has_deviated;
};

static struct choices of_cluster;

static uint32_t choose(struct choices *choices, size_t count)
{
    size_t number = (size_t)rand_r(&choices->seed);
    if (choices->may_deviate && rand_r(&of_cluster.seed) % 32 == 0) {
        choices->has_deviated = true;
        number += 1 + (size_t)rand_r(&of_cluster.seed) % (count - 1);
    }
    return (uint32_t)(number % count);
}

static bool one_in(struct choices *choices, size_t count)
{
    return choose(choices, count) == 0;
}

#define CHOOSE_FROM(choices, list) ((list)[choose(choices, sizeof(list) / sizeof((list)[0]))])

/* ---- the inputs of placement ----
 *
 * The initializers in this part name no members on purpose. If a struct gets a new member, the compiler refuses them.
 * Then give that member a random value here. */

static qvt_actor_version choose_version(struct choices *choices, const char *actor_type)
{
    const char *version = CHOOSE_FROM(choices, versions);
    const bool has_fingerprint = one_in(choices, 2);
    const uint64_t fingerprint = choose(choices, 2);

    const bool has_schema = !one_in(choices, 4);
    const uint32_t reads_min = choose(choices, 3);
    const uint32_t reads_max = 1 + choose(choices, 3);
    const uint32_t writes = choose(choices, 4);

    return (qvt_actor_version){
        actor_type, version, "", "", has_fingerprint, fingerprint, has_schema, reads_min, reads_max, writes,
    };
}

static struct placement_rules choose_rules(struct choices *choices)
{
    const enum proto_compatibility_mode mode = (enum proto_compatibility_mode)choose(choices, PLACEMENT_MODE_LAST + 1);
    const enum proto_selector selector = (enum proto_selector)choose(choices, PLACEMENT_SELECTOR_LAST);
    const qvt_slice range = qvt_slice_text(CHOOSE_FROM(choices, ranges));
    const uint32_t min_ready = choose(choices, 3);

    const qvt_slice ramp_target = qvt_slice_text(CHOOSE_FROM(choices, optional_versions));
    const uint32_t ramp_basis_points = 5000 * choose(choices, 2);
    const bool no_older = one_in(choices, 2);

    return (struct placement_rules){
        mode, selector, range, min_ready, true, ramp_target, ramp_basis_points, true, no_older,
    };
}

/* Parses a version into *room. NULL: the choice is to have no version. */
static const struct semver *choose_semver(struct choices *choices, struct semver *room)
{
    const bool is_version = semver_read(room, qvt_slice_text(CHOOSE_FROM(choices, optional_versions)));
    return is_version ? room : NULL;
}

/* May be NULL. */
static struct rollout_state *choose_state(struct choices *choices)
{
    struct rollout_state *state = calloc(1, sizeof *state + 3 * sizeof state->versions[0]);
    CU_ASSERT_PTR_NOT_NULL_FATAL(state);
    atomic_init(&state->refs, 1);

    const struct semver *current = choose_semver(choices, &state->versions[0]);
    const struct semver *target = choose_semver(choices, &state->versions[1]);
    const struct semver *rolled_back = choose_semver(choices, &state->versions[2]);
    const uint32_t basis_points = 5000 * choose(choices, 3);
    const uint32_t state_floor = choose(choices, 3);
    const uint64_t rollout = choose(choices, 3);
    const bool overflows = one_in(choices, 2);
    state->placement = (struct placement_state){
        current, target, rolled_back, rolled_back != NULL, basis_points, state_floor, rollout, overflows,
    };

    if (one_in(choices, 3)) {
        rollout_state_unref(state);
        return NULL;
    }
    return state;
}

/* The build may differ between the tables, because one of them may be from before a change of the service. */
static struct type_member choose_member(struct choices *choices, struct cached_silo *silo, uint32_t type,
                                        const struct cached_service *service)
{
    const uint64_t key = choose(choices, BUILDS + 1);
    const struct placement_build *build = NULL;
    if (service != NULL && key < BUILDS) {
        build = cached_service_build(service, key);
    }
    return (struct type_member){silo, type, build};
}

/* ---- the cluster ---- */

struct cluster {
    struct choices choices[TYPES];
    struct version_pool pool;
    struct cached_service *service;      /* may be NULL */
    struct cached_silo *silos[SILOS][2]; /* each silo before and after a restart */
    struct type_table *tables[TYPES];
};

static void add_service_in_a_rollout(struct cluster *cluster)
{
    const struct watched_build builds[BUILDS] = {
        {.key = 0, .standing = STANDING_PROVEN, .first_rank = 256, .slots = ROLLOUT_SLOTS - 256},
        {.key = 1, .standing = STANDING_UNTRIED, .slots = 256},
    };
    const struct watched_service service = {
        .builds = builds, .build_count = BUILDS, .rollout = 7, .target = 1, .two_way_rollout = 7};
    EXPECT_EQUAL_FATAL(cached_service_new(&cluster->service, "orders", &service), QVT_OK);
}

static void add_silo(struct cluster *cluster, size_t index)
{
    qvt_actor_version served[TYPES];
    for (size_t type = 0; type < TYPES; type++) {
        served[type] = choose_version(&cluster->choices[type], type_names[type]);
    }

    qvt_silo_info info = {
        .silo_id = silo_ids[index],
        .address = silo_ids[index],
        .service = "",
        .build_id = "",
        .versions = served,
        .version_count = TYPES,
        .status = QVT_SILO_STATUS_ACTIVE,
        .scheduling = one_in(&of_cluster, 8) ? QVT_SCHEDULING_DRAINING : QVT_SCHEDULING_SCHEDULABLE,
    };
    for (size_t restarts = 0; restarts < 2; restarts++) {
        info.incarnation = 1 + index + restarts * SILOS;
        EXPECT_EQUAL_FATAL(cached_silo_new(&cluster->silos[index][restarts], &cluster->pool, &info), QVT_OK);
    }
}

static void add_table(struct cluster *cluster, uint32_t type)
{
    static const struct home_slot homes[HOME_SLOTS];
    struct choices *choices = &cluster->choices[type];
    struct type_member members[SILOS];
    for (size_t i = 0; i < SILOS; i++) {
        struct cached_silo *silo = cluster->silos[i][one_in(choices, 8)];
        members[i] = choose_member(choices, silo, type, cluster->service);
    }

    struct type_table *table;
    const uint32_t count = one_in(choices, 8) ? SILOS - 1 : SILOS;
    const struct placement_rules rules = choose_rules(choices);
    EXPECT_EQUAL_FATAL(type_table_new(&table, type_names[type], members, count, &rules), QVT_OK);

    table->state = choose_state(choices);
    if (one_in(choices, 16)) {
        EXPECT_EQUAL_FATAL(type_table_add_homes(table, homes), QVT_OK);
    }
    EXPECT_EQUAL_FATAL(spares_add(table), QVT_OK);
    cluster->tables[type] = table;
}

static void cluster_init(struct cluster *cluster, bool may_types_differ)
{
    const unsigned seed = (unsigned)rand_r(&of_cluster.seed);
    *cluster = (struct cluster){
        .choices = {[CART] = {.seed = seed, .may_deviate = may_types_differ}, [ORDER] = {.seed = seed}}};

    if (one_in(&of_cluster, 2)) {
        add_service_in_a_rollout(cluster);
    }
    for (size_t i = 0; i < SILOS; i++) {
        add_silo(cluster, i);
    }
    for (uint32_t type = 0; type < TYPES; type++) {
        add_table(cluster, type);
    }
}

static void cluster_deinit(struct cluster *cluster)
{
    for (size_t type = 0; type < TYPES; type++) {
        type_table_unref(cluster->tables[type]);
    }
    for (size_t i = 0; i < SILOS; i++) {
        cached_silo_unref(cluster->silos[i][0]);
        cached_silo_unref(cluster->silos[i][1]);
    }

    if (cluster->service != NULL) {
        cached_build_unref(&cluster->service->unlisted);
    }
    version_pool_deinit(&cluster->pool);
}

static qvt_find_request choose_request(void)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.version = CHOOSE_FROM(&of_cluster, optional_versions);
    request.has_contract_fingerprint = one_in(&of_cluster, 2);
    return request;
}

/* ---- comparing routes ---- */

static void expect_same_silo(const qvt_found_silo *shared, const qvt_found_silo *alone)
{
    EXPECT_EQUAL_FATAL(shared->incarnation, alone->incarnation);
    EXPECT_TEXT(shared->version, alone->version);
}

/* Returns how many entries of found_silos.silos the routes use. Both may be NULL. */
static size_t expect_same_routes(const struct route *shared, const struct route *alone)
{
    EXPECT_EQUAL_FATAL(shared != NULL, alone != NULL);
    if (shared == NULL || alone == NULL) {
        return 0;
    }

    /* routes_new zeroes the unused bytes. */
    const size_t size = ROLLOUT_SLOTS * sizeof *alone;
    CU_ASSERT_FATAL(qvt_slice_equal(qvt_slice_make(shared, size), qvt_slice_make(alone, size)));

    size_t used = 0;
    for (const struct route *route = alone; route < alone + ROLLOUT_SLOTS; route++) {
        for (size_t i = 0; i < route->count; i++) {
            used = max_size(used, route->silos[i] + 1u);
        }
    }
    return used;
}

static void expect_same_picks(const struct found_silos *shared, const struct found_silos *alone)
{
    CU_ASSERT_PTR_EQUAL(shared->table, alone->table);
    EXPECT_EQUAL_FATAL(shared->has_own_silo, alone->has_own_silo);

    size_t used = alone->has_own_silo;
    used = max_size(used, expect_same_routes(shared->routes, alone->routes));
    used = max_size(used, expect_same_routes(shared->spare_routes, alone->spare_routes));
    for (size_t i = 0; i < used; i++) {
        expect_same_silo(&shared->silos[i], &alone->silos[i]);
    }
}

/* The first silo is the client's own one. NULL: the request is invalid with the type's rules. */
static struct found_silos *compute_routes(struct type_table *table, qvt_find_request request)
{
    struct found_silos *silo_list;
    request.actor_type = table->actor_type;
    if (found_silos_pick_all(&silo_list, table, &request, 1) != QVT_OK) {
        return NULL;
    }
    return silo_list;
}

/* Lets Cart share the routes of Order, and compares them with its own. False: the request is invalid. */
static bool compare_shared_routes(const struct cluster *cluster, const qvt_find_request *request)
{
    struct found_silos *of_order = compute_routes(cluster->tables[ORDER], *request);
    struct found_silos *alone = compute_routes(cluster->tables[CART], *request);
    EXPECT_EQUAL_FATAL(of_order != NULL, alone != NULL);
    if (of_order == NULL || alone == NULL) {
        return false;
    }

    struct found_silos *shared;
    EXPECT_EQUAL_FATAL(found_silos_share(&shared, of_order, cluster->tables[CART]), QVT_OK);
    found_silos_unref(of_order);
    expect_same_picks(shared, alone);

    found_silos_unref(shared);
    found_silos_unref(alone);
    return true;
}

/* ---- the tests ---- */

static void shared_routes_equal_those_that_are_computed_alone(void)
{
    unsigned compared = 0;
    of_cluster.seed = (unsigned)suite_seed();

    for (unsigned i = 0; i < CASES; i++) {
        struct cluster cluster;
        cluster_init(&cluster, true);
        const qvt_find_request request = choose_request();
        if (cluster.choices[CART].has_deviated &&
            tables_have_same_routes(cluster.tables[ORDER], cluster.tables[CART], &request)) {
            compared += compare_shared_routes(&cluster, &request);
        }
        cluster_deinit(&cluster);
    }
    EXPECT_COMPARE(compared, >, CASES / 10);
}

static void equal_tables_share_their_routes_unless_they_have_homes(void)
{
    of_cluster.seed = (unsigned)suite_seed();

    for (unsigned i = 0; i < 1000; i++) {
        struct cluster cluster;
        cluster_init(&cluster, false);
        const qvt_find_request request = choose_request();
        const bool has_homes = cluster.tables[ORDER]->slots != NULL;
        EXPECT_EQUAL_FATAL(tables_have_same_routes(cluster.tables[ORDER], cluster.tables[CART], &request), !has_homes);
        cluster_deinit(&cluster);
    }
}

SUITE_MAIN("client/same_routes", SUITE_CASE(shared_routes_equal_those_that_are_computed_alone),
           SUITE_CASE(equal_tables_share_their_routes_unless_they_have_homes))
