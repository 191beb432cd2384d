/* The slots of an actor type with homes (docs/actors/homes.md), and their encoding as the contract's HomeBlock.
 * Pure. */
#ifndef QVT_RULES_HOMES_HOME_H
#define QVT_RULES_HOMES_HOME_H

#include "base/buf.h"
#include "quark/version/v1/homes.fields.h"
#include "rules/placement.h"
#include "rules/rollouts/rollout.h"

#define HOME_SLOTS ROLLOUT_SLOTS
#define HOME_BLOCK_SLOTS 32u
#define HOME_BLOCKS (HOME_SLOTS / HOME_BLOCK_SLOTS)

/* The labels with which a silo asks proxies to hold requests. The contract's ProxiedSilo explains them. */
#define HOME_LABEL_HOLD_MOVES "qvt/hold-moves"
#define HOME_LABEL_HOLD_DRAIN "qvt/hold-drain"

#define HOME_PEER_NAME "silo.invalid" /* the name in each peer certificate */
#define HOME_KEEP_MS 3000             /* how long the promise of KeepSlots lasts */
#define HOME_DRAIN_GAP_MS 2000        /* the slots of a drain leave in waves, and proxies hold them in between too */

/* One slot of the contract's SlotGroup. All zero: the slot never had a holder. */
struct home_slot {
    uint64_t holder; /* an incarnation; 0: nobody */
    uint64_t term;
    uint64_t target; /* an incarnation; 0: the slot is not moving */
    uint64_t target_term;
    uint64_t counts_for;             /* the incarnation that gave the slot away because of load or health; 0: none */
    uint64_t previous_holder;        /* the last holder, if it ended without a move; 0: none is known */
    enum proto_move_failure failure; /* why the holder gave the last move up */
    bool is_cancelled;
    bool is_pinned;
    bool is_overdue;
    bool is_from_storage; /* the next move leaves out the actors whose save fails, and a state that cannot move */
    bool is_handed_over;  /* the holder got the slot in a move */
    bool target_refuses_states;
    bool drops_states; /* the target refuses states, but the slot leaves a rejected build */
};

/* Whether the slot moves even if its state cannot move with it. */
static inline bool home_slot_may_drop_state(const struct home_slot *slot)
{
    return slot->is_from_storage || slot->drops_states;
}

/* Whether a is a later state of the slot than b. Flags do not count. */
static inline bool home_slot_is_newer(const struct home_slot *a, const struct home_slot *b)
{
    return a->term != b->term ? a->term > b->term : a->target_term > b->target_term;
}

bool home_slot_equal(const struct home_slot *a, const struct home_slot *b);

/* Appends the key of a block's record. NO_MEMORY. */
QVT_MUST_CHECK qvt_status home_key_write(struct buf *out, qvt_slice actor_type, uint32_t block);

/* Splits such a key. The actor type is its end. False: the text is not such a key. */
bool home_key_read(qvt_slice key, qvt_slice *actor_type, uint32_t *block);

/* A block in little memory: equal slots are one group. */
struct home_groups {
    size_t count;
    struct home_group {
        uint32_t members; /* a bit for each slot of the block */
        struct home_slot slot;
    } list[];
};

/* Room for the groups of any block. */
union home_groups_room {
    struct home_groups groups;
    uint8_t bytes[sizeof(struct home_groups) + HOME_BLOCK_SLOTS * sizeof(struct home_group)];
};

static inline size_t home_groups_size(const struct home_groups *groups)
{
    return sizeof *groups + groups->count * sizeof groups->list[0];
}

/* Leaves out the slots that never had a holder. */
const struct home_groups *home_groups_make(union home_groups_room *room,
                                           const struct home_slot slots[HOME_BLOCK_SLOTS]);

/* Expands the groups into slots. groups may be NULL: no slot ever had a holder. */
void home_groups_spread(const struct home_groups *groups, struct home_slot slots[HOME_BLOCK_SLOTS]);

/* Appends the groups of a HomeBlock. NO_MEMORY. */
QVT_MUST_CHECK qvt_status home_block_write(struct buf *out, const struct home_slot slots[HOME_BLOCK_SLOTS]);

/* Reads an encoded HomeBlock. False: it is malformed. */
bool home_block_read(qvt_slice block, struct home_slot slots[HOME_BLOCK_SLOTS]);

/* Why a find does not get the holder of the actor's slot; UNSPECIFIED if it gets it. A holder serves until it has
 * released the slot, so its scheduling does not matter. holder is NULL if no silo on record has the slot's
 * incarnation.
 *
 * A displaced holder gives NO_HOME, because calls to its address would reach another silo. It keeps the slot, because
 * it may still live. */
enum proto_empty_reason home_judge(const struct placement_query *query, const struct placement_candidate *holder);

#endif
