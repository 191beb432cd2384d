#include "tests/unit/client/lib/answers.h"

#include "base/check.h"
#include "client/lib/codec/pack.h"
#include "client/lib/codec/field_tables.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"

static quark_version_v1_Position position(const char *store_id)
{
    quark_version_v1_Position position = quark_version_v1_Position_init_zero;
    position.store_id = pack_text(store_id);
    position.revision = 7;
    position.token = UINT64_MAX;
    return position;
}

static void encode(struct buf *out, const pb_msgdesc_t *type, const void *message)
{
    QVT_ASSERT(pack_message(out, type, message) == QVT_OK);
}

void answer_register(struct buf *out, uint64_t incarnation, uint32_t lease_ttl_ms, const char *store_id)
{
    quark_version_v1_RegisterSiloResponse answer = quark_version_v1_RegisterSiloResponse_init_zero;
    answer.has_position = true;
    answer.position = position(store_id);
    answer.has_silo = true;
    answer.silo.incarnation = incarnation;
    answer.silo.has_lease_ttl = true;
    answer.silo.lease_ttl.seconds = lease_ttl_ms / 1000;
    answer.silo.lease_ttl.nanos = (int32_t)(lease_ttl_ms % 1000) * 1000000;
    encode(out, quark_version_v1_RegisterSiloResponse_fields, &answer);
}

void answer_get(struct buf *out, const char *address, uint32_t port, uint32_t lease_ttl_ms)
{
    quark_version_v1_GetSiloResponse answer = quark_version_v1_GetSiloResponse_init_zero;
    answer.has_silo = true;
    answer.silo.address = pack_text(address);
    answer.silo.port = port;
    answer.silo.status = quark_version_v1_SiloStatus_SILO_STATUS_ACTIVE;
    answer.silo.has_lease_ttl = true;
    answer.silo.lease_ttl.seconds = lease_ttl_ms / 1000;
    answer.silo.lease_ttl.nanos = (int32_t)(lease_ttl_ms % 1000) * 1000000;
    encode(out, quark_version_v1_GetSiloResponse_fields, &answer);
}

void answer_heartbeat_age(struct buf *out)
{
    quark_version_v1_HeartbeatResponse answer = quark_version_v1_HeartbeatResponse_init_zero;
    answer.has_age = true;
    answer.age.seconds = 3;
    encode(out, quark_version_v1_HeartbeatResponse_fields, &answer);
}

void answer_heartbeat_wants_votes(struct buf *out)
{
    encode(out, quark_version_v1_HeartbeatResponse_fields, &(quark_version_v1_HeartbeatResponse){.wants_votes = true});
}

void answer_heartbeat(struct buf *out, uint32_t lease_remaining_ms, int drain_phase)
{
    quark_version_v1_HeartbeatResponse answer = quark_version_v1_HeartbeatResponse_init_zero;
    answer.lease_remaining_ms = lease_remaining_ms;
    answer.drain_phase = (quark_version_v1_DrainPhase)drain_phase;
    encode(out, quark_version_v1_HeartbeatResponse_fields, &answer);
}

struct found {
    const qvt_found_silo *silos;
    size_t count;
};

static bool write_found(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct found *found = *arg;
    for (size_t i = 0; i < found->count; i++) {
        quark_version_v1_CompatibleSilo silo = quark_version_v1_CompatibleSilo_init_zero;
        silo.silo_id = pack_text(found->silos[i].silo_id);
        silo.address = pack_text(found->silos[i].address);
        silo.port = found->silos[i].port;
        silo.version = pack_text(found->silos[i].version);
        silo.incarnation = found->silos[i].incarnation;
        silo.suspect = found->silos[i].suspect;
        silo.unhealthy = found->silos[i].unhealthy;
        if (!pb_encode_tag_for_field(stream, field) ||
            !pb_encode_submessage(stream, quark_version_v1_CompatibleSilo_fields, &silo)) {
            return false;
        }
    }
    return true;
}

void answer_find(struct buf *out, const qvt_found_silo *silos, size_t count, int empty_reason)
{
    struct found found = {silos, count};
    quark_version_v1_FindCompatibleSilosResponse answer = quark_version_v1_FindCompatibleSilosResponse_init_zero;
    answer.has_position = true;
    answer.position = position(STORE_ID);
    answer.has_cache_ttl = true;
    answer.cache_ttl.seconds = 10;
    answer.silos.funcs.encode = write_found;
    answer.silos.arg = &found;
    answer.empty_reason = (quark_version_v1_EmptyReason)empty_reason;
    encode(out, quark_version_v1_FindCompatibleSilosResponse_fields, &answer);
}

void answer_find_age(struct buf *out)
{
    quark_version_v1_FindCompatibleSilosResponse answer = quark_version_v1_FindCompatibleSilosResponse_init_zero;
    answer.has_age = true;
    answer.age.nanos = 500000000;
    encode(out, quark_version_v1_FindCompatibleSilosResponse_fields, &answer);
}

void answer_capabilities(struct buf *out, const char *silo_id, const qvt_actor_version *versions, size_t count)
{
    struct encode_versions map = {versions, count, NULL};
    quark_version_v1_GetSiloCapabilitiesResponse answer = quark_version_v1_GetSiloCapabilitiesResponse_init_zero;
    answer.has_capabilities = true;
    answer.capabilities.silo_id = pack_text(silo_id);
    answer.capabilities.incarnation = 11;
    answer.capabilities.actor_type_versions = encode_version_map(&map);
    encode(out, quark_version_v1_GetSiloCapabilitiesResponse_fields, &answer);
}

struct page {
    const char *silo_id;
    struct encode_versions map;
};

static bool write_silo(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct page *page = *arg;
    quark_version_v1_SiloCapabilities silo = quark_version_v1_SiloCapabilities_init_zero;
    silo.silo_id = pack_text(page->silo_id);
    silo.actor_type_versions = encode_version_map(&page->map);
    return pb_encode_tag_for_field(stream, field) &&
           pb_encode_submessage(stream, quark_version_v1_SiloCapabilities_fields, &silo);
}

void answer_capabilities_page(struct buf *out, const char *silo_id, const qvt_actor_version *versions, size_t count,
                              const char *next_page)
{
    struct page page = {silo_id, {versions, count, NULL}};
    quark_version_v1_ListSiloCapabilitiesResponse answer = quark_version_v1_ListSiloCapabilitiesResponse_init_zero;
    answer.capabilities.funcs.encode = write_silo;
    answer.capabilities.arg = &page;
    answer.next_page_token = pack_text(next_page);
    encode(out, quark_version_v1_ListSiloCapabilitiesResponse_fields, &answer);
}
