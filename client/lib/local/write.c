/* The methods of the local tracker that change a silo: register, set versions, update, unregister and heartbeat. They
 * run with the lock held.
 *
 * Each method decodes its request and checks it with the rules that qvtd uses too (common/rules). It then makes the
 * silo's new qvt_silo_info. If that differs from the record, the cluster commits it. Fields without rules pass through
 * the binder, and are not named here.
 *
 * A request that breaks a rule gets the same error as from qvtd. After NO_MEMORY the change may have been committed
 * without an answer. */
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/pack.h"
#include "client/lib/codec/field_tables.h"
#include "client/lib/local/call.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "rules/address.h"
#include "rules/incarnation.h"
#include "rules/validate.h"

static bool is_displaced(const struct local_entry *entry)
{
    return address_is_displaced((enum proto_scheduling)entry->silo->info.scheduling,
                                qvt_slice_text(entry->silo->info.displaced_by));
}

/* Describes the silo for rules/incarnation.h, as if it were not displaced. entry is NULL if there is no record. */
static struct incarnation incarnation_of(const struct local_entry *entry)
{
    if (entry == NULL) {
        return (struct incarnation){.number = 0};
    }

    const qvt_silo_info *info = &entry->silo->info;
    enum proto_scheduling scheduling = (enum proto_scheduling)info->scheduling;
    if (is_displaced(entry)) {
        scheduling = address_scheduling_after(entry->operator_scheduling);
    }

    return (struct incarnation){
        .instance_id = qvt_slice_make(entry->silo->instance_id, INSTANCE_ID_BYTES),
        .number = info->incarnation,
        .registered_at_us = info->registered_at_us,
        .status = (enum proto_silo_status)info->status,
        .scheduling = scheduling,
        .operator_scheduling = incarnation_operator_scheduling(scheduling, SCHEDULING_UNSPECIFIED),
        .suspect = info->suspect && !is_displaced(entry),
        .unhealthy = info->unhealthy,
    };
}

/* Finds the silo of a request. Fails unless it lives and has this incarnation. */
static qvt_status find_living_silo(const struct local_request *request, const char *silo_id, uint64_t incarnation,
                                   struct local_entry **out)
{
    *out = local_cluster_find(request->cluster, silo_id);
    return incarnation_check(incarnation_of(*out), qvt_slice_text(silo_id), incarnation, true, request->error);
}

/* Whether two records are equal in all but the revision and the etag of their last change. */
static bool is_unchanged(const qvt_silo_info *before, const qvt_silo_info *after)
{
    qvt_silo_info next = *after;
    next.mod_revision = before->mod_revision;
    next.etag = before->etag;
    return binder_equal(&silo_fields, before, &next);
}

/* Stores the info as the silo's record, unless that changes nothing, and answers with the record. displaced: the new
 * record of another silo, for the same change; may be NULL. */
static qvt_status commit(struct local_request *request, qvt_change_event event, const qvt_silo_info *info,
                         const uint8_t *instance_id, const struct local_new_record *displaced)
{
    struct local_new_record new_record[LOCAL_PUTS_MAX] = {{info, instance_id}};
    size_t count = 1;
    if (displaced != NULL) {
        new_record[count++] = *displaced;
    }

    const struct local_entry *entry = local_cluster_find(request->cluster, info->silo_id);
    const struct local_silo *silo = entry == NULL ? NULL : entry->silo;
    if (silo == NULL || !is_unchanged(&silo->info, info)) {
        QVT_TRY(local_cluster_put(request->cluster, event, new_record, count, &silo));
    }

    /* The field has the same tag in the answers to all writes. */
    return binder_append(request->answer, quark_version_v1_RegisterSiloResponse_silo_tag, &silo_fields, &silo->info,
                         NULL);
}

/* ---- registration ---- */

static qvt_status check_versions(const qvt_silo_info *silo, const char *field, qvt_error *error)
{
    QVT_TRY(validate_type_count(silo->version_count, &local_limits, field, error));
    for (size_t i = 0; i < silo->version_count; i++) {
        const qvt_actor_version *version = &silo->versions[i];
        QVT_TRY(validate_type_version(version->actor_type, qvt_slice_text(version->version), field, error));
        QVT_TRY(validate_new_type(qvt_slice_text(version->actor_type), local_limits.type_bytes, field, error));
        QVT_TRY(validate_type_description(version->actor_type, qvt_slice_text(version->assembly_name), field,
                                          "assembly_name", error));
        QVT_TRY(validate_type_description(version->actor_type, qvt_slice_text(version->build_id), field, "build_id",
                                          error));
    }
    return QVT_OK;
}

