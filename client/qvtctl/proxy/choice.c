/* Slots with the same build and schema form a group. Each server gets a tier and a rank for the group. The servers of
 * each rank then ask for its slots as in rules/routes.c, until the slots are full. Nothing here can fail. */
#include "client/qvtctl/proxy/choice.h"

#include "base/minmax.h"
#include "rules/routes.h"

/* The tiers of the servers for one slot, best first. */
enum tier {
    TIER_RESCUER, /* lost silos, if the owner's build is rejected */
    TIER_OWN,
    TIER_CURRENT,
    TIER_PROVEN,
    TIER_UNTRIED,
    TIER_NEVER_HEARD, /* its record may be days old, and another program may have its address */
    TIER_REJECTED,
    TIER_FALLBACK,
    TIER_FOR_TESTERS,
    TIER_FAILING_OWN,
    TIER_FAILING,
    TIER_FAILING_FALLBACK,
    TIER_NONE
};

/* The ranks within a tier. The rank of a rescuer is its grade instead. */
enum { RANK_HEALTHY, RANK_UNHEALTHY, RANK_LOST, RANKS };

struct choosing {
    struct plan_slot *slots;
    const struct known *known;
    const struct choice_server *servers;
    uint16_t count;
    enum standing best_standing;
    double capacity; /* how many slots maxLoad allows a silo */
    struct {
        uint64_t key;
        uint32_t load; /* the number of slots that list this server first */
        uint8_t rank;
        uint8_t tier; /* the server's tier for the group that is being filled */
    } of[PLAN_SERVERS_MAX];
    bool is_in_group[QVT_ROUTES_SLOTS]; /* the slots that are being filled; they have the same build and schema */
};

enum standing choice_standing(const struct choice_server *server)
{
    if (server->is_silent) {
        return STANDING_SILENT;
    }
    return server->is_failing || server->is_new ? STANDING_DOUBTFUL : STANDING_PASSING;
}

static bool may_get_slots(const struct choice_server *server)
{
    return server->silo == NULL || !server->silo->is_closed || server->stands_in;
}

enum standing choice_best_standing(const struct choice_server *servers, uint16_t count)
{
    enum standing best = STANDING_SILENT;
    for (const struct choice_server *server = servers; server < servers + count; server++) {
        if (may_get_slots(server) && choice_standing(server) < best) {
            best = choice_standing(server);
        }
    }
    return best;
}

static const struct known_silo *owner_of(const struct known *known, uint32_t slot)
{
    return known->slots[slot].owner == KNOWN_NONE ? NULL : &known->silos[known->slots[slot].owner];
}

static bool is_same_build(const struct known_silo *a, const struct known_silo *b)
{
    return a == b || (a != NULL && b != NULL && a->build == b->build);
}

/* The size of the service is that of its largest build. The tracker's size would leave the lost silos out. */
static void rank_silos(struct choosing *choosing)
{
    const struct choice_server *servers = choosing->servers;
    uint32_t size = 1, heard = 0, all = 0;
    for (uint16_t i = 0; i < choosing->count && servers[i].silo != NULL; i++) {
        const struct known_silo *silo = servers[i].silo;
        if (i == 0 || !is_same_build(silo, servers[i - 1].silo)) {
            heard = all = 0;
            for (const struct choice_server *other = servers; other < servers + choosing->count; other++) {
                const bool counts =
                    is_same_build(silo, other->silo) && other->silo->was_heard && !other->silo->is_closed;
                all += counts;
                heard += counts && other->silo->contact == CONTACT_HEARD;
            }
        }

        const bool is_needed = silo->was_heard && all > choosing->known->max_load * heard;
        if (silo->contact != CONTACT_HEARD && !is_needed) {
            choosing->of[i].rank = RANK_LOST;
        } else {
            choosing->of[i].rank = silo->is_unhealthy ? RANK_UNHEALTHY : RANK_HEALTHY;
        }
        choosing->of[i].key = routes_key(qvt_slice_text(silo->id));
        size = max_u32(size, all);
    }

    choosing->capacity = choosing->known->max_load * QVT_ROUTES_SLOTS / size;
}

static enum tier tier_of(const struct choosing *choosing, uint32_t slot, const struct choice_server *server)
{
    static const enum tier by_grade[] = {TIER_CURRENT, TIER_PROVEN, TIER_UNTRIED, TIER_REJECTED};
    const struct known *known = choosing->known;
    const struct known_silo *silo = server->silo, *owner = owner_of(known, slot);
    const bool is_out = choice_standing(server) > choosing->best_standing;

    if (silo == NULL) {
        if (known->is_one_way) {
            return TIER_NONE;
        }
        return is_out ? TIER_FAILING_FALLBACK : TIER_FALLBACK;
    }

    if (!may_get_slots(server) || !known_reads_slot(known, silo, slot)) {
        return TIER_NONE;
    }
    if (is_out) {
        return is_same_build(silo, owner) ? TIER_FAILING_OWN : TIER_FAILING;
    }
    if (known_is_for_testers(known, silo)) {
        return TIER_FOR_TESTERS;
    }

