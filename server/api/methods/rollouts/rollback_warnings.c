/* A rollback can leave two kinds of callers without a silo:
 *
 * - those that have moved on to the rejected build. It keeps serving them, unless their type has homes.
 * - the silos of the earlier build, if the versions that they ask for have stopped meanwhile. */
#include "server/api/methods/rollouts/rollback_warnings.h"

#include "base/utf8.h"
#include "server/api/find/demand.h"
#include "server/mirror/rollouts/service_names.h"

struct rollback {
    const struct mirror *mirror;
    int64_t now_us;
    const build_message *rejected;
    const build_message *earlier; /* the build that gets the actors */
    bool earlier_runs;            /* the earlier build has a silo */
    struct type_offers offers;    /* the offers of the type that is being searched */
    /* The callers that only the rejected build serves (find_moved_on), if their type has homes. */
    struct needing_callers homeless;
    /* The same for types without homes. They are listed only if the earlier build has no silo. */
    struct needing_callers moved_on;
    struct needing_callers stranded;
};

static bool build_serves(const struct rollback *rollback, uint64_t key, const struct placement_query *query)
{
    const struct type_offers *offers = &rollback->offers;
    for (uint32_t i = 0; i < offers->count; i++) {
        if (offers->list[i].build_key == key && type_offer_serves(offers, &offers->list[i], query)) {
            return true;
        }
    }
    return false;
}

/* Lists the callers of a version that the rejected build serves, and the earlier one does not. The silos of the
 * rejected build end with it. If no record tells the versions of the earlier build, every caller that names a version
 * or labels counts. */
static void find_moved_on(const struct rollback *rollback, const struct query_walk *walk, struct needing_callers *found)
{
    struct parsed_query read;
    const bool takes_any_silo = query_version(&walk->query).len == 0 && walk->query.labels.len == 0;
    if (takes_any_silo || !query_parse(&read, &walk->query, &rollback->offers) ||
        !build_serves(rollback, rollback->rejected->key, &read.query) ||
        build_serves(rollback, rollback->earlier->key, &read.query)) {
        return;
    }

    for (const struct demand_caller *caller = walk->asked->callers; caller != NULL; caller = caller->next) {
        if (query_caller_counts(rollback->mirror, caller, rollback->now_us) &&
            query_caller_build(rollback->mirror, caller) != rollback->rejected->key) {
            needing_callers_add(found, caller, walk->query.labels);
        }
    }
}

/* Without homes, the needed builds name these callers. But a build is not needed while it has a share, and the rejected
 * build keeps its share until the earlier one has silos. */
static void search_own_type(struct rollback *rollback, const struct demand_type *type)
{
    const bool has_homes = rollback->offers.has_homes;
    if (!has_homes && rollback->earlier_runs) {
        return;
    }

    type_offers_add_stopped(&rollback->offers, rollback->mirror, type->name, rollback->earlier->key);
    for (struct query_walk walk = query_walk_begin(rollback->mirror, type); query_walk_next(&walk);) {
        (void)query_walk_skip_alike(&walk);
        find_moved_on(rollback, &walk, has_homes ? &rollback->homeless : &rollback->moved_on);
    }
}

/* The earlier build may have no silos now. Its queries still count, because it is about to start again. */
static void find_stranded_callers(struct rollback *rollback, const struct asked_query *asked_query)
{
    if (asked_query->query.is_rest || query_is_served(&asked_query->query, &rollback->offers)) {
        return;
    }

    for (const struct demand_caller *caller = asked_query->callers; caller != NULL; caller = caller->next) {
        if (demand_may_ask(caller, rollback->now_us) &&
            query_caller_build(rollback->mirror, caller) == rollback->earlier->key) {
            needing_callers_add(&rollback->stranded, caller, asked_query->query.labels);
        }
    }
}

