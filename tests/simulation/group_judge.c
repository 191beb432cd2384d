/* Checks five rules:
 *
 * 1. No call loses its silo while its group has one.
 * 2. No silo gets much more than maxLoad times its usual part of a group's calls.
 * 3. No untested build gets all calls of a group.
 * 4. Calls that fail only on old silos with a label do not hide a bad build.
 * 5. An operator's label stays when a program registers its own labels again.
 *
 * The judge knows only the store's current records, so it skips answers from an older position. */
#include "tests/simulation/group_judge.h"

#include "base/minmax.h"
#include "base/wire.h"
#include "tests/simulation/world.h"

#define BROKEN(judge, ...) world_report_broken_rule((judge)->world, __VA_ARGS__)

/* Routes divide a part of the slots only roughly evenly, so a load may exceed its limit by this factor. */
#define LOAD_TOLERANCE 1.15

/* All trackers act on a known caller after this time. They read each other's callers every 2 s, and compare labels
 * once a second. */
#define LEARN_US INT64_C(4000000)

enum { ROUNDING_SLOTS = 2 };

/* One build, as one caller sees it. Its silos count only if they are eligible. */
struct build_tally {
    uint32_t silos;
    uint32_t labeled;       /* The silos with the caller's labels. */
    uint32_t near;          /* The labeled silos in GROUP_NEAR_ZONE. */
    uint32_t labeled_slots; /* The slots that the caller's routes give to the labeled silos. */
    uint32_t near_slots;    /* The same for the near silos. */
};

/* The two builds of a release, as one caller sees them. */
struct build_pair {
    const struct version_caller *finder;
    const service_message *service;
    unsigned build;
    unsigned rival;
    const struct build_tally *tallies; /* Indexed by build. */
};

static int64_t now(const struct group_judge *judge)
{
    return judge->world->timeline.now_us;
}

static const struct team *team_of(const struct group_judge *judge)
{
    return judge->world->group_release.team;
}

static const struct roster *roster_of(const struct group_judge *judge)
{
    return service_judge_eligible_silos(&judge->world->services, team_of(judge));
}

/* Returns NULL if the silo is not eligible. */
static const struct roster_silo *find_eligible_silo(const struct group_judge *judge, const char *id)
{
    return roster_find_silo(roster_of(judge), qvt_slice_text(id));
}

/* ---- no call loses its silo ---- */

static uint32_t count_silos(const struct group_judge *judge, unsigned labels, struct build_tally tallies[TEAM_BUILDS])
{
    const struct roster *roster = roster_of(judge);
    uint32_t labeled = 0;
    for (const struct roster_silo *silo = roster->members; silo < roster->members + roster->count; silo++) {
        const bool is_labeled = labels_include(silo->labels, labels);
        tallies[silo->build].silos++;
        tallies[silo->build].labeled += is_labeled;
        tallies[silo->build].near += is_labeled && silo->is_near;
        labeled += is_labeled;
    }
    return labeled;
}

/* Returns how many slots go to an eligible silo with the labels. */
static uint32_t count_slots(const struct group_judge *judge, unsigned labels, const struct group_routes *routes,
                            struct build_tally tallies[TEAM_BUILDS])
{
    uint32_t slots = 0;
    for (const struct routed_silo *routed = routes->silos; routed < routes->silos + routes->silo_count; routed++) {
        const struct roster_silo *silo = find_eligible_silo(judge, routed->id);
        if (silo != NULL && labels_include(silo->labels, labels)) {
            tallies[silo->build].labeled_slots += routed->slots;
            tallies[silo->build].near_slots += silo->is_near ? routed->slots : 0;
            slots += routed->slots;
        }
    }
    return slots;
}

