/* Finds services that offer what an older service offers. This is only a notice, because it may be meant. */
#include "server/mirror/rollouts/overlaps.h"

#include "base/utf8.h"
#include "server/api/problems/problems.h"

/* The list of a service's silos needs a walk over them, so only the first problems have it. */
#define COMMANDS_MAX 3u

struct overlap_search {
    struct problems *problems;
    struct table reported; /* the later services */
    uint32_t commands;
};

struct silo_list {
    const struct mirror *mirror;
    bool takes_current_build;
    struct problem_silos silos;
};

static void list_silo(void *data, const struct mirror_silo *silo)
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

/* With --wait, the tracker refuses a drain that would cut a caller off. */
static void advise_removal(struct problems *problems, struct problem *problem, const struct service_overlap *overlap)
{
    problems_mark(problems, &problems->remedies.unwanted, overlap->later.service);
    problems_mark(problems, &problems->remedies.originals, overlap->original.service);

    problem->silos = list_silos_to_drain(problems->mirror, overlap->later.service);
    if (problem->silos.count > 0) {
        problem->command = problem_silos_advice(&problem->silos, "silo drain");
        problem->command.flag = "--wait";
    }
}

static void add_overlap(void *data, const struct service_overlap *overlap)
{
    struct overlap_search *search = data;
    struct problems *problems = search->problems;
    const struct mirror_service *later = overlap->later.service;
    if (problems_is_marked(&search->reported, later)) {
        return;
    }
    problems_mark(problems, &search->reported, later);

    struct problem problem = {.kind = PROBLEM_KIND_SERVICES_OVERLAP,
                              .severity = SEVERITY_NOTICE,
                              .subject = later->name,
                              .details = {"services", .arguments = {later->name}}};
    if (search->commands < COMMANDS_MAX && problems_will_list(problems, &problem) &&
        overlap_is_whole(problems->mirror, overlap)) {
        search->commands++;
        advise_removal(problems, &problem, overlap);
    }

    const char *name = UTF8_SHORT(later->name), *original = UTF8_SHORT(overlap->original.service->name);
    problems_add(problems, &problem,
                 "the services \"%s\" and \"%s\" both offer \"%s\" %s, and no rollout compares them. If \"%s\" was "
                 "made by mistake, drain and stop its silos; \"%s\" then gets their calls",
                 original, name, UTF8_SHORT(overlap->actor_type), UTF8_SHORT(overlap->version), name, original);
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