    const bool may_be_lost = silo->contact != CONTACT_HEARD || known->is_stale;
    if (may_be_lost && silo->grade != GRADE_REJECTED && owner != NULL) {
        if (owner->grade == GRADE_REJECTED) {
            return TIER_RESCUER;
        }
        if (!silo->was_heard) {
            return TIER_NEVER_HEARD;
        }
    }
    return is_same_build(silo, owner) ? TIER_OWN : by_grade[silo->grade];
}

static bool lists(const struct plan_slot *slot, uint16_t server)
{
    uint16_t place = 0;
    while (place < slot->count && slot->servers[place] != server) {
        place++;
    }
    return place < slot->count;
}

/* Adds the servers of one tier and rank to the group's slots, until each slot has `places` servers. */
static void add_servers(struct choosing *choosing, unsigned tier, unsigned rank, unsigned places)
{
    uint16_t asking[PLAN_SERVERS_MAX], count = 0;
    uint32_t open = 0;
    for (uint16_t i = 0; i < choosing->count; i++) {
        if (choosing->of[i].tier == tier &&
            rank == (tier == TIER_RESCUER ? (unsigned)choosing->servers[i].silo->grade : choosing->of[i].rank)) {
            asking[count++] = i;
        }
    }

    for (uint32_t number = 0; count > 0 && number < QVT_ROUTES_SLOTS; number++) {
        if (choosing->is_in_group[number] && choosing->slots[number].count < places) {
            open++;
        }
    }

    for (uint32_t round = 0; round < QVT_ROUTES_SLOTS && open > 0; round++) {
        for (uint16_t i = 0; i < count; i++) {
            const uint32_t number = routes_wish(choosing->of[asking[i]].key, round);
            struct plan_slot *slot = &choosing->slots[number];
            uint32_t *load = &choosing->of[asking[i]].load;
            const bool is_full = tier == TIER_RESCUER && slot->count == 0 && *load >= choosing->capacity;
            if (choosing->is_in_group[number] && slot->count < places && !is_full && !lists(slot, asking[i])) {
                if (slot->count == 0) {
                    (*load)++;
                }
                slot->servers[slot->count++] = asking[i];
                if (slot->count == places) {
                    open--;
                }
            }
        }
    }

    /* Beyond maxLoad, a rescuer still serves if the rejected build does not answer. */
    for (uint16_t i = 0; tier == TIER_RESCUER && i < count; i++) {
        choosing->of[asking[i]].tier = TIER_NEVER_HEARD;
    }
}

/* The best tier leaves a place for the next one, and all leave one for the fallback. So a request gets an answer even
 * if a whole build has died since the last check. */
static void fill_group(struct choosing *choosing, uint32_t first)
{
    unsigned best = TIER_NONE, worst = 0, for_fallback = 0;
    for (uint16_t i = 0; i < choosing->count; i++) {
        const unsigned tier = tier_of(choosing, first, &choosing->servers[i]);
        choosing->of[i].tier = (uint8_t)tier;
        best = min_u32(best, tier);
        if (tier < TIER_FALLBACK) {
            worst = max_u32(worst, tier);
        }
        for_fallback |= tier == TIER_FALLBACK;
    }

    for (unsigned tier = best; tier < TIER_NONE; tier++) {
        const unsigned left = tier < TIER_FALLBACK ? for_fallback + (tier == best && best < worst) : 0;
        for (unsigned rank = 0; rank < RANKS; rank++) {
            add_servers(choosing, tier, rank, PLAN_PLACES - left);
        }
    }
}

static uint16_t server_of(const struct choosing *choosing, const struct known_silo *silo)
{
    for (uint16_t i = 0; silo != NULL && i < choosing->count; i++) {
        if (choosing->servers[i].silo == silo) {
            return i;
        }
    }
    return PLAN_NO_SERVER;
}

void choice_make(struct plan_slot slots[QVT_ROUTES_SLOTS], const struct known *known,
                 const struct choice_server *servers, uint16_t count)
{
    struct choosing choosing = {.slots = slots, .known = known, .servers = servers, .count = count};
    bool is_done[QVT_ROUTES_SLOTS] = {false};

    choosing.best_standing = choice_best_standing(servers, count);
    rank_silos(&choosing);
    for (uint32_t number = 0; number < QVT_ROUTES_SLOTS; number++) {
        slots[number] = (struct plan_slot){.blamed = PLAN_NO_SERVER, .move = known->slots[number].move};
    }

    for (uint32_t number = 0; number < QVT_ROUTES_SLOTS; number++) {
        const struct known_silo *owner = owner_of(known, number);
        struct plan_slot *slot = &slots[number];
        if (known->has_homes) {
            slot->servers[0] = server_of(&choosing, owner);
            slot->count = slot->servers[0] != PLAN_NO_SERVER;
        } else if (!is_done[number]) {
            for (uint32_t other = 0; other < QVT_ROUTES_SLOTS; other++) {
                choosing.is_in_group[other] = is_same_build(owner, owner_of(known, other)) &&
                                              known->slots[other].schema == known->slots[number].schema;
                is_done[other] |= choosing.is_in_group[other];
            }
            fill_group(&choosing, number);
        }

        if (slot->count > 0 && !is_same_build(owner, servers[slot->servers[0]].silo)) {
            const uint16_t left = server_of(&choosing, owner);
            if (left != PLAN_NO_SERVER && choice_standing(&servers[left]) > choosing.best_standing &&
                !servers[left].is_starting) {
                slot->blamed = left;
            }
        }
    }
}
