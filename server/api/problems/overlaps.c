/* Finds services that offer what an older service offers. This is only a notice, because it may be meant. */
#include "server/mirror/rollouts/overlaps.h"

#include "base/utf8.h"
#include "server/api/find/demand.h"
#include "server/api/problems/problems.h"
#include "server/control/callers/queries.h"

/* The list of a service's silos needs a walk over them, so only the first problems have it. */
#define COMMANDS_MAX 3u

struct overlap_search {
    struct problems *problems;
    struct table reported; /* the later services */
    uint32_t commands;
};

/* ---- who calls the later service ---- */

struct later_callers {
    bool are_shared; /* both services can serve some caller */
    bool need_it;    /* the original cannot serve one of its callers */
};

static bool service_serves(const struct type_offers *offers, const struct mirror_service *service,
                           const struct parsed_query *parsed_query)
{
    for (const struct type_offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        if (type_offer_has_service(offer, service) && type_offer_serves(offers, offer, &parsed_query->query)) {
            return true;
        }
    }
    return false;
}

/* The service's own silos do not count, because they would stop with it. */
static bool has_outside_caller(const struct problems *problems, const struct asked_query *asked_query,
                               const struct mirror_service *service)
{
    const struct mirror *mirror = problems->mirror;
    for (const struct demand_caller *caller = asked_query->callers; caller != NULL; caller = caller->next) {
        const struct placement_build *build = mirror_running_build(mirror, query_caller_build(mirror, caller));
        const bool is_own = build != NULL && build_service(build) == service;
        if (!is_own && query_caller_counts(mirror, caller, problems->wall_us)) {
            return true;
        }
    }
    return false;
}

static struct later_callers judge_callers(struct problems *problems, const struct service_overlap *overlap)
{
    const struct demand_type *queries = demand_about(finds_demand(problems->cluster), overlap->actor_type);
    const struct mirror_service *later = overlap->later.service;
    struct type_offers offers = {.count = 0};
    encode_record_status(problems->encoder, type_offers_read(&offers, problems->mirror, overlap->actor_type));

    struct later_callers callers = {.are_shared = false};
    for (struct query_walk walk = query_walk_begin(problems->mirror, queries); query_walk_next(&walk);) {
        struct parsed_query parsed_query;
        (void)query_walk_skip_alike(&walk);
        if (!query_parse(&parsed_query, &walk.query, &offers) || !service_serves(&offers, later, &parsed_query) ||
            !has_outside_caller(problems, walk.asked, later)) {
            continue;
        }

        if (service_serves(&offers, overlap->original.service, &parsed_query)) {
            callers.are_shared = true;
        } else {
            callers.need_it = true;
        }
    }

    type_offers_deinit(&offers);
    return callers;
}

/* ---- the notice and its command ---- */

struct silo_list {
    const struct mirror *mirror;
    bool takes_current_build;
    struct problem_silos silos;
};

static void list_silo(void *data, const struct silo_view *silo)
{
    struct silo_list *list = data;
    if (list->silos.count == ADVICE_ARGUMENTS_MAX || silo->scheduling == SCHEDULING_DRAINING) {
        return;
    }

    const struct placement_build *build = mirror_silo_build(list->mirror, silo);
    if (build != NULL && placement_build_is_current(build) == list->takes_current_build) {
        problem_silos_add(&list->silos, silo);
    }
}

/* The current build comes last, so that its actors never go to another build of the service. */
static struct problem_silos list_silos_to_drain(const struct mirror *mirror, const struct mirror_service *service)
{
    struct silo_list list = {.mirror = mirror};
    mirror_visit_service_silos(mirror, service, list_silo, &list);

    list.takes_current_build = true;
    mirror_visit_service_silos(mirror, service, list_silo, &list);
    return list.silos;
}

/* With --wait, the tracker repeats the stop check when somebody runs the command. */
static void advise_removal(struct problems *problems, struct problem *problem, const struct service_overlap *overlap)
{
    const struct problem_silos silos = list_silos_to_drain(problems->mirror, overlap->later.service);
    if (judge_callers(problems, overlap).need_it || !remedies_may_remove(problems, &silos)) {
        return;
    }

    problems_mark(problems, &problems->remedies.unwanted, overlap->later.service);
    problems_mark(problems, &problems->remedies.originals, overlap->original.service);

    problem->silos = silos;
    if (silos.count > 0) {
        problem->command = problem_silos_advice(&silos, "silo drain");
        problem->command.flag = "--wait";
    }
}

static bool deserves_notice(struct problems *problems, const struct service_overlap *overlap)
{
    if (overlap_is_evident(problems->mirror, overlap)) {
        return true;
    }
    return overlap_has_like_types(problems->mirror, overlap) && judge_callers(problems, overlap).are_shared;
}

static void add_overlap(void *data, const struct service_overlap *overlap)
{
    struct overlap_search *search = data;
    struct problems *problems = search->problems;
    const struct mirror_service *later = overlap->later.service;
    if (problems_is_marked(&search->reported, later) || !deserves_notice(problems, overlap)) {
        return;
    }
    problems_mark(problems, &search->reported, later);

    struct problem problem = {.kind = PROBLEM_KIND_SERVICES_OVERLAP,
                              .severity = SEVERITY_NOTICE,
                              .subject = later->name,
                              .details = {"services", .arguments = {later->name}}};
    if (search->commands < COMMANDS_MAX && problems_will_list(problems, &problem) &&
        overlap_original_has_all_types(problems->mirror, overlap)) {
        search->commands++;
        advise_removal(problems, &problem, overlap);
    }

    const char *name = UTF8_SHORT(later->name), *original = UTF8_SHORT(overlap->original.service->name);
    char versions[2 * sizeof(struct utf8_short) + sizeof " and "];
    (void)utf8_format(versions, sizeof versions, "%s", UTF8_SHORT(overlap->original.version));
    if (!qvt_slice_equal(overlap->original.version, overlap->later.version)) {
        (void)utf8_append(versions, sizeof versions, " and %s", UTF8_SHORT(overlap->later.version));
    }

    problems_add(problems, &problem,
                 "the services \"%s\" and \"%s\" both offer \"%s\" (%s), and no rollout compares them. If \"%s\" was "
                 "made by mistake, drain and stop its silos; \"%s\" then gets the calls that it can serve",
                 original, name, UTF8_SHORT(overlap->actor_type), versions, name, original);
}

void problems_of_overlaps(struct problems *problems)
{
    struct overlap_search search = {.problems = problems};
    qvt_slice actor_type;
    for (size_t cursor = 0; mirror_next_type(problems->mirror, &cursor, &actor_type);) {
        encode_record_status(problems->encoder,
                             mirror_visit_overlaps(problems->mirror, actor_type, add_overlap, &search));
    }
    table_deinit(&search.reported);
}
