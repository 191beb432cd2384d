#include "tests/simulation/reach_judge.h"

#include "tests/simulation/world.h"

#define BROKEN(judge, ...) world_report_broken_rule((judge)->world, __VA_ARGS__)

/* A connected caller's complaint reaches all trackers within this time. No rollout step is shorter. */
enum { COMPLAIN_US = 10000000 };

/* Trackers know that a fault lasts when a caller has tried a silo again after its longest silence. */
#define KEPT_REPORTING_US (SILENCE_LONGEST_US + 2 * COMPLAIN_US)
enum { RETRY_GAP_US = 15000000 };

static int64_t now(const struct reach_judge *judge)
{
    return judge->world->timeline.now_us;
}

static struct reach_case *case_of(struct reach_judge *judge, const struct team *team)
{
    return &judge->cases[team - judge->world->teams];
}

void reach_judge_note_answer(struct reach_judge *judge, const struct team *team, unsigned build)
{
    case_of(judge, team)->has_answered[build] = true;
}

/* Rule: no tracker stops a good build as UNREACHABLE. */
void reach_judge_check_rollout_stop(struct reach_judge *judge, const struct team *team, unsigned build)
{
    judge->stopped++;
    if (!case_of(judge, team)->was_unreachable[build]) {
        BROKEN(judge, "a tracker stops the good build %c of %s as unreachable", 'a' + build, team->service);
    }
}

/* ---- completion ---- */

/* Returns whether the caller avoids two silos of the current build, or its only one. */
static bool seems_cut_off(const struct retrying_caller *caller, const struct team *team)
{
    const service_message *service = team_find_service(team);
    if (service == NULL) {
        return false;
    }

    const struct roster *roster = service_judge_eligible_silos(&team->world->services, team);
    const unsigned current = team_current_build(service);
    uint32_t avoided = 0;
    for (const struct roster_silo *silo = roster->members; silo < roster->members + roster->count; silo++) {
        avoided += silo->build == current && silence_list_avoids(&caller->silences, silo->incarnation);
    }
    return avoided >= 2 || (avoided == 1 && roster->silos[current] == 1);
}

static bool has_working_watch(const struct watch_client *watch)
{
    return watch->watcher != NULL && tracker_is_responsive(watch->tracker) && !watch->tracker->link.cut;
}

/* Updates from when on each caller can complain. A caller that was cut off first avoids the target's silos for a
 * while. */
static void update_complaint_times(struct reach_judge *judge, const struct team *team)
{
    const struct retrying_callers *retrying_callers = &judge->world->retrying_callers;
    for (unsigned i = 0; i < retrying_callers->count; i++) {
        int64_t *from_us = &case_of(judge, team)->can_complain_from_us[i];
        if (seems_cut_off(&retrying_callers->list[i], team)) {
            *from_us = now(judge) + SILENCE_LONGEST_US;
        } else if (!has_working_watch(retrying_callers->list[i].silences.watch)) {
            *from_us = later_of(*from_us, now(judge) + COMPLAIN_US);
        }
    }
}

