/* Shortens a rollout for an audit entry, because a rollout with many types would fill the audit log. */
#include "base/encode.h"
#include "base/wire.h"
#include "server/mirror/audit.h"
#include "server/mirror/rollouts/rollout.h"
#include "server/propose/rollouts/rollouts.h"

/* An entry keeps so many types of a rollout whole, and more of them while they take less than so many bytes. */
#define WHOLE_TYPES 3u
#define WHOLE_TYPES_BYTES 1024u

/* The filter by type needs all types in one entry. After a loss of data, trackers also need them in each decision about
 * a rollout without a service (mirror/recovery/decisions.c). */
bool rollout_audit_names_all_types(uint32_t event, const struct image *before, const struct image *after)
{
    const rollout_message *now = image_message(after), *old = before == NULL ? NULL : image_message(before);
    if (old == NULL || old->n_actor_types != now->n_actor_types) {
        return true;
    }

    const struct audit_view entry = {
        .event = event, .kind = RECORD_KIND_ROLLOUT, .before = image_value(before), .after = image_value(after)};
    return !rollout_has_service(now) && event != CHANGE_EVENT_ROLLOUT_APPROVED &&
           audit_effect_on_rollout(&entry) != AUDIT_LEAVES;
}

/* Returns the type whose calls have stopped the rollout, or else the first one under suspicion, or NULL. */
static const rollout_type_message *find_blamed_type(const rollout_message *rollout)
{
    const rollout_type_message *type = NULL;
    if (rollout->decision != NULL) {
        type = rollout_find_type(rollout, qvt_slice_text(rollout->decision->actor_type));
    }

    for (size_t i = 0; type == NULL && i < rollout->n_actor_types; i++) {
        if (rollout->actor_types[i]->suspicion != NULL) {
            type = rollout->actor_types[i];
        }
    }
    return type;
}

static void encode_type_without_calls(struct encoder *encoder, const rollout_type_message *type)
{
    size_t offset = encode_begin(encoder);
    encode_text(encoder, ROLLOUT_TYPE_FIELD_ACTOR_TYPE, type->actor_type);
    encode_text(encoder, ROLLOUT_TYPE_FIELD_FROM_VERSION, type->from_version);
    encode_text(encoder, ROLLOUT_TYPE_FIELD_TARGET_VERSION, type->target_version);
    encode_end(encoder, ROLLOUT_FIELD_ACTOR_TYPES, offset);
}

void rollout_audit_encode(struct encoder *encoder, const struct image *image, bool names_all)
{
    const rollout_message *rollout = image_message(image);
    const rollout_type_message *blamed = find_blamed_type(rollout);

    qvt_slice rest = image_value(image);
    struct wire_field field;
    size_t types = 0, bytes = 0, left_out = 0;
    while (wire_next(&rest, &field)) {
        if (field.number == ROLLOUT_FIELD_TESTER_TOKEN || field.number == ROLLOUT_FIELD_ENDPOINTS ||
            field.number == ROLLOUT_FIELD_UNSEEN_TYPES || field.number == ROLLOUT_FIELD_FROM_LABELS) {
            continue;
        }
        if (field.number != ROLLOUT_FIELD_ACTOR_TYPES) {
            encode_raw(encoder, field.raw);
            continue;
        }

        const rollout_type_message *type = rollout->actor_types[types++];
        bytes += field.raw.len;
        if (type == blamed || types <= WHOLE_TYPES || bytes < WHOLE_TYPES_BYTES) {
            encode_raw(encoder, field.raw);
        } else if (names_all) {
            encode_type_without_calls(encoder, type);
        } else {
            left_out++;
        }
    }

    encode_uint(encoder, ROLLOUT_FIELD_ACTOR_TYPES_LEFT_OUT, left_out);
}
