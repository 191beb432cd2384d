/* Keeps the last finds of each build and actor type.
 *
 * The finds of all listed builds are kept, because an untried or rejected build may become proven without asking
 * again. Times only grow, so trackers reach the same result in whichever order they hear of the finds.
 *
 * Without room or memory, a find is not remembered. It still counts for 10 minutes, like any other. */
#include "server/control/callers/demand_builds.h"

#include <stdlib.h>

#include "base/utf8.h"
#include "server/mirror/rollouts/service.h"
#include "server/control/callers/demand_table.h"
#include "server/control/callers/queries.h"

/* After the store has lost data, the records lack a build until the trackers have put it back. */
#define UNLISTED_REVIEWS_MAX DEMAND_WINDOWS

enum { NAME_BYTES = 128 };

struct calling_build {
    uint64_t key;
    bool is_proven;
    unsigned unlisted_reviews; /* so many reviews in a row have not found it in a record */
    size_t find_count;
    char name[NAME_BYTES]; /* such as "front 1.0.0" */
};

/* The last finds of one build for one actor type. */
struct last_finds {
    struct calling_build *build;
    int64_t found_window;
    size_t count;
    struct demand_caller *list[REMEMBERED_OF_TYPE_MAX + REMEMBERED_BY_KEYS_EXTRA];
};

/* ---- builds ---- */

static bool matches_build(const void *item, const void *key)
{
    return ((const struct calling_build *)item)->key == *(const uint64_t *)key;
}

static struct calling_build *find_build(const struct demand_builds *builds, uint64_t key)
{
    return table_find(&builds->builds, table_hash_number(key), matches_build, &key);
}

static bool is_proven(const build_message *listed)
{
    return (int)listed->standing == STANDING_PROVEN;
}

/* NULL: out of memory. */
static struct calling_build *add_build(struct demand_builds *builds, const struct mirror_service *service,
                                       const build_message *listed)
{
    struct calling_build *build = calloc(1, sizeof *build);
    if (build == NULL || table_reserve(&builds->builds, 1) != QVT_OK) {
        free(build);
        return NULL;
    }

    build->key = listed->key;
    build->is_proven = is_proven(listed);
    (void)utf8_format(build->name, sizeof build->name, "%s %s", UTF8_SHORT(service->name), build_name(listed));
    table_add(&builds->builds, table_hash_number(build->key), build);
    return build;
}

/* Finds the build, or adds it. NULL: no service lists it, or out of memory. */
static struct calling_build *keep_build(struct demand_builds *builds, const struct mirror *mirror, uint64_t key)
{
    struct calling_build *build = find_build(builds, key);
    if (build != NULL) {
        return build;
    }

    const struct mirror_service *service = mirror_service_after(mirror, qvt_slice_make(NULL, 0));
    for (; service != NULL; service = mirror_service_after(mirror, service->name)) {
        const build_message *listed = service_find_build(service->message, key);
        if (listed != NULL) {
            return add_build(builds, service, listed);
        }
    }
    return NULL;
}

/* ---- their finds ---- */

static bool has_room(const struct demand_builds *builds, const struct calling_build *build)
{
    return builds->find_count < REMEMBERED_MAX && build->find_count < REMEMBERED_OF_BUILD_MAX;
}

/* The table has compared the hashes, which tell the types of one build apart. */
static bool matches_last_finds(const void *item, const void *key)
{
    return matches_build(((const struct last_finds *)item)->build, key);
}

/* Finds the list, or adds it. NULL: no service lists the build, no room, or out of memory. */
static struct last_finds *keep_last_finds(struct demand_builds *builds, const struct mirror *mirror, uint64_t key,
                                          qvt_slice actor_type)
{
    const uint64_t hash = table_hash(actor_type, key);
    struct last_finds *finds = table_find(&builds->last_finds, hash, matches_last_finds, &key);
    if (finds != NULL) {
        return finds;
    }

    struct calling_build *build = keep_build(builds, mirror, key);
    if (build == NULL || !has_room(builds, build) || table_reserve(&builds->last_finds, 1) != QVT_OK) {
        return NULL;
    }

    finds = calloc(1, sizeof *finds);
    if (finds != NULL) {
        finds->build = build;
        table_add(&builds->last_finds, hash, finds);
    }
    return finds;
}

