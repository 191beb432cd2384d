#include "server/propose/request_hash.h"

#include "base/check.h"
#include "base/wire.h"
#include "server/record/table.h"
#include "quark/version/v1/version_tracker.fields.h"

/* All write requests have these fields at the same numbers, and request_id and who lie between if_match and why. */
static bool is_asked(uint32_t number)
{
    return number != REGISTER_SILO_REQUEST_FIELD_CLUSTER &&
           (number < REGISTER_SILO_REQUEST_FIELD_IF_MATCH || number > REGISTER_SILO_REQUEST_FIELD_WHY);
}

/* A sum, because the entries of a map come in any order. */
static uint64_t hash_fields(const ProtobufCMessageDescriptor *type, qvt_slice bytes, bool (*takes)(uint32_t number))
{
    uint64_t sum = 0;
    struct wire_field field;
    while (wire_next(&bytes, &field)) {
        const ProtobufCFieldDescriptor *known = protobuf_c_message_descriptor_get_field(type, field.number);
        if (takes != NULL && !takes(field.number)) {
            continue;
        }
        if (known != NULL && known->type == PROTOBUF_C_TYPE_MESSAGE) {
            uint64_t inner = hash_fields(known->descriptor, field.bytes, NULL);
            sum += table_hash(qvt_slice_make(NULL, 0), inner + field.number);
        } else {
            sum += table_hash(field.raw, 0);
        }
    }
    return sum;
}

qvt_status request_hash(const ProtobufCMessage *request, struct buf *scratch, uint64_t *out)
{
    size_t len = protobuf_c_message_get_packed_size(request);
    buf_clear(scratch);
    QVT_TRY(buf_reserve(scratch, len));
    scratch->len = protobuf_c_message_pack(request, scratch->data);
    uint64_t hash = hash_fields(request->descriptor, buf_slice(scratch), is_asked);
    hash += table_hash(qvt_slice_text(request->descriptor->name), 0);
    *out = hash == 0 ? 1 : hash;
    return QVT_OK;
}
