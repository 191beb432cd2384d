/* How the state of an actor type follows its silos: its size, its overflow, and its current version when no silo offers that any
 * more. */
#include "base/check.h"
#include "server/propose/audit.h"
#include "server/propose/rollout_edit.h"
#include "server/mirror/type_state.h"
#include "server/mirror/version_facts.h"

static qvt_status put_shares(struct draft *draft, const struct registry_type_state *state,
                             const struct type_shares *shares)
{
    type_state_message changed = *(const type_state_message *)image_message(state->image);
    changed.size = shares->size;
    if (!placement_has_rollout(&state->placement)) {
        changed.rollout = shares->overflow_version.len > 0 ? PLACEMENT_OVERFLOW : 0;
        changed.target_version = draft_text(draft, shares->overflow_version);
        changed.basis_points = shares->overflow_basis_points;
    }
    if (changed.target_version == NULL) {
        return QVT_NO_MEMORY;
    }
    return draft_put_message(draft, RECORD_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE, state->actor_type, &changed.base);
}

/* Types that do not fit into the change, or that the batch has changed, are left for the next command. */
qvt_status propose_shares(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct registry *registry = draft->batch->registry;
    const struct record *record = records_after(registry, RECORD_ACTOR_TYPE, qvt_slice_make(NULL, 0));
    for (; record != NULL && record->type_state != NULL && draft->bytes < registry->limits.bulk_bytes;
         record = record->next[0]) {
        const struct registry_type_state *state = &record->type_state->view;
        const struct type_shares shares = type_shares_make(registry, state, command->may_overflow);
        if (type_shares_are_news(&shares, state) &&
            !batch_has_overlay(draft->batch, RECORD_ACTOR_TYPE, state->actor_type)) {
            QVT_TRY(put_shares(draft, state, &shares));
        }
    }
    draft->change.who = qvt_slice_text("qvtd");
    return draft_commit(draft, CHANGE_SHARES_CHANGED, out);
}

static qvt_status put_version(struct draft *draft, const struct registry_type_state *state, qvt_slice version)
{
    type_state_message changed = *(const type_state_message *)image_message(state->image);
    changed.current_version = draft_text(draft, version);
    if (changed.current_version == NULL) {
        return QVT_NO_MEMORY;
    }
    return draft_put_message(draft, RECORD_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE, state->actor_type, &changed.base);
}

qvt_status propose_change_current(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct current_change *asked = &command->change_current;
    const struct registry *registry = draft->batch->registry;
    const struct registry_type_state *state = registry_type_state(registry, asked->actor_type);
    bool is_as_seen = state != NULL && state->mod_revision == asked->mod_revision && state->placement.current != NULL &&
                      !batch_has_overlay(draft->batch, RECORD_ACTOR_TYPE, asked->actor_type);
    if (!is_as_seen || registry_version_is_offered(registry, asked->actor_type, state->placement.current)) {
        draft_keep(draft, NULL, out);
        return QVT_OK;
    }
    qvt_slice next = registry_next_current(registry, state);
    if (next.len > 0) {
        draft->change.who = qvt_slice_text("qvtd");
        draft->change.why = qvt_slice_text("no silo has offered the current version for 10 minutes");
        QVT_TRY(put_version(draft, state, next));
    }
    draft->audit = AUDIT_FIRST;
    return draft_commit(draft, CHANGE_CURRENT_VERSION_CHANGED, out);
}
