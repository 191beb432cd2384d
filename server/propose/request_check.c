#include "server/propose/request_check.h"

#include <inttypes.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "quark/version/v1/silo.read.h"
#include "server/propose/draft.h"

qvt_status validate_status(int value, bool optional, const char *field, qvt_error *error)
{
    int least = optional ? SILO_STATUS_UNSPECIFIED : SILO_STATUS_JOINING;
    if (value >= least && value <= SILO_STATUS_DEAD) {
        return QVT_OK;
    }
    return qvt_error_field(error, field, "%d: a status is JOINING, ACTIVE, SHUTTING_DOWN or DEAD", value);
}

qvt_status validate_scheduling(int value, bool optional, const char *field, qvt_error *error)
{
    int least = optional ? SCHEDULING_UNSPECIFIED : SCHEDULING_SCHEDULABLE;
    if (value >= least && value <= SCHEDULING_DRAINING) {
        return QVT_OK;
    }
    return qvt_error_field(error, field, "%d: scheduling is SCHEDULABLE, STAGED, CORDONED or DRAINING", value);
}

qvt_status validate_labels(const struct map *labels, const struct cluster_limits *limits, const char *field,
                           qvt_error *error)
{
    QVT_TRY(validate_label_count(labels->count, limits, field, error));
    for (size_t i = 0; i < labels->count; i++) {
        QVT_TRY(validate_label(labels->entries[i].key, labels->entries[i].text, limits->label_bytes, field, error));
    }
    return QVT_OK;
}

qvt_status validate_versions(const struct map *versions, const struct cluster_limits *limits, const char *field,
                             qvt_error *error)
{
    QVT_TRY(validate_type_count(versions->count, limits, field, error));
    for (size_t i = 0; i < versions->count; i++) {
        const struct map_entry *entry = &versions->entries[i];
        qvt_slice text = qvt_slice_text(entry->version == NULL ? NULL : entry->version->version);
        QVT_TRY(validate_type_version((const char *)entry->key.data, text, field, error));
    }
    return QVT_OK;
}

qvt_status validate_lease(const Google__Protobuf__Duration *asked, const struct cluster_limits *limits,
                          const char *field, uint32_t *lease_ms, qvt_error *error)
{
    if (asked == NULL) {
        *lease_ms = limits->lease_default_ms;
        return QVT_OK;
    }
    if (asked->seconds < 0 || asked->nanos < 0 || asked->nanos > 999999999) {
        return qvt_error_field(error, field, "%" PRId64 " s %" PRId32 " ns: a lease is a positive duration",
                               asked->seconds, asked->nanos);
    }

    int64_t longest_s = limits->lease_max_ms / 1000 + 1;
    int64_t seconds = shorter_of(asked->seconds, longest_s);
    *lease_ms = limits_clamp_lease(limits, seconds * 1000 + asked->nanos / 1000000);
    return QVT_OK;
}

/* ---- names ---- */

/* Names stored by early releases may break today's rules. A name that the cluster has already stays valid, so that no
 * running silo is refused. */

/* Whether the silo's record has this text in the field. */
static bool is_recorded(const struct silo_view *silo, uint32_t number, qvt_slice text)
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

static qvt_status check_name(const struct draft *draft, const struct silo_view *silo, uint32_t number, const char *name,
                             qvt_status (*validate)(qvt_slice, const char *, qvt_error *), const char *field)
{
    qvt_slice text = qvt_slice_text(name);
    qvt_status status = validate(text, field, draft->error);
    if (status != QVT_OK && is_recorded(silo, number, text)) {
        qvt_error_clear(draft->error);
        return QVT_OK;
    }
    return status;
}

qvt_status draft_check_names(const struct draft *draft, const silo_info_message *asked, const struct silo_view *silo)
{
    QVT_TRY(check_name(draft, silo, SILO_INFO_FIELD_SILO_ID, asked->silo_id, validate_bare, "silo.silo_id"));
    QVT_TRY(check_name(draft, silo, SILO_INFO_FIELD_REGION_ID, asked->region_id, validate_place, "silo.region_id"));
    QVT_TRY(check_name(draft, silo, SILO_INFO_FIELD_ZONE_ID, asked->zone_id, validate_place, "silo.zone_id"));
    QVT_TRY(check_name(draft, silo, SILO_INFO_FIELD_SHARD_GROUP_ID, asked->shard_group_id, validate_description,
                       "silo.shard_group_id"));
    return check_name(draft, silo, SILO_INFO_FIELD_BUILD_ID, asked->build_id, validate_description, "silo.build_id");
}

qvt_status draft_check_address(const struct draft *draft, qvt_slice silo_id, qvt_slice address)
{
    const struct silo_view *silo = batch_silo(draft->batch, silo_id);
    if (silo_lives(silo) && qvt_slice_equal(silo->address, address)) {
        return QVT_OK;
    }
    return validate_address(address, "silo.address", draft->error);
}

/* Returns what the silo's record says of the actor type. All fields are empty if it lacks the type. */
static struct assembly_version_info_fields recorded_version(const struct silo_view *silo, qvt_slice actor_type)
{
    struct assembly_version_info_fields info = {.has_state_schema = false};
    qvt_slice rest = silo == NULL ? qvt_slice_make(NULL, 0) : silo->versions;
    qvt_slice name, bytes;
    while (silo_info_next_actor_type_versions(&rest, &name, &bytes)) {
        if (qvt_slice_equal(name, actor_type)) {
            (void)assembly_version_info_read(&info, bytes);
            break;
        }
    }
    return info;
}

static qvt_status check_descriptions_of_type(const struct draft *draft, const struct silo_view *silo,
                                             const struct map_entry *entry, const char *field)
{
    const char *actor_type = (const char *)entry->key.data;
    const qvt_slice assembly_name = qvt_slice_text(entry->version->assembly_name);
    const qvt_slice build_id = qvt_slice_text(entry->version->build_id);
    if (assembly_name.len <= DESCRIPTION_MAX && build_id.len <= DESCRIPTION_MAX) {
        return QVT_OK; /* the search in the record is too slow for each of thousands of types */
    }

    const struct assembly_version_info_fields recorded = recorded_version(silo, entry->key);
    if (!qvt_slice_equal(recorded.assembly_name, assembly_name)) {
        QVT_TRY(validate_type_description(actor_type, assembly_name, field, "assembly_name", draft->error));
    }
    if (!qvt_slice_equal(recorded.build_id, build_id)) {
        QVT_TRY(validate_type_description(actor_type, build_id, field, "build_id", draft->error));
    }
    return QVT_OK;
}

qvt_status draft_check_descriptions(const struct draft *draft, const struct map *versions, const struct silo_view *silo,
                                    const char *field)
{
    for (size_t i = 0; i < versions->count; i++) {
        QVT_TRY(check_descriptions_of_type(draft, silo, &versions->entries[i], field));
    }
    return QVT_OK;
}

qvt_status draft_check_type(const struct draft *draft, qvt_slice actor_type, const char *field)
{
    const struct mirror *mirror = draft->batch->mirror;
    qvt_status status = validate_new_type(actor_type, mirror->limits.type_bytes, field, draft->error);
    if (status != QVT_OK && (version_index_type(&mirror->index, actor_type) != NULL ||
                             batch_image(draft->batch, RECORD_KIND_POLICY, actor_type) != NULL)) {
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
