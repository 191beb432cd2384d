#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "rules/address.h"
#include "server/propose/audit.h"
#include "server/propose/contents.h"
#include "server/propose/home_edit.h"
#include "quark/version/v1/silo.encode.h"

typedef Quark__Version__V1__UpdateSiloRequest update_request;
typedef Quark__Version__V1__UnregisterSiloRequest unregister_request;

static const struct {
    const char *path;
    unsigned field;
} mask_paths[] = {
    {"status", SILO_PATCH_STATUS}, {"scheduling", SILO_PATCH_SCHEDULING},
    {"labels", SILO_PATCH_LABELS}, {"address", SILO_PATCH_ADDRESS},
    {"port", SILO_PATCH_PORT},
};

static qvt_status add_path(const char *path, unsigned *fields, qvt_error *error)
{
    for (size_t i = 0; i < sizeof mask_paths / sizeof mask_paths[0]; i++) {
        if (strcmp(path, mask_paths[i].path) == 0) {
            *fields |= mask_paths[i].field;
            return QVT_OK;
        }
    }
    return qvt_error_field(error, "update_mask", "\"%s\": may name status, scheduling, labels, address and port",
                           UTF8_SHORT_TEXT(path));
}

/* Without a mask, what the request sets (google.aip.dev/134). */
static unsigned set_fields(const Quark__Version__V1__SiloInfo *silo)
{
    unsigned fields = 0;
    fields |= silo->status != 0 ? SILO_PATCH_STATUS : 0u;
    fields |= silo->scheduling != 0 ? SILO_PATCH_SCHEDULING : 0u;
    fields |= silo->n_labels > 0 ? SILO_PATCH_LABELS : 0u;
    fields |= silo->address[0] != 0 ? SILO_PATCH_ADDRESS : 0u;
    fields |= silo->port != 0 ? SILO_PATCH_PORT : 0u;
    return fields;
}

static qvt_status read_mask(const update_request *request, unsigned *fields, qvt_error *error)
{
    *fields = 0;
    if (request->silo == NULL) {
        return qvt_error_field(error, "silo", "missing: it holds the new values");
    }
    if (request->update_mask == NULL || request->update_mask->n_paths == 0) {
        *fields = set_fields(request->silo);
    } else {
        for (size_t i = 0; i < request->update_mask->n_paths; i++) {
            QVT_TRY(add_path(request->update_mask->paths[i], fields, error));
        }
    }
    return *fields != 0
               ? QVT_OK
               : qvt_error_field(error, "update_mask",
                                 "names nothing, and silo sets none of status, scheduling, labels, address and port");
}

static qvt_status validate_values(const struct silo_patch *patch, const struct draft *draft)
{
    if ((patch->fields & SILO_PATCH_STATUS) != 0) {
        QVT_TRY(validate_status((int)patch->status, false, "silo.status", draft->error));
    }
    if ((patch->fields & SILO_PATCH_SCHEDULING) != 0) {
        QVT_TRY(validate_scheduling((int)patch->scheduling, false, "silo.scheduling", draft->error));
    }
    if ((patch->fields & SILO_PATCH_ADDRESS) != 0) {
        QVT_TRY(validate_address(patch->address, "silo.address", draft->error));
    }
    if ((patch->fields & SILO_PATCH_PORT) != 0) {
        QVT_TRY(validate_port(patch->port, "silo.port", draft->error));
    }
    if ((patch->fields & SILO_PATCH_LABELS) != 0) {
        QVT_TRY(validate_labels(&patch->labels, &draft->batch->registry->limits, "silo.labels", draft->error));
    }
    return QVT_OK;
}

static qvt_status check_silo_id(const update_request *request, qvt_error *error)
{
    const char *inner = request->silo->silo_id;
    QVT_TRY(validate_silo_id(qvt_slice_text(request->silo_id), "silo_id", error));
    if (inner[0] == '\0' || strcmp(inner, request->silo_id) == 0) {
        return QVT_OK;
    }
    return qvt_error_field(error, "silo.silo_id", "\"%s\": differs from silo_id \"%s\"", UTF8_SHORT_TEXT(inner),
                           UTF8_SHORT_TEXT(request->silo_id));
}

/* The limit may be lower than when the silo registered. The silo can still be drained and leave. */
static qvt_status check_bytes(const struct draft *draft, const struct silo_patch *patch)
{
    bool may_grow = (patch->fields & (SILO_PATCH_ADDRESS | SILO_PATCH_LABELS | SILO_PATCH_VERSIONS)) != 0;
    size_t bytes = image_value(draft->change.puts[0]).len;
    uint32_t most = draft->batch->registry->limits.registration_bytes;
    const char *field = (patch->fields & SILO_PATCH_VERSIONS) != 0 ? "actor_type_versions" : "silo";
    if (!may_grow || bytes <= most) {
        return QVT_OK;
    }
    return qvt_error_field(draft->error, field, "%s: a record of %zu bytes, which may have %u", field, bytes, most);
}

