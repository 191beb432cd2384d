#include "server/service/find_home.h"

#include "base/check.h"
#include "server/mirror/many.h"
#include "server/service/find/response.h"

/* Fields of Home and MoveActorResponse. */
enum { HOME_SLOT = 1, HOME_TERM, HOME_MOVING, HOME_TARGET_SILO_ID };
enum { MOVED_SILO_ID = 5, MOVED_PINNED, MOVED_CANCELLED };

void find_home_encode_silo_id(struct encoder *encoder, uint32_t field, const struct registry *registry,
                              uint64_t incarnation)
{
    const struct registry_silo *silo = registry_silo_with(registry, incarnation);
    if (silo != NULL) {
        encode_bytes(encoder, field, silo->id);
    }
}

static void encode_home(struct encoder *encoder, uint32_t field, const struct registry *registry, uint32_t index,
                        const struct home_slot *slot)
{
    size_t mark = encode_begin(encoder);
    encode_uint(encoder, HOME_SLOT, index);
    encode_uint(encoder, HOME_TERM, slot->term);
    encode_uint(encoder, HOME_MOVING, slot->target != 0);
    find_home_encode_silo_id(encoder, HOME_TARGET_SILO_ID, registry, slot->target);
    encode_end(encoder, field, mark);
}

qvt_status find_home(struct read *read, const Quark__Version__V1__FindCompatibleSilosRequest *request,
                     const struct placement_question *question)
{
    if (request->actor_id[0] == '\0' || !registry_has_homes(read->registry)) {
        return QVT_NOT_FOUND;
    }
    qvt_slice actor_type = qvt_slice_text(request->actor_type);
    uint32_t index = rollout_slot(actor_type, qvt_slice_text(request->actor_id));
    struct placement_candidate candidate;
    struct home_slot slot;
    QVT_TRY(registry_home(read->registry, actor_type, index, &slot));
    const struct registry_silo *silo = registry_silo_with(read->registry, slot.holder);
    const struct registry_version *version =
        silo == NULL ? NULL : registry_candidate(read->registry, silo, actor_type, &candidate);
    bool is_known = version != NULL;
    enum placement_empty empty = home_judge(question, is_known ? &candidate : NULL);
    encode_uint(&read->encoder, FIND_EMPTY_REASON, empty);
    if (is_known && empty == PLACEMENT_EMPTY_UNSPECIFIED) {
        find_encode_chosen(&read->encoder, silo, version);
    } else if (is_known && request->explain) {
        find_encode_dropped(&read->encoder, silo, version,
                            empty == PLACEMENT_NO_HOME ? PLACEMENT_DROP_DEAD : PLACEMENT_DROP_VERSION);
    }
    encode_home(&read->encoder, FIND_HOME, read->registry, index, &slot);
    return QVT_OK;
}

void find_home_encode_moved(struct encoder *encoder, const struct registry *registry,
                            const Quark__Version__V1__MoveActorRequest *request, const struct image *block)
{
    uint32_t index = command_moved_slot(request);
    struct home_slot slots[HOME_BLOCK_SLOTS];
    if (block != NULL) {
        image_homes(block, slots);
        const struct home_slot *slot = &slots[index % HOME_BLOCK_SLOTS];
        encode_home(encoder, ANSWER_BODY, registry, index, slot);
        find_home_encode_silo_id(encoder, MOVED_SILO_ID, registry, slot->holder);
        encode_uint(encoder, MOVED_PINNED, slot->is_pinned);
        encode_uint(encoder, MOVED_CANCELLED, slot->is_cancelled);
    }
}
