/* The last moves of slots that this tracker saw begin, and why they began. The log does not say why, but the records at
 * that moment do. So every tracker knows it, whichever one planned the move. This is lost at a restart. */
#ifndef QVT_SERVER_CONTROL_HOMES_PAST_MOVES_H
#define QVT_SERVER_CONTROL_HOMES_PAST_MOVES_H

#include "base/list.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/mirror/homes/homes.h"
#include "server/record/change.h"

/* Moves that one change began, between the same two silos and for the same reason. */
struct past_move {
    struct list node;
    qvt_slice actor_type, from_silo_id, to_silo_id; /* in texts */
    uint64_t holder, target;
    uint64_t target_term;
    int64_t began_us; /* wall clock */
    uint32_t slots;
    enum proto_move_reason reason;
    uint8_t texts[];
};

struct past_moves {
    struct list moves; /* past_move.node, the newest first */
    uint32_t count;
};

void past_moves_init(struct past_moves *past);

/* Forgets all moves. */
void past_moves_clear(struct past_moves *past);

/* Call this after the change was applied to the mirror. change may be NULL. Without memory, a move is left out. */
void past_moves_on_change(struct past_moves *past, const struct mirror *mirror, const struct change *change);

/* The next older move of the type, or NULL. Start with NULL. */
const struct past_move *past_moves_next(const struct past_moves *past, qvt_slice actor_type,
                                        const struct past_move *move);

#endif
