/* Finds actor types whose silos run, but take no new actors: either of all callers, or of the callers of one
 * version. */
#include "base/utf8.h"
#include "server/api/find/demand.h"
#include "server/api/problems/problems.h"
#include "server/control/drains/versions.h"
#include "server/mirror/drains/drain.h"

static struct problem begin_problem(qvt_slice actor_type, enum proto_severity severity)
{
    return (struct problem){.kind = PROBLEM_KIND_TYPE_CLOSED,
                            .severity = severity,
                            .subject = actor_type,
                            .details = {"versions", .arguments = {actor_type}}};
}

/* ---- drains that have taken a caller's last silo ---- */

/* A draining silo is *missed* if it could serve a caller that gets no silo now. */
struct missed_search {
    struct problems *problems;
    struct type_offers offers;
    struct table visited;               /* the queries, the sets and the missed silos that the search has seen */
    const struct demand_caller *caller; /* the first caller that misses a silo; NULL: none does */
    qvt_slice labels;                   /* the labels for which that caller misses it */
    struct problem_silos missed;
    struct problem_silos trusted; /* the missed silos that may get calls again */
};

/* A silo that drains is about to stop, so it misses no other silo. The same holds for a build whose silos all drain. */
static bool caller_stays(const struct mirror *mirror, const struct demand_caller *caller)
{
    const struct silo_view *silo = query_caller_silo(mirror, caller);
    if (silo_lives(silo)) {
        return silo->scheduling != SCHEDULING_DRAINING;
    }

    const uint64_t build = query_caller_build(mirror, caller);
    return build == 0 || mirror_sum_build_silos(mirror, build).living > 0;
}

static bool is_first_visit(struct missed_search *search, const void *address)
{
    if (problems_is_marked(&search->visited, address)) {
        return false;
    }

    problems_mark(search->problems, &search->visited, address);
    return true;
}

/* No command brings back a silo that has begun to shut down. */
static void collect_missed_silo(struct missed_search *search, const struct silo_view *silo)
{
    struct problems *problems = search->problems;
    if (silo->status != SILO_STATUS_ACTIVE || !mirror_silo_drains(silo) || !is_first_visit(search, silo->image)) {
        return;
    }

    problems_mark(problems, &problems->remedies.missed, silo);
    problem_silos_add(&search->missed, silo);
    if (!mirror_drain(problems->mirror, silo->id).is_by_silo && remedies_may_cancel_drain(problems, silo)) {
        problem_silos_add(&search->trusted, silo);
    }
}

static void collect_silos_of_caller(void *data, const struct demand_caller *caller, const struct demand_query *query,
                                    enum proto_empty_reason reason)
{
    struct missed_search *search = data;
    const struct type_offers *offers = &search->offers;
    (void)reason;

    /* Each value of a query that kept only its keys comes once. */
    const bool is_value = !qvt_slice_equal(query->labels, caller->asked_query->query.labels);
    struct parsed_query parsed_query;
    if (!caller_stays(search->problems->mirror, caller) || !(is_value || is_first_visit(search, caller->asked_query)) ||
        !query_parse(&parsed_query, query, offers)) {
        return;
    }

    /* A query with labels collects only a part of a set, so other queries may visit that set again. */
    const struct label_filter *labels = parsed_query.query.labels;
    for (const struct type_offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        const bool collects = type_offer_serves(offers, offer, &parsed_query.query) &&
                              (labels != NULL || is_first_visit(search, offer->set));
        const struct silo_view *silo;
        for (uint32_t cursor = 0; collects && (silo = type_offer_next_silo(offer, labels, &cursor)) != NULL;) {
            collect_missed_silo(search, silo);
        }
    }

    if (search->caller == NULL && search->missed.count > 0) {
        search->caller = caller;
        search->labels = query->labels;
    }
}

/* The command is an uncordon, because a cancelled drain would leave an earlier cordon in place. */
static void report_missed_silos(const struct missed_search *search, struct problem *problem)
{
    struct problems *problems = search->problems;
    const struct demand_query *query = &search->caller->asked_query->query;
    const qvt_slice version = query_version(query);
    const qvt_slice silo_id = search->missed.ids[0];
    problem->silos = search->missed;

    char way_back[sizeof(struct advice_text) + 100] = "end the drain";
    if (search->trusted.count > 0) {
        problem->command = problem_silos_advice(&search->trusted, "silo uncordon");
    } else {
        (void)utf8_format(way_back, sizeof way_back, "if you trust this one, end its drain with %s",
                          ADVICE_TEXT(problems->cluster->name, "silo uncordon", .arguments = {silo_id}));
    }

    problems_add(problems, problem,
                 "%s gets no silo of \"%s\"%s%s%s, because silo \"%s\" drains. Keep its process running. Start another "
                 "silo, or %s",
                 UTF8_SHORT(problems_name_caller(search->caller)), UTF8_SHORT(problem->subject),
                 version.len == 0 ? "" : " ", UTF8_SHORT(version), QUERY_LABELS(search->labels), UTF8_SHORT(silo_id),
                 way_back);
}

/* Returns whether it has added the problem. */
static bool find_missed_silos(struct problems *problems, struct problem *problem)
{
    struct demand *demand = finds_demand(problems->cluster);
    const struct versions versions = {.mirror = problems->mirror, .demand = demand, .wall_us = demand_now_us(demand)};
    struct missed_search search = {.problems = problems};

    qvt_status status = type_offers_read(&search.offers, problems->mirror, problem->subject);
    if (status == QVT_OK) {
        status = versions_visit_unserved(&versions, problem->subject, collect_silos_of_caller, &search);
    }
    encode_record_status(problems->encoder, status);
    type_offers_deinit(&search.offers);
    table_deinit(&search.visited);

    if (search.caller == NULL) {
        return false;
    }
    report_missed_silos(&search, problem);
    return true;
}

/* ---- types that are closed for all callers ---- */

/* The living silos of a type that takes no actors. */
struct closed_silos {
    struct problems *problems;
    struct problem_silos all;
    const struct silo_view *kept_back; /* one that is cordoned or staged, and may get calls; NULL: none */
};

static void collect_closed_silo(void *data, const struct silo_view *silo)
{
    struct closed_silos *closed = data;
    problem_silos_add(&closed->all, silo);

    const bool is_kept_back = silo->scheduling == SCHEDULING_CORDONED || silo->scheduling == SCHEDULING_STAGED;
    if (closed->kept_back == NULL && is_kept_back && remedies_may_offer(closed->problems, silo)) {
        closed->kept_back = silo;
    }
}

static void report_closed_type(struct problems *problems, qvt_slice actor_type)
{
    struct problem problem = begin_problem(actor_type, SEVERITY_CRITICAL);
    struct closed_silos closed = {.problems = problems};
    mirror_visit_type_silos(problems->mirror, actor_type, collect_closed_silo, &closed);
    problem.silos = closed.all;
    if (closed.kept_back != NULL) {
        problem.command = (struct advice){"silo uncordon", .arguments = {closed.kept_back->id}};
    }

    problems_add(problems, &problem,
                 "no silo takes new actors of \"%s\": start one with this type, uncordon one, or cancel its drain",
                 UTF8_SHORT(actor_type));
}

void problems_of_closed_silos(struct problems *problems, qvt_slice actor_type)
{
    const bool is_closed = mirror_type_silos(problems->mirror, actor_type).offered == 0;
    struct problem problem = begin_problem(actor_type, is_closed ? SEVERITY_CRITICAL : SEVERITY_WARNING);
    if (!find_missed_silos(problems, &problem) && is_closed) {
        report_closed_type(problems, actor_type);
    }
}