qvt_status draft_commit_patch(struct draft *draft, const struct registry_silo *silo, const struct silo_patch *patch,
                              const struct registry_silo *arrival, uint32_t event, struct proposal *out)
{
    char why[CONTENTS_WHY_MAX];
    QVT_TRY(draft_patch_silo(draft, silo, patch));
    if (draft_says_nothing(draft, silo->image)) {
        draft_keep(draft, silo->image, out);
        return QVT_OK;
    }
    QVT_TRY(check_bytes(draft, patch));
    if ((patch->fields & SILO_PATCH_VERSIONS) != 0) {
        QVT_TRY(contents_check(draft, silo, why, sizeof why));
        QVT_TRY(draft_follow_homes(draft, silo, NULL));
        QVT_TRY(draft_note_types(draft, silo));
    }
    if (arrival != NULL) {
        QVT_TRY(draft_displace(draft, arrival));
    }
    return draft_commit(draft, event, out);
}

/* Whether the patch moves the silo to another address; `arrival` is the silo there. */
static bool moves(const struct registry_silo *silo, const struct silo_patch *patch, struct registry_silo *arrival)
{
    *arrival = *silo;
    arrival->address = (patch->fields & SILO_PATCH_ADDRESS) != 0 ? patch->address : silo->address;
    arrival->port = (patch->fields & SILO_PATCH_PORT) != 0 ? patch->port : silo->port;
    arrival->place = silo_view_place(arrival->address, arrival->port);
    return arrival->place != silo->place;
}

/* The end of an incarnation is final. What operators set for the silo id outlives it. */
static bool needs_life(const struct silo_patch *patch)
{
    bool drains = (patch->fields & SILO_PATCH_SCHEDULING) != 0 && patch->scheduling == PLACEMENT_DRAINING;
    return drains || (patch->fields & ~(unsigned)SILO_PATCH_SCHEDULING) != 0;
}

/* ---- fields that only a registration sets ---- */

static bool has_field(qvt_slice record, qvt_slice encoded_field)
{
    struct wire_field field;
    while (wire_next(&record, &field)) {
        if (qvt_slice_equal(field.raw, encoded_field)) {
            return true;
        }
    }
    return false;
}

/* Finds the first field that the request sets, and whose encoding the record does not have. *number is 0 if there is none. */
static qvt_status find_changed(qvt_slice record, const Quark__Version__V1__SiloInfo *asked, uint32_t *number)
{
    Quark__Version__V1__SiloInfo fixed;
    silo_info_copy_input(&fixed, asked);
    /* An update may change these, ignores them, or checks them in another way. */
    fixed.silo_id = fixed.address = NULL;
    fixed.instance_id.len = fixed.n_labels = fixed.n_actor_type_versions = 0;
    fixed.port = 0;
    fixed.status = QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_UNSPECIFIED;
    fixed.scheduling = QUARK__VERSION__V1__SCHEDULING__SCHEDULING_UNSPECIFIED;
    fixed.lease_ttl = NULL;

    struct buf bytes = BUF_INIT;
    struct wire_field field;
    qvt_status status = silo_info_encode(&bytes, &fixed, &(struct silo_info_maps){0});
    *number = 0;
    for (qvt_slice rest = buf_slice(&bytes); *number == 0 && wire_next(&rest, &field);) {
        bool is_set = field.type == WIRE_BYTES ? field.bytes.len > 0 : field.value != 0;
        *number = is_set && !has_field(record, field.raw) ? field.number : 0;
    }
    buf_deinit(&bytes);
    return status;
}

static bool has_versions(const struct registry_silo *silo, const struct map *asked)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    size_t i = 0;
    while (silo_view_next_version(&versions, &version)) {
        const struct map_entry *entry = i < asked->count ? &asked->entries[i++] : NULL;
        qvt_slice text = qvt_slice_text(entry == NULL || entry->version == NULL ? "" : entry->version->version);
        if (entry == NULL || !qvt_slice_equal(entry->key, version.actor_type) ||
            !(qvt_slice_equal(text, version.text) || qvt_slice_equal(text, version.plain))) {
            return false;
        }
    }
    return i == asked->count;
}

/* Finds a field that only a registration sets, and that has another value in the request than in the record. *number is 0 if there
 * is none. Equal values are fine, because people send a whole record back with some fields changed. */
static qvt_status find_fixed(const struct registry_silo *silo, const Quark__Version__V1__SiloInfo *asked,
                             uint32_t *number)
{
    const Google__Protobuf__Duration *lease = asked->lease_ttl;
    struct map versions = {NULL, 0};
    QVT_TRY(find_changed(image_value(silo->image), asked, number));
    if (*number != 0 && *number < SILO_INFO_FIELD_PEER_PORT) {
        return QVT_OK; /* the error names these fields first */
    }
    QVT_TRY(map_collect_versions(&versions, asked));
    if (lease != NULL && lease->seconds * 1000 + lease->nanos / 1000000 != silo->lease_ttl_ms) {
        *number = SILO_INFO_FIELD_LEASE_TTL;
    } else if (versions.count > 0 && !has_versions(silo, &versions)) {
        *number = SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS;
    }
    map_deinit(&versions);
    return QVT_OK;
}

