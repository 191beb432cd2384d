#include "client/cache/prepared.h"

#include "rules/placement_request.h"

const struct snapshot_question *prepared_search(struct reader *reader, const struct snapshot *snapshot,
                                                const qvt_find_request *request)
{
    const size_t last = snapshot->question_slots - 1;
    const uint64_t hash = question_hash(request);
    for (size_t i = hash & last; snapshot->questions[i].question != NULL; i = (i + 1) & last) {
        const struct snapshot_question *slot = &snapshot->questions[i];
        if (slot->hash == hash && question_is(slot->question, request, find_has_text(request->actor_id))) {
            struct reader_guess *guess = reader_guess_for(reader, request->actor_type, request->version);
            *guess = (struct reader_guess){(uint16_t)i, guess->slot == i};
            return slot;
        }
    }
    return NULL;
}

struct found *prepared_choose(const struct snapshot_question *slot, qvt_slice actor_id)
{
    const struct placement_state *state = &slot->targeted->table->state->placement;
    const bool is_targeted = placement_home(state, slot->question->key.actor_type, actor_id) == state->target;
    return is_targeted ? slot->targeted : slot->found;
}

qvt_find_result *prepared_own_result(const struct snapshot *snapshot, struct found *found)
{
    qvt_find_result *result;
    return result_new(&result, found_ref(found), &snapshot->answer) == QVT_OK ? result : NULL;
}
