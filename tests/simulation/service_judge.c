/* Checks three rules about builds:
 *
 * 1. Each build that is not proven goes through the steps of a rollout.
 * 2. Actors go to the most trusted builds that can carry them, and no silo gets more than twice its even share.
 * 3. Only evidence or an operator rejects a build.
 *
 * The judge checks each build's standing (proven, untried or rejected) in every change. It checks the shares
 * periodically, because trackers may adapt them some time after a silo has come or gone.
 *
 * After the store has lost a service, the service is "settling": trackers rebuild the standings from the claims that
 * the silos bring when they register again. */
#include "tests/simulation/service_judge.h"

#include <string.h>

#include "base/check.h"
#include "base/wire.h"
#include "server/record/silo_claim.h"
#include "tests/simulation/names.h"
#include "tests/simulation/world.h"

#define BROKEN(judge, ...) world_report_broken_rule((judge)->world, __VA_ARGS__)

enum { ROUNDING_SLOTS = 2 };

static size_t team_index(const struct service_judge *judge, qvt_slice service)
{
    return (size_t)(team_of_service(judge->world, service) - judge->world->teams);
}

static struct service_case *case_of(struct service_judge *judge, const struct team *team)
{
    return &judge->cases[team - judge->world->teams];
}

void service_judge_note_pod_harmed(struct service_judge *judge, const struct pod *pod)
{
    judge->cases[team_index(judge, qvt_slice_text(pod->silo.service))].was_harmed[pod->silo.minor] = true;
}

/* ---- standings ---- */

/* Once a step has passed, the share may grow up to that of the next step. */
static uint32_t allowed_share(const rollout_message *rollout)
{
    const step_state_message *step = rollout->step_state;
    bool grows = step != NULL && step->step == rollout->step && step->passed && rollout->step + 1 < rollout->n_steps;
    return rollout->steps[rollout->step + grows]->basis_points;
}

/* Returns whether the build with the most actors, other than the target, is good. */
static bool is_busiest_other_build_good(const struct team *team, unsigned target)
{
    const service_message *service = team_find_service(team);
    uint32_t most = 0;
    bool is_good = false;

    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const unsigned build = build_number_of(service->builds[i]->build_id);
        if (build != target && service->builds[i]->slots > most) {
            most = service->builds[i]->slots;
            is_good = !team->shows_flaw[build];
        }
    }
    return is_good;
}

/* Rules: a rollout begins with its first step. No rollout starts automatically for a rejected build. */
static void check_start(struct service_judge *judge, const struct team *team, const rollout_message *rollout,
                        unsigned build)
{
    judge->started++;
    case_of(judge, team)->allowed[build] = 0;
    case_of(judge, team)->follows_good[build] = is_busiest_other_build_good(team, build);
    if (rollout->step != 0 ||
        (rollout->automatic && team_build_standing(team_find_service(team), build) == STANDING_REJECTED)) {
        BROKEN(judge, "a rollout starts in step %u for build %c of %s, which has the standing %s", rollout->step,
               'a' + build, team->service, name_of_standing((int)team_build_standing(team_find_service(team), build)));
    }
}

/* Rule: a tracker stops a build only if it is bad, or for crashes if faults hit its pods. Undone deployments are not
 * checked here. */
static void check_stop_is_justified(struct service_judge *judge, const struct team *team, const struct change *change,
                                    const rollout_message *rollout, unsigned build)
{
    struct service_case *known = case_of(judge, team);
    const bool is_for_crashes = rollout->decision != NULL && (int)rollout->decision->verdict == COMPARISON_CRASHES;
    const bool is_by_operator =
        world_request_number(change->request_id) != 0 && image_kind(change->puts[0]) != RECORD_KIND_SILO;

    if (!is_by_operator && rollout->decision != NULL && (int)rollout->decision->verdict == COMPARISON_UNREACHABLE) {
        reach_judge_check_rollout_stop(&judge->world->reach, team, build);
        known->may_be_rejected[build] = true;
    }

    known->may_be_rejected[build] |=
        is_by_operator || (is_for_crashes ? known->was_harmed[build] : team->shows_flaw[build]);
    if (!known->may_be_rejected[build]) {
        BROKEN(judge, "a tracker stops the good build %c of %s", 'a' + build, team->service);
    }
}

