#include "server/record/stored_policy.h"

#include "base/encode.h"
#include "base/wire.h"
#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/policy.fields.h"

/* The field has no effect in the cluster's default, or in a policy without `rollout`. */
static bool lacks_inherits(qvt_slice policy)
{
    struct wire_field fields[POLICY_FIELD_INHERITS + 1];
    return wire_read_fields(policy, fields, POLICY_FIELD_INHERITS + 1) &&
           fields[POLICY_FIELD_ACTOR_TYPE].bytes.len > 0 && fields[POLICY_FIELD_ROLLOUT].number != 0 &&
           fields[POLICY_FIELD_INHERITS].number == 0;
}

static void encode_completed(struct encoder *encoder, qvt_slice policy)
{
    encode_raw(encoder, policy);
    encode_varint(encoder, POLICY_FIELD_INHERITS, false);
}

/* Returns the policy in a field of an audit entry, if the field is `before` or `after`. Otherwise it is empty. */
static qvt_slice find_audited_policy(const struct wire_field *field)
{
    struct wire_field record[AUDITED_RECORD_FIELD_POLICY + 1];
    const bool is_record = field->number == AUDIT_ENTRY_FIELD_BEFORE || field->number == AUDIT_ENTRY_FIELD_AFTER;
    if (!is_record || !wire_read_fields(field->bytes, record, AUDITED_RECORD_FIELD_POLICY + 1)) {
        return qvt_slice_make(NULL, 0);
    }
    return record[AUDITED_RECORD_FIELD_POLICY].bytes;
}

static bool entry_lacks_inherits(qvt_slice entry)
{
    struct wire_field field;
    while (wire_next(&entry, &field)) {
        if (lacks_inherits(find_audited_policy(&field))) {
            return true;
        }
    }
    return false;
}

static void encode_completed_entry(struct encoder *encoder, qvt_slice entry)
{
    struct wire_field field;
    while (wire_next(&entry, &field)) {
        const qvt_slice policy = find_audited_policy(&field);
        if (!lacks_inherits(policy)) {
            encode_raw(encoder, field.raw);
            continue;
        }

        const size_t record = encode_begin(encoder);
        const size_t value = encode_begin(encoder);
        encode_completed(encoder, policy);
        encode_end(encoder, AUDITED_RECORD_FIELD_POLICY, value);
        encode_end(encoder, field.number, record);
    }
}

qvt_status stored_policy_complete(struct buf *out, uint32_t kind, qvt_slice value)
{
    struct encoder encoder = {.out = out};
    if (kind == RECORD_KIND_POLICY && lacks_inherits(value)) {
        encode_completed(&encoder, value);
    } else if (kind == RECORD_KIND_AUDIT && entry_lacks_inherits(value)) {
        encode_completed_entry(&encoder, value);
    }
    return encoder.status;
}
