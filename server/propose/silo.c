/* The writes that change a registered silo: UpdateSilo, UnregisterSilo and RegisterSiloVersions. This file also has
 * two rules that they share with a registration: a silo displaces another one at its address, and a policy may
 * cordon or refuse a silo whose contract differs from that of another silo at the same version.
 *
 * Each write validates its request, checks the incarnation and the etag, patches the record, and commits. If the new
 * record equals the old one, there is no change. Features take part through the calls that begin with homes_, services_
 * and rollouts_, and in draft_commit. For example, an update to DRAINING gets the record of its drain there.
 *
 * A write is refused if a value is invalid, if the silo is unknown or superseded, or if the etag does not match.
 * Most are also refused if the silo is DEAD. Unregistering an unknown silo is no error. */
#include "server/propose/silo.h"

#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "quark/version/v1/silo.encode.h"
#include "rules/address.h"
#include "server/propose/audit.h"
#include "server/propose/command_functions.h"
#include "server/propose/draft.h"
#include "server/propose/drains/drains.h"
#include "server/propose/homes/homes.h"
#include "server/propose/recovery/confirm.h"
#include "server/propose/request_check.h"
#include "server/propose/rollouts/rollouts.h"

/* ---- a silo comes to an address ---- */

qvt_status draft_displace(struct draft *draft, const struct silo_view *arrival)
{
    const struct silo_view *silo;
    size_t open = batch_neighbours(draft->batch, draft->caller, arrival, &silo);

    /* Proxies still try an expired silo while it is suspect. They must stop when another silo has its address. */
    if (open == 0) {
        silo = batch_expired_neighbour(draft->batch, draft->caller, arrival);
        if (silo != NULL) {
            return draft_patch_silo(draft, silo, &(struct silo_patch){.fields = SILO_PATCH_SUSPECT, .suspect = false});
        }
    }

    if (!address_displaces(open)) {
        return QVT_OK;
    }
    const struct silo_patch patch = {
        .fields = SILO_PATCH_SCHEDULING | SILO_PATCH_SUSPECT | SILO_PATCH_DISPLACED_BY,
        .scheduling = SCHEDULING_DRAINING,
        .suspect = true,
        .displaced_by = arrival->id,
    };
    return draft_patch_silo(draft, silo, &patch);
}

void silo_end_displacement(const struct silo_view *silo, struct silo_patch *patch, bool is_moved)
{
    bool is_scheduled = (patch->fields & SILO_PATCH_SCHEDULING) != 0;
    if (!address_is_displaced(silo->scheduling, silo->displaced_by) || (!is_scheduled && !is_moved)) {
        return;
    }

    if (!is_scheduled) {
        patch->scheduling = address_scheduling_after(silo->operator_scheduling);
    }
    patch->fields |= SILO_PATCH_SCHEDULING | SILO_PATCH_SUSPECT | SILO_PATCH_DISPLACED_BY;
}

/* ---- a version with other contents ---- */

static int action_for(const struct batch *batch, qvt_slice actor_type)
{
    return policy_other_contents(batch_image(batch, RECORD_KIND_POLICY, actor_type),
                                 batch_image(batch, RECORD_KIND_POLICY, qvt_slice_make(NULL, 0)));
}

static bool silo_differs(const struct silo_view *silo, qvt_slice actor_type, const struct version_contents *own)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        struct semver semver;
        if (qvt_slice_equal(version.actor_type, actor_type)) {
            const struct version_contents its = {&semver, version.fingerprint, version.has_fingerprint};
            return semver_read(&semver, version.text) && contents_differ(own, &its);
        }
    }
    return false;
}

struct contents_search {
    const struct batch *batch;
    qvt_slice silo_id; /* the silo that registers */
};

static bool is_other_and_unchanged(const void *data, const struct silo_view *silo)
{
    const struct contents_search *search = data;
    return !qvt_slice_equal(silo->id, search->silo_id) && !batch_has_overlay(search->batch, RECORD_KIND_SILO, silo->id);
}

