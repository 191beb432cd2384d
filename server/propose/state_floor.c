/* Sets the lowest state schema that silos of an actor type must be able to read. A rollout raises it when it completes; this is
 * the operators' way to lower it. */
#include "base/check.h"
#include "server/propose/audit.h"

typedef Quark__Version__V1__SetStateFloorRequest floor_request;
typedef Quark__Version__V1__ActorTypeState state_message;

/* Whether nothing is left to remember of the type without a floor. */
static bool is_empty(const state_message *state)
{
    return state->current_version[0] == '\0' && state->rollout == 0 && state->n_rolled_back_versions == 0;
}

static qvt_status put_state(struct draft *draft, const floor_request *request, const state_message *before)
{
    state_message state = *before;
    if (request->state_floor == 0 && is_empty(before)) {
        return draft_delete(draft, RECORD_ACTOR_TYPE, qvt_slice_text(request->actor_type));
    }
    state.actor_type = request->actor_type;
    state.state_floor = request->state_floor;
    return draft_put_message(draft, RECORD_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE, qvt_slice_text(request->actor_type),
                             &state.base);
}

static qvt_status change_state(struct draft *draft, const floor_request *request, struct image *image,
                               const state_message *before, struct proposal *out)
{
    QVT_TRY(draft_match(draft, qvt_slice_text(before->etag)));
    if (before->state_floor == request->state_floor) {
        draft_keep(draft, image, out);
        return QVT_OK;
    }
    QVT_TRY(put_state(draft, request, before));
    draft->audit = AUDIT_FIRST;
    return draft_commit(draft, CHANGE_STATE_FLOOR_SET, out);
}

qvt_status propose_state_floor(struct draft *draft, const struct command *command, struct proposal *out)
{
    const floor_request *request = command->set_state_floor;
    const struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice actor_type = qvt_slice_text(request->actor_type);
    state_message none;
    QVT_TRY(validate_actor_type(actor_type, "actor_type", draft->error));
    QVT_TRY(draft_begin(draft, &meta, RECORD_ACTOR_TYPE, actor_type, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    QVT_TRY(draft_need_upgrades(draft));
    struct image *image = batch_image(draft->batch, RECORD_ACTOR_TYPE, actor_type);
    quark__version__v1__actor_type_state__init(&none);
    return change_state(draft, request, image, image == NULL ? &none : image_message(image), out);
}