/* Returns whether the rollout has recorded enough successful calls of other builds to recognize a bad target. */
static bool has_good_calls(const rollout_message *rollout)
{
    struct comparison_past past = rollout_read_past(rollout->actor_types[0], rollout->step + 1).past;
    comparison_join(&past.baseline, &past.steps.current);
    return past.baseline.ok >= COMPARISON_CALLS_MIN && past.baseline.ok > 3 * past.baseline.failed;
}

/* Returns whether trackers lack calls of a good build with which they could compare the target. */
static bool lacks_good_comparison(const struct team *team, const rollout_message *rollout, bool follows_good)
{
    const unsigned current = build_number_of(rollout->from_build->build_id);
    return team->shows_flaw[current] || group_release_fails_tenant(&team->world->group_release, current) ||
           (deployment_count_running(&team->deployment, current) == 0 && !follows_good && !has_good_calls(rollout));
}

/* Rule: no bad build completes, unless an operator lets it skip. upgrade_judge.c checks that a rollout takes all its
 * steps. */
static void check_completion(struct service_judge *judge, const struct team *team, const rollout_message *rollout,
                             unsigned build)
{
    struct service_case *known = case_of(judge, team);
    judge->completed++;
    known->was_proven[build] = true;
    reach_judge_check_completion(&judge->world->reach, team, rollout);

    if (team->flawed_steps[build] == TEAM_NEVER || known->was_forgotten || team->asked_to_skip[build]) {
        return;
    }

    if (lacks_good_comparison(team, rollout, known->follows_good[build])) {
        judge->uncompared++;
    } else {
        BROKEN(judge, "the bad build %c of %s completes", 'a' + build, team->service);
    }
}

static void check_rollout(struct service_judge *judge, const struct change *change, const struct image *image)
{
    const rollout_message *rollout = image_message(image);
    const struct image *stored = store_model_find_record(&judge->world->store, RECORD_KIND_ROLLOUT, image_key(image));
    const enum proto_rollout_state state = (enum proto_rollout_state)rollout->state;
    if (rollout->service[0] == '\0') {
        BROKEN(judge, "silos of services get a rollout of actor types");
        return;
    }

    const struct team *team = &judge->world->teams[team_index(judge, qvt_slice_text(rollout->service))];
    const unsigned build = build_number_of(rollout->target_build->build_id);
    const rollout_message *before = stored == NULL ? NULL : image_message(stored);
    const bool has_changed = !change_restores_records(change) &&
                             (before == NULL || before->state != rollout->state || before->undone != rollout->undone);
    uint32_t *allowed = &case_of(judge, team)->allowed[build];

    if (rollout->skipped && !team->asked_to_skip[build]) {
        BROKEN(judge, "build %c of %s skips its steps, and nobody asked for that", 'a' + build, team->service);
    }

    if (has_changed && stored == NULL) {
        check_start(judge, team, rollout, build);
    } else if (has_changed && state == ROLLOUT_STATE_COMPLETED) {
        check_completion(judge, team, rollout, build);
    } else if (has_changed &&
               (state == ROLLOUT_STATE_FROZEN || (state == ROLLOUT_STATE_ROLLED_BACK && !rollout->undone))) {
        check_stop_is_justified(judge, team, change, rollout, build);
    }
    *allowed = allowed_share(rollout) > *allowed ? allowed_share(rollout) : *allowed;
}

/* Returns whether some tracker has not seen the service's record since it started. */
static bool has_uninformed_tracker(struct service_judge *judge, const struct team *team)
{
    for (unsigned i = 0; i < judge->world->tracker_count; i++) {
        if (case_of(judge, team)->processes[i] != judge->world->trackers[i].process) {
            return true;
        }
    }
    return false;
}

/* Rules: a build is proven only if it was the first one, or if its rollout has completed. A build is rejected only if a
 * tracker or an operator has stopped it.
 *
 * The first rule does not apply if the store lost the service, and a tracker that did not know the service created it
 * again. */
