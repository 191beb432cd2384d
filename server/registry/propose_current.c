/* The current version of an actor type when no silo offers it any more. */
#include "base/check.h"
#include "server/registry/audit.h"
#include "server/registry/change_fields.h"
#include "server/registry/rollout_edit.h"
#include "server/registry/version_facts.h"

static qvt_status put_version(struct draft *draft, const struct registry_type_state *state, qvt_slice version)
{
    type_state_message changed = *(const type_state_message *)image_message(state->image);
    changed.current_version = draft_text(draft, version);
    if (changed.current_version == NULL) {
        return QVT_NO_MEMORY;
    }
    return draft_put_message(draft, RECORD_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE, state->actor_type, &changed.base);
}

qvt_status propose_change_current(struct draft *draft, const struct current_change *asked, struct proposal *out)
{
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