/* Another living silo whose contents differ, in the mirror or in the batch; NULL: none. */
static const struct silo_view *find_other_contents(const struct batch *batch, qvt_slice actor_type,
                                                   const struct version_contents *own, qvt_slice silo_id)
{
    const struct contents_search search = {batch, silo_id};
    const struct actor_type *type = version_index_type(&batch->mirror->index, actor_type);
    const struct silo_view *other = NULL;
    if (type != NULL) {
        other = contents_find_other(type, own, type->set_count, is_other_and_unchanged, &search);
    }

    size_t cursor = 0;
    const struct overlay *overlay;
    while (other == NULL && (overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        const struct silo_view *silo = overlay_silo(overlay);
        if (silo_lives(silo) && !qvt_slice_equal(silo->id, silo_id) && silo_differs(silo, actor_type, own)) {
            other = silo;
        }
    }
    return other;
}

/* Returns the strictest action above WARN that the policies ask for because of this silo's versions, or UNSPECIFIED.
 * *out describes the conflict behind it. */
static int find_strictest_action(const struct batch *batch, const struct silo_view *silo,
                                 struct mirror_other_contents *out)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    int worst = OTHER_CONTENTS_UNSPECIFIED;
    while (worst != OTHER_CONTENTS_REFUSE && silo_view_next_version(&versions, &version)) {
        if (!version.has_fingerprint) {
            continue;
        }
        struct semver semver;
        int action = action_for(batch, version.actor_type);
        if (action <= OTHER_CONTENTS_WARN || action <= worst || !semver_read(&semver, version.text)) {
            continue;
        }

        const struct version_contents own = {&semver, version.fingerprint, true};
        const struct silo_view *other = find_other_contents(batch, version.actor_type, &own, silo->id);
        if (other != NULL) {
            worst = action;
            *out = (struct mirror_other_contents){version.actor_type, version.text, other->id};
        }
    }
    return worst;
}

/* Whether a policy may ask for more than a warning. */
static bool may_be_strict(const struct batch *batch)
{
    return batch->mirror->strict_policies > 0 || batch->sets_policy;
}

qvt_status contents_check(struct draft *draft, const struct silo_view *silo, char *why, size_t size)
{
    struct batch *batch = draft->batch;
    if (!may_be_strict(batch)) {
        return QVT_OK;
    }

    struct image *image = draft->change.puts[draft->change.put_count - 1];
    const struct silo_view now = *image_silo(image);
    bool is_known =
        silo != NULL && silo->incarnation == now.incarnation && qvt_slice_equal(silo->versions, now.versions);
    /* The builds of a service are told apart by their names, so they may keep their versions. */
    if (is_known || now.has_service) {
        return QVT_OK;
    }

    struct mirror_other_contents other;
    int action = find_strictest_action(batch, &now, &other);
    if (action == OTHER_CONTENTS_UNSPECIFIED) {
        return QVT_OK;
    }

    (void)utf8_format(why, size,
                      "version %.*s of actor type \"%s\" has another contract fingerprint than on silo \"%.*s\"",
                      (int)other.version.len, (const char *)other.version.data, UTF8_SHORT(other.actor_type),
                      (int)other.silo_id.len, (const char *)other.silo_id.data);
    if (action == OTHER_CONTENTS_REFUSE) {
        return qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "OTHER_CONTENTS", "%s", why);
    }

    if (now.scheduling != SCHEDULING_SCHEDULABLE && now.scheduling != SCHEDULING_STAGED) {
        return QVT_OK;
    }
    const struct silo_patch patch = {.fields = SILO_PATCH_SCHEDULING, .scheduling = SCHEDULING_CORDONED};
    struct silo_view cordoned = now;
    cordoned.operator_scheduling = SCHEDULING_CORDONED;
    QVT_TRY(draft_patch_silo(draft, &cordoned, &patch));
    draft_remove_put(draft, draft->change.put_count - 2);
    draft->change.why = qvt_slice_text(why);
    return QVT_OK;
}