static qvt_status check_registration(const qvt_silo_info *silo, size_t bytes, qvt_error *error)
{
    QVT_TRY(validate_silo_id(qvt_slice_text(silo->silo_id), "silo.silo_id", error));
    QVT_TRY(validate_bare(qvt_slice_text(silo->silo_id), "silo.silo_id", error));
    QVT_TRY(validate_place(qvt_slice_text(silo->region_id), "silo.region_id", error));
    QVT_TRY(validate_place(qvt_slice_text(silo->zone_id), "silo.zone_id", error));
    QVT_TRY(validate_description(qvt_slice_text(silo->shard_group_id), "silo.shard_group_id", error));
    QVT_TRY(validate_description(qvt_slice_text(silo->build_id), "silo.build_id", error));
    if (silo->service[0] != '\0') {
        QVT_TRY(validate_service(qvt_slice_text(silo->service), "silo.service", error));
        QVT_TRY(validate_build_id(qvt_slice_text(silo->build_id), "silo.build_id", error));
    }

    QVT_TRY(validate_address(qvt_slice_text(silo->address), "silo.address", error));
    QVT_TRY(validate_port(silo->port, "silo.port", error));
    QVT_TRY(validate_label_count(silo->label_count, &local_limits, "silo.labels", error));
    for (size_t i = 0; i < silo->label_count; i++) {
        QVT_TRY(validate_label(qvt_slice_text(silo->labels[i].name), qvt_slice_text(silo->labels[i].value),
                               local_limits.label_bytes, "silo.labels", error));
    }

    QVT_TRY(check_versions(silo, "silo.actor_type_versions", error));
    return validate_registration_size(bytes, local_limits.registration_bytes, error);
}

static bool another_has(const struct local_cluster *cluster, uint64_t incarnation, const char *silo_id)
{
    for (size_t i = 0; i < cluster->entry_count; i++) {
        const qvt_silo_info *silo = &cluster->entries[i].silo->info;
        if (silo->incarnation == incarnation && strcmp(silo->silo_id, silo_id) != 0) {
            return true;
        }
    }
    return false;
}

/* Adds what the cluster knows to `asked`, lets rules/incarnation.h decide, and writes the result to the info. */
static qvt_status decide(const struct local_request *request, struct incarnation_request *asked, qvt_silo_info *info)
{
    struct incarnation incarnation;
    const struct local_cluster *cluster = request->cluster;
    const struct local_entry *entry = local_cluster_find(cluster, info->silo_id);
    asked->silo_id = qvt_slice_text(info->silo_id);
    asked->status = (enum proto_silo_status)info->status;
    asked->scheduling = (enum proto_scheduling)info->scheduling;
    asked->held_by_another = asked->held > 0 && another_has(cluster, asked->held, info->silo_id);
    asked->store_id = cluster->head.store_id;
    asked->last_number = cluster->last_incarnation;
    asked->now_us = clock_wall_us(clock_system());

    QVT_TRY(incarnation_decide(&incarnation, asked, incarnation_of(entry), request->error));
    info->incarnation = incarnation.number;
    info->registered_at_us = incarnation.registered_at_us;
    info->status = (qvt_silo_status)incarnation.status;
    info->scheduling = (qvt_scheduling)incarnation.scheduling;
    info->suspect = incarnation.suspect;
    info->unhealthy = incarnation.unhealthy;
    return QVT_OK;
}

/* ---- two silos at one address: rules/address.h ---- */

static bool is_same_address(const qvt_silo_info *one, const qvt_silo_info *other)
{
    return address_is_same(qvt_slice_text(one->address), one->port, qvt_slice_text(other->address), other->port);
}

/* The silo that the arriving one displaces from their common address. NULL: none. */
static struct local_entry *find_displaced_silo(const struct local_cluster *cluster, const qvt_silo_info *arrival)
{
    struct local_entry *found = NULL;
    size_t open = 0;
    for (size_t i = 0; i < cluster->entry_count; i++) {
        const qvt_silo_info *silo = &cluster->entries[i].silo->info;
        if (address_is_open((enum proto_silo_status)silo->status, (enum proto_scheduling)silo->scheduling) &&
            strcmp(silo->silo_id, arrival->silo_id) != 0 && is_same_address(silo, arrival)) {
            found = &cluster->entries[i];
            open++;
        }
    }
    return address_displaces(open) ? found : NULL;
}

