#include "server/upgrade/stop_shares.h"

#include "rules/rollout.h"
#include "server/mirror/rollout_record.h"
#include "server/mirror/type_shares.h"

/* ---- counting silos ---- */

/* What a version is for its actor type. These are bits, so that several roles can be counted together. */
enum role {
    ROLE_CURRENT = 1,
    ROLE_TARGET = 2, /* of an open rollout */
    ROLE_ROLLED_BACK = 4,
    ROLE_LATER = 8,
    ROLE_EARLIER = 16,
    ROLES_GOOD = ROLE_CURRENT | ROLE_TARGET | ROLE_LATER | ROLE_EARLIER,
    ROLES_ALL = ROLES_GOOD | ROLE_ROLLED_BACK
};

static enum role role_of(const struct placement_state *state, const struct semver *version)
{
    int order = semver_compare(version, state->current);
    if (order == 0) {
        return ROLE_CURRENT;
    }
    if (placement_has_rollout(state) && semver_compare(version, state->target) == 0) {
        return ROLE_TARGET;
    }
    return placement_was_rolled_back(state, version) ? ROLE_ROLLED_BACK : order > 0 ? ROLE_LATER : ROLE_EARLIER;
}

/* Silos that can take actors, before the stop and after it. */
struct tally {
    struct type_served before;
    struct type_served left;
};

static void add(struct type_served *sum, const struct type_silos *silos, uint32_t group)
{
    sum->all += silos->groups[group].silos;
    sum->ready += silos->candidates[group].suspect ? 0 : silos->groups[group].silos;
}

/* Needs the result of type_silos_ask_all. With helpers, a later version counts only if it may take an overflow. */
static struct tally count_with(const struct type_silos *silos, unsigned roles, const struct type_helpers *helpers)
{
    struct tally tally = {.before = {.all = 0}};
    for (uint32_t i = 0; i < silos->stopping + silos->staying + silos->added; i++) {
        const struct semver *version = silos->candidates[i].version;
        unsigned role = type_silos_serves(silos, i) ? role_of(silos->state, version) & roles : 0;
        if (role == 0 || (role == ROLE_LATER && helpers != NULL && !type_may_help(helpers, version))) {
            continue;
        }
        if (i < silos->stopping + silos->staying) {
            add(&tally.before, silos, i);
        }
        if (i >= silos->stopping) {
            add(&tally.left, silos, i);
        }
    }
    return tally;
}

static struct tally count(const struct type_silos *silos, unsigned roles)
{
    return count_with(silos, roles, NULL);
}

static bool loses_last(struct tally tally)
{
    return type_served_loses_last(tally.before, tally.left);
}

/* ---- the rules ---- */

/* An actor type that has a current version. */
struct judged {
    const struct type_silos *silos;
    const struct registry_type_state *state;
    uint32_t size;         /* before the stop */
    uint32_t basis_points; /* the share of the target; 0: no rollout is open */
    bool is_share_assumed;
};

static struct stop_row make_row(const struct judged *type, qvt_slice version, struct tally tally,
                                enum stop_result result, enum stop_cause cause)
{
    return (struct stop_row){.result = result,
                             .cause = cause,
                             .actor_type = type->state->actor_type,
                             .version = version,
                             .silos_before = tally.before.all,
                             .silos_left = tally.left.all};
}

/* DEGRADED if the silos that are left are fewer than half of what the share needs, and the plan is the reason. An assumed share
 * means nothing for a version without silos, because its actors stay where they are. */
static struct stop_row judge_half(const struct judged *type, qvt_slice version, struct tally tally,
                                  uint32_t basis_points)
{
    uint32_t needed = shares_needed(type->size, basis_points);
    bool is_worse = tally.left.ready < tally.before.ready || (type->is_share_assumed && tally.left.all > 0);
    bool is_short = is_worse && 2 * tally.left.ready < needed;
    struct stop_row row = make_row(type, version, tally, is_short ? STOP_DEGRADED : STOP_SAFE, STOP_CAUSE_BELOW_HALF);
    row.silos_needed = needed;
    return row;
}

/* Whether the rollout only lacks one more silo to give all actors to its target. If silos are replaced in place, that silo
 * comes only after the last old one has stopped. */
