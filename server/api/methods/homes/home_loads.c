#include "server/api/methods/homes/home_loads.h"

#include "server/api/find/response.h"

#define HOT_MAX 10u
#define LAST_MOVES_MAX 20u

/* The slots or actors with the highest loads, the highest first. */
struct highest_loads {
    uint32_t count;
    struct hot {
        qvt_slice actor_id;
        uint32_t slot;
        uint32_t load;
    } list[HOT_MAX + 1];
};

/* A loads_on_actor. */
static void add_hot(void *data, qvt_slice actor_id, uint32_t slot, uint32_t load)
{
    struct highest_loads *loads = data;
    uint32_t at = loads->count;
    for (; at > 0 && loads->list[at - 1].load < load; at--) {
        loads->list[at] = loads->list[at - 1];
    }
    loads->list[at] = (struct hot){actor_id, slot, load};
    if (loads->count < HOT_MAX && load > 0) {
        loads->count++;
    }
}

static void encode_highest_loads(struct read *read, const struct shown_loads *shown, const struct highest_loads *actors)
{
    struct encoder *encoder = &read->encoder;
    const struct home_slot *homes = shown->homes->slots;
    struct highest_loads slots = {.count = 0};
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        add_hot(&slots, qvt_slice_make(NULL, 0), i, shown->slots[i]);
    }

    for (const struct hot *hot = slots.list; hot < slots.list + slots.count; hot++) {
        const size_t offset = encode_begin(encoder);
        encode_uint(encoder, HOT_SLOT_FIELD_SLOT, hot->slot);
        find_encode_silo_id(encoder, HOT_SLOT_FIELD_SILO_ID, read->mirror, homes[hot->slot].holder);
        encode_double(encoder, HOT_SLOT_FIELD_LOAD, hot->load / HOME_LOAD_THREAD);
        encode_end(encoder, GET_HOMES_RESPONSE_FIELD_HOT_SLOTS, offset);
    }

    for (const struct hot *hot = actors->list; hot < actors->list + actors->count; hot++) {
        const size_t offset = encode_begin(encoder);
        encode_bytes(encoder, HOT_ACTOR_FIELD_ACTOR_ID, hot->actor_id);
        encode_uint(encoder, HOT_ACTOR_FIELD_SLOT, hot->slot);
        find_encode_silo_id(encoder, HOT_ACTOR_FIELD_SILO_ID, read->mirror, homes[hot->slot].holder);
        encode_double(encoder, HOT_ACTOR_FIELD_LOAD, hot->load / HOME_LOAD_THREAD);
        encode_end(encoder, GET_HOMES_RESPONSE_FIELD_HOT_ACTORS, offset);
    }
}

static void encode_last_moves(struct read *read, qvt_slice actor_type)
{
    struct encoder *encoder = &read->encoder;
    const struct past_moves *past = controller_past_moves(read->cluster->controller);
    const struct past_move *move = past_moves_next(past, actor_type, NULL);
    for (uint32_t i = 0; move != NULL && i < LAST_MOVES_MAX; i++) {
        const size_t offset = encode_begin(encoder);
        encode_time_us(encoder, PAST_MOVE_FIELD_BEGAN_AT, move->began_us);
        encode_bytes(encoder, PAST_MOVE_FIELD_FROM_SILO_ID, move->from_silo_id);
        encode_bytes(encoder, PAST_MOVE_FIELD_TO_SILO_ID, move->to_silo_id);
        encode_uint(encoder, PAST_MOVE_FIELD_SLOTS, move->slots);
        encode_uint(encoder, PAST_MOVE_FIELD_REASON, move->reason);
        encode_end(encoder, GET_HOMES_RESPONSE_FIELD_LAST_MOVES, offset);
        move = past_moves_next(past, actor_type, move);
    }
}

void home_loads_encode(struct read *read, qvt_slice actor_type, const struct mirror_homes *homes,
                       struct shown_loads *shown)
{
    const struct loads *loads = controller_loads(read->cluster->controller);
    struct highest_loads actors = {.count = 0};
    double load = 0, weight = 0;
    for (uint32_t i = 0; i < homes->plan_input.silo_count; i++) {
        const struct reported_load *silo = loads_find(loads, homes->plan_input.silos[i].incarnation);
        if (silo != NULL) {
            load += silo->said.load;
            weight += silo->said.weight;
        }
    }

    shown->homes = homes;
    shown->mean = load > 0 ? load / weight : 0;
    loads_read_type(loads, actor_type, homes, shown->slots, add_hot, &actors);

    encode_uint(&read->encoder, GET_HOMES_RESPONSE_FIELD_BALANCE,
                homes->plan_input.counts_only ? BALANCE_COUNT : BALANCE_LOAD);
    encode_highest_loads(read, shown, &actors);
    encode_last_moves(read, actor_type);
}

void home_loads_encode_silo(struct read *read, const struct shown_loads *shown, const struct home_silo *silo)
{
    const struct reported_load *reported = loads_find(controller_loads(read->cluster->controller), silo->incarnation);
    struct encoder *encoder = &read->encoder;
    double type_load = 0;
    encode_uint(encoder, SILO_SLOTS_FIELD_UNHEALTHY, silo->is_unhealthy);
    if (reported == NULL) {
        return;
    }

    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (shown->homes->slots[i].holder == silo->incarnation) {
            type_load += shown->slots[i];
        }
    }

    const struct home_load *said = &reported->said;
    encode_double(encoder, SILO_SLOTS_FIELD_LOAD, said->load / HOME_LOAD_THREAD);
    encode_double(encoder, SILO_SLOTS_FIELD_TYPE_LOAD, type_load / HOME_LOAD_THREAD);
    encode_double(encoder, SILO_SLOTS_FIELD_WEIGHT, said->weight);
    encode_double(encoder, SILO_SLOTS_FIELD_RELATIVE_LOAD,
                  shown->mean > 0 ? said->load / said->weight / shown->mean : 0);
}
