#include "tests/simulation/version_caller.h"

#include <stdio.h>
#include <string.h>

#include "tests/simulation/world.h"

enum { CALL_TIMEOUT_US = 700000, ACTORS = 10000 };

static int64_t now(const struct version_caller *caller)
{
    return caller->world->timeline.now_us;
}

bool version_query_accepts(const struct version_query *query, unsigned build)
{
    const unsigned offered = build_minor_of(build);
    return query->is_strict ? offered == query->minor : offered >= query->minor;
}

struct call_args version_query_make_args(const struct version_query *query, enum call_kind kind)
{
    struct call_args args = {.kind = kind,
                             .has_version = true,
                             .minor = query->minor,
                             .is_strict = query->is_strict,
                             .labels = query->labels};
    args.key[0] = first_type_name(query->team->deployment.types);
    (void)snprintf(args.zone, sizeof args.zone, "%s", query->zone == NULL ? "" : query->zone);
    return args;
}

/* ---- finds ---- */

static void on_find_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct version_caller *caller = data;
    caller->call = NULL;
    if (reply->status == QVT_OK && caller->world->has_groups) {
        group_judge_check_find(&caller->world->groups, caller, args, reply);
    }

    if (reply->status == QVT_OK) {
        need_judge_note_find(&caller->world->needs, caller, reply);
        caller->asks_us = now(caller) + dice_between(&caller->world->dice, caller->pause_us / 2, caller->pause_us);
    }
}

/* A silo can identify itself in two ways. Even builds send the silo id as `caller`, and odd builds send it as
 * `silo_id`. */
static void send_find(struct version_caller *caller)
{
    struct world *world = caller->world;
    struct tracker *tracker = world_pick_tracker(world);
    struct call_args args = version_query_make_args(&caller->query, CALL_FIND);
    (void)snprintf(args.actor_id, sizeof args.actor_id, "%u", dice_roll(&world->dice, ACTORS));

    memcpy(args.caller, caller->name, sizeof args.caller);
    if (caller->pod != NULL && caller->pod->silo.minor % 2 == 1) {
        (void)snprintf(args.caller, sizeof args.caller, "program");
        memcpy(args.asking_silo, caller->name, sizeof args.asking_silo);
    }

    caller->tracker = tracker;
    caller->process = tracker->process;
    caller->call = call_new(world, tracker, &args, CALL_TIMEOUT_US, on_find_reply, caller);
}

void version_caller_find_if_due(struct version_caller *caller)
{
    const bool is_stopped = caller->pod != NULL && caller->pod->silo.stopped_until_us > now(caller);
    if (caller->query.team != NULL && caller->call == NULL && caller->asks_us <= now(caller) && !is_stopped) {
        send_find(caller);
    }
}

/* ---- queries ---- */

void version_caller_set_query(struct version_caller *caller, struct version_query query)
{
    static const int64_t PAUSES_US[] = {2000000, 8000000, 25000000, 150000000};
    call_cancel(caller->call);
    caller->call = NULL;
    caller->query = query;
    caller->since_us = caller->asks_us = now(caller);
    caller->pause_us = PAUSES_US[dice_roll(&caller->world->dice, sizeof PAUSES_US / sizeof PAUSES_US[0])];
    need_judge_note_new_query(&caller->world->needs, caller);

    if (query.team != NULL) {
        world_trace(caller->world, "%s asks %s for 1.%u.0, %s", caller->name, query.team->service, query.minor,
                    query.is_strict ? "STRICT" : "BACKWARD");
    }
}

/* Returns a random query for the version of one of the team's last three builds. */
static struct version_query pick_query(struct world *world, const struct team *team)
{
    const unsigned age = dice_roll(&world->dice, team->builds < 3 ? team->builds : 3);
    const bool is_strict = dice_per_mille(&world->dice, 700);
    return (struct version_query){
        .team = team, .minor = build_minor_of(team->builds - 1 - age), .is_strict = is_strict};
}

/* Gives an outside program a new query when that is due. In half of the cases, the program keeps that query for
 * good. */
static void update_program_query(struct version_caller *caller)
{
    struct world *world = caller->world;
    if (caller->changes_us > now(caller) || world->faults_are_over) {
        return;
    }

    version_caller_set_query(
        caller, pick_query(world, &world->teams[dice_per_mille(&world->dice, 650) ? TEAM_ORDERS : TEAM_FRONT]));
    caller->changes_us = INT64_MAX;
    if (dice_per_mille(&world->dice, 500)) {
        caller->changes_us = now(caller) + dice_between(&world->dice, 10000000, 80000000);
    }
}

/* Each process of a pod is a new caller. It begins to ask when it has registered. */
static void update_pod_query(const struct version_callers *callers, struct version_caller *caller)
{
    const struct silo *silo = &caller->pod->silo;
    const bool runs = pod_is_running(caller->pod) && silo->incarnation != 0;
    if (caller->query.team != NULL && (!runs || silo->started_us > caller->since_us)) {
        version_caller_set_query(caller, (struct version_query){.team = NULL});
    }

    if (caller->query.team == NULL && runs && callers->queries[silo->minor].team != NULL) {
        (void)snprintf(caller->name, sizeof caller->name, "%.7s", silo->id);
        version_caller_set_query(caller, callers->queries[silo->minor]);
    }
}

/* Decides which version of `orders` each new build of `front` calls. One build in five calls nothing. */
static void assign_build_queries(struct version_callers *callers)
{
    struct world *world = callers->world;
    for (; callers->builds < world->teams[TEAM_FRONT].builds; callers->builds++) {
        if (dice_per_mille(&world->dice, 800)) {
            callers->queries[callers->builds] = pick_query(world, &world->teams[TEAM_ORDERS]);
        }
    }
}

void version_callers_turn(struct version_callers *callers)
{
    assign_build_queries(callers);
    for (struct version_caller *caller = callers->list; caller < callers->list + VERSION_CALLERS; caller++) {
        if (caller->pod == NULL) {
            update_program_query(caller);
        } else {
            update_pod_query(callers, caller);
        }
        version_caller_find_if_due(caller);
    }
}

void version_callers_init(struct version_callers *callers, struct world *world)
{
    *callers = (struct version_callers){.world = world};
    for (unsigned i = 0; i < VERSION_CALLERS; i++) {
        struct version_caller *caller = &callers->list[i];
        caller->world = world;
        if (i < VERSION_CALLER_PROGRAMS) {
            (void)snprintf(caller->name, sizeof caller->name, "c%u", i);
            caller->changes_us = now(caller) + dice_between(&world->dice, 0, 20000000 + 60000000 * (int64_t)i);
        } else {
            caller->pod = &world->teams[TEAM_FRONT].deployment.pods[i - VERSION_CALLER_PROGRAMS];
        }
    }
}