/* Rule: a find gives an actor the build that the routes give it. */
void group_judge_check_find(struct group_judge *judge, const struct version_caller *finder,
                            const struct call_args *args, const struct reply *reply)
{
    const struct world *world = judge->world;
    const struct group_routes *routes = &world->group_callers[finder - world->version_callers.list].routes;
    const uint8_t first = routes->first[rollout_slot(qvt_slice_text(args->key), qvt_slice_text(args->actor_id))];
    if (routes->silo_count == 0 || first == GROUP_NO_SILO || !position_equal(&reply->position, &routes->position) ||
        !position_equal(&reply->position, &world->store.primary.head)) {
        return;
    }

    qvt_slice rest = reply->answer;
    struct wire_field field;
    const struct roster_silo *found = NULL;
    while (wire_next(&rest, &field)) {
        if (field.number == FIND_COMPATIBLE_SILOS_RESPONSE_FIELD_SILOS) {
            found = roster_find_silo(roster_of(judge), found_silo_id(field.bytes));
            break;
        }
    }

    const struct roster_silo *routed = find_eligible_silo(judge, routes->silos[first].id);
    if (routed != NULL && (found == NULL || found->build != routed->build)) {
        BROKEN(judge, "a find of %s does not give actor %s the build %c of its route", finder->name, args->actor_id,
               'a' + routed->build);
    }
}

/* ---- the limit of load ---- */

/* Returns the most slots that one silo of the group may get. The group usually has a silo for each of its places. If
 * it has only `silos` now, these must share all calls. */
static double max_slots_of_silo(const struct group_judge *judge, unsigned labels, bool only_near, uint32_t silos)
{
    const struct group_release *release = &judge->world->group_release;
    uint32_t places = 0;
    for (const struct place *place = release->places; place < release->places + release->team->deployment.replicas;
         place++) {
        places += labels_include(place->labels, labels) && (place->is_near || !only_near);
    }
    return (double)WORLD_MAX_LOAD * ROLLOUT_SLOTS / min_u32(places, silos);
}

/* A rejected or untried build takes no actors from another build, and neither does a target at 0 %. */
static bool may_take_actors(const service_message *service, unsigned number)
{
    const build_message *build = team_find_build(service, number);
    if (service->rollout != 0 && service->target == build->key) {
        return build->slots > 0;
    }
    return (int)build->standing == STANDING_PROVEN;
}

/* Trackers tell from a proven build's size how many silos it has lost. After faults, they may take it for smaller. */
static bool is_size_underestimated(const struct group_judge *judge, const service_message *service, unsigned number)
{
    const build_message *build = team_find_build(service, number);
    const uint32_t size = build == service->builds[0] && build->size == 0 ? service->size : build->size;
    return (int)build->standing == STANDING_PROVEN && size > 0 && size < team_of(judge)->deployment.replicas;
}

static void check_labeled_load(struct group_judge *judge, const struct build_pair *pair)
{
    const struct build_tally *own = &pair->tallies[pair->build], *rival = &pair->tallies[pair->rival];
    const unsigned labels = pair->finder->query.labels;
    if (labels == 0 || own->labeled == 0 || !may_take_actors(pair->service, pair->rival)) {
        return;
    }

    const double most = own->labeled * max_slots_of_silo(judge, labels, false, own->labeled + rival->labeled);
    if (own->labeled_slots > most * LOAD_TOLERANCE) {
        BROKEN(judge, "%s overloads the labeled silos of build %c: %u of %u silos get %u slots", pair->finder->name,
               'a' + pair->build, own->labeled, own->labeled + rival->labeled, own->labeled_slots);
    }
}

/* The slots that lose the preference go to all silos of their build, so the near ones get their part of these too. */
static void check_near_load(struct group_judge *judge, const struct build_pair *pair)
{
    const struct build_tally *own = &pair->tallies[pair->build], *rival = &pair->tallies[pair->rival];
    if (pair->finder->query.zone == NULL || own->near == 0) {
        return;
    }

    const double kept = own->near * max_slots_of_silo(judge, pair->finder->query.labels, true, own->near + rival->near);
    const double spilled = own->labeled_slots > kept ? own->labeled_slots - kept : 0;
    if (own->near_slots > (kept + spilled * own->near / own->labeled) * LOAD_TOLERANCE) {
        BROKEN(judge, "%s overloads the near silos of build %c: %u of %u silos get %u slots", pair->finder->name,
               'a' + pair->build, own->near, own->near + rival->near, own->near_slots);
    }
}

/* ---- untested builds ---- */

