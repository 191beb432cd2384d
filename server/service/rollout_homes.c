/* An actor with a home runs at one version only. So a rollout would cut off the callers that cannot use its target. */
#include <stdlib.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/mirror/homes.h"
#include "server/service/find/demand.h"
#include "server/service/methods/rollout_warnings.h"

/* One actor type of the rollout. */
struct outlook {
    qvt_slice actor_type;
    struct placement_rules rules;
    struct placement_state state; /* as it will be during the rollout */
    struct placement_candidate *silos;
    uint32_t silo_count;
};

/* A question that no silo can serve now loses nothing. */
static bool is_cut_off(const struct outlook *outlook, const struct demand_question *question)
{
    const struct placement_request request = demand_request(question);
    const struct placement_candidate target = {.version = outlook->state.target, .status = PLACEMENT_ACTIVE};
    struct placement_asked asked;
    if (placement_request_read(&asked, &request, &outlook->rules, &outlook->state, NULL) != QVT_OK ||
        home_judge(&asked.question, &target) == PLACEMENT_EMPTY_UNSPECIFIED) {
        return false;
    }
    for (uint32_t i = 0; i < outlook->silo_count; i++) {
        if (home_judge(&asked.question, &outlook->silos[i]) == PLACEMENT_EMPTY_UNSPECIFIED) {
            return true;
        }
    }
    return false;
}

static qvt_status check_demand(const struct outlook *outlook, struct demand *demand, qvt_error *error)
{
    int64_t now_us = demand_now_us(demand);
    const struct demand_asked *asked;
    size_t cursor = 0;
    while ((asked = demand_next(demand, &cursor)) != NULL) {
        const struct demand_question *question = &asked->question;
        const struct demand_caller *caller = asked->callers;
        while (caller != NULL && demand_finds(caller, now_us) == 0) {
            caller = caller->next;
        }
        if (caller != NULL && qvt_slice_equal(question->actor_type, outlook->actor_type) &&
            is_cut_off(outlook, question)) {
            return qvt_error_set(
                error, QVT_FAILED_PRECONDITION, "CALLERS_CUT_OFF",
                "\"%s\" has homes, and %s asked for %s in the last 10 minutes, which the target cannot "
                "serve: upgrade such callers first, or set a policy that gives them the target",
                UTF8_SHORT(outlook->actor_type), caller->name.len == 0 ? "a caller" : UTF8_SHORT(caller->name),
                UTF8_SHORT(question->range.len > 0 ? question->range : question->version));
        }
    }
    return QVT_OK;
}

/* If the type has an open rollout, the request is a repetition, or the registry refuses it. */
static qvt_status check_type(const struct cluster *cluster, qvt_slice actor_type, const struct semver *target,
                             qvt_error *error)
{
    const struct registry *registry = replica_registry(cluster->replica);
    const struct registry_type_state *state = registry_type_state(registry, actor_type);
    if (!registry_type_has_homes(registry, actor_type) || (state != NULL && placement_has_rollout(&state->placement))) {
        return QVT_OK;
    }
    struct outlook outlook = {
        .actor_type = actor_type,
        .state = {.target = target, .basis_points = ROLLOUT_BASIS_POINTS_ALL},
        .silo_count = registry_candidate_count(registry, actor_type),
    };
    outlook.silos = malloc((outlook.silo_count + 1) * (sizeof *outlook.silos + sizeof(struct registry_host)));
    if (outlook.silos == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    registry_candidates(registry, actor_type, outlook.silos, (void *)(outlook.silos + outlook.silo_count));
    (void)registry_policy_for(registry, actor_type, &outlook.rules);
    qvt_status status = check_demand(&outlook, finds_demand(cluster), error);
    free(outlook.silos);
    return status;
}

qvt_status rollout_check_homes(const struct service *service, const Quark__Version__V1__StartRolloutRequest *request,
                               qvt_error *error)
{
    const Quark__Version__V1__Rollout *rollout = request->rollout;
    struct cluster *cluster = NULL;
    struct semver target;
    const char *name, *why;
    if (rollout == NULL || semver_parse(&target, qvt_slice_text(rollout->target_version), &why) != QVT_OK ||
        cluster_look_up(service, request->cluster, &name, &cluster, NULL) != QVT_OK || cluster == NULL) {
        return QVT_OK;
    }
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        QVT_TRY(check_type(cluster, qvt_slice_text(rollout->actor_types[i]->actor_type), &target, error));
    }
    return QVT_OK;
}
