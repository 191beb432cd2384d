/* What two actor types share must equal what is computed for each type alone. They may share their host list, their
 * routes and their answers to finds.
 *
 * Each case makes the type Order from random choices. The type Cart gets the same choices, except for a few. So their
 * tables often differ in only one input of placement. If type_members_equal or tables_have_same_routes overlooks that
 * input, the answers differ. */
#include "client/lib/cache/same_routes.h"

#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "client/lib/cache/answers.h"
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
static const struct placement_build *choose_build(struct choices *choices, const struct cached_service *service)
{
    const uint64_t key = choose(choices, BUILDS + 1);
    if (service == NULL || key == BUILDS) {
        return NULL;
    }
    return cached_service_build(service, key);
}

/* ---- the cluster ---- */

struct cluster {
    struct choices choices[TYPES];
    struct version_pool pool;
    struct cached_service *service;      /* may be NULL */
    struct cached_silo *silos[SILOS][2]; /* each silo before and after a restart */
    struct type_members members[TYPES];
    const struct placement_build *builds[TYPES][SILOS]; /* one for each member */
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

static void add_members(struct cluster *cluster, uint32_t type)
{
    struct choices *choices = &cluster->choices[type];
    for (size_t i = 0; i < SILOS; i++) {
        const struct type_member member = {cluster->silos[i][one_in(choices, 8)], type};
        EXPECT_EQUAL_FATAL(type_members_add(&cluster->members[type], member), QVT_OK);
        cluster->builds[type][i] = choose_build(choices, cluster->service);
    }

    if (one_in(choices, 8)) {
        type_members_remove(&cluster->members[type], silo_ids[SILOS - 1]);
    }
}

static struct host_list *make_hosts(const struct type_members *members, const struct placement_build *const *builds)
{
    struct host_list *hosts;
    EXPECT_EQUAL_FATAL(host_list_new(&hosts, members->count), QVT_OK);
    for (uint32_t i = 0; i < members->count; i++) {
        host_list_add(hosts, &members->list[i], builds[i]);
    }
    EXPECT_EQUAL_FATAL(spares_add(hosts), QVT_OK);
    return hosts;
}

static void add_table(struct cluster *cluster, uint32_t type)
{
    static const struct home_slot homes[HOME_SLOTS];
    struct choices *choices = &cluster->choices[type];
    struct host_list *hosts = make_hosts(&cluster->members[type], cluster->builds[type]);
    const struct placement_rules rules = choose_rules(choices);

    struct type_table *table;
    EXPECT_EQUAL_FATAL(type_table_new(&table, type_names[type], hosts, &rules), QVT_OK);
    host_list_unref(hosts);

    table->state = choose_state(choices);
    if (one_in(choices, 16)) {
        EXPECT_EQUAL_FATAL(type_table_add_homes(table, homes), QVT_OK);
    } else {
        EXPECT_EQUAL_FATAL(type_table_add_groups(table), QVT_OK);
    }
    cluster->tables[type] = table;
}

/* Gives Cart the host list of Order, if one refresh of a cached cluster would do so. A refresh gives a silo the same
 * build in all types. Returns the list that Cart had before, or NULL if Cart keeps it. */
static struct host_list *share_hosts(struct cluster *cluster)
{
    if (!type_members_equal(&cluster->members[ORDER], &cluster->members[CART]) ||
        memcmp(cluster->builds[ORDER], cluster->builds[CART], sizeof cluster->builds[CART]) != 0) {
        return NULL;
    }

    struct host_list *own = cluster->tables[CART]->hosts;
    cluster->tables[CART]->hosts = host_list_ref(cluster->tables[ORDER]->hosts);
    return own;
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
        add_members(cluster, type);
        add_table(cluster, type);
    }
}