/* Rule: a build that is not proven gets more than its share only if the proven build is at the limit of load. */
static void check_untested_share(struct group_judge *judge, const struct build_pair *pair)
{
    const struct build_tally *own = &pair->tallies[pair->build], *rival = &pair->tallies[pair->rival];
    const build_message *build = team_find_build(pair->service, pair->build);
    if ((int)build->standing == STANDING_PROVEN || team_current_build(pair->service) != pair->rival ||
        own->labeled_slots <= build->slots + ROUNDING_SLOTS) {
        return;
    }

    const uint32_t carried = WORLD_MAX_LOAD * ROLLOUT_SLOTS * rival->labeled / (own->labeled + rival->labeled);
    const uint32_t share = team_find_build(pair->service, pair->rival)->slots;
    if (rival->labeled_slots + ROUNDING_SLOTS < min_u32(carried, share)) {
        BROKEN(judge, "the untested build %c gets %u slots of %s, and the current build has room", 'a' + pair->build,
               own->labeled_slots, pair->finder->name);
    }
}

/* Checks the load and the shares, if exactly two builds have silos and the service lists both. */
static void check_builds(struct group_judge *judge, const struct version_caller *finder,
                         const struct build_tally tallies[TEAM_BUILDS])
{
    const service_message *service = team_find_service(team_of(judge));
    unsigned builds[TEAM_BUILDS], count = 0;
    for (unsigned build = 0; build < team_of(judge)->builds; build++) {
        if (tallies[build].silos > 0 && team_find_build(service, build) == NULL) {
            return;
        }
        if (tallies[build].silos > 0) {
            builds[count++] = build;
        }
    }

    judge->routes += count == 2;
    for (unsigned i = 0; count == 2 && i < count; i++) {
        const struct build_pair pair = {finder, service, builds[i], builds[1 - i], tallies};
        check_untested_share(judge, &pair);
        if (!is_size_underestimated(judge, service, pair.build)) {
            check_labeled_load(judge, &pair);
            check_near_load(judge, &pair);
        }
    }
}

void group_judge_check_routes(struct group_judge *judge, const struct group_caller *caller,
                              const struct group_routes *routes)
{
    const unsigned labels = caller->finder->query.labels;
    struct build_tally tallies[TEAM_BUILDS] = {{.silos = 0}};
    if (!position_equal(&routes->position, &judge->world->store.primary.head) ||
        count_silos(judge, labels, tallies) == 0) {
        return;
    }

    const uint32_t slots = count_slots(judge, labels, routes, tallies);
    if (slots < ROLLOUT_SLOTS) {
        BROKEN(judge, "%u slots of %s lose their silo, although its group has one", ROLLOUT_SLOTS - slots,
               caller->finder->name);
        return;
    }
    check_builds(judge, caller->finder, tallies);
}

/* Returns whether the story has the caller, and all trackers must act on it. */
static bool is_steady(const struct group_judge *judge, unsigned group)
{
    return judge->world->group_callers[group].finder != NULL &&
           judge->world->needs.cases[group].protected_since_us < now(judge) - LEARN_US;
}

/* Returns whether the caller is steady, and the target has too few silos with its labels to take all its calls. A
 * suspect silo counts for the target, but not for the current build. */
static bool is_target_short(const struct group_judge *judge, const rollout_message *rollout, unsigned group)
{
    const unsigned labels = judge->world->version_callers.list[group].query.labels;
    if (labels == 0 || !is_steady(judge, group)) {
        return false;
    }

    struct build_tally tallies[TEAM_BUILDS] = {{.silos = 0}};
    (void)count_silos(judge, labels, tallies);
    const uint32_t target = judge->world->needs.silo_counts[0][labels].open[team_target_build(rollout)];
    return WORLD_MAX_LOAD * target < tallies[build_number_of(rollout->from_build->build_id)].labeled;
}

static void note_tested_time(struct group_judge *judge, const rollout_message *rollout)
{
    for (unsigned group = 0; rollout->step + 1 == rollout->n_steps && group < GROUPS; group++) {
        if (!is_target_short(judge, rollout, group)) {
            judge->tested_us[team_target_build(rollout)][group] += now(judge) - judge->turn_us;
        }
    }
}

/* Rule: a rollout completes only if its last step could test each steady caller, unless the team has advanced it.
 * Trackers notice a change of the silos with a delay, so half of the step's time is enough. */
static void check_completion(struct group_judge *judge, unsigned build)
{
    if (judge->world->group_release.was_advanced[build]) {
        return;
    }

    judge->completed++;
    for (unsigned group = 0; group < GROUPS; group++) {
        const struct version_caller *finder = judge->world->group_callers[group].finder;
        if (finder != NULL && finder->query.labels != 0 &&
            judge->tested_us[build][group] < (int64_t)team_of(judge)->step_ms * 1000 / 2) {
            BROKEN(judge, "build %c completes untested: its last step could carry the calls of %s for %lld ms",
                   'a' + build, finder->name, (long long)judge->tested_us[build][group] / 1000);
        }
    }
}

