#include "tests/simulation/retrying_caller.h"

#include "base/minmax.h"
#include "rules/routes.h"
#include "tests/simulation/world.h"

enum { TRIES_MAX = 5, QUIET_PAUSE_US = 1000000 };

/* On a busy service, a silo counts each simulated call as this many calls. */
enum { BUSY_CALLS = 300 };

/* The rank grows by this odd number with each call. It is close to 0.618 of all slots, so even a small share gets its
 * calls at regular times. */
#define RANK_STRIDE (ROLLOUT_SLOTS * 618u / 1000u | 1u)

static int64_t now(const struct retrying_callers *callers)
{
    return callers->world->timeline.now_us;
}

/* ---- picks ---- */

/* The builds that may serve a slot. Both members are bit masks of build numbers. */
struct pick_builds {
    uint32_t holders; /* The build that has the slot. */
    uint32_t spares;  /* The proven builds other than the target. */
};

static struct pick_builds find_builds_for_slot(const service_message *service, uint32_t rank)
{
    struct pick_builds builds = {0, 0};
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const build_message *build = service->builds[i];
        const uint32_t bit = 1u << build_number_of(build->build_id);
        if (rank - build->first_rank < build->slots) {
            builds.holders |= bit;
        }
        if ((int)build->standing == STANDING_PROVEN && build->key != service->target) {
            builds.spares |= bit;
        }
    }
    return builds;
}

/* What a pick finds on one route. */
struct route_pick {
    const struct roster_silo *silo; /* NULL: the route has no silo that the call has not tried. */
    bool is_avoided;                /* The caller avoids that silo. */
    bool is_route_silent;           /* The route has silos, and the caller avoids all of them. */
};

/* Takes the first silo on the slot's route that the caller does not avoid, or else the first one. It skips the silos
 * that a package's call has tried. */
static struct route_pick pick_on_route(const struct retrying_caller *caller, const struct team *team, uint32_t builds,
                                       uint32_t rank)
{
    const struct roster *roster = service_judge_eligible_silos(&team->world->services, team);
    const struct roster_silo *silos[STORE_MODEL_RECORDS];
    uint32_t count = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        if ((builds >> roster->members[i].build & 1u) != 0) {
            silos[count++] = &roster->members[i];
        }
    }

    struct route_pick pick = {.is_route_silent = count > 0};
    for (uint32_t i = 0; i < min_u32(count, ROUTE_SILOS_MAX); i++) {
        const struct roster_silo *silo = silos[(rank + i) % count];
        const bool is_avoided = silence_list_avoids(&caller->silences, silo->incarnation);
        const bool is_better = pick.silo == NULL || (pick.is_avoided && !is_avoided);

        pick.is_route_silent &= is_avoided;
        if (is_better && !package_call_has_tried(&caller->packages[team - team->world->teams], silo->incarnation)) {
            pick.silo = silo;
            pick.is_avoided = is_avoided;
        }
    }
    return pick;
}

/* Picks a silo of the build that has the slot, or of a proven build if the caller avoids those silos. Returns NULL if
 * the slot's build has no silo, or if the call has tried all. */
static const struct roster_silo *pick_silo(const struct retrying_caller *caller, const struct team *team, uint32_t rank)
{
    const struct pick_builds builds = find_builds_for_slot(team_find_service(team), rank);
    const struct route_pick usual = pick_on_route(caller, team, builds.holders, rank);
    if (!usual.is_route_silent) {
        return usual.silo;
    }

    const struct route_pick spare = pick_on_route(caller, team, builds.spares, rank);
    if (usual.silo == NULL || (spare.silo != NULL && !spare.is_avoided)) {
        return spare.silo;
    }
    return usual.silo;
}

/* ---- calls ---- */

/* Returns the silo's pod. Returns NULL if the build is unreachable, or if the process has ended or is suspended. */
static struct pod *find_answering_pod(struct team *team, const struct roster_silo *silo)
{
    if (team->is_unreachable[silo->build]) {
        return NULL;
    }

    for (struct pod *pod = team->deployment.pods; pod < team->deployment.pods + DEPLOYMENT_PODS; pod++) {
        if (pod->exists && pod->silo.state != SILO_DOWN && pod->silo.stopped_until_us <= team->world->timeline.now_us &&
            qvt_slice_equal(qvt_slice_text(pod->silo.id), qvt_slice_make(silo->id, silo->id_len))) {
            return pod;
        }
    }
    return NULL;
}

static void plan_next_call(const struct retrying_callers *callers, struct retried_call *call, bool is_quiet)
{
    *call = (struct retried_call){.rank = (call->rank + RANK_STRIDE) % ROLLOUT_SLOTS};
    if (is_quiet) {
        call->next_action_us = now(callers) + (int64_t)callers->count * QUIET_PAUSE_US;
    }
}