/* Forgets the queries that the build did not ask or repeat after the window `last`. */
static void forget_finds_until(struct demand_builds *builds, struct last_finds *finds, int64_t last)
{
    size_t kept = 0;
    for (size_t i = 0; i < finds->count; i++) {
        struct demand_caller *caller = finds->list[i];
        if (caller->remembered.heard_window > last) {
            finds->list[kept++] = caller;
        } else {
            caller->remembered = (struct remembered_find){.owner = NULL};
            finds->build->find_count--;
            builds->find_count--;
        }
    }

    finds->count = kept;
}

/* Finds the build's caller of the query, or adds it. NULL: no room, or out of memory. */
static struct demand_caller *keep_find(struct demand *demand, struct last_finds *finds, struct asked_query *asked_query)
{
    for (size_t i = 0; i < finds->count; i++) {
        if (finds->list[i]->asked_query == asked_query) {
            return finds->list[i];
        }
    }

    struct calling_build *build = finds->build;
    const size_t extra = asked_query->query.valued_keys != 0 ? REMEMBERED_BY_KEYS_EXTRA : 0;
    if (finds->count >= REMEMBERED_OF_TYPE_MAX + extra || !has_room(&demand->builds, build)) {
        return NULL;
    }

    const struct demand_asker who = {
        .build = build->key, .is_verified = true, .is_remembered = true, .name = qvt_slice_text(build->name)};
    struct demand_caller *caller = demand_keep_caller(demand, asked_query, who);
    if (caller == NULL) {
        return NULL;
    }

    caller->remembered.owner = finds;
    finds->list[finds->count++] = caller;
    build->find_count++;
    demand->builds.find_count++;
    demand->generation++;
    return caller;
}

struct demand_caller *demand_builds_keep(struct demand *demand, const struct mirror *mirror,
                                         struct asked_query *asked_query, const struct build_find *find)
{
    if (asked_query->query.is_rest) {
        return NULL;
    }
    struct last_finds *finds = keep_last_finds(&demand->builds, mirror, find->build, asked_query->query.actor_type);
    if (finds == NULL) {
        return NULL;
    }

    if (find->found_window > finds->found_window) {
        finds->found_window = find->found_window;
        forget_finds_until(&demand->builds, finds, finds->found_window - DEMAND_WINDOWS);
    }
    if (find->heard_window <= finds->found_window - DEMAND_WINDOWS) {
        return NULL;
    }

    struct demand_caller *caller = keep_find(demand, finds, asked_query);
    if (caller != NULL) {
        caller->remembered.heard_window = later_of(caller->remembered.heard_window, find->heard_window);
    }
    return caller;
}

struct build_find demand_builds_find_of(const struct demand_caller *remembered)
{
    return (struct build_find){.build = remembered->who.build,
                               .heard_window = remembered->remembered.heard_window,
                               .found_window = remembered->remembered.owner->found_window};
}

void demand_builds_learn(struct demand *demand, const struct mirror *mirror, const struct demand_asker *who,
                         struct demand_caller *caller, int64_t wall_us)
{
    if (who->build == 0 || !who->is_verified || who->is_served) {
        return;
    }

    /* After the clock has gone back, the values of other trackers have times in the future. */
    const int64_t now = demand_window(wall_us);
    const int64_t found = earlier_of(demand_found_window(caller), now);
    const int64_t repeated = earlier_of(caller->idle_window, now);
    const struct build_find find = {
        .build = who->build, .heard_window = later_of(found, repeated), .found_window = found};
    struct demand_caller *kept = demand_builds_keep(demand, mirror, caller->asked_query, &find);
    if (kept == NULL) {
        return;
    }

    caller->learned_window = demand_newest_window(caller);
    const bool has_kept_build = caller->who.build != 0;
    if (has_kept_build) {
        kept->remembered.silos_window = later_of(kept->remembered.silos_window, demand_newest_window(caller));
    }
    demand_saver_notice(demand, kept);
}

bool demand_builds_may_ask(const struct demand_caller *remembered, int64_t wall_us)
{
    const struct remembered_find *find = &remembered->remembered;
    return find->owner != NULL && find->owner->build->is_proven && !demand_is_recent(find->silos_window, wall_us);
}