/* The earlier build serves its own calls of the service's types. */
static qvt_status search_type(struct rollback *rollback, const struct mirror_service *service,
                              const struct demand_type *type)
{
    QVT_TRY(type_offers_read(&rollback->offers, rollback->mirror, type->name));
    if (type_offers_have_service(&rollback->offers, service)) {
        search_own_type(rollback, type);
        return QVT_OK;
    }

    QVT_TRY(type_offers_read_serving(&rollback->offers, rollback->mirror, type->name));
    for (size_t i = 0; i < type->count; i++) {
        find_stranded_callers(rollback, type->list[i]);
    }
    return QVT_OK;
}

/* After a rollback, the problems of the service name these callers. */
static void warn_of_need(struct encoder *encoder, uint32_t field, const struct cluster *cluster,
                         const struct mirror_service *service, const struct rollback *rollback)
{
    const struct build_need need =
        needs_of_build(finds_needs(cluster), service, rollback->earlier->key, rollback->rejected->key);
    if (need_has_callers(need.cause)) {
        WARN(encoder, field, "%s, which only build %s serves. It keeps serving such callers until you drain it",
             need.why, UTF8_SHORT_TEXT(build_name(rollback->rejected)));
    }
}

static void warn_of_callers(struct encoder *encoder, uint32_t field, const struct cluster *cluster,
                            const struct mirror_service *service, struct rollback *rollback, bool is_preview)
{
    char who[NEED_WHY_MAX];
    const struct demand_type *type;
    struct demand *demand = finds_demand(cluster);
    rollback->mirror = replica_mirror(cluster->replica);
    rollback->now_us = demand_now_us(demand);
    rollback->earlier_runs = mirror_build_runs(rollback->mirror, rollback->earlier->key);
    if (is_preview) {
        warn_of_need(encoder, field, cluster, service, rollback);
    }

    for (size_t cursor = 0; (type = demand_next(demand, &cursor)) != NULL;) {
        encode_record_status(encoder, search_type(rollback, service, type));
    }
    type_offers_deinit(&rollback->offers);

    if (rollback->moved_on.count > 0) {
        needing_callers_describe(who, &rollback->moved_on);
        WARN(encoder, field, "%s. When build %s runs again, build %s keeps serving such callers until you drain it",
             who, UTF8_SHORT_TEXT(build_name(rollback->earlier)), UTF8_SHORT_TEXT(build_name(rollback->rejected)));
    }
    if (rollback->homeless.count > 0) {
        needing_callers_describe(who, &rollback->homeless);
        WARN(encoder, field,
             "%s. These actors have homes, so such callers get no silo when the slots are back at build %s", who,
             UTF8_SHORT_TEXT(build_name(rollback->earlier)));
    }
    if (rollback->stranded.count > 0) {
        needing_callers_describe(who, &rollback->stranded);
        WARN(encoder, field, "build %s finds no silo for some of its calls: %s, which no silo can serve",
             UTF8_SHORT_TEXT(build_name(rollback->earlier)), who);
    }
}

void rollback_warn(struct encoder *encoder, uint32_t field, const struct cluster *cluster,
                   const rollout_message *rollout, bool is_preview)
{
    const struct mirror_service *service =
        mirror_service(replica_mirror(cluster->replica), qvt_slice_text(rollout->service));
    if (service == NULL) {
        return;
    }

    struct rollback rollback = {.rejected = service_find_build(service->message, rollout->target_build->key),
                                .earlier = service_current_build(service->message)};
    if (rollback.earlier == rollback.rejected) {
        rollback.earlier = rollout->from_build;
    }
    if (rollback.rejected != NULL) {
        warn_of_callers(encoder, field, cluster, service, &rollback, is_preview);
    }
}

void rollback_warn_of_rejection(struct encoder *encoder, uint32_t field, const struct cluster *cluster,
                                const struct mirror_service *service, const struct lineup *after, qvt_slice build,
                                bool is_preview)
{
    const struct build *rejected = service_find_called(after, build);
    if (rejected == NULL || rejected->record == NULL || rejected->standing != STANDING_REJECTED) {
        return;
    }

    struct rollback rollback = {.rejected = build_record_of(rejected), .earlier = build_record_of(after->builds)};
    warn_of_callers(encoder, field, cluster, service, &rollback, is_preview);
}
