#include "client/codec/rollout_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

/* The free memory of a state that is being filled. */
struct room {
    struct semver *next;
    char *texts;
};

/* NULL: there is no version. */
static const struct semver *keep(struct room *room, qvt_slice text)
{
    const char *why;
    if (text.len == 0) {
        return NULL;
    }
    qvt_slice copy = qvt_slice_make(memcpy(room->texts, text.data, text.len), text.len);
    if (semver_parse(room->next, copy, &why) != QVT_OK) {
        return NULL;
    }
    room->texts += text.len;
    return room->next++;
}

qvt_status rollout_state_new(struct rollout_state **out, const struct told_state *told)
{
    const qvt_slice current = qvt_slice_text(told->current_version);
    const qvt_slice target = qvt_slice_text(told->target_version);
    const size_t versions = told->rolled_back_count + 2;
    size_t texts_size = current.len + target.len;
    for (size_t i = 0; i < told->rolled_back_count; i++) {
        texts_size += told->rolled_back[i].len;
    }
    struct rollout_state *state = calloc(1, sizeof *state + versions * sizeof state->versions[0] + texts_size);
    if (state == NULL) {
        return QVT_NO_MEMORY;
    }
    struct room room = {state->versions, (char *)(state->versions + versions)};
    atomic_init(&state->refs, 1);
    state->placement = (struct placement_state){
        .current = keep(&room, current),
        .target = keep(&room, target),
        .basis_points = told->basis_points,
        .state_floor = told->state_floor,
        .rollout = told->rollout,
    };
    state->placement.rolled_back = room.next;
    for (size_t i = 0; i < told->rolled_back_count; i++) {
        state->placement.rolled_back_count += keep(&room, told->rolled_back[i]) != NULL;
    }
    *out = state;
    return QVT_OK;
}

struct rollout_state *rollout_state_ref(struct rollout_state *state)
{
    if (state != NULL) {
        atomic_fetch_add_explicit(&state->refs, 1, memory_order_relaxed);
    }
    return state;
}

void rollout_state_unref(struct rollout_state *state)
{
    if (state != NULL && atomic_fetch_sub_explicit(&state->refs, 1, memory_order_acq_rel) == 1) {
        free(state);
    }
}