static bool waits_for_last_silo(const struct judged *type, struct tally current, struct tally target)
{
    const struct image *image = registry_last_rollout(type->silos->plan->registry, type->state->actor_type);
    const Quark__Version__V1__Rollout *rollout = image == NULL ? NULL : image_message(image);
    if (rollout == NULL || rollout_state_of(image) != ROLLOUT_RUNNING || rollout->step_state == NULL) {
        return false;
    }
    bool has_passed = rollout->step_state->step == rollout->step && rollout->step_state->passed;
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        has_passed = has_passed && rollout->actor_types[i]->suspicion == NULL;
    }
    return has_passed && rollout_next_basis_points(rollout) == ROLLOUT_BASIS_POINTS_ALL && current.before.all == 1 &&
           target.left.ready > 0 && target.left.ready + 1 >= type->size;
}

static struct stop_row judge_current_in_rollout(const struct judged *type)
{
    qvt_slice version = type->state->current_version;
    struct tally current = count(type->silos, ROLE_CURRENT);
    struct tally target = count(type->silos, ROLE_TARGET);
    /* If the target has no silo, the current version has its actors too. */
    uint32_t basis_points = ROLLOUT_BASIS_POINTS_ALL - (target.left.all > 0 ? type->basis_points : 0);
    if (basis_points > 0 && loses_last(current) && !waits_for_last_silo(type, current, target)) {
        return make_row(type, version, current, STOP_BLOCKED,
                        target.left.all > 0 ? STOP_CAUSE_TO_TARGET : STOP_CAUSE_TO_THIRD);
    }
    return judge_half(type, version, current, basis_points);
}

/* Outside rollouts, later versions take the overflow. Without a silo of the current version, earlier ones get actors too. */
static struct stop_row judge_current_alone(const struct judged *type)
{
    bool keeps_current = count(type->silos, ROLE_CURRENT).left.all > 0;
    const struct type_helpers helpers = type_helpers_of(type->silos->plan->registry, type->state);
    struct tally carrying = count_with(type->silos, keeps_current ? ROLE_CURRENT | ROLE_LATER : ROLES_GOOD, &helpers);
    return judge_half(type, type->state->current_version, carrying, ROLLOUT_BASIS_POINTS_ALL);
}

/* People must be able to retire a type. That needs proof that nobody calls it any more, and no open rollout. The rows of
 * callers say the rest. */
static struct stop_row judge_nowhere(const struct judged *type, struct tally all)
{
    const struct stop_plan *plan = type->silos->plan;
    bool may_retire = !placement_has_rollout(type->silos->state) && demand_is_known(plan->demand, plan->wall_us);
    return make_row(type, type->state->current_version, all, may_retire ? STOP_SAFE : STOP_BLOCKED, STOP_CAUSE_NOWHERE);
}

static struct stop_row judge_target(const struct judged *type)
{
    struct tally target = count(type->silos, ROLE_TARGET);
    return loses_last(target)
               ? make_row(type, type->state->target_version, target, STOP_DEGRADED, STOP_CAUSE_LAST_OF_TARGET)
               : judge_half(type, type->state->target_version, target, type->basis_points);
}

struct stop_shares stop_shares_judge(const struct type_silos *silos, qvt_slice actor_type,
                                     const struct placement_rules *rules)
{
    struct stop_shares out = {.current = {.result = STOP_SAFE}, .target = {.result = STOP_SAFE}};
    const struct registry_type_state *state = registry_type_state(silos->plan->registry, actor_type);
    if (state == NULL || state->placement.current == NULL) {
        return out;
    }
    const struct stop_share *share = type_silos_share(silos, actor_type);
    struct judged type = {silos, state, registry_type_size(silos->plan->registry, state), 0, share != NULL};
    bool has_rollout = placement_has_rollout(silos->state);
    type_silos_ask_all(silos, actor_type, rules);
    if (has_rollout) {
        type.basis_points = share != NULL ? share->basis_points : state->placement.basis_points;
        out.target = judge_target(&type);
    }
    struct tally all = count(silos, ROLES_ALL);
    struct tally good = count(silos, ROLES_GOOD);
    out.undoes_rollback = loses_last(good) && count(silos, ROLE_ROLLED_BACK).left.all > 0;
    if (all.before.all > 0 && all.left.all == 0) {
        out.current = judge_nowhere(&type, all);
    } else if (out.undoes_rollback) {
        out.current = make_row(&type, state->current_version, good, STOP_BLOCKED, STOP_CAUSE_TO_ROLLED_BACK);
    } else {
        out.current = has_rollout ? judge_current_in_rollout(&type) : judge_current_alone(&type);
    }
    return out;
}
