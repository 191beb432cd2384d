/* A silo comes to an address and port where others are on record: the rules of rules/address.h. */
#include "rules/address.h"

#include "base/check.h"
#include "server/propose/batch_state.h"

qvt_status draft_displace(struct draft *draft, const struct registry_silo *arrival)
{
    const struct silo_patch patch = {
        .fields = SILO_PATCH_SCHEDULING | SILO_PATCH_SUSPECT | SILO_PATCH_DISPLACED_BY,
        .scheduling = PLACEMENT_DRAINING,
        .suspect = true,
        .displaced_by = arrival->id,
    };
    const struct registry_silo *silo;
    size_t open = batch_neighbours(draft->batch, arrival, &silo);
    return address_displaces(open) ? draft_patch_silo(draft, silo, &patch) : QVT_OK;
}

void silo_end_displacement(const struct registry_silo *silo, struct silo_patch *patch, bool is_moved)
{
    bool is_scheduled = (patch->fields & SILO_PATCH_SCHEDULING) != 0;
    if (!address_is_displaced(silo->scheduling, silo->displaced_by) || (!is_scheduled && !is_moved)) {
        return;
    }
    patch->scheduling = is_scheduled ? patch->scheduling : address_scheduling_after(silo->mark);
    patch->fields |= SILO_PATCH_SCHEDULING | SILO_PATCH_SUSPECT | SILO_PATCH_DISPLACED_BY;
}

qvt_status propose_offer_again(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct silo_marks *marks = &command->marks;
    draft->change.who = qvt_slice_text("qvtd");
    draft->change.why = qvt_slice_text("it sent a heartbeat after another silo had registered at its address");
    for (size_t i = 0; i < marks->count; i++) {
        const struct registry_silo *silo = batch_silo(draft->batch, marks->silos[i].silo_id);
        if (silo != NULL && silo->incarnation == marks->silos[i].incarnation &&
            address_is_displaced(silo->scheduling, silo->displaced_by)) {
            const struct silo_patch patch = {
                .fields = SILO_PATCH_SCHEDULING | SILO_PATCH_SUSPECT | SILO_PATCH_DISPLACED_BY,
                .scheduling = address_scheduling_after(silo->mark),
            };
            QVT_TRY(draft_patch_silo(draft, silo, &patch));
        }
    }
    return draft_commit(draft, CHANGE_SILO_UPDATED, out);
}
