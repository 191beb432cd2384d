/* Which names a write may put. Those that the cluster has stay valid, because an earlier version took them: a newer
 * tracker must not refuse a silo for that. */
#include "base/check.h"
#include "server/propose/batch_state.h"

/* Whether the silo's record has this text in the field. */
static bool is_recorded(const struct registry_silo *silo, uint32_t number, qvt_slice text)
{
    qvt_slice rest = silo == NULL ? qvt_slice_make(NULL, 0) : image_value(silo->image);
    struct wire_field field;
    while (wire_next(&rest, &field)) {
        if (field.number == number) {
            return qvt_slice_equal(field.bytes, text);
        }
    }
    return false;
}

static qvt_status check_name(const struct draft *draft, const struct registry_silo *silo, uint32_t number,
                             const char *name, const char *field)
{
    qvt_slice text = qvt_slice_text(name);
    qvt_status status = validate_bare(text, field, draft->error);
    if (status != QVT_OK && is_recorded(silo, number, text)) {
        qvt_error_clear(draft->error);
        return QVT_OK;
    }
    return status;
}

qvt_status draft_check_names(const struct draft *draft, const Quark__Version__V1__SiloInfo *asked,
                             const struct registry_silo *silo)
{
    QVT_TRY(check_name(draft, silo, SILO_INFO_FIELD_SILO_ID, asked->silo_id, "silo.silo_id"));
    QVT_TRY(check_name(draft, silo, SILO_INFO_FIELD_REGION_ID, asked->region_id, "silo.region_id"));
    return check_name(draft, silo, SILO_INFO_FIELD_ZONE_ID, asked->zone_id, "silo.zone_id");
}

qvt_status draft_check_type(const struct draft *draft, qvt_slice actor_type, const char *field)
{
    const struct registry *registry = draft->batch->registry;
    qvt_status status = validate_new_type(actor_type, registry->limits.type_bytes, field, draft->error);
    if (status != QVT_OK && (version_index_type(&registry->index, actor_type) != NULL ||
                             batch_image(draft->batch, RECORD_POLICY, actor_type) != NULL)) {
        qvt_error_clear(draft->error);
        return QVT_OK;
    }
    return status;
}

qvt_status draft_check_types(const struct draft *draft, const struct map *versions, const char *field)
{
    for (size_t i = 0; i < versions->count; i++) {
        QVT_TRY(draft_check_type(draft, versions->entries[i].key, field));
    }
    return QVT_OK;
}