/* ---- UpdateSilo and UnregisterSilo ---- */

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

/* Returns the fields that the request sets. They count if there is no mask (google.aip.dev/134). */
static unsigned populated_fields(const silo_info_message *silo)
{
    unsigned fields = 0;

    if (silo->status != 0) {
        fields |= SILO_PATCH_STATUS;
    }
    if (silo->scheduling != 0) {
        fields |= SILO_PATCH_SCHEDULING;
    }
    if (silo->n_labels > 0) {
        fields |= SILO_PATCH_LABELS;
    }
    if (silo->address[0] != 0) {
        fields |= SILO_PATCH_ADDRESS;
    }
    if (silo->port != 0) {
        fields |= SILO_PATCH_PORT;
    }

    return fields;
}

static qvt_status read_mask(const update_silo_request *request, unsigned *fields, qvt_error *error)
{
    *fields = 0;
    if (request->silo == NULL) {
        return qvt_error_field(error, "silo", "missing: it holds the new values");
    }

    if (request->update_mask == NULL || request->update_mask->n_paths == 0) {
        *fields = populated_fields(request->silo);
    } else {
        for (size_t i = 0; i < request->update_mask->n_paths; i++) {
            QVT_TRY(add_path(request->update_mask->paths[i], fields, error));
        }
    }

    if (*fields == 0) {
        return qvt_error_field(error, "update_mask",
                               "names nothing, and silo sets none of status, scheduling, labels, address and port");
    }
    return QVT_OK;
}

static qvt_status validate_values(qvt_slice silo_id, const struct silo_patch *patch, const struct draft *draft)
{
    if ((patch->fields & SILO_PATCH_STATUS) != 0) {
        QVT_TRY(validate_status((int)patch->status, false, "silo.status", draft->error));
    }
    if ((patch->fields & SILO_PATCH_SCHEDULING) != 0) {
        QVT_TRY(validate_scheduling((int)patch->scheduling, false, "silo.scheduling", draft->error));
    }

    if ((patch->fields & SILO_PATCH_ADDRESS) != 0) {
        QVT_TRY(draft_check_address(draft, silo_id, patch->address));
    }
    if ((patch->fields & SILO_PATCH_PORT) != 0) {
        QVT_TRY(validate_port(patch->port, "silo.port", draft->error));
    }
    if ((patch->fields & SILO_PATCH_LABELS) != 0) {
        QVT_TRY(validate_labels(&patch->labels, &draft->batch->mirror->limits, "silo.labels", draft->error));
    }
    return QVT_OK;
}

static qvt_status check_silo_id(const update_silo_request *request, qvt_error *error)
{
    const char *inner = request->silo->silo_id;
    QVT_TRY(validate_silo_id(qvt_slice_text(request->silo_id), "silo_id", error));
    if (inner[0] == '\0' || strcmp(inner, request->silo_id) == 0) {
        return QVT_OK;
    }
    return qvt_error_field(error, "silo.silo_id", "\"%s\": differs from silo_id \"%s\"", UTF8_SHORT_TEXT(inner),
                           UTF8_SHORT_TEXT(request->silo_id));
}

/* Refuses a patch that may grow the record beyond the limit. Other patches pass, so a silo that registered under a
 * higher limit can still drain and leave. */
static qvt_status check_bytes(const struct draft *draft, const struct silo_patch *patch)
{
    bool may_grow = (patch->fields & (SILO_PATCH_ADDRESS | SILO_PATCH_LABELS | SILO_PATCH_VERSIONS)) != 0;
    struct image *record = draft->change.puts[0];
    size_t bytes = image_value(record).len - services_exempt_bytes(image_silo(record));
    uint32_t most = draft->batch->mirror->limits.registration_bytes;
    const char *field = (patch->fields & SILO_PATCH_VERSIONS) != 0 ? "actor_type_versions" : "silo";

    if (!may_grow || bytes <= most) {
        return QVT_OK;
    }
    return qvt_error_field(draft->error, field, "%s: a record of %zu bytes, which may have %u", field, bytes, most);
}