static void check_standings(struct service_judge *judge, const struct change *change, const service_message *service)
{
    const struct team *team = &judge->world->teams[team_index(judge, qvt_slice_text(service->name))];
    struct service_case *known = case_of(judge, team);
    const bool is_missing = team_find_service(team) == NULL;
    if (is_missing && !change_restores_records(change)) {
        known->is_from_uninformed_tracker = has_uninformed_tracker(judge, team);
    }

    /* Creating the service again takes a lease time, and the team may deploy its second build meanwhile. */
    const bool begins = is_missing ? !change_restores_records(change) : service->settling;
    known->was_forgotten |= begins && known->is_from_uninformed_tracker && team->builds > 1;
    for (size_t i = 0; i < service->n_builds; i++) {
        const build_message *record = service->builds[i];
        const unsigned build = build_number_of(record->build_id);
        const enum proto_standing standing = (enum proto_standing)record->standing;
        world_trace(judge->world, "  %s: build %c, standing %s, %u silos of %u, %u slots", service->name, 'a' + build,
                    name_of_standing((int)standing), record->silos, service->size, record->slots);

        judge->rejected +=
            standing == STANDING_REJECTED && team_build_standing(team_find_service(team), build) != standing;
        if (standing == STANDING_PROVEN && build != 0 && !known->was_proven[build] && !known->was_forgotten) {
            BROKEN(judge, "build %c of %s is proven without the steps", 'a' + build, service->name);
        } else if (standing == STANDING_REJECTED && !known->may_be_rejected[build] && !team->asked_to_reject[build]) {
            BROKEN(judge, "build %c of %s is rejected, and nothing has stopped it", 'a' + build, service->name);
        }
    }
}

/* ---- claims ---- */

/* Rule: a silo of a rejected build learns of the rejection. The judge skips answers from an older position. */
void service_judge_check_claim(struct service_judge *judge, const struct silo *silo, const struct reply *reply)
{
    const service_message *service =
        team_find_service(&judge->world->teams[team_index(judge, qvt_slice_text(silo->service))]);
    if (silo->state != SILO_SERVING || team_build_standing(service, silo->minor) != STANDING_REJECTED ||
        !position_equal(&reply->position, &judge->world->store.primary.head)) {
        return;
    }

    build_claim_message *claim = quark__version__v1__build_claim__unpack(NULL, reply->claim.len, reply->claim.bytes);
    bool is_told = false;
    QVT_ASSERT(claim != NULL);

    for (size_t i = 0; i < claim->n_builds; i++) {
        is_told |= claim->builds[i]->key == team_find_build(service, silo->minor)->key &&
                   (int)claim->builds[i]->standing >= CLAIMED_REJECTED;
    }

    quark__version__v1__build_claim__free_unpacked(claim, NULL);
    if (!is_told) {
        BROKEN(judge, "silo %s is not told that its build is rejected", silo->id);
    }
}

/* Returns when the build was last rejected according to the claims of living silos, or 0 if no claim rejects it. */
static int64_t find_claimed_rejection_us(const struct store_node *node, uint64_t key)
{
    int64_t newest_us = 0;
    for (size_t i = 0; i < node->record_count; i++) {
        struct silo_claim claim = {.count = 0};
        if (silo_lives(image_silo(node->records[i]))) {
            (void)silo_claim_read(&claim, image_silo(node->records[i]));
        }
        for (const struct claimed_build *build = claim.builds; build < claim.builds + claim.count; build++) {
            if (build->key == key && build->standing >= CLAIMED_REJECTED && build->decided_us > newest_us) {
                newest_us = build->decided_us;
            }
        }
    }
    return newest_us;
}

/* Rules: while a service settles, a rejected build gets no slots. Afterwards, each rejection in a silo's claim is in
 * force, unless a newer record showed the build as not rejected. */
