#include "server/mirror/rollouts/type_offers.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/state.h"

static qvt_status begin_type(struct type_offers *offers, const struct registry *registry, qvt_slice actor_type,
                             const struct actor_type *type)
{
    const struct registry_type_state *state = registry_type_state(registry, actor_type);
    (void)registry_policy_for(registry, actor_type, &offers->rules);
    offers->state = state == NULL ? NULL : &state->placement;
    offers->has_homes = registry_type_has_homes(registry, actor_type);
    offers->count = 0;
    if (type == NULL || type->set_count <= offers->capacity) {
        return QVT_OK;
    }

    struct type_offer *list = realloc(offers->list, type->set_count * sizeof *list);
    if (list == NULL) {
        return QVT_NO_MEMORY;
    }
    offers->list = list;
    offers->capacity = type->set_count;
    return QVT_OK;
}

static void add_offer(struct type_offers *offers, const struct registry *registry, const struct type_set *entry)
{
    const struct version_set *set = entry->set;
    struct placement_candidate candidate =
        silo_candidate(&set->members[0]->view, entry->version, set_build(registry, set));
    candidate.status = SILO_STATUS_ACTIVE;
    candidate.scheduling = SCHEDULING_SCHEDULABLE;

    offers->list[offers->count++] = (struct type_offer){.candidate = candidate,
                                                        .version = entry->version->shown.text,
                                                        .build_key = set->build_key,
                                                        .silos = set->silos};
}

qvt_status type_offers_read(struct type_offers *offers, const struct registry *registry, qvt_slice actor_type)
{
    const struct actor_type *type = version_index_type(&registry->index, actor_type);
    QVT_TRY(begin_type(offers, registry, actor_type, type));

    for (uint32_t i = 0; type != NULL && i < type->set_count; i++) {
        if (type->sets[i].runs) {
            add_offer(offers, registry, &type->sets[i]);
        }
    }
    return QVT_OK;
}

void type_offers_add_stopped(struct type_offers *offers, const struct registry *registry, qvt_slice actor_type,
                             uint64_t build_key)
{
    const struct actor_type *type = version_index_type(&registry->index, actor_type);
    for (uint32_t i = 0; type != NULL && i < type->set_count; i++) {
        const struct type_set *entry = &type->sets[i];
        if (!entry->runs && entry->set->build_key == build_key && entry->set->member_count > 0) {
            add_offer(offers, registry, entry);
        }
    }
}

/* `holders` has the set of each slot's holder. */
static bool holds_slots(const struct version_set *const holders[HOME_SLOTS], const struct version_set *set)
{
    for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
        if (holders[slot] == set) {
            return true;
        }
    }
    return false;
}

qvt_status type_offers_read_holders(struct type_offers *offers, const struct registry *registry, qvt_slice actor_type)
{
    const struct actor_type *type = version_index_type(&registry->index, actor_type);
    QVT_TRY(begin_type(offers, registry, actor_type, type));
    if (type == NULL || !offers->has_homes) {
        return QVT_OK;
    }

    struct home_slot slots[HOME_SLOTS];
    const struct version_set *holders[HOME_SLOTS];
    QVT_TRY(registry_home_slots(registry, actor_type, slots));
    for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
        const struct registry_silo *silo = registry_silo_with(registry, slots[slot].holder);
        holders[slot] = silo_lives(silo) ? silo_entry(silo)->set : NULL;
    }

    for (uint32_t i = 0; i < type->set_count; i++) {
        if (type->sets[i].runs && holds_slots(holders, type->sets[i].set)) {
            add_offer(offers, registry, &type->sets[i]);
        }
    }
    return QVT_OK;
}

/* With a single offer, the slots need not be read. */
qvt_status type_offers_read_serving(struct type_offers *offers, const struct registry *registry, qvt_slice actor_type)
{
    QVT_TRY(type_offers_read(offers, registry, actor_type));
    if (!offers->has_homes || offers->count < 2) {
        return QVT_OK;
    }

    QVT_TRY(type_offers_read_holders(offers, registry, actor_type));
    if (offers->count > 0) {
        return QVT_OK;
    }
    return type_offers_read(offers, registry, actor_type);
}

void type_offers_deinit(struct type_offers *offers)
{
    free(offers->list);
    *offers = (struct type_offers){.count = 0};
}

bool type_offer_serves(const struct type_offers *offers, const struct type_offer *offer,
                       const struct placement_question *question)
{
    if (offers->has_homes) {
        return home_judge(question, &offer->candidate) == EMPTY_REASON_UNSPECIFIED;
    }

    uint32_t order, chosen;
    enum proto_drop_reason drop;
    enum proto_empty_reason empty;
    placement_answer(question, &offer->candidate, 1, &order, &drop, &chosen, &empty);
    return chosen == 1;
}
