/* What the tracker remembers of an actor type since its first rollout, as finds need it. Immutable and shared. */
#ifndef QVT_CLIENT_CODEC_ROLLOUT_STATE_H
#define QVT_CLIENT_CODEC_ROLLOUT_STATE_H

#include <stdatomic.h>
#include <stddef.h>

#include "qvt/slice.h"
#include "qvt/status.h"
#include "rules/home.h"

/* What a watch tells of an actor type: the contract's HomeBlock or its ActorTypeState. Borrowed. */
struct told_state {
    const char *actor_type;
    const struct home_slot *slots; /* of the HomeBlock; NULL: it is the ActorTypeState */
    uint32_t block;
    const char *current_version; /* "": not set, as target_version */
    const char *target_version;
    const qvt_slice *rolled_back;
    size_t rolled_back_count;
    uint64_t rollout;
    uint32_t basis_points;
    uint32_t state_floor;
};

struct rollout_state {
    _Atomic(uint32_t) refs;
    struct placement_state placement;
    struct semver versions[]; /* to which placement points; then their texts */
};

/* A copy with one reference. Versions that cannot be parsed are left out. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_state_new(struct rollout_state **out, const struct told_state *told);

struct rollout_state *rollout_state_ref(struct rollout_state *state); /* NULL is fine, here and below */
void rollout_state_unref(struct rollout_state *state);                /* any thread */

/* What the rules need; NULL without a state. */
static inline const struct placement_state *rollout_state_placement(const struct rollout_state *state)
{
    return state == NULL ? NULL : &state->placement;
}

#endif
