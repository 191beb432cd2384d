#include "tests/simulation/group_caller.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/wire.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "tests/simulation/world.h"

enum { CALL_TIMEOUT_US = 700000, LOOK_EVERY_US = 2000000, USUAL_PAUSE_US = 4000000, BUSY_PAUSE_US = 200000 };

/* A bad build fails this part of its calls. The tenant's calls are a larger part of all calls. */
#define BAD_FAILURE_RATE 0.2

static const struct {
    const char *name;
    unsigned labels;
    const char *zone;
    unsigned weight; /* The callers divide the calls in this proportion. */
} KINDS[GROUPS] = {
    [GROUP_PLAIN] = {"plain", 0, NULL, 2},
    [GROUP_GPU] = {"gpu", LABEL_GPU, NULL, 1},
    [GROUP_TENANT] = {"tenant", LABEL_TENANT, NULL, 2},
    [GROUP_ZONE] = {"zone", 0, GROUP_NEAR_ZONE, 1},
    [GROUP_GPU_IN_ZONE] = {"gpuzone", LABEL_GPU, GROUP_NEAR_ZONE, 1},
};

/* ---- routes ---- */

static void add_silo(struct group_routes *routes, qvt_slice id)
{
    QVT_ASSERT(routes->silo_count < DEPLOYMENT_PODS && id.len < sizeof routes->silos[0].id);
    memcpy(routes->silos[routes->silo_count++].id, id.data, id.len);
}

static uint8_t read_first_silo(qvt_slice route)
{
    struct wire_field field;
    return wire_next(&route, &field) && field.number == SLOT_ROUTE_FIELD_SILOS ? (uint8_t)field.value : GROUP_NO_SILO;
}

/* Trackers write the silos before the slots, and do not pack a slot's indexes. */
static void read_routes(struct group_routes *routes, const struct reply *reply)
{
    qvt_slice rest = reply->answer;
    struct wire_field field;
    uint32_t slots = 0;
    *routes = (struct group_routes){.position = reply->position};

    while (wire_next(&rest, &field)) {
        if (field.number == GET_ROUTES_RESPONSE_FIELD_SILOS) {
            add_silo(routes, found_silo_id(field.bytes));
        } else if (field.number == GET_ROUTES_RESPONSE_FIELD_SLOTS) {
            const uint8_t first = read_first_silo(field.bytes);
            QVT_ASSERT(slots < ROLLOUT_SLOTS && (first == GROUP_NO_SILO || first < routes->silo_count));
            routes->first[slots++] = first;
        }
    }

    QVT_ASSERT(slots == ROLLOUT_SLOTS);
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        if (routes->first[slot] != GROUP_NO_SILO) {
            routes->silos[routes->first[slot]].slots++;
        }
    }
}

static void on_routes_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct group_caller *caller = data;
    struct world *world = caller->finder->world;
    (void)args;
    caller->call = NULL;
    if (reply->status != QVT_OK) {
        return;
    }

    struct group_routes routes;
    read_routes(&routes, reply);
    group_judge_check_routes(&world->groups, caller, &routes);
    if (routes.silo_count > 0) {
        caller->routes = routes;
    }
    caller->looks_us = world->timeline.now_us + dice_between(&world->dice, LOOK_EVERY_US / 2, LOOK_EVERY_US);
}

static void look_at_routes(struct group_caller *caller)
{
    struct world *world = caller->finder->world;
    const struct call_args args = version_query_make_args(&caller->finder->query, CALL_GET_ROUTES);
    caller->call = call_new(world, world_pick_tracker(world), &args, CALL_TIMEOUT_US, on_routes_reply, caller);
}

void group_callers_turn(struct group_caller callers[GROUPS])
{
    for (struct group_caller *caller = callers; caller < callers + GROUPS; caller++) {
        if (caller->finder == NULL) {
            continue;
        }

        version_caller_find_if_due(caller->finder);
        if (caller->call == NULL && caller->looks_us <= caller->finder->world->timeline.now_us) {
            look_at_routes(caller);
        }
    }
}

/* ---- calls ---- */

/* Returns the part of the caller's calls that go to the pod. */
static double part_of_pod(const struct group_caller *caller, const struct pod *pod)
{
    const struct group_routes *routes = &caller->routes;
    for (const struct routed_silo *silo = routes->silos; silo < routes->silos + routes->silo_count; silo++) {
        if (strcmp(silo->id, pod->silo.id) == 0) {
            return (double)silo->slots / ROLLOUT_SLOTS;
        }
    }
    return 0;
}

static void send_calls_to_pod(const struct group_caller callers[GROUPS], const struct team *team, struct pod *pod)
{
    const bool fails_tenant = group_release_fails_tenant(&team->world->group_release, pod->silo.minor);
    const double failure_rate = team->shows_flaw[pod->silo.minor] ? BAD_FAILURE_RATE : 0;
    double all = 0, served = 0, failed = 0;

    for (unsigned i = 0; i < GROUPS; i++) {
        const double calls = KINDS[i].weight * part_of_pod(&callers[i], pod);
        all += callers[i].finder == NULL ? 0 : KINDS[i].weight;
        served += calls;
        failed += i == GROUP_TENANT && fails_tenant ? calls : calls * failure_rate;
    }

    if (served > 0) {
        pod_serve_calls(pod, served / all, failed / served, false);
    }
}

void group_callers_send_calls(const struct group_caller callers[GROUPS], struct team *team)
{
    for (struct pod *pod = team->deployment.pods; pod < team->deployment.pods + DEPLOYMENT_PODS; pod++) {
        if (pod_takes_calls(pod)) {
            send_calls_to_pod(callers, team, pod);
        }
    }
}

/* ---- the setup ---- */

/* Each build serves the version 1.0.0 in the mode BACKWARD. The busy caller sends most of the finds. */
void group_callers_init(struct group_caller callers[GROUPS], struct team *team)
{
    struct world *world = team->world;
    const unsigned busy = dice_roll(&world->dice, GROUP_TENANT + 1);
    for (unsigned i = 0; i < GROUPS; i++) {
        const bool is_required =
            i == GROUP_PLAIN || i == busy || (i == GROUP_TENANT && world->group_release.has_failing_tenant);
        if (!is_required && dice_per_mille(&world->dice, 400)) {
            continue;
        }

        struct version_caller *finder = callers[i].finder = &world->version_callers.list[i];
        finder->world = world;
        (void)snprintf(finder->name, sizeof finder->name, "%s", KINDS[i].name);
        version_caller_set_query(
            finder, (struct version_query){.team = team, .labels = KINDS[i].labels, .zone = KINDS[i].zone});
        finder->pause_us = i == busy ? BUSY_PAUSE_US : USUAL_PAUSE_US;
    }
    world_trace(world, "%s sends most finds", KINDS[busy].name);
}