/* Returns whether some caller has been connected long enough to report an unreachable silo. */
static bool could_any_caller_complain(struct reach_judge *judge, const struct team *team)
{
    const struct retrying_callers *retrying_callers = &judge->world->retrying_callers;
    for (unsigned i = 0; retrying_callers->note_silences && i < retrying_callers->count; i++) {
        if (case_of(judge, team)->can_complain_from_us[i] <= now(judge)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the caller avoids each silo of the build. */
static bool avoids_build(const struct retrying_caller *caller, const struct team *team, unsigned build)
{
    const struct roster *roster = service_judge_eligible_silos(&team->world->services, team);
    for (const struct roster_silo *silo = roster->members; silo < roster->members + roster->count; silo++) {
        if (silo->build == build && !silence_list_avoids(&caller->silences, silo->incarnation)) {
            return false;
        }
    }
    return roster->silos[build] > 0;
}

/* Updates since when each caller has reported all silos of the target. A caller tries a silo again when its silence
 * ends, so a short gap does not count. */
static void update_report_times(struct reach_judge *judge, const struct team *team)
{
    const struct retrying_callers *retrying_callers = &judge->world->retrying_callers;
    const rollout_message *rollout = team_find_open_rollout(team);
    struct reach_case *known = case_of(judge, team);

    for (unsigned i = 0; i < retrying_callers->count; i++) {
        const bool can_report = rollout != NULL && known->can_complain_from_us[i] <= now(judge);
        if (can_report &&
            avoids_build(&retrying_callers->list[i], team, build_number_of(rollout->target_build->build_id))) {
            known->avoided_us[i] = now(judge);
        }
        if (!can_report || now(judge) - known->avoided_us[i] > RETRY_GAP_US) {
            known->reports_since_us[i] = now(judge);
        }
    }
}

static bool has_caller_kept_reporting(struct reach_judge *judge, const struct team *team)
{
    for (unsigned i = 0; i < judge->world->retrying_callers.count; i++) {
        if (now(judge) - case_of(judge, team)->reports_since_us[i] > KEPT_REPORTING_US) {
            return true;
        }
    }
    return false;
}

/* Returns whether trackers had the evidence that the build is unreachable. If it has answered before, only a complaint
 * can show that. If silos report no calls, a caller must keep reporting each silo of the build. */
static bool could_trackers_know(struct reach_judge *judge, const struct team *team, unsigned build)
{
    if (judge->world->has_unreported_calls) {
        return has_caller_kept_reporting(judge, team);
    }
    return !case_of(judge, team)->has_answered[build] || could_any_caller_complain(judge, team);
}

/* Rule: an unreachable build does not complete, unless the team lets it skip. */
void reach_judge_check_completion(struct reach_judge *judge, const struct team *team, const rollout_message *rollout)
{
    const unsigned build = build_number_of(rollout->target_build->build_id);
    if (!team->is_unreachable[build] || rollout->skipped) {
        return;
    }

    if (could_trackers_know(judge, team, build)) {
        BROKEN(judge, "the unreachable build %c of %s completes", 'a' + build, team->service);
    } else {
        judge->excused++;
    }
}

/* ---- the time until the stop ---- */

/* Returns whether callers complain about the target of a running rollout, the current build reports its answers, and
 * nothing else is wrong. */
static bool must_stop_target(const struct reach_judge *judge, const struct team *team)
{
    const rollout_message *rollout = team_find_open_rollout(team);
    if (!judge->world->faults_are_over || !judge->world->retrying_callers.note_silences || rollout == NULL ||
        (int)rollout->state != ROLLOUT_STATE_RUNNING || judge->world->has_unreported_calls) {
        return false;
    }

    const unsigned target = build_number_of(rollout->target_build->build_id);
    const unsigned current = build_number_of(rollout->from_build->build_id);
    return team->is_unreachable[target] && deployment_count_running(&team->deployment, target) > 0 &&
           deployment_count_running(&team->deployment, current) > 0;
}

/* Rule: if callers complain and nothing else is wrong, a tracker stops an unreachable build in time. */
void reach_judge_turn(struct reach_judge *judge, const struct team *team)
{
    struct reach_case *known = case_of(judge, team);
    for (unsigned build = 0; build < team->builds; build++) {
        judge->unreachable += team->is_unreachable[build] && !known->was_unreachable[build];
        known->was_unreachable[build] |= team->is_unreachable[build];
    }

    update_complaint_times(judge, team);
    if (judge->world->has_unreported_calls) {
        update_report_times(judge, team);
    }

    if (!must_stop_target(judge, team)) {
        known->excused_us = now(judge);
    } else if (now(judge) - known->excused_us > REACH_JUDGE_STOP_US) {
        BROKEN(judge, "callers complain, and no tracker stops the unreachable build of %s", team->service);
    }
}