static bool asks_for_drain(const struct silo_patch *patch)
{
    return (patch->fields & SILO_PATCH_SCHEDULING) != 0 && patch->scheduling == SCHEDULING_DRAINING;
}

/* Patches the silo and commits the draft, unless nothing changes. arrival: the silo at its new address; NULL: it
 * stays. */
static qvt_status commit_patch(struct draft *draft, const struct silo_view *silo, const struct silo_patch *patch,
                               const struct silo_view *arrival, uint32_t event, struct proposal *out)
{
    QVT_TRY(draft_patch_silo(draft, silo, patch));
    const bool is_same = draft_is_unchanged(draft, silo->image);
    if (asks_for_drain(patch) && event == CHANGE_EVENT_SILO_UPDATED) {
        QVT_TRY(drains_take_from_release(draft, silo));
    }
    if (is_same && draft->change.put_count == 1) {
        if (draft->audit == AUDIT_FIRST && event == CHANGE_EVENT_SILO_UPDATED) {
            return confirm_record(draft, event, (struct change_key){RECORD_KIND_SILO, silo->id}, out);
        }
        draft_answer_unchanged(draft, silo->image, out);
        return QVT_OK;
    }

    QVT_TRY(check_bytes(draft, patch));

    char why[CONTENTS_WHY_MAX];
    if ((patch->fields & SILO_PATCH_VERSIONS) != 0) {
        QVT_TRY(contents_check(draft, silo, why, sizeof why));
        /* Homes may put or delete their own records, or refuse the versions if an actor could get two owners. */
        QVT_TRY(homes_on_versions(draft, silo));
        QVT_TRY(draft_add_previous_types(draft, silo));
    }

    if (arrival != NULL) {
        QVT_TRY(draft_displace(draft, arrival));
    }
    return draft_commit(draft, event, out);
}

/* Whether the patch moves the silo to another address; `arrival` is the silo there. */
static bool moves_address(const struct silo_view *silo, const struct silo_patch *patch, struct silo_view *arrival)
{
    *arrival = *silo;
    arrival->address = (patch->fields & SILO_PATCH_ADDRESS) != 0 ? patch->address : silo->address;
    arrival->port = (patch->fields & SILO_PATCH_PORT) != 0 ? patch->port : silo->port;
    arrival->address_hash = silo_address_hash(arrival->address, arrival->port);
    return arrival->address_hash != silo->address_hash;
}

/* Whether the patch is refused for a DEAD silo. Operators may still cordon, stage or uncordon such a silo. */
static bool needs_living_silo(const struct silo_patch *patch)
{
    return asks_for_drain(patch) || (patch->fields & ~(unsigned)SILO_PATCH_SCHEDULING) != 0;
}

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

/* Finds the first field that the request sets, and whose encoding the record does not have. *number is 0 if there is
 * none. */
static qvt_status find_changed_field(qvt_slice record, const silo_info_message *asked, uint32_t *number)
{
    silo_info_message fixed;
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
        if (is_set && !has_field(record, field.raw)) {
            *number = field.number;
        }
    }

    buf_deinit(&bytes);
    return status;
}

static bool has_versions(const struct silo_view *silo, const struct map *asked)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    size_t i = 0;
    while (silo_view_next_version(&versions, &version)) {
        if (i == asked->count) {
            return false;
        }

        const struct map_entry *entry = &asked->entries[i++];
        qvt_slice text = qvt_slice_text(entry->version == NULL ? "" : entry->version->version);
        if (!qvt_slice_equal(entry->key, version.actor_type) ||
            !(qvt_slice_equal(text, version.text) || qvt_slice_equal(text, version.plain))) {
            return false;
        }
    }
    return i == asked->count;
}

