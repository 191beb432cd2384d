/* Puts the policies and settings of a lost history into the one that took its place. Only records that no change of the new
 * history has touched are asked for, so one that is there already is an older state. */
#include "base/check.h"
#include "server/propose/batch_state.h"
#include "server/mirror/homes.h"

static qvt_status restore(struct draft *draft, struct image *image)
{
    if (image_kind(image) == RECORD_HOMES || registry_is_end_of_hold(image)) {
        return QVT_OK; /* the claims of the silos bring the slots back */
    }
    bool is_newer = batch_has_overlay(draft->batch, image_kind(image), image_key(image));
    bool may_put = !record_is_for_upgrades(image_kind(image)) || draft_may_put_upgrades(draft);
    return is_newer || !may_put || registry_is_pause(image) ? QVT_OK : draft_put_again(draft, image);
}

qvt_status propose_restore(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct images *lost = command->lost;
    const struct registry_limits *limits = &draft->batch->registry->limits;
    struct image *image;
    size_t cursor = 0;
    draft->change.who = qvt_slice_text("qvtd");
    draft->change.why = qvt_slice_text("the store was emptied: what a tracker still knew of it");
    while (draft->bytes < limits->bulk_bytes && (image = table_next(&lost->table, &cursor)) != NULL) {
        QVT_TRY(restore(draft, image));
    }
    return draft_commit(draft, CHANGE_CLUSTER_CREATED, out);
}