void demand_builds_on_clock_step(struct demand_builds *builds, int64_t wall_us)
{
    const int64_t now = demand_window(wall_us);
    struct last_finds *finds;
    for (size_t cursor = 0; (finds = table_next(&builds->last_finds, &cursor)) != NULL;) {
        finds->found_window = earlier_of(finds->found_window, now);
        for (size_t i = 0; i < finds->count; i++) {
            struct remembered_find *find = &finds->list[i]->remembered;
            find->heard_window = earlier_of(find->heard_window, now);
            find->silos_window = 0;
        }
    }
}

/* ---- following the records ---- */

/* Forgets the builds that at least so many reviews have not found. */
static void forget_builds(struct demand_builds *builds, unsigned unlisted_reviews)
{
    struct last_finds *finds;
    for (size_t cursor = 0; (finds = table_next(&builds->last_finds, &cursor)) != NULL;) {
        if (finds->build->unlisted_reviews >= unlisted_reviews) {
            forget_finds_until(builds, finds, INT64_MAX);
            table_remove_at(&builds->last_finds, &cursor);
            free(finds);
        }
    }

    struct calling_build *build;
    for (size_t cursor = 0; (build = table_next(&builds->builds, &cursor)) != NULL;) {
        if (build->unlisted_reviews >= unlisted_reviews) {
            table_remove_at(&builds->builds, &cursor);
            free(build);
        }
    }
}

void demand_builds_clear(struct demand_builds *builds)
{
    forget_builds(builds, 0);
    table_deinit(&builds->last_finds);
    table_deinit(&builds->builds);
}

static void review_service(struct demand_builds *builds, const service_message *service)
{
    for (size_t i = 0; i < service->n_builds; i++) {
        struct calling_build *build = find_build(builds, service->builds[i]->key);
        if (build != NULL) {
            build->is_proven = is_proven(service->builds[i]);
            build->unlisted_reviews = 0;
        }
    }
}

/* A program may ask before its silo has registered, or before its service has a record. Each find is learned only once,
 * because the silo's id may get another build later. */
static void learn_early_finds(struct demand *demand, const struct mirror *mirror, const struct asked_query *asked_query,
                              int64_t wall_us)
{
    for (struct demand_caller *caller = asked_query->callers; caller != NULL; caller = caller->next) {
        if (caller->learned_window >= demand_newest_window(caller) || caller->who.is_look) {
            continue;
        }

        struct demand_asker who = caller->who;
        const struct silo_view *silo = query_caller_silo(mirror, caller);
        if (who.build == 0 && silo_lives(silo) && silo->has_service) {
            who.build = mirror_silo_build_key(silo);
        }
        demand_builds_learn(demand, mirror, &who, caller, wall_us);
    }
}

static void review_callers(struct demand *demand, const struct mirror *mirror)
{
    const int64_t wall_us = demand_now_us(demand);
    demand_begin_window(demand, demand_window(wall_us));

    const struct demand_type *type;
    for (size_t cursor = 0; (type = demand_next(demand, &cursor)) != NULL;) {
        for (size_t i = 0; i < type->count; i++) {
            learn_early_finds(demand, mirror, type->list[i], wall_us);
        }
    }
}

void demand_builds_review(struct demand *demand, const struct mirror *mirror)
{
    struct demand_builds *builds = &demand->builds;
    builds->review_us = store_monotonic_us(demand->context.store) + DEMAND_WINDOW_US;

    struct calling_build *build;
    for (size_t cursor = 0; (build = table_next(&builds->builds, &cursor)) != NULL;) {
        build->is_proven = false;
        build->unlisted_reviews++;
    }

    const struct mirror_service *service = mirror_service_after(mirror, qvt_slice_make(NULL, 0));
    for (; service != NULL; service = mirror_service_after(mirror, service->name)) {
        review_service(builds, service->message);
    }

    forget_builds(builds, UNLISTED_REVIEWS_MAX);
    review_callers(demand, mirror);
}

int64_t demand_builds_deadline_us(const struct demand *demand, const struct mirror *mirror)
{
    const bool may_learn = demand->quota.names > 0 && mirror_has_services(mirror);
    if (demand->builds.builds.count == 0 && !may_learn) {
        return INT64_MAX;
    }
    return demand->builds.review_us;
}