/* Finds a field that only a registration sets, and that has another value in the request than in the record. *number
 * is 0 if there is none. Equal values are fine, because people send a whole record back with some fields changed. */
static qvt_status find_fixed_field(const struct silo_view *silo, const silo_info_message *asked, uint32_t *number)
{
    const Google__Protobuf__Duration *lease = asked->lease_ttl;
    struct map versions = {NULL, 0};
    QVT_TRY(find_changed_field(image_value(silo->image), asked, number));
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

/* Refuses an update that would change a field which only a registration sets. With a mask, other fields do not count
 * (google.aip.dev/134). */
static qvt_status check_fixed_fields(const struct draft *draft, const update_silo_request *request,
                                     const struct silo_view *silo)
{
    uint32_t number;
    if (request->update_mask != NULL && request->update_mask->n_paths > 0) {
        return QVT_OK;
    }

    QVT_TRY(find_fixed_field(silo, request->silo, &number));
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

/* The first update that changes the labels notes which ones the silo has registered with. register.c compares them. */
static void remember_registered_labels(struct silo_patch *patch, const struct silo_view *silo)
{
    if ((patch->fields & SILO_PATCH_LABELS) == 0 || silo->registered_labels != 0) {
        return;
    }

    const uint64_t registered = silo_hash_labels(&silo->traits.labels);
    if (registered != map_hash_labels(&patch->labels)) {
        patch->registered_labels = registered;
    }
}

static qvt_status apply_update(struct draft *draft, const update_silo_request *request, struct silo_patch *patch,
                               struct proposal *out)
{
    struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);

    QVT_TRY(check_silo_id(request, draft->error));
    QVT_TRY(validate_values(silo_id, patch, draft));
    QVT_TRY(draft_begin(draft, &meta, RECORD_KIND_SILO, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }

    const struct silo_view *silo = batch_silo(draft->batch, silo_id);
    QVT_TRY(incarnation_check(mirror_incarnation(silo), silo_id, request->incarnation, needs_living_silo(patch),
                              draft->error));
    QVT_TRY(draft_check_etag(draft, silo->etag));
    QVT_TRY(check_fixed_fields(draft, request, silo));
    if ((patch->fields & SILO_PATCH_STATUS) != 0) {
        QVT_TRY(incarnation_check_status(mirror_incarnation(silo), silo_id, patch->status, draft->error));
    }

    bool leaves = (patch->fields & SILO_PATCH_STATUS) != 0 && patch->status == SILO_STATUS_DEAD;
    bool is_decision = leaves || (patch->fields & SILO_PATCH_SCHEDULING) != 0;
    draft->audit = audit_scope_for_silo(draft, &meta, silo_id, request->incarnation, is_decision);

    remember_registered_labels(patch, silo);
    struct silo_view arrival;
    bool is_moved = moves_address(silo, patch, &arrival);
    silo_end_displacement(silo, patch, is_moved);
    return commit_patch(draft, silo, patch, is_moved && !leaves ? &arrival : NULL,
                        leaves ? CHANGE_EVENT_SILO_LEFT : CHANGE_EVENT_SILO_UPDATED, out);
}

qvt_status propose_update(struct draft *draft, const struct command *command, struct proposal *out)
{
    const update_silo_request *request = command->update_silo;
    struct silo_patch patch = {.fields = 0};
    QVT_TRY(read_mask(request, &patch.fields, draft->error));
    QVT_TRY(map_collect_labels(&patch.labels, request->silo));

    patch.address = qvt_slice_text(request->silo->address);
    patch.port = request->silo->port;
    patch.status = (enum proto_silo_status)request->silo->status;
    patch.scheduling = (enum proto_scheduling)request->silo->scheduling;

    qvt_status status = apply_update(draft, request, &patch, out);
    map_deinit(&patch.labels);
    return status;
}

qvt_status propose_unregister(struct draft *draft, const struct command *command, struct proposal *out)
{
    const unregister_silo_request *request = command->unregister_silo;
    struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);

    QVT_TRY(validate_silo_id(silo_id, "silo_id", draft->error));
    /* Homes may refuse a request that says that the silo's actors have ended, but names no incarnation. */
    QVT_TRY(homes_validate_unregistration(request, draft->error));
    QVT_TRY(draft_begin(draft, &meta, RECORD_KIND_SILO, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }

    const struct silo_view *silo = batch_silo(draft->batch, silo_id);
    if (silo == NULL) {
        draft_answer_unchanged(draft, NULL, out);
        return QVT_OK;
    }
    QVT_TRY(incarnation_check(mirror_incarnation(silo), silo_id, request->incarnation, false, draft->error));

    struct silo_patch patch = {.fields = SILO_PATCH_SUSPECT, .status = SILO_STATUS_DEAD};
    /* Homes may mark the lease as over, so that other silos get the actors without waiting for it. */
    homes_on_unregister(draft, request, silo, &patch);
    if (silo->status != SILO_STATUS_DEAD) {
        QVT_TRY(draft_check_etag(draft, silo->etag));
        patch.fields |= SILO_PATCH_STATUS;
    }

    draft->audit = audit_scope_for_silo(draft, &meta, silo_id, request->incarnation, true);
    draft->is_crash = request->crashed; /* the guard counts the crash in draft_commit */
    return commit_patch(draft, silo, &patch, NULL, CHANGE_EVENT_SILO_LEFT, out);
}

/* ---- RegisterSiloVersions ---- */

static qvt_status replace_versions(struct draft *draft, const register_silo_versions_request *request,
                                   struct map *versions, struct proposal *out)
{
    struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);

    QVT_TRY(validate_silo_id(silo_id, "silo_id", draft->error));
    if (versions->count == 0) {
        return qvt_error_field(draft->error, "actor_type_versions", "missing: at least one actor type");
    }

    const struct silo_view *silo = batch_silo(draft->batch, silo_id);
    if (silo != NULL && silo->has_service) {
        /* Services set the versions that the silo leaves out to 0. */
        QVT_TRY(services_fill_in_versions(draft, versions));
    }
    QVT_TRY(validate_versions(versions, &draft->batch->mirror->limits, "actor_type_versions", draft->error));
    QVT_TRY(draft_check_types(draft, versions, "actor_type_versions"));
    QVT_TRY(draft_check_descriptions(draft, versions, silo, "actor_type_versions"));

    QVT_TRY(draft_begin(draft, &meta, RECORD_KIND_SILO, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }

    QVT_TRY(incarnation_check(mirror_incarnation(silo), silo_id, request->incarnation, true, draft->error));
    QVT_TRY(draft_check_etag(draft, silo->etag));
    /* Homes may refuse types that ask for homes, above all if the silo has registered without such a type. */
    QVT_TRY(homes_validate_versions(draft, silo, versions));

    struct silo_patch patch = {.fields = SILO_PATCH_VERSIONS, .versions = *versions};
    /* Rollouts may reset the silo's readiness, because other versions must pass the readiness check again. */
    rollouts_on_versions(silo, &patch);

    draft->audit = audit_scope_for_silo(draft, &meta, silo_id, request->incarnation, false);
    return commit_patch(draft, silo, &patch, NULL, CHANGE_EVENT_SILO_VERSIONS_REGISTERED, out);
}

qvt_status propose_versions(struct draft *draft, const struct command *command, struct proposal *out)
{
    const register_silo_versions_request *request = command->register_versions;
    struct map versions = {NULL, 0};
    QVT_TRY(map_collect_request(&versions, request));
    qvt_status status = replace_versions(draft, request, &versions, out);
    map_deinit(&versions);
    return status;
}
