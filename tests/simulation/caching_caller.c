#include "tests/simulation/caching_caller.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "tests/simulation/world.h"

enum { CALL_US = 700000 };

static int64_t now(const struct caller *caller)
{
    return caller->world->timeline.now_us;
}

static void wait(struct caller *caller, int64_t most_us)
{
    timeline_set(&caller->world->timeline, &caller->next,
                 now(caller) + dice_between(&caller->world->dice, 0, most_us * caller->world->slowness));
}

static void keep(struct caller_place *place, const struct reply *reply,
                 const Quark__Version__V1__FindCompatibleSilosResponse *answer)
{
    *place = (struct caller_place){.position = reply->position, .asked_us = reply->sent_us};
    if (answer->n_silos > 0 && answer->cache_ttl != NULL) {
        (void)snprintf(place->silo_id, sizeof place->silo_id, "%s", answer->silos[0]->silo_id);
        place->incarnation = answer->silos[0]->incarnation;
        place->until_us = reply->sent_us + answer->cache_ttl->seconds * 1000000 + answer->cache_ttl->nanos / 1000;
    }
}

static void on_found(void *data, const struct ask *ask, const struct reply *reply)
{
    struct caller *caller = data;
    caller->call = NULL;
    if (reply->status == QVT_OK) {
        Quark__Version__V1__FindCompatibleSilosResponse *answer =
            quark__version__v1__find_compatible_silos_response__unpack(NULL, reply->answer.len, reply->answer.data);
        QVT_ASSERT(answer != NULL);
        keep(&caller->places[caller->actor], reply, answer);
        upgrade_judge_found(&caller->world->upgrades, ask, caller->endpoint, caller->boot, reply, answer);
        quark__version__v1__find_compatible_silos_response__free_unpacked(answer, NULL);
    }
    wait(caller, 2500000);
}

static void find(struct caller *caller)
{
    struct world *world = caller->world;
    struct ask ask = {.kind = ASK_FIND, .has_version = caller->has_version, .minor = caller->minor};
    ask.key[0] = caller->type;
    memcpy(ask.caller, caller->name, sizeof ask.caller);
    (void)snprintf(ask.actor_id, sizeof ask.actor_id, "%u", caller->actor);
    caller->endpoint = dice_roll(&world->dice, world->tracker_count);
    caller->boot = world->trackers[caller->endpoint].boot;
    caller->call = call_new(world, &world->trackers[caller->endpoint], &ask, CALL_US, on_found, caller);
}

static void run_next(struct event *event)
{
    struct caller *caller = (struct caller *)(void *)((char *)event - offsetof(struct caller, next));
    if (caller->world->ending || now(caller) >= caller->stops_us) {
        return;
    }
    caller->actor = dice_roll(&caller->world->dice, CALLER_ACTORS);
    const struct caller_place *place = &caller->places[caller->actor];
    if (now(caller) < place->until_us) {
        upgrade_judge_called(&caller->world->upgrades, caller->name, place);
        wait(caller, 2500000);
    } else {
        find(caller);
    }
}

void caller_init(struct caller *caller, struct world *world, unsigned index)
{
    *caller = (struct caller){.world = world, .stops_us = INT64_MAX};
    (void)snprintf(caller->name, sizeof caller->name, "c%u", index);
    caller->type = dice_mille(&world->dice, 700) ? 'A' : 'B';
    caller->has_version = dice_mille(&world->dice, 600);
    caller->minor = dice_roll(&world->dice, 2);
    if (dice_mille(&world->dice, 300)) {
        caller->stops_us = now(caller) + dice_between(&world->dice, 10000000, 40000000) * world->slowness;
    }
    caller->next = (struct event){.index = EVENT_NONE, .run = run_next};
    wait(caller, 9000000);
}
