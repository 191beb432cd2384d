#include "server/service/find/response.h"

#include "server/mirror/homes.h"
#include "server/mirror/many.h"

/* Fields of CompatibleSilo and DroppedSilo. */
enum {
    SILO_ID = 1,
    SILO_ADDRESS = 2,
    SILO_PORT = 3,
    SILO_VERSION = 4,
    SILO_INCARNATION = 5,
    SILO_SUSPECT = 6,
    SILO_UNHEALTHY = 7,
    SILO_TYPED_VERSION = 8
};
enum { DROPPED_SILO_ID = 1, DROPPED_VERSION = 2, DROPPED_REASON = 3, DROPPED_TYPED_VERSION = 4 };

/* Adds the version as the silo wrote it, if older programs need it in another form. */
static void encode_typed(struct encoder *encoder, uint32_t number, const struct registry_version *version)
{
    if (version->text.data != version->plain.data) {
        encode_bytes(encoder, number, version->text);
    }
}

void find_encode_chosen(struct encoder *encoder, const struct registry_silo *silo,
                        const struct registry_version *version)
{
    size_t offset = encode_begin(encoder);
    encode_bytes(encoder, SILO_ID, silo->id);
    encode_bytes(encoder, SILO_ADDRESS, silo->address);
    encode_uint(encoder, SILO_PORT, silo->port);
    encode_bytes(encoder, SILO_VERSION, version->plain);
    encode_uint(encoder, SILO_INCARNATION, silo->incarnation);
    encode_uint(encoder, SILO_SUSPECT, silo->suspect);
    encode_uint(encoder, SILO_UNHEALTHY, silo->unhealthy);
    encode_typed(encoder, SILO_TYPED_VERSION, version);
    encode_end(encoder, FIND_SILOS, offset);
}

void find_encode_dropped(struct encoder *encoder, const struct registry_silo *silo,
                         const struct registry_version *version, enum placement_drop drop)
{
    size_t offset = encode_begin(encoder);
    encode_bytes(encoder, DROPPED_SILO_ID, silo->id);
    encode_bytes(encoder, DROPPED_VERSION, version->plain);
    encode_uint(encoder, DROPPED_REASON, drop);
    encode_typed(encoder, DROPPED_TYPED_VERSION, version);
    encode_end(encoder, FIND_DROPPED, offset);
}

/* Fields of Home and MoveActorResponse. */
enum { HOME_SLOT = 1, HOME_TERM, HOME_MOVING, HOME_TARGET_SILO_ID };

void find_encode_silo_id(struct encoder *encoder, uint32_t field, const struct registry *registry, uint64_t incarnation)
{
    const struct registry_silo *silo = registry_silo_with(registry, incarnation);
    if (silo != NULL) {
        encode_bytes(encoder, field, silo->id);
    }
}

void find_encode_home(struct encoder *encoder, uint32_t field, const struct registry *registry, uint32_t index,
                      const struct home_slot *slot)
{
    size_t offset = encode_begin(encoder);
    encode_uint(encoder, HOME_SLOT, index);
    encode_uint(encoder, HOME_TERM, slot->term);
    encode_uint(encoder, HOME_MOVING, slot->target != 0);
    find_encode_silo_id(encoder, HOME_TARGET_SILO_ID, registry, slot->target);
    encode_end(encoder, field, offset);
}