/* With a mask, the other fields do not count (google.aip.dev/134). */
static qvt_status check_fixed(const struct draft *draft, const update_request *request,
                              const struct registry_silo *silo)
{
    uint32_t number;
    if (request->update_mask != NULL && request->update_mask->n_paths > 0) {
        return QVT_OK;
    }
    QVT_TRY(find_fixed(silo, request->silo, &number));
    if (number == 0) {
        return QVT_OK;
    }
    char path[QVT_ERROR_FIELD_MAX];
    snprintf(path, sizeof path, "silo.%s",
             protobuf_c_message_descriptor_get_field(&quark__version__v1__silo_info__descriptor, number)->name);
    return qvt_error_field(
        draft->error, path,
        "%s: an update cannot change it, only status, scheduling, labels, address and port; register "
        "the silo again",
        path);
}

static qvt_status update(struct draft *draft, const update_request *request, struct silo_patch *patch,
                         struct proposal *out)
{
    struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);
    QVT_TRY(check_silo_id(request, draft->error));
    QVT_TRY(validate_values(patch, draft));
    QVT_TRY(draft_begin(draft, &meta, RECORD_SILO, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    const struct registry_silo *silo = batch_silo(draft->batch, silo_id);
    QVT_TRY(
        incarnation_check(registry_incarnation(silo), silo_id, request->incarnation, needs_life(patch), draft->error));
    QVT_TRY(draft_match(draft, silo->etag));
    QVT_TRY(check_fixed(draft, request, silo));
    if ((patch->fields & SILO_PATCH_STATUS) != 0) {
        QVT_TRY(incarnation_check_status(registry_incarnation(silo), silo_id, patch->status, draft->error));
    }
    bool leaves = (patch->fields & SILO_PATCH_STATUS) != 0 && patch->status == PLACEMENT_DEAD;
    struct registry_silo arrival;
    bool is_decision = leaves || (patch->fields & SILO_PATCH_SCHEDULING) != 0;
    draft->audit = is_decision && !audit_is_by_silo(&meta, request->incarnation) ? AUDIT_FIRST : AUDIT_NOTHING;
    bool is_moved = moves(silo, patch, &arrival);
    silo_end_displacement(silo, patch, is_moved);
    return draft_commit_patch(draft, silo, patch, is_moved && !leaves ? &arrival : NULL,
                              leaves ? CHANGE_SILO_LEFT : CHANGE_SILO_UPDATED, out);
}

qvt_status propose_update(struct draft *draft, const struct command *command, struct proposal *out)
{
    const update_request *request = command->update_silo;
    struct silo_patch patch = {.fields = 0};
    QVT_TRY(read_mask(request, &patch.fields, draft->error));
    QVT_TRY(map_collect_labels(&patch.labels, request->silo));
    patch.address = qvt_slice_text(request->silo->address);
    patch.port = request->silo->port;
    patch.status = (enum placement_status)request->silo->status;
    patch.scheduling = (enum placement_scheduling)request->silo->scheduling;
    qvt_status status = update(draft, request, &patch, out);
    map_deinit(&patch.labels);
    return status;
}

qvt_status propose_unregister(struct draft *draft, const struct command *command, struct proposal *out)
{
    const unregister_request *request = command->unregister_silo;
    struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);
    QVT_TRY(validate_silo_id(silo_id, "silo_id", draft->error));
    if (request->homes_ended && request->incarnation == 0) {
        return qvt_error_field(draft->error, "incarnation", "missing: homes_ended is true only for one incarnation");
    }
    QVT_TRY(draft_begin(draft, &meta, RECORD_SILO, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    const struct registry_silo *silo = batch_silo(draft->batch, silo_id);
    if (silo == NULL) {
        draft_keep(draft, NULL, out);
        return QVT_OK;
    }
    QVT_TRY(incarnation_check(registry_incarnation(silo), silo_id, request->incarnation, false, draft->error));
    bool ends_homes = request->homes_ended && registry_silo_homed(silo) != HOMED_NOT;
    struct silo_patch patch = {.fields = ends_homes ? SILO_PATCH_LEASE_OVER : 0u, .status = PLACEMENT_DEAD};
    if (silo->status != PLACEMENT_DEAD) {
        QVT_TRY(draft_match(draft, silo->etag));
        patch.fields |= SILO_PATCH_STATUS;
    }
    draft->audit = audit_is_by_silo(&meta, request->incarnation) ? AUDIT_NOTHING : AUDIT_FIRST;
    return draft_commit_patch(draft, silo, &patch, NULL, CHANGE_SILO_LEFT, out);
}