static void check_claims(struct service_judge *judge, const struct change *change, const service_message *service)
{
    const struct team *team = &judge->world->teams[team_index(judge, qvt_slice_text(service->name))];
    const bool has_settled = !service->settling && team_find_service(team) != NULL &&
                             team_find_service(team)->settling && !change_restores_records(change);
    for (size_t i = 0; i < service->n_builds; i++) {
        const build_message *record = service->builds[i];
        const unsigned build = build_number_of(record->build_id);
        const bool is_rejected = (int)record->standing == STANDING_REJECTED;
        int64_t *accepted_us = &case_of(judge, team)->accepted_us[build];
        const bool must_stay =
            has_settled && find_claimed_rejection_us(&judge->world->store.primary, record->key) > *accepted_us;

        judge->claimed += must_stay;
        if (must_stay && !is_rejected) {
            BROKEN(judge, "build %c of %s loses a rejection that a silo has brought back", 'a' + build, service->name);
        } else if (service->settling && is_rejected && i > 0 && record->slots > 0) {
            BROKEN(judge, "the rejected build %c gets actors while %s settles", 'a' + build, service->name);
        }
        if (!service->settling && !is_rejected && change->time_us > *accepted_us) {
            *accepted_us = change->time_us;
        }
    }
}

/* ---- changes ---- */

void service_judge_check_change(struct service_judge *judge, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_ROLLOUT) {
            check_rollout(judge, change, change->puts[i]);
        }
    }

    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_SERVICE) {
            check_standings(judge, change, image_message(change->puts[i]));
            check_claims(judge, change, image_message(change->puts[i]));
        }
    }
}

/* ---- shares ---- */

/* Levels of trust, highest first. Actors outside the rollout's share go to the highest level that has room. ABSOLUTE
 * marks a rejected build that gets actors only if no other build has a silo. */
enum trust { PROVEN, STANDBY, UNTRIED, TARGET, REJECTED, ABSOLUTE, TRUSTS };

/* Totals for all builds with the same level of trust. */
struct service_tally {
    uint32_t silos;
    uint32_t slots;
    /* ROLLOUT_SLOTS if one of these builds has its full number of silos, and otherwise 0. */
    uint32_t carried;
    uint32_t allowed; /* The number of slots that the rollout's step allows these builds. */
};

static void add_to_roster(struct roster *roster, const struct silo_view *silo, unsigned build)
{
    struct roster_silo *member = &roster->members[roster->count++];
    QVT_ASSERT(silo->id.len <= sizeof member->id);
    *member = (struct roster_silo){.id_len = silo->id.len, .incarnation = silo->incarnation, .build = build};
    memcpy(member->id, silo->id.data, silo->id.len);
    member->labels = labels_of_silo(silo);
    member->is_near = qvt_slice_equal(silo->traits.zone_id, qvt_slice_text(GROUP_NEAR_ZONE));
    roster->silos[build]++;
}

const struct roster_silo *roster_find_silo(const struct roster *roster, qvt_slice id)
{
    for (const struct roster_silo *member = roster->members; member < roster->members + roster->count; member++) {
        if (qvt_slice_equal(qvt_slice_make(member->id, member->id_len), id)) {
            return member;
        }
    }
    return NULL;
}

/* Reading the silos is slow, so the judge does that only after a change. */
const struct roster *service_judge_eligible_silos(struct service_judge *judge, const struct team *team)
{
    const struct store_node *node = &judge->world->store.primary;
    struct roster *roster = &case_of(judge, team)->roster;
    if (position_equal(&roster->position, &node->head)) {
        return roster;
    }

    *roster = (struct roster){.position = node->head};
    for (size_t i = 0; i < node->record_count; i++) {
        const unsigned build = team_build_of_silo(team, node->records[i]);
        const struct silo_view *silo = image_silo(node->records[i]);
        if (build == TEAM_BUILDS) {
            continue;
        }
        roster->running[build]++;
        if (silo->status == SILO_STATUS_ACTIVE && silo->scheduling == SCHEDULING_SCHEDULABLE && !silo->suspect) {
            add_to_roster(roster, silo, build);
        }
    }
    return roster;
}

static enum trust trust_of(const service_message *service, const build_message *build, const rollout_message *rollout,
                           uint32_t running)
{
    if (service->settling && (int)build->standing == STANDING_REJECTED) {
        return ABSOLUTE;
    }
    if (rollout != NULL && rollout->target_build->key == build->key) {
        return (enum proto_rollout_state)rollout->state == ROLLOUT_STATE_FROZEN ? REJECTED : TARGET;
    }

    const enum proto_standing standing = (enum proto_standing)build->standing;
    if (service->settling ? standing == STANDING_PROVEN && build != service->builds[0] && build->left_at != NULL
                          : build->_standby_silos_case != 0 && running <= build->standby_silos) {
        return STANDBY;
    }

    if (build->absolute) {
        return ABSOLUTE;
    }
    if (standing == STANDING_PROVEN) {
        return PROVEN;
    }
    return standing == STANDING_UNTRIED ? UNTRIED : REJECTED;
}

