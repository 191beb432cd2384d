/* What a snapshot says of an actor type: its current version, its state floor, and the versions that were rolled back. */
#include "base/check.h"
#include "server/propose/batch_state.h"

#define FIELD "snapshot.records.record.actor_type."

typedef Quark__Version__V1__ActorTypeState state_message;

static qvt_status check_version(const char *text, const char *field, qvt_error *error)
{
    struct semver version;
    const char *why;
    if (semver_parse(&version, qvt_slice_text(text), &why) != QVT_OK) {
        return qvt_error_field(error, field, "\"%.128s\" is no version: %s", text, why);
    }
    return QVT_OK;
}

static qvt_status check(const state_message *state, qvt_error *error)
{
    if (state->current_version[0] != '\0') {
        QVT_TRY(check_version(state->current_version, FIELD "current_version", error));
    }
    QVT_TRY(validate_count(state->n_rolled_back_versions, ROLLED_BACK_MAX, "versions", FIELD "rolled_back_versions",
                           error));
    for (size_t i = 0; i < state->n_rolled_back_versions; i++) {
        QVT_TRY(check_version(state->rolled_back_versions[i], FIELD "rolled_back_versions", error));
    }
    return QVT_OK;
}

/* An open rollout goes on, from the version that it began with. Size and overflow stay with the current version. */
static qvt_status put(struct draft *draft, const state_message *asked, char *actor_type, const state_message *known)
{
    state_message state;
    quark__version__v1__actor_type_state__init(&state);
    bool is_open = known != NULL && known->rollout != 0 && known->rollout != PLACEMENT_OVERFLOW;
    if (is_open || (known != NULL && strcmp(known->current_version, asked->current_version) == 0)) {
        state = *known;
    }
    if (!is_open) {
        state.current_version = asked->current_version;
        state.rolled_back_versions = asked->rolled_back_versions;
        state.n_rolled_back_versions = asked->n_rolled_back_versions;
    }
    state.actor_type = actor_type;
    state.state_floor = asked->state_floor;
    return draft_put_message(draft, RECORD_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE, qvt_slice_text(actor_type),
                             &state.base);
}

qvt_status type_state_put(struct draft *draft, const state_message *asked, char *actor_type)
{
    const struct image *image = batch_image(draft->batch, RECORD_ACTOR_TYPE, qvt_slice_text(actor_type));
    QVT_TRY(check(asked, draft->error));
    return put(draft, asked, actor_type, image == NULL ? NULL : image_message(image));
}
