#include <stdlib.h>

#include "base/check.h"
#include "base/utf8.h"
#include "quark/version/v1/upgrade.pb-c.h"
#include "server/mirror/state.h"

typedef Quark__Version__V1__ActorTypeState state_message;

/* Parses the version into *next, which moves on. An empty text is no version: *out stays as it is. */
static qvt_status read_version(const struct semver **out, struct semver **next, qvt_slice text)
{
    const char *why;
    if (text.len == 0) {
        return QVT_OK;
    }
    if (semver_parse(*next, text, &why) != QVT_OK) {
        return QVT_DATA_LOSS;
    }
    *out = (*next)++;
    return QVT_OK;
}

static qvt_status read_versions(struct type_state *state, const state_message *message)
{
    struct placement_state *placement = &state->view.placement;
    struct semver *next = state->versions;
    QVT_TRY(read_version(&placement->current, &next, state->view.current_version));
    QVT_TRY(read_version(&placement->target, &next, state->view.target_version));
    placement->rolled_back = next;
    for (size_t i = 0; i < message->n_rolled_back_versions; i++) {
        const struct semver *version = NULL;
        QVT_TRY(read_version(&version, &next, qvt_slice_text(message->rolled_back_versions[i])));
        placement->rolled_back_count += version != NULL;
    }
    return QVT_OK;
}

qvt_status type_state_new(struct type_state **out, struct image *image)
{
    const state_message *message = image_message(image);
    struct type_state *state =
        malloc(sizeof *state + (2 + message->n_rolled_back_versions) * sizeof state->versions[0]);
    if (state == NULL) {
        return QVT_NO_MEMORY;
    }
    state->view = (struct registry_type_state){
        .image = image,
        .actor_type = image_key(image),
        .current_version = qvt_slice_text(message->current_version),
        .target_version = qvt_slice_text(message->target_version),
        .etag = qvt_slice_text(message->etag),
        .mod_revision = message->mod_revision,
        .size = message->size,
        .placement = {.rollout = message->rollout,
                      .basis_points = message->basis_points,
                      .state_floor = message->state_floor},
    };
    qvt_status status = read_versions(state, message);
    if (status != QVT_OK) {
        free(state);
        return status;
    }
    *out = state;
    return QVT_OK;
}

const struct registry_type_state *registry_type_state(const struct registry *registry, qvt_slice actor_type)
{
    if (registry->type_states == 0) {
        return NULL;
    }
    const struct record *record = records_find(registry, RECORD_ACTOR_TYPE, actor_type);
    return record == NULL ? NULL : &record->type_state->view;
}

bool registry_type_was_rolled_back(const struct registry_type_state *state, const struct semver *version)
{
    return state != NULL && placement_was_rolled_back(&state->placement, version);
}

bool registry_next_offer(const struct registry *registry, qvt_slice *versions, struct registry_offer *out)
{
    const char *why;
    while (registry->type_states > 0 && silo_view_next_version(versions, &out->shown)) {
        out->state = registry_type_state(registry, out->shown.actor_type);
        if (out->state != NULL && semver_parse(&out->version, out->shown.text, &why) == QVT_OK) {
            return true;
        }
    }
    return false;
}

qvt_status offer_refuse(qvt_error *error, const struct registry_offer *offer, const char *why)
{
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "NOT_READY", "actor type \"%s\" at version %s %s",
                         UTF8_SHORT(offer->shown.actor_type), UTF8_SHORT(offer->shown.text), why);
}

qvt_status registry_check_rolled_back(const struct registry *registry, const struct registry_silo *silo,
                                      qvt_error *error)
{
    qvt_slice versions = silo->versions;
    struct registry_offer offer;
    while (registry_next_offer(registry, &versions, &offer)) {
        if (registry_type_was_rolled_back(offer.state, &offer.version) &&
            !placement_is(offer.state->placement.current, &offer.version)) {
            qvt_status status = offer_refuse(error, &offer, "was rolled back");
            qvt_error_fact(error, "rolled_back", "%s", UTF8_SHORT(offer.shown.text));
            return status;
        }
    }
    return QVT_OK;
}