/* Returns how many slots `silos` silos may carry within the load limit, in a service of `size` silos. */
static uint32_t max_slots_for_silos(uint32_t size, uint32_t silos)
{
    return WORLD_MAX_LOAD * silos * ROLLOUT_SLOTS / (size > 0 ? size : 1);
}

/* Checks that more trusted builds get actors first. Returns a description of the violation, or NULL. */
static const char *find_trust_order_violation(struct service_judge *judge, uint32_t size,
                                              const struct service_tally *tallies)
{
    bool has_room = false;
    uint32_t silos = 0;
    for (enum trust trust = PROVEN; trust < TRUSTS; trust++) {
        const bool is_beyond = tallies[trust].slots > tallies[trust].allowed + ROUNDING_SLOTS;
        if (is_beyond && (has_room || (trust == ABSOLUTE && silos > 0))) {
            return "a build has actors for which a more trusted one has room";
        }
        judge->overflows += is_beyond && trust > STANDBY;
        has_room = has_room || tallies[trust].slots + ROUNDING_SLOTS < tallies[trust].carried ||
                   tallies[trust].slots + ROUNDING_SLOTS < max_slots_for_silos(size, tallies[trust].silos);
        silos += tallies[trust].silos;
    }
    return NULL;
}

/* Checks how the slots are divided among the builds. Returns a description of the violation, or NULL.
 *
 * The load limit applies only if all builds together can carry the actors. Builds with the trust ABSOLUTE do not count
 * toward that capacity. */
static const char *find_share_violation(struct service_judge *judge, const struct team *team)
{
    const service_message *service = team_find_service(team);
    const rollout_message *rollout = team_find_open_rollout(team);
    struct service_tally tallies[TRUSTS] = {{0, 0, 0, 0}};
    const struct roster *roster = service_judge_eligible_silos(judge, team);
    const uint32_t *silos = roster->silos, all = roster->count;
    uint32_t slots = 0;
    uint32_t size = service == NULL ? 0 : service->size;
    bool is_overloaded = false;

    if (all == 0) {
        return NULL;
    }

    for (unsigned number = 0; number < team->builds; number++) {
        const build_message *build = team_find_build(service, number);
        const enum trust trust = build == NULL ? UNTRIED : trust_of(service, build, rollout, roster->running[number]);
        const bool counts = trust == PROVEN ||
                            (build != NULL && trust != STANDBY && (build->slots > 0 || build->key == service->target));
        size = counts && silos[number] > size ? silos[number] : size;
    }

    for (unsigned number = 0; number < team->builds; number++) {
        const build_message *build = team_find_build(service, number);
        if (build == NULL && silos[number] > 0) {
            return "a build with silos is not listed";
        }
        if (build == NULL) {
            continue;
        }

        struct service_tally *tally = &tallies[trust_of(service, build, rollout, roster->running[number])];
        if (rollout != NULL && rollout->target_build->key == build->key) {
            const uint32_t before = case_of(judge, team)->allowed[number], now = allowed_share(rollout);
            tally->allowed = rollout_share(before > now ? before : now);
        }

        tally->silos += silos[number];
        tally->slots += build->slots;
        slots += build->slots;

        const uint32_t own_size = build == service->builds[0] && build->size == 0 ? service->size : build->size;
        const uint32_t carried = own_size > 0 && silos[number] >= own_size ? ROLLOUT_SLOTS : 0;
        tally->carried = carried > tally->carried ? carried : tally->carried;
        is_overloaded |= build->slots > carried + ROUNDING_SLOTS &&
                         build->slots > max_slots_for_silos(size, silos[number]) + ROUNDING_SLOTS;
    }

    if (is_overloaded && max_slots_for_silos(size, all - tallies[ABSOLUTE].silos) >= ROLLOUT_SLOTS) {
        return "a silo has more than twice its even share";
    }
    return slots != ROLLOUT_SLOTS ? "the slots do not add up" : find_trust_order_violation(judge, size, tallies);
}