/* ---- the guard ---- */

/* Returns whether the target is bad, and trackers must see that in spite of the tenant's failing calls. For that,
 * only the current build may have the tenant's label, and it needs a silo without labels for the comparison. */
static bool must_see_flaw(const struct group_judge *judge, const rollout_message *rollout)
{
    const struct world *world = judge->world;
    const unsigned target = team_target_build(rollout), current = build_number_of(rollout->from_build->build_id);
    if (!group_release_fails_tenant(&world->group_release, current) || !is_steady(judge, GROUP_TENANT) ||
        rollout->step < team_of(judge)->flawed_steps[target] || rollout->step + 1 == rollout->n_steps ||
        world->needs.silo_counts[0][LABEL_TENANT].open[target] > 0) {
        return false;
    }

    const struct roster *roster = roster_of(judge);
    bool has_tenant = false, has_plain = false;
    for (const struct roster_silo *silo = roster->members; silo < roster->members + roster->count; silo++) {
        has_tenant |= silo->build == current && labels_include(silo->labels, LABEL_TENANT);
        has_plain |= silo->build == current && (silo->labels & (LABEL_GPU | LABEL_TENANT)) == 0;
    }
    return has_tenant && has_plain;
}

static uint32_t count_passed_steps(const rollout_message *rollout)
{
    const step_state_message *state = rollout->step_state;
    return rollout->step + (state != NULL && state->step == rollout->step && state->passed);
}

static void check_rollout(struct group_judge *judge, const struct change *change, const struct image *image)
{
    const struct image *stored = store_model_find_record(&judge->world->store, RECORD_KIND_ROLLOUT, image_key(image));
    const rollout_message *rollout = image_message(image), *before = stored == NULL ? NULL : image_message(stored);
    const unsigned build = team_target_build(rollout);

    if (before != NULL && !change_restores_records(change)) {
        if ((int)rollout->state == ROLLOUT_STATE_COMPLETED && before->state != rollout->state) {
            check_completion(judge, build);
        }
        if (count_passed_steps(rollout) > count_passed_steps(before) && judge->unfair_us <= judge->step_began_us) {
            BROKEN(judge, "the tenant's failing calls hide the bad build %c: it passes step %u", 'a' + build,
                   before->step);
        }
    }

    if (before == NULL || before->step != rollout->step) {
        judge->step_began_us = now(judge);
    }
}

/* ---- an operator's label ---- */

/* Rule: a silo loses the operator's label only if its program registers with other labels than before. */
static void check_silo(struct group_judge *judge, const struct change *change, struct image *image)
{
    const struct image *stored = store_model_find_record(&judge->world->store, RECORD_KIND_SILO, image_key(image));
    const unsigned before = stored == NULL ? 0 : labels_of_silo(image_silo(stored));
    struct silo_view silo;
    if ((before & LABEL_OWNER) == 0 || silo_view_parse(&silo, image) != QVT_OK) {
        return;
    }

    if ((labels_of_silo(&silo) ^ before) == LABEL_OWNER) {
        BROKEN(judge, "silo %.*s loses the operator's label", (int)silo.id.len, (const char *)silo.id.data);
    }
    judge->kept_labels += change->event == CHANGE_EVENT_SILO_REGISTERED && labels_of_silo(&silo) == before;
}

/* ---- changes and turns ---- */

void group_judge_check_change(struct group_judge *judge, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_ROLLOUT) {
            check_rollout(judge, change, change->puts[i]);
        } else if (image_kind(change->puts[i]) == RECORD_KIND_SILO) {
            check_silo(judge, change, change->puts[i]);
        }
    }
}

void group_judge_turn(struct group_judge *judge)
{
    const rollout_message *rollout = team_find_open_rollout(team_of(judge));
    if (rollout != NULL) {
        note_tested_time(judge, rollout);
    }
    if (rollout == NULL || !must_see_flaw(judge, rollout)) {
        judge->unfair_us = now(judge);
    }
    judge->turn_us = now(judge);
}
