/* Reports the callers that get no silo. The problem names the cause for the caller that asked last, and advises only
 * what would help that caller. */
#include <inttypes.h>

#include "base/utf8.h"
#include "rules/empty_reason.h"
#include "server/api/problems/problems.h"
#include "server/control/drains/versions.h"

enum { CAUSE_TEXT_MAX = 512 };

/* ---- the silos with the caller's labels ---- */

struct near_silos {
    const struct silo_view *cordoned;     /* one that could serve the caller without its cordon; may be NULL */
    const struct silo_view *incompatible; /* one whose version cannot serve the caller; may be NULL */
    bool has_homes;
};

static const struct silo_view *find_cordoned_silo(const struct type_offer *offer, const struct label_filter *labels)
{
    const struct silo_view *silo;
    for (uint32_t cursor = 0; (silo = type_offer_next_silo(offer, labels, &cursor)) != NULL;) {
        if (silo->status == SILO_STATUS_ACTIVE && silo->scheduling == SCHEDULING_CORDONED) {
            return silo;
        }
    }
    return NULL;
}

static void add_offer(struct near_silos *near, const struct type_offers *offers, const struct type_offer *offer,
                      const struct placement_query *query)
{
    uint32_t cursor = 0;
    const bool serves = type_offer_serves(offers, offer, query);
    if (serves && near->cordoned == NULL) {
        near->cordoned = find_cordoned_silo(offer, query->labels);
    } else if (!serves && near->incompatible == NULL) {
        near->incompatible = type_offer_next_silo(offer, query->labels, &cursor);
    }
}

static struct near_silos find_near_silos(struct problems *problems, const struct demand_query *query)
{
    struct type_offers offers = {.count = 0};
    const qvt_status status = type_offers_read(&offers, problems->mirror, query->actor_type);
    encode_record_status(problems->encoder, status);

    struct near_silos near = {.has_homes = offers.has_homes};
    struct parsed_query parsed_query;
    if (status == QVT_OK && query_parse(&parsed_query, query, &offers)) {
        for (uint32_t i = 0; i < offers.count; i++) {
            add_offer(&near, &offers, &offers.list[i], &parsed_query.query);
        }
    }
    type_offers_deinit(&offers);
    return near;
}

/* ---- the text ---- */

/* The reason of an empty find is only about compatible silos, so it would hide the other silos. */
static void append_living_versions(char out[CAUSE_TEXT_MAX], struct problems *problems, struct demand *demand,
                                   qvt_slice actor_type)
{
    struct versions versions = {.mirror = problems->mirror, .demand = demand, .wall_us = demand_now_us(demand)};
    encode_record_status(problems->encoder, versions_read(&versions, actor_type));

    char living[128] = "";
    for (size_t i = 0; i < versions.count; i++) {
        if (versions.list[i].silos > 0) {
            (void)utf8_append(living, sizeof living, "%s %s", living[0] == '\0' ? ", and living silos have" : ",",
                              UTF8_SHORT(versions.list[i].text));
        }
    }
    (void)utf8_append(out, CAUSE_TEXT_MAX, "%s", living);
    versions_deinit(&versions);
}

/* Returns the advice. */
static const char *describe_cause(char out[CAUSE_TEXT_MAX], enum proto_empty_reason reason,
                                  const struct demand_query *query, const struct near_silos *near)
{
    if (reason == EMPTY_REASON_NONE_ELIGIBLE && near->cordoned != NULL) {
        (void)utf8_format(out, CAUSE_TEXT_MAX, "silo \"%s\" is cordoned, and no other silo can serve that caller",
                          UTF8_SHORT(near->cordoned->id));
        return "start another silo, or uncordon this one if you trust it";
    }
    if (reason == EMPTY_REASON_NO_COMPATIBLE_VERSION && near->has_homes) {
        (void)utf8_format(out, CAUSE_TEXT_MAX, "some actors have their home on a silo without a compatible version");
        return "start silos that can serve them, or change the policy";
    }

    (void)utf8_format(out, CAUSE_TEXT_MAX, "%s", empty_reason_describe(reason));
    switch (reason) {
    case EMPTY_REASON_UNKNOWN_TYPE: return "start a silo with that type, or correct the caller";
    case EMPTY_REASON_NO_MATCHING_LABELS: return "give these labels to a compatible silo, or correct the caller";
    case EMPTY_REASON_ALL_DRAINING: return "start another silo, or end a drain";
    case EMPTY_REASON_ALL_STAGED: return "start another silo, or uncordon a staged one if you trust it";
    default: break;
    }

    /* A policy can only open other versions to the caller. */
    if (near->incompatible != NULL) {
        return "start silos that can serve them, or change the policy";
    }
    return query->labels.len > 0 ? "start a compatible silo with these labels" : "start silos that can serve them";
}

void problems_of_unserved_callers(struct problems *problems, struct demand *demand,
                                  const struct caller_troubles *troubles)
{
    struct demand_query unserved = troubles->last->asked_query->query;
    unserved.labels = troubles->last_labels;
    const struct demand_query *query = &unserved;
    const struct near_silos near = find_near_silos(problems, query);
    char cause[CAUSE_TEXT_MAX];
    const char *advice = describe_cause(cause, troubles->last_reason, query, &near);
    if (near.incompatible != NULL && troubles->last_reason == EMPTY_REASON_NO_MATCHING_LABELS) {
        (void)utf8_append(cause, sizeof cause, " (silo \"%s\" has them, but no compatible version)",
                          UTF8_SHORT(near.incompatible->id));
    } else if (near.incompatible != NULL) {
        append_living_versions(cause, problems, demand, query->actor_type);
    }

    uint32_t count = 0;
    for (size_t i = 0; i < sizeof troubles->unserved / sizeof troubles->unserved[0]; i++) {
        count += troubles->unserved[i];
    }

    const qvt_slice version = query_version(query);
    const struct problem problem = {.kind = PROBLEM_KIND_CALLERS_UNSERVED,
                                    .severity = SEVERITY_CRITICAL,
                                    .subject = query->actor_type,
                                    .details = {"versions", .flag = "--unserved"}};
    problems_add(problems, &problem, "%" PRIu32 " %s no silo; last, %s %s for \"%s\"%s%s%s, but %s: %s", count,
                 count == 1 ? "caller gets" : "callers get", UTF8_SHORT(problems_name_caller(troubles->last)),
                 query->valued_keys != 0 ? "may have asked" : "asked", UTF8_SHORT(query->actor_type),
                 version.len == 0 ? "" : " ", UTF8_SHORT(version), QUERY_LABELS(query->labels), cause, advice);
}
