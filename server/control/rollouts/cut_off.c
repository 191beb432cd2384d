#include "server/control/rollouts/cut_off.h"

#include <stdlib.h>

#include "base/utf8.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/rollouts/lineup.h"
#include "server/mirror/rollouts/rollout_silos.h"

/* A caller that names a mode or a range of its own counts from so many finds on. Fewer may come from somebody who only
 * looks. */
#define OWN_RULES_FINDS_MIN 10u

/* The first caller with finds in the last 10 minutes, or NULL. *finds: those of all callers. */
static const struct demand_caller *find_caller(const struct demand_asked *asked, int64_t now_us, uint64_t *finds)
{
    const struct demand_caller *first = NULL;
    *finds = 0;
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        *finds += demand_finds(caller, now_us);
        if (first == NULL && *finds > 0) {
            first = caller;
        }
    }
    return first;
}

/* ---- versions that the target cannot serve ---- */

/* One actor type of the rollout. */
struct outlook {
    qvt_slice actor_type;
    struct placement_rules rules;
    struct placement_state state; /* as it will be during the rollout */
    struct placement_candidate *silos;
    uint32_t silo_count;
};

/* Whether the question is served now, but the target could not serve it. */
static bool is_cut_off(const struct outlook *outlook, const struct demand_question *question)
{
    const struct placement_request request = demand_request(question);
    const struct placement_candidate target = {.version = outlook->state.target, .status = SILO_STATUS_ACTIVE};
    struct placement_asked asked;
    if (placement_request_read(&asked, &request, &outlook->rules, &outlook->state, NULL) != QVT_OK ||
        home_judge(&asked.question, &target) == EMPTY_REASON_UNSPECIFIED) {
        return false;
    }

    for (uint32_t i = 0; i < outlook->silo_count; i++) {
        if (home_judge(&asked.question, &outlook->silos[i]) == EMPTY_REASON_UNSPECIFIED) {
            return true;
        }
    }
    return false;
}

static qvt_status check_demand(const struct outlook *outlook, struct demand *demand, qvt_error *error)
{
    int64_t now_us = demand_now_us(demand);
    const struct demand_type *asked = demand_about(demand, outlook->actor_type);
    for (size_t i = 0; i < asked->count; i++) {
        const struct demand_question *question = &asked->list[i]->question;
        uint64_t finds;
        const struct demand_caller *caller = find_caller(asked->list[i], now_us, &finds);
        const bool has_own_rules = question->mode != COMPATIBILITY_MODE_UNSPECIFIED || question->range.len > 0;
        if (caller != NULL && (!has_own_rules || finds >= OWN_RULES_FINDS_MIN) && is_cut_off(outlook, question)) {
            return qvt_error_set(
                error, QVT_FAILED_PRECONDITION, "CALLERS_CUT_OFF",
                "\"%s\" has homes, and %s asked for %s in the last 10 minutes, which the target cannot "
                "serve: upgrade such callers first, or set a policy that gives them the target",
                UTF8_SHORT(outlook->actor_type), caller->name.len == 0 ? "a caller" : UTF8_SHORT(caller->name),
                UTF8_SHORT(question->range.len > 0 ? question->range : question->version));
        }
    }

    if (demand_has_rest(asked, now_us)) {
        return qvt_error_set(error, QVT_FAILED_PRECONDITION, "CALLERS_CUT_OFF",
                             "\"%s\" has homes, and callers asked more different questions in the last 10 minutes than "
                             "the tracker keeps, so the target may not serve them all: stop that flood first",
                             UTF8_SHORT(outlook->actor_type));
    }
    return QVT_OK;
}

qvt_status cut_off_check(const struct registry *registry, struct demand *demand, qvt_slice actor_type, qvt_slice target,
                         qvt_error *error)
{
    struct semver version;
    if (!registry_type_has_homes(registry, actor_type) || !semver_read(&version, target)) {
        return QVT_OK;
    }

    struct outlook outlook = {
        .actor_type = actor_type,
        .state = {.target = &version, .basis_points = ROLLOUT_BASIS_POINTS_ALL},
        .silo_count = registry_candidate_count(registry, actor_type),
    };
    outlook.silos = malloc((outlook.silo_count + 1) * (sizeof *outlook.silos + sizeof(struct registry_host)));
    if (outlook.silos == NULL) {
        return QVT_NO_MEMORY;
    }
    registry_candidates(registry, actor_type, outlook.silos, (void *)(outlook.silos + outlook.silo_count));
    (void)registry_policy_for(registry, actor_type, &outlook.rules);

    qvt_status status = check_demand(&outlook, demand, error);
    free(outlook.silos);
    return status;
}

/* ---- types that the target lacks ---- */

const struct demand_caller *cut_off_find_caller(struct demand *demand, qvt_slice actor_type)
{
    const struct demand_type *asked = demand_about(demand, actor_type);
    const struct demand_caller *caller = NULL;
    uint64_t finds;
    for (size_t i = 0; caller == NULL && i < asked->count; i++) {
        caller = find_caller(asked->list[i], demand_now_us(demand), &finds);
    }
    return caller;
}

/* The key under which the traffic has the current build's calls of the offered type. */
static struct traffic_key key_of_current_build(const rollout_message *rollout, const struct silo_view_version *offer)
{
    if (rollout->from_build->unnamed) {
        return (struct traffic_key){version_text_key(offer->actor_type, offer->text)};
    }
    return traffic_key_of_build(offer->actor_type, qvt_slice_text(rollout->service),
                                qvt_slice_text(build_name(rollout->from_build)));
}

qvt_slice cut_off_lacked_type(const struct registry *registry, struct demand *demand, const struct traffic *traffic,
                              const rollout_message *rollout)
{
    qvt_slice rest = {NULL, 0};
    struct silo_view_version offer;
    while (rollout_next_lacked_type(registry, rollout, &rest, &offer)) {
        const struct traffic_key key = key_of_current_build(rollout, &offer);
        const struct rollout_baseline lately = traffic_baseline(traffic, key);
        if (comparison_count(&lately.calls) > 0 || cut_off_find_caller(demand, offer.actor_type) != NULL) {
            return offer.actor_type;
        }
    }
    return qvt_slice_make(NULL, 0);
}