static qvt_status commit_registration(struct local_request *request, const qvt_silo_info *info,
                                      const uint8_t *instance_id)
{
    struct local_cluster *cluster = request->cluster;
    struct local_entry *before = local_cluster_find(cluster, info->silo_id);
    bool stays =
        before != NULL && before->incarnation == info->incarnation && is_same_address(&before->silo->info, info);
    struct local_entry *displaced = NULL;
    if (!stays) {
        displaced = find_displaced_silo(cluster, info);
    }

    if (displaced == NULL) {
        return commit(request, QVT_CHANGE_SILO_REGISTERED, info, instance_id, NULL);
    }

    qvt_silo_info other = displaced->silo->info;
    other.scheduling = QVT_SCHEDULING_DRAINING;
    other.suspect = true;
    other.displaced_by = info->silo_id;
    displaced->operator_scheduling = incarnation_of(displaced).operator_scheduling;

    const struct local_new_record new_record = {&other, displaced->silo->instance_id};
    return commit(request, QVT_CHANGE_SILO_REGISTERED, info, instance_id, &new_record);
}

static qvt_status offer_again(struct local_request *request, struct local_entry *entry, const struct local_silo **silo)
{
    qvt_silo_info info = entry->silo->info;
    const struct local_new_record new_record = {&info, entry->silo->instance_id};
    info.scheduling = (qvt_scheduling)address_scheduling_after(entry->operator_scheduling);
    info.suspect = false;
    info.displaced_by = "";
    return local_cluster_put(request->cluster, QVT_CHANGE_SILO_UPDATED, &new_record, 1, silo);
}

static bool read_instance(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    (void)field;
    return stream->bytes_left == INSTANCE_ID_BYTES && pb_read(stream, *arg, INSTANCE_ID_BYTES);
}

static qvt_status read_silo(struct local_request *request, qvt_silo_info *out)
{
    const qvt_status status = binder_decode_field(request->wire, quark_version_v1_RegisterSiloRequest_silo_tag,
                                                  &silo_fields, out, &request->arena, NULL);

    /* The one silo with homes sends no actors to other silos, so the record does not say how to reach it. */
    out->peer_port = 0;
    out->peer_certificate = "";

    if (status == QVT_INTERNAL) {
        return qvt_error_set(request->error, QVT_INVALID_ARGUMENT, NULL, "a text is not UTF-8 without NUL");
    }
    return status;
}

qvt_status local_register(struct local_request *request)
{
    qvt_silo_info info;
    uint8_t instance_id[INSTANCE_ID_BYTES] = {0};
    const char *held_store_id = "";
    quark_version_v1_RegisterSiloRequest message = quark_version_v1_RegisterSiloRequest_init_zero;
    message.instance_id = decode_each(read_instance, instance_id);
    message.held.store_id = decode_text(&held_store_id);
    QVT_TRY(local_read(request, quark_version_v1_RegisterSiloRequest_fields, &message));
    QVT_TRY(read_silo(request, &info));

    char address[ADDRESS_TEXT_MAX];
    QVT_TRY(check_registration(&info, request->wire.len, request->error));
    info.address = (const char *)address_to_store(qvt_slice_text(info.address), address).data;
    if (info.lease_ttl_ms == 0) {
        info.lease_ttl_ms = local_limits.lease_default_ms;
    } else {
        info.lease_ttl_ms = limits_clamp_lease(&local_limits, info.lease_ttl_ms);
    }

    struct incarnation_request asked = {
        .instance_id = qvt_slice_make(instance_id, INSTANCE_ID_BYTES),
        .held = message.held.incarnation,
        .held_store_id = held_store_id,
    };
    QVT_TRY(decide(request, &asked, &info));
    return commit_registration(request, &info, instance_id);
}

/* ---- requests of a registered silo ---- */

qvt_status local_set_versions(struct local_request *request)
{
    struct local_entry *entry;
    qvt_silo_info given = {.silo_id = NULL};
    const char *silo_id = "";
    struct decode_list versions = {.count = 0};
    quark_version_v1_RegisterSiloVersionsRequest message = quark_version_v1_RegisterSiloVersionsRequest_init_zero;
    message.silo_id = decode_text(&silo_id);
    message.actor_type_versions = decode_version_map(&versions);
    QVT_TRY(local_read(request, quark_version_v1_RegisterSiloVersionsRequest_fields, &message));
    QVT_TRY(decode_versions_finish(&versions, &request->arena, &given.versions, &given.version_count));

    QVT_TRY(validate_silo_id(qvt_slice_text(silo_id), "silo_id", request->error));
    if (given.version_count == 0) {
        return qvt_error_field(request->error, "actor_type_versions", "missing: at least one actor type");
    }
    QVT_TRY(check_versions(&given, "actor_type_versions", request->error));
    QVT_TRY(find_living_silo(request, silo_id, message.incarnation, &entry));

    qvt_silo_info info = entry->silo->info;
    info.versions = given.versions;
    info.version_count = given.version_count;
    return commit(request, QVT_CHANGE_SILO_VERSIONS_REGISTERED, &info, entry->silo->instance_id, NULL);
}

