#include "rules/routes.h"

#include <stdlib.h>

#include "rules/homes/home.h"
#include "rules/placement_request.h"
#include "rules/slot_hash.h"

/* The input and the working memory of routes_new. */
struct routing {
    struct routes *routes;
    struct placement_question question;
    const struct placement_candidate *candidates;
    uint32_t count;
    uint32_t *order;
    enum proto_drop_reason *drops;
    uint32_t chosen[ROLLOUT_SLOTS][ROUTE_SILOS_MAX]; /* indexes of candidates */
    uint32_t room[ROLLOUT_SLOTS];                    /* how many more silos the slot takes */
    uint64_t keys[ROLLOUT_SLOTS];                    /* the routes_key of each silo in `order` */
    struct placement_groups groups;
};

/* Any fixed hash of the id would do. The text in front keeps it apart from the slots of actors. */
uint64_t routes_key(qvt_slice silo_id)
{
    const struct slot_key key = slot_key_make(qvt_slice_text("silo"));
    return slot_hash(&key, silo_id);
}

/* Each step maps the slots one to one. */
uint32_t routes_wish(uint64_t key, uint32_t round)
{
    uint32_t slot = round;
    for (int step = 0; step < 3; step++, key >>= 20) {
        slot = (slot * ((uint32_t)key | 1) + (uint32_t)(key >> 10)) % ROLLOUT_SLOTS;
        slot ^= slot >> 5;
    }
    return slot;
}

static void add_silo(struct routing *routing, uint32_t slot, uint32_t candidate)
{
    routing->chosen[slot][routing->routes->slots[slot].count++] = candidate;
}

/* Adds the equally good silos from order[from] to before order[to] to the slots that have room. In each round, each
 * silo asks for one slot. A slot lists the silos in the order in which they ask. Returns how much room is left. */
static uint32_t share_slots(struct routing *routing, uint32_t from, uint32_t to, uint32_t room)
{
    for (uint32_t round = 0; round < ROLLOUT_SLOTS && room > 0; round++) {
        for (uint32_t i = from; i < to; i++) {
            const uint32_t slot = routes_wish(routing->keys[i], round);
            if (routing->room[slot] > 0) {
                add_silo(routing, slot, routing->order[i]);
                routing->room[slot]--;
                room--;
            }
        }
    }
    return room;
}

/* A find offers one build of each service for a slot. Silos without a service count as one more service. */
static bool has_several_services(const struct routing *routing, uint32_t chosen)
{
    for (uint32_t i = 1; i < chosen; i++) {
        if (routing->candidates[routing->order[i]].build != routing->candidates[routing->order[0]].build) {
            return true;
        }
    }
    return false;
}

/* Routes the group that begins with this slot. */
static void route_group(struct routing *routing, uint32_t first)
{
    const struct placement_candidate *candidates = routing->candidates;
    const uint32_t *order = routing->order;
    uint32_t chosen, room = 0;
    enum proto_empty_reason empty;
    placement_ask_for_slot(&routing->question, first);
    routing->question.limit = ROLLOUT_SLOTS;
    placement_answer(&routing->question, candidates, routing->count, routing->order, routing->drops, &chosen, &empty);

    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        const bool belongs = routing->groups.of_slot[slot] == routing->groups.of_slot[first];
        routing->room[slot] = belongs ? ROUTE_SILOS_MAX : 0;
        room += routing->room[slot];
        if (belongs) {
            routing->routes->slots[slot].empty = empty;
        }
    }

    /* If versions ranked services, a release of one service would take all actors from the others, or lose all to
     * them. */
    bool (*const is_tie)(const struct placement_question *, const struct placement_candidate *,
                         const struct placement_candidate *) =
        has_several_services(routing, chosen) ? placement_is_tie_but_for_versions : placement_is_tie;
    for (uint32_t from = 0, to = 0; from < chosen && room > 0; from = to) {
        while (to < chosen && is_tie(&routing->question, &candidates[order[from]], &candidates[order[to]])) {
            routing->keys[to] = routes_key(candidates[order[to]].silo_id);
            to++;
        }
        room = share_slots(routing, from, to, room);
    }
}

static void route_groups(struct routing *routing)
{
    placement_group_slots(&routing->groups, routing->question.state, routing->candidates, routing->count);
    for (uint32_t slot = 0, group = 0; slot < ROLLOUT_SLOTS; slot++) {
        if (routing->groups.of_slot[slot] == group) {
            route_group(routing, slot);
            group++;
        }
    }
}

static void route_homes(struct routing *routing, const struct route_home *homes)
{
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        struct route *route = &routing->routes->slots[slot];
        const uint32_t holder = homes[slot].holder;
        route->is_moving = homes[slot].is_moving;
        route->empty = home_judge(&routing->question, holder < routing->count ? &routing->candidates[holder] : NULL);
        if (route->empty == EMPTY_REASON_UNSPECIFIED) {
            add_silo(routing, slot, holder);
        }
    }
}

/* Lists each chosen silo once in routes.silos, and lets the slots refer to that list. */
static void number_silos(struct routing *routing)
{
    struct routes *routes = routing->routes;
    uint32_t *numbers = routing->order; /* each candidate's number, from 1; 0: no slot has named it yet */
    memset(numbers, 0, routing->count * sizeof *numbers);

    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        for (uint32_t i = 0; i < routes->slots[slot].count; i++) {
            const uint32_t candidate = routing->chosen[slot][i];
            if (numbers[candidate] == 0) {
                routes->silos[routes->silo_count++] = candidate;
                numbers[candidate] = routes->silo_count;
            }
            routes->slots[slot].silos[i] = (uint16_t)(numbers[candidate] - 1);
        }
    }
}

qvt_status routes_new(struct routes **out, const struct placement_question *question,
                      const struct placement_candidate *candidates, uint32_t count, const struct route_home *homes)
{
    struct routes *routes = calloc(1, sizeof *routes);
    struct routing *routing = malloc(sizeof *routing + count * (sizeof *routing->order + sizeof *routing->drops));
    if (routes == NULL || routing == NULL) {
        free(routes);
        free(routing);
        return QVT_NO_MEMORY;
    }

    routing->routes = routes;
    routing->question = *question;
    routing->candidates = candidates;
    routing->count = count;
    routing->order = (void *)(routing + 1);
    routing->drops = (void *)(routing->order + count);

    if (homes != NULL) {
        route_homes(routing, homes);
    } else {
        route_groups(routing);
    }
    number_silos(routing);

    free(routing);
    *out = routes;
    return QVT_OK;
}
