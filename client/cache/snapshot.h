/* What finds are answered from at one moment: the tables of the watched types, and the answers prepared for the questions
 * that were asked before. Immutable; readers load it inside reader_enter. */
#ifndef QVT_CLIENT_CACHE_SNAPSHOT_H
#define QVT_CLIENT_CACHE_SNAPSHOT_H

#include <string.h>

#include "qvt/answer.h"
#include "client/cache/found.h"
#include "client/cache/question.h"

struct snapshot_question {
    uint64_t hash;
    struct question *question; /* NULL: the slot is empty */
    struct found *found;
    struct found *targeted; /* as in the question */
};

struct snapshot_type {
    uint64_t hash;
    struct type_table *table; /* NULL: the slot is empty */
};

/* Nothing in it is owned: what it refers to is retired after it was replaced. Slots: powers of two, one empty at least. */
struct snapshot {
    qvt_answer answer;
    struct retired retired;
    struct snapshot_question *questions;
    struct snapshot_type *types;
    size_t question_slots;
    size_t type_slots;
};

/* Whether the snapshot is known to be at the position or after it. Only the tracker can tell that for older positions. */
static inline bool snapshot_reaches(const struct snapshot *snapshot, const qvt_position *wanted)
{
    if (wanted == NULL || wanted->revision == 0) {
        return true;
    }
    const qvt_position *at = &snapshot->answer.position;
    return wanted->revision == at->revision && wanted->token == at->token &&
           strcmp(wanted->store_id, at->store_id) == 0;
}

#endif
