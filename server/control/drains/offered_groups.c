/* Asks placement as a find would: once without an actor, and once for each group of slots that get the same answer. So
 * the work depends on the number of versions and builds, and not on the number of silos or callers. */
#include "server/control/drains/offered_groups.h"

#include <stdlib.h>
#include <string.h>

#include "rules/group_load.h"

qvt_status offered_groups_init(struct offered_groups *offered, const struct type_silos *silos,
                               const struct type_offers *holders)
{
    const size_t room = (size_t)silos->staying + 1;
    offered->silos = silos;
    offered->holders = holders;
    offered->kinds = malloc(room * sizeof *offered->kinds);
    offered->parts = malloc(2 * room * sizeof *offered->parts);
    offered->part_sizes = malloc(2 * room * sizeof *offered->part_sizes);
    if (offered->kinds == NULL || offered->parts == NULL || offered->part_sizes == NULL) {
        return QVT_NO_MEMORY;
    }

    placement_group_slots(&offered->slots, silos->state, silos->candidates, silos->staying);
    return QVT_OK;
}

void offered_groups_deinit(struct offered_groups *offered)
{
    free(offered->kinds);
    free(offered->parts);
    free(offered->part_sizes);
}

static void mark_answer(struct offered_groups *offered, const struct placement_query *query, enum find_kind kind)
{
    const struct type_silos *silos = offered->silos;
    enum proto_empty_reason empty;
    uint32_t chosen;
    placement_answer(query, silos->candidates, silos->staying, silos->order, silos->drops, &chosen, &empty);

    for (uint32_t i = 0; i < chosen; i++) {
        offered->kinds[silos->order[i]] |= (uint8_t)kind;
    }
}

/* A build with few labeled silos hands some of its slots to another build, which may have no share of its own. */
static void read_load_of_labels(struct group_load *load, struct offered_groups *offered,
                                const struct placement_query *query)
{
    const struct type_silos *silos = offered->silos;
    uint32_t count = 0;
    for (uint32_t i = 0; query->labels != NULL && i < silos->staying; i++) {
        const struct type_group *group = &silos->groups[i];
        offered->parts[count] = silos->candidates[i];
        offered->part_sizes[count++] = group->matching;

        offered->parts[count] = silos->candidates[i];
        offered->parts[count].traits = NULL;
        offered->part_sizes[count++] = group->silos - group->matching;
    }
    group_load_read(load, query, offered->parts, offered->part_sizes, count);
}

static void mark_answers_of_slots(struct offered_groups *offered, struct placement_query query)
{
    struct placement_groups slots = offered->slots;
    struct group_load load;
    read_load_of_labels(&load, offered, &query);
    group_load_split(&load, &slots);

    for (uint32_t slot = 0, group = 0; group < slots.count; slot++) {
        if (slots.of_slot[slot] == group) {
            placement_ask_for_slot(&query, slot);
            const struct placement_query limited = group_load_limit(&load, &query);
            mark_answer(offered, &limited, FIND_WITH_ACTOR);
            group++;
        }
    }
}

/* An actor with a home is called there, even if that silo is cordoned or drains. */
static void mark_holders(struct offered_groups *offered, const struct placement_query *query)
{
    const struct type_silos *silos = offered->silos;
    const struct type_offers *holders = offered->holders;
    for (const struct type_offer *holder = holders->list; holder < holders->list + holders->count; holder++) {
        if (!type_offer_serves(holders, holder, query)) {
            continue;
        }

        for (uint32_t i = 0; i < silos->staying; i++) {
            const struct placement_candidate *silo = &silos->candidates[i];
            if (silo->status != SILO_STATUS_DEAD && placement_is(holder->candidate.version, silo->version)) {
                offered->kinds[i] |= FIND_WITH_ACTOR;
            }
        }
    }
}

void offered_groups_ask(struct offered_groups *offered, const struct demand_query *query)
{
    const struct type_silos *silos = offered->silos;
    memset(offered->kinds, 0, silos->staying * sizeof *offered->kinds);

    struct placement_request request = demand_request(query);
    struct parsed_query parsed;
    request.selector = (int)query->selector;
    if (query->is_rest ||
        placement_request_read(&parsed, &request, &offered->holders->rules, silos->state, NULL) != QVT_OK) {
        return;
    }

    type_silos_match_labels(silos, query->labels);
    mark_answer(offered, &parsed.query, FIND_WITHOUT_ACTOR);
    if (offered->holders->count > 0) {
        mark_holders(offered, &parsed.query);
    } else {
        mark_answers_of_slots(offered, parsed.query);
    }
}
