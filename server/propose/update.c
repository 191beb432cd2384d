#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "rules/address.h"
#include "server/propose/audit.h"
#include "server/propose/contents.h"
#include "server/propose/home_edit.h"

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

static bool has_text(qvt_slice kept, const char *asked)
{
    qvt_slice text = qvt_slice_text(asked);
    return text.len == 0 || qvt_slice_equal(kept, text);
}

static bool has_number(uint64_t kept, uint64_t asked)
{
    return asked == 0 || asked == kept;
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

/* The first of these fields that has another value in the request than in the record; NULL: none. People send a whole record
 * back, with some fields changed. */
static const char *find_fixed(const struct registry_silo *silo, const Quark__Version__V1__SiloInfo *asked,
                              const struct map *versions)
{
    struct wire_field kept[SILO_PEER_CERTIFICATE + 1];
    (void)wire_read_fields(image_value(silo->image), kept, sizeof kept / sizeof kept[0]);
    const Google__Protobuf__Duration *lease = asked->lease_ttl;
    bool has_lease = lease == NULL || lease->seconds * 1000 + lease->nanos / 1000000 == silo->lease_ttl_ms;
    const struct {
        const char *name;
        bool is_same;
    } fields[] = {
        {"region_id", has_text(kept[SILO_REGION_ID].bytes, asked->region_id)},
        {"zone_id", has_text(silo->zone_id, asked->zone_id)},
        {"shard_group_id", has_text(kept[SILO_SHARD_GROUP_ID].bytes, asked->shard_group_id)},
        {"build_id", has_text(kept[SILO_BUILD_ID].bytes, asked->build_id)},
        {"deploy_epoch", has_number(kept[SILO_DEPLOY_EPOCH].value, asked->deploy_epoch)},
        {"lease_ttl", has_lease},
        {"actor_type_versions", versions->count == 0 || has_versions(silo, versions)},
        {"peer_port", has_number(kept[SILO_PEER_PORT].value, asked->peer_port)},
        {"peer_certificate", has_text(kept[SILO_PEER_CERTIFICATE].bytes, asked->peer_certificate)},
    };
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (!fields[i].is_same) {
            return fields[i].name;
        }
    }
    return NULL;
}

/* With a mask, the other fields do not count (google.aip.dev/134). */
static qvt_status check_fixed(const struct draft *draft, const update_request *request,
                              const struct registry_silo *silo)
{
    struct map versions = {NULL, 0};
    if (request->update_mask != NULL && request->update_mask->n_paths > 0) {
        return QVT_OK;
    }
    QVT_TRY(map_collect_versions(&versions, request->silo));
    const char *name = find_fixed(silo, request->silo, &versions);
    map_deinit(&versions);
    if (name == NULL) {
        return QVT_OK;
    }
    char path[QVT_ERROR_FIELD_MAX];
    snprintf(path, sizeof path, "silo.%s", name);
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