/* Returns whether the silo has answered. If not, the caller waits for it. */
static bool make_attempt(struct retrying_callers *callers, struct retrying_caller *caller, struct team *team,
                         const struct roster_silo *silo)
{
    struct world *world = callers->world;
    struct retried_call *call = &caller->calls[team - world->teams];
    const bool is_quiet = callers->is_quiet[team - world->teams];

    struct pod *pod = find_answering_pod(team, silo);
    const bool is_cut_off = now(callers) < caller->cut_off_until_us && !world->faults_are_over;
    if (pod == NULL || is_cut_off) {
        world_trace(world, "caller %s gets no answer from %.*s, of build %c of %s", caller->silences.watch->name,
                    (int)silo->id_len, silo->id, 'a' + silo->build, team->service);
        call->tries++;
        call->waits_for = silo->incarnation;
        call->next_action_us = now(callers) + callers->timeout_us;
        return false;
    }

    if (!world->has_unreported_calls) {
        pod_answer_calls(pod, is_quiet ? 1 : BUSY_CALLS);
    }
    reach_judge_note_answer(&world->reach, team, silo->build);
    plan_next_call(callers, call, is_quiet);
    return true;
}

static void try_call(struct retrying_callers *callers, struct retrying_caller *caller, struct team *team)
{
    const ptrdiff_t index = team - callers->world->teams;
    struct retried_call *call = &caller->calls[index];
    const struct roster_silo *silo = pick_silo(caller, team, call->rank);

    if (silo == NULL || call->tries == TRIES_MAX) {
        plan_next_call(callers, call, callers->is_quiet[index]);
    } else {
        (void)make_attempt(callers, caller, team, silo);
    }
}

/* A caller that notices a fault at once has got no connection. One that waits first has lost its connection. */
static void try_package_call(struct retrying_callers *callers, struct retrying_caller *caller, struct team *team)
{
    const ptrdiff_t index = team - callers->world->teams;
    struct retried_call *call = &caller->calls[index];
    struct package_call *package = &caller->packages[index];

    if (call->waits_for != 0) {
        call->waits_for = 0;
        package_call_fail(package, callers->timeout_us == 0 ? ATTEMPT_UNREACHED : ATTEMPT_LOST);
        if (!package->is_open) {
            plan_next_call(callers, call, callers->is_quiet[index]);
            return;
        }
    }

    uint32_t pause_ms;
    package_call_begin(package, callers->world);
    const struct roster_silo *silo = pick_silo(caller, team, call->rank);
    switch (package_call_decide(package, callers->world, silo != NULL ? silo->incarnation : 0, &pause_ms)) {
    case ATTEMPTS_CALL: package->is_open = !make_attempt(callers, caller, team, silo); break;
    case ATTEMPTS_PAUSE: call->next_action_us = now(callers) + (int64_t)pause_ms * 1000; break;
    case ATTEMPTS_GIVE_UP: plan_next_call(callers, call, callers->is_quiet[index]); break;
    }
}

void retrying_callers_turn(struct retrying_callers *callers, struct team *team)
{
    for (struct retrying_caller *caller = callers->list; caller < callers->list + callers->count; caller++) {
        struct retried_call *call = &caller->calls[team - callers->world->teams];
        silence_list_turn(&caller->silences);
        if (now(callers) < call->next_action_us) {
            continue;
        }

        if (call->waits_for != 0 && callers->note_silences) {
            silence_list_note(&caller->silences, call->waits_for);
        }
        if (callers->world->has_package_callers) {
            try_package_call(callers, caller, team);
        } else {
            try_call(callers, caller, team);
        }
    }
}

void retrying_callers_cut_one_off(struct retrying_callers *callers)
{
    struct dice *dice = &callers->world->fault_dice;
    struct retrying_caller *caller = &callers->list[dice_roll(dice, callers->count)];
    const int64_t length_us = dice_between(dice, 2000000, 70000000);

    caller->cut_off_until_us = now(callers) + length_us;
    world_trace(callers->world, "caller %s is cut off for %lld ms", caller->silences.watch->name,
                (long long)length_us / 1000);
}

void retrying_callers_init(struct retrying_callers *callers, struct world *world)
{
    struct dice *dice = &world->dice;
    *callers = (struct retrying_callers){.world = world};
    callers->count = world->watch_count = 1 + dice_roll(dice, RETRYING_CALLERS);
    callers->note_silences = dice_per_mille(dice, 750) || world->has_package_callers;
    callers->timeout_us = dice_per_mille(dice, 500) ? 0 : 2000000;
    world_trace(world, "%u callers wait %lld ms for an answer, and report %s", callers->count,
                (long long)callers->timeout_us / 1000, callers->note_silences ? "silences" : "nothing");

    for (unsigned team = 0; team < TEAMS; team++) {
        callers->is_quiet[team] = dice_per_mille(dice, 600);
        world_trace(world, "%s is %s", world->teams[team].service, callers->is_quiet[team] ? "quiet" : "busy");
    }

    for (unsigned i = 0; i < callers->count; i++) {
        silence_list_init(&callers->list[i].silences, &world->watches[i]);
        for (unsigned team = 0; team < TEAMS; team++) {
            callers->list[i].calls[team].rank = dice_roll(dice, ROLLOUT_SLOTS);
        }
    }
}
