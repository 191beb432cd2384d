#include "tests/simulation/version_caller.h"

#include <stdio.h>
#include <string.h>

#include "tests/simulation/world.h"

enum { CALL_US = 700000, ACTORS = 10000 };

static int64_t now(const struct asker *asker)
{
    return asker->world->timeline.now_us;
}

bool asker_query_takes(const struct asker_query *query, unsigned build)
{
    const unsigned offered = ask_build_minor(build);
    return query->is_strict ? offered == query->minor : offered >= query->minor;
}

/* ---- finds ---- */

static void on_found(void *data, const struct ask *ask, const struct reply *reply)
{
    struct asker *asker = data;
    (void)ask;
    asker->call = NULL;
    if (reply->status == QVT_OK) {
        need_judge_found(&asker->world->needs, asker, reply);
        asker->asks_us = now(asker) + dice_between(&asker->world->dice, asker->pause_us / 2, asker->pause_us);
    }
}

/* A silo gives its id as its name, or gives the id beside the name of its program. */
static void find(struct asker *asker)
{
    struct world *world = asker->world;
    struct tracker *tracker = world_any_tracker(world);
    struct ask ask = {
        .kind = ASK_FIND, .has_version = true, .minor = asker->query.minor, .is_strict = asker->query.is_strict};
    ask.key[0] = ask_first_type(asker->query.team->deployment.types);
    (void)snprintf(ask.actor_id, sizeof ask.actor_id, "%u", dice_roll(&world->dice, ACTORS));

    memcpy(ask.caller, asker->name, sizeof ask.caller);
    if (asker->pod != NULL && asker->pod->silo.minor % 2 == 1) {
        (void)snprintf(ask.caller, sizeof ask.caller, "program");
        memcpy(ask.asking_silo, asker->name, sizeof ask.asking_silo);
    }

    asker->tracker = tracker;
    asker->boot = tracker->boot;
    asker->call = call_new(world, tracker, &ask, CALL_US, on_found, asker);
}

/* ---- queries ---- */

static void set_query(struct asker *asker, struct asker_query query)
{
    static const int64_t PAUSES_US[] = {2000000, 8000000, 25000000, 150000000};
    call_cancel(asker->call);
    asker->call = NULL;
    asker->query = query;
    asker->since_us = asker->asks_us = now(asker);
    asker->pause_us = PAUSES_US[dice_roll(&asker->world->dice, sizeof PAUSES_US / sizeof PAUSES_US[0])];
    need_judge_new_query(&asker->world->needs, asker);

    if (query.team != NULL) {
        world_trace(asker->world, "%s asks %s for 1.%u.0, %s", asker->name, query.team->service, query.minor,
                    query.is_strict ? "STRICT" : "BACKWARD");
    }
}

/* It names the version of one of the team's last three builds. */
static struct asker_query pick_query(struct world *world, const struct team *team)
{
    const unsigned age = dice_roll(&world->dice, team->builds < 3 ? team->builds : 3);
    const bool is_strict = dice_mille(&world->dice, 700);
    return (struct asker_query){team, ask_build_minor(team->builds - 1 - age), is_strict};
}

/* Half of the queries of a program stay for the whole story. */
static void follow_program(struct asker *asker)
{
    struct world *world = asker->world;
    if (asker->changes_us > now(asker) || world->calm) {
        return;
    }

    set_query(asker, pick_query(world, &world->teams[dice_mille(&world->dice, 650) ? TEAM_ORDERS : TEAM_FRONT]));
    asker->changes_us = INT64_MAX;
    if (dice_mille(&world->dice, 500)) {
        asker->changes_us = now(asker) + dice_between(&world->dice, 10000000, 80000000);
    }
}

/* Each process of a pod is a new caller. It begins to ask when it has registered. */
static void follow_pod(const struct askers *askers, struct asker *asker)
{
    const struct silo *silo = &asker->pod->silo;
    const bool runs = pod_runs(asker->pod) && silo->incarnation != 0;
    if (asker->query.team != NULL && (!runs || silo->started_us > asker->since_us)) {
        set_query(asker, (struct asker_query){.team = NULL});
    }

    if (asker->query.team == NULL && runs && askers->queries[silo->minor].team != NULL) {
        (void)snprintf(asker->name, sizeof asker->name, "%.7s", silo->id);
        set_query(asker, askers->queries[silo->minor]);
    }
}

/* A new build of `front` mostly calls `orders`. */
static void follow_builds(struct askers *askers)
{
    struct world *world = askers->world;
    for (; askers->builds < world->teams[TEAM_FRONT].builds; askers->builds++) {
        if (dice_mille(&world->dice, 800)) {
            askers->queries[askers->builds] = pick_query(world, &world->teams[TEAM_ORDERS]);
        }
    }
}

void askers_turn(struct askers *askers)
{
    follow_builds(askers);
    for (struct asker *asker = askers->list; asker < askers->list + ASKERS; asker++) {
        if (asker->pod == NULL) {
            follow_program(asker);
        } else {
            follow_pod(askers, asker);
        }

        const bool is_stopped = asker->pod != NULL && asker->pod->silo.stopped_us > now(asker);
        if (asker->query.team != NULL && asker->call == NULL && asker->asks_us <= now(asker) && !is_stopped) {
            find(asker);
        }
    }
}

void askers_init(struct askers *askers, struct world *world)
{
    *askers = (struct askers){.world = world};
    for (unsigned i = 0; i < ASKERS; i++) {
        struct asker *asker = &askers->list[i];
        asker->world = world;
        if (i < ASKER_PROGRAMS) {
            (void)snprintf(asker->name, sizeof asker->name, "c%u", i);
            asker->changes_us = now(asker) + dice_between(&world->dice, 0, 20000000 + 60000000 * (int64_t)i);
        } else {
            asker->pod = &world->teams[TEAM_FRONT].deployment.pods[i - ASKER_PROGRAMS];
        }
    }
}