void service_judge_turn(struct service_judge *judge, const struct team *team)
{
    const struct world *world = judge->world;
    struct service_case *known = case_of(judge, team);
    const char *broken = find_share_violation(judge, team);

    for (unsigned i = 0; i < world->tracker_count; i++) {
        const struct tracker *tracker = &world->trackers[i];
        if (tracker->up && position_equal(&tracker->head, &world->store.primary.head) &&
            team_find_service(team) != NULL) {
            known->processes[i] = tracker->process;
        }
    }

    known->shares_valid_us = broken == NULL ? world->timeline.now_us : known->shares_valid_us;
    if (decision_judge_shares_are_due(&world->decisions, known->shares_valid_us)) {
        BROKEN(judge, "%s: %s", team->service, broken);
    }
}

/* ---- where actors go ---- */

/* Returns the build that has the slot, or TEAM_BUILDS if no build has it. */
static unsigned build_of_slot(const service_message *service, uint32_t slot)
{
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        if (rollout_rank(service->slot_order, slot) - service->builds[i]->first_rank < service->builds[i]->slots) {
            return build_number_of(service->builds[i]->build_id);
        }
    }
    return TEAM_BUILDS;
}

/* Returns the build of an encoded CompatibleSilo, or TEAM_BUILDS if the roster lacks that silo. */
static unsigned build_of_found_silo(const struct roster *roster, qvt_slice found)
{
    const struct roster_silo *member = roster_find_silo(roster, found_silo_id(found));
    return member == NULL ? TEAM_BUILDS : member->build;
}

/* Rule: for each service, a find returns exactly the eligible silos of the build that has the actor's slot. */
static void check_found_silos(struct service_judge *judge, const struct team *team, const struct call_args *args,
                              qvt_slice answer)
{
    const unsigned holder =
        build_of_slot(team_find_service(team), rollout_slot(qvt_slice_text(args->key), qvt_slice_text(args->actor_id)));
    const struct roster *roster = service_judge_eligible_silos(judge, team);
    const uint32_t *silos = roster->silos;
    uint32_t right = 0, wrong = 0;
    struct wire_field field;

    if (holder == TEAM_BUILDS || silos[holder] == 0) {
        return;
    }

    while (wire_next(&answer, &field)) {
        const unsigned build = field.number == FIND_COMPATIBLE_SILOS_RESPONSE_FIELD_SILOS
                                   ? build_of_found_silo(roster, field.bytes)
                                   : TEAM_BUILDS;
        right += build == holder;
        wrong += build != holder && build != TEAM_BUILDS;
    }

    judge->found++;
    if (right != silos[holder] || wrong > 0) {
        BROKEN(judge, "actor %s belongs to build %c of %s, and gets %u of its %u silos and %u others", args->actor_id,
               'a' + holder, team->service, right, silos[holder], wrong);
    }
}

/* The judge knows only the store's current records, so it skips answers from an older position. */
void service_judge_check_find(struct service_judge *judge, const struct call_args *args, const struct reply *reply)
{
    if (!position_equal(&reply->position, &judge->world->store.primary.head)) {
        return;
    }
    for (unsigned i = 0; i < TEAMS; i++) {
        check_found_silos(judge, &judge->world->teams[i], args, reply->answer);
    }
}

/* Rule: once the faults are over, the team's last build becomes current, and all its pods get ready. */
void service_judge_check_end(struct service_judge *judge, const struct team *team)
{
    const rollout_message *rollout = team_find_open_rollout(team);
    const unsigned build = team->deployment.minor;
    if (!team_is_done(team)) {
        BROKEN(judge, "the release of build %c of %s does not end: standing %s, %u of %u pods, step %d", 'a' + build,
               team->service, name_of_standing((int)team_build_standing(team_find_service(team), build)),
               deployment_count_running(&team->deployment, build), deployment_count_all_running(&team->deployment),
               rollout == NULL ? -1 : (int)rollout->step);
    }
}