/* The library sends one path in the mask: "scheduling" if its silo drains, or else "status". */
qvt_status local_update(struct local_request *request)
{
    struct local_entry *entry;
    const char *silo_id = "", *path = "";
    quark_version_v1_UpdateSiloRequest message = quark_version_v1_UpdateSiloRequest_init_zero;
    message.silo_id = decode_text(&silo_id);
    message.update_mask.paths = decode_text(&path);
    QVT_TRY(local_read(request, quark_version_v1_UpdateSiloRequest_fields, &message));

    QVT_TRY(validate_silo_id(qvt_slice_text(silo_id), "silo_id", request->error));
    QVT_TRY(find_living_silo(request, silo_id, message.incarnation, &entry));

    qvt_silo_info info = entry->silo->info;
    if (strcmp(path, "scheduling") == 0) {
        info.scheduling = (qvt_scheduling)message.silo.scheduling;
        info.suspect = info.suspect && !is_displaced(entry);
        info.displaced_by = "";
    } else {
        info.status = (qvt_silo_status)message.silo.status;
        QVT_TRY(incarnation_check_status(incarnation_of(entry), qvt_slice_text(silo_id),
                                         (enum proto_silo_status)info.status, request->error));
    }

    return commit(request, QVT_CHANGE_SILO_UPDATED, &info, entry->silo->instance_id, NULL);
}

qvt_status local_unregister(struct local_request *request)
{
    const char *silo_id = "";
    quark_version_v1_UnregisterSiloRequest message = quark_version_v1_UnregisterSiloRequest_init_zero;
    message.silo_id = decode_text(&silo_id);
    QVT_TRY(local_read(request, quark_version_v1_UnregisterSiloRequest_fields, &message));

    qvt_slice id = qvt_slice_text(silo_id);
    QVT_TRY(validate_silo_id(id, "silo_id", request->error));
    const struct local_entry *entry = local_cluster_find(request->cluster, silo_id);
    if (entry == NULL) {
        return QVT_OK;
    }
    QVT_TRY(incarnation_check(incarnation_of(entry), id, message.incarnation, false, request->error));

    qvt_silo_info info = entry->silo->info;
    info.status = QVT_SILO_STATUS_DEAD;
    info.suspect = false;
    return commit(request, QVT_CHANGE_SILO_LEFT, &info, entry->silo->instance_id, NULL);
}

qvt_status local_heartbeat(struct local_request *request)
{
    struct local_entry *entry;
    const char *silo_id = "";
    quark_version_v1_HeartbeatRequest message = quark_version_v1_HeartbeatRequest_init_zero;
    quark_version_v1_HeartbeatResponse response = quark_version_v1_HeartbeatResponse_init_zero;
    message.silo_id = decode_text(&silo_id);
    QVT_TRY(local_read(request, quark_version_v1_HeartbeatRequest_fields, &message));

    QVT_TRY(validate_silo_id(qvt_slice_text(silo_id), "silo_id", request->error));
    QVT_TRY(find_living_silo(request, silo_id, message.incarnation, &entry));

    if (message.has_health) {
        const quark_version_v1_Health *health = &message.health;
        entry->health = health_make(health->cpu_percent, health->memory_percent, health->latency_ms);
    }
    const struct local_silo *silo = entry->silo;
    enum health_verdict verdict = health_judge(&entry->health, &local_limits, true, &entry->fit);
    if (verdict != HEALTH_UNCHANGED && silo->info.unhealthy != (verdict == HEALTH_UNHEALTHY)) {
        qvt_silo_info info = silo->info;
        info.unhealthy = verdict == HEALTH_UNHEALTHY;
        const struct local_new_record new_record = {&info, silo->instance_id};
        QVT_TRY(local_cluster_put(request->cluster, QVT_CHANGE_SILO_HEALTH, &new_record, 1, &silo));
    }

    if (is_displaced(entry)) {
        QVT_TRY(offer_again(request, entry, &silo));
    }

    response.incarnation = silo->info.incarnation;
    response.lease_remaining_ms = silo->info.lease_ttl_ms;
    return pack_message(request->answer, quark_version_v1_HeartbeatResponse_fields, &response);
}