static void cluster_deinit(struct cluster *cluster)
{
    for (size_t type = 0; type < TYPES; type++) {
        type_table_unref(cluster->tables[type]);
        type_members_deinit(&cluster->members[type]);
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

/* ---- queries ---- */

static qvt_find_request choose_request(struct choices *choices, const char *actor_type)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = actor_type;
    request.version = CHOOSE_FROM(choices, optional_versions);
    request.has_contract_fingerprint = one_in(choices, 2);
    request.selector = one_in(choices, 4) ? QVT_SELECTOR_MINIMUM : QVT_SELECTOR_ALL;
    request.limit = choose(choices, 2);
    return request;
}

static enum query_kind choose_kind(struct choices *choices)
{
    static const enum query_kind kinds[] = {QUERY_SILOS, QUERY_ACTOR, QUERY_PICK};
    return CHOOSE_FROM(choices, kinds);
}

/* Only what answers_prepare uses of a cache. The first silo is the client's own one. */
static void bare_cache_init(struct cache *cache)
{
    *cache = (struct cache){.incarnation = 1};
    list_init(&cache->queries);
}

static struct cached_query *ask(struct cache *cache, const qvt_find_request *request, enum query_kind kind,
                                struct type_table *table)
{
    struct cached_query *query = cached_query_new(request, kind);
    CU_ASSERT_PTR_NOT_NULL_FATAL(query);
    list_push_back(&cache->queries, &query->node);
    EXPECT_EQUAL_FATAL(table_reserve(&cache->query_index, 1), QVT_OK);
    table_add(&cache->query_index, find_hash_query(&query->request), query);
    answers_prepare(cache, query, table);
    return query;
}

static void forget(struct cache *cache, struct cached_query *query)
{
    table_remove(&cache->query_index, find_hash_query(&query->request), query);
    list_remove(&query->node);
    answers_drop(cache, query);
    retire_sweep(&cache->replaced);
    free(query);
}

/* ---- comparing host lists ---- */

static void expect_same_candidate(const struct placement_candidate *shared, const struct placement_candidate *alone)
{
    CU_ASSERT_FATAL(qvt_slice_equal(shared->silo_id, alone->silo_id));
    EXPECT_EQUAL_FATAL(semver_compare(shared->version, alone->version), 0);
    EXPECT_EQUAL_FATAL(shared->status, alone->status);

    EXPECT_EQUAL_FATAL(shared->has_fingerprint, alone->has_fingerprint);
    EXPECT_EQUAL_FATAL(shared->fingerprint, alone->fingerprint);

    EXPECT_EQUAL_FATAL(shared->has_schema, alone->has_schema);
    EXPECT_EQUAL_FATAL(shared->schema.reads_min, alone->schema.reads_min);
    EXPECT_EQUAL_FATAL(shared->schema.reads_max, alone->schema.reads_max);
    EXPECT_EQUAL_FATAL(shared->schema.writes, alone->schema.writes);
}

static void expect_same_hosts(const struct host_list *shared, const struct host_list *alone)
{
    EXPECT_EQUAL_FATAL(shared->count, alone->count);
    EXPECT_EQUAL_FATAL(shared->spares != NULL, alone->spares != NULL);

    for (uint32_t i = 0; i < alone->count; i++) {
        CU_ASSERT_PTR_EQUAL_FATAL(shared->entries[i].silo, alone->entries[i].silo);
        EXPECT_TEXT(shared->entries[i].version, alone->entries[i].version);
        EXPECT_EQUAL_FATAL(host_list_find_incarnation(shared, alone->entries[i].silo->incarnation), i);

        expect_same_candidate(&shared->candidates[i], &alone->candidates[i]);
        if (shared->spares != NULL && alone->spares != NULL) {
            expect_same_candidate(&shared->spares[i], &alone->spares[i]);
        }
    }
}

/* ---- comparing answers ---- */

static void expect_same_silo(const qvt_found_silo *shared, const qvt_found_silo *alone)
{
    EXPECT_EQUAL_FATAL(shared->incarnation, alone->incarnation);
    if (alone->incarnation != 0) {
        EXPECT_TEXT(shared->version, alone->version);
    }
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

/* Returns how many entries of found_silos.silos have a verdict. */
static size_t expect_same_verdicts(const struct found_silos *shared, const struct found_silos *alone)
{
    EXPECT_EQUAL_FATAL(shared->verdicts != NULL, alone->verdicts != NULL);
    if (shared->verdicts == NULL || alone->verdicts == NULL) {
        return 0;
    }

    const size_t count = alone->table->hosts->count + 1u;
    for (size_t i = 0; i < count; i++) {
        EXPECT_EQUAL_FATAL(shared->verdicts[i], alone->verdicts[i]);
    }
    return count;
}

/* Both are NULL if the query is invalid with the type's rules. */
static void expect_same_silo_lists(const struct found_silos *shared, const struct found_silos *alone)
{
    EXPECT_EQUAL_FATAL(shared != NULL, alone != NULL);
    if (shared == NULL || alone == NULL) {
        return;
    }

    CU_ASSERT_PTR_EQUAL(shared->table, alone->table);
    EXPECT_EQUAL_FATAL(shared->count, alone->count);
    EXPECT_EQUAL_FATAL(shared->empty_reason, alone->empty_reason);
    EXPECT_EQUAL_FATAL(shared->is_other_version, alone->is_other_version);
    EXPECT_EQUAL_FATAL(shared->has_own_silo, alone->has_own_silo);

    size_t used = max_size(alone->count, alone->has_own_silo);
    used = max_size(used, expect_same_verdicts(shared, alone));
    used = max_size(used, expect_same_routes(shared->routes, alone->routes));
    used = max_size(used, expect_same_routes(shared->spare_routes, alone->spare_routes));
    for (size_t i = 0; i < used; i++) {
        expect_same_silo(&shared->silos[i], &alone->silos[i]);
    }
}

static void expect_same_answers(const struct cached_query *shared, const struct cached_query *alone)
{
    expect_same_silo_lists(shared->silo_list, alone->silo_list);
    EXPECT_EQUAL_FATAL(shared->group_answers != NULL, alone->group_answers != NULL);
    if (shared->group_answers == NULL || alone->group_answers == NULL) {
        return;
    }

    EXPECT_EQUAL_FATAL(shared->group_answers->count, alone->group_answers->count);
    for (uint32_t i = 0; i < alone->group_answers->count; i++) {
        expect_same_silo_lists(shared->group_answers->of_group[i], alone->group_answers->of_group[i]);
    }
}

enum sharing { INVALID_QUERY, OWN_ANSWER, BORROWED_ANSWER };

/* Asks about Cart after Order, and compares the answer with the one that Cart gets alone. */
static enum sharing compare_answers(struct cluster *cluster, enum query_kind *kind)
{
    struct cache cache;
    bare_cache_init(&cache);
    host_list_unref(share_hosts(cluster));

    const qvt_find_request order = choose_request(&cluster->choices[ORDER], type_names[ORDER]);
    const qvt_find_request cart = choose_request(&cluster->choices[CART], type_names[CART]);
    *kind = choose_kind(&cluster->choices[CART]);

    struct cached_query *lender = ask(&cache, &order, choose_kind(&cluster->choices[ORDER]), cluster->tables[ORDER]);
    struct cached_query *shared = ask(&cache, &cart, *kind, cluster->tables[CART]);
    forget(&cache, lender);

    struct cache other_cache;
    bare_cache_init(&other_cache);
    struct cached_query *alone = ask(&other_cache, &cart, *kind, cluster->tables[CART]);
    expect_same_answers(shared, alone);

    enum sharing sharing = INVALID_QUERY;
    if (shared->silo_list != NULL) {
        sharing = shared->silo_list->base != NULL ? BORROWED_ANSWER : OWN_ANSWER;
    }
    forget(&other_cache, alone);
    forget(&cache, shared);
    table_deinit(&other_cache.query_index);
    table_deinit(&cache.query_index);
    return sharing;
}

/* ---- the tests ---- */

static void shared_host_list_equals_the_one_that_is_made_alone(void)
{
    unsigned compared = 0;
    of_cluster.seed = (unsigned)suite_seed();

    for (unsigned i = 0; i < CASES; i++) {
        struct cluster cluster;
        cluster_init(&cluster, true);
        struct host_list *alone = share_hosts(&cluster);
        if (alone != NULL) {
            EXPECT_EQUAL_FATAL(cluster.members[CART].hash, cluster.members[ORDER].hash);
            expect_same_hosts(cluster.tables[CART]->hosts, alone);
            compared++;
        }

        host_list_unref(alone);
        cluster_deinit(&cluster);
    }
    EXPECT_COMPARE(compared, >, CASES / 10);
}

static void shared_answers_equal_those_that_are_computed_alone(void)
{
    unsigned borrowed[QUERY_ROUTES] = {0}; /* by the kind of the query */
    of_cluster.seed = (unsigned)suite_seed();

    for (unsigned i = 0; i < CASES; i++) {
        struct cluster cluster;
        enum query_kind kind;
        cluster_init(&cluster, true);
        if (compare_answers(&cluster, &kind) == BORROWED_ANSWER && cluster.choices[CART].has_deviated) {
            borrowed[kind]++;
        }
        cluster_deinit(&cluster);
    }

    EXPECT_COMPARE(borrowed[QUERY_SILOS], >, CASES / 100);
    EXPECT_COMPARE(borrowed[QUERY_ACTOR], >, CASES / 100);
    EXPECT_COMPARE(borrowed[QUERY_PICK], >, CASES / 50);
}

static void equal_types_share_their_host_list_and_their_answers(void)
{
    of_cluster.seed = (unsigned)suite_seed();

    for (unsigned i = 0; i < 1000; i++) {
        struct cluster cluster;
        enum query_kind kind;
        cluster_init(&cluster, false);
        CU_ASSERT_FATAL(compare_answers(&cluster, &kind) != OWN_ANSWER);
        CU_ASSERT_PTR_EQUAL_FATAL(cluster.tables[CART]->hosts, cluster.tables[ORDER]->hosts);
        cluster_deinit(&cluster);
    }
}

SUITE_MAIN("client/same_routes", SUITE_CASE(shared_host_list_equals_the_one_that_is_made_alone),
           SUITE_CASE(shared_answers_equal_those_that_are_computed_alone),
           SUITE_CASE(equal_types_share_their_host_list_and_their_answers))
