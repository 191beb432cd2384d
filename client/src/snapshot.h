/* What finds are answered from at one moment: the tables of the watched types, and the answers prepared for the questions
 * that were asked before. Immutable; readers load it inside reader_enter. */
#ifndef QVT_CLIENT_SNAPSHOT_H
#define QVT_CLIENT_SNAPSHOT_H

#include "qvt/answer.h"
#include "client/src/found.h"
#include "client/src/question.h"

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

#endif
