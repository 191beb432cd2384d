/* What a replica knows about the leases of silos that its history lacks. Private to this folder. */
#ifndef QVT_SERVER_REPLICA_HOLD_H
#define QVT_SERVER_REPLICA_HOLD_H

#include "server/record/change.h"

struct replica;

/* Start from {0}. Moments are by the monotonic clock. */
struct hold {
    int64_t holders_over_us; /* an earlier mirror had holders, whose leases may hold until then */
    int64_t unseen_over_us;  /* the same for holders in changes that a load may have skipped */
    int64_t store_over_us;   /* with is_new: one lease time after the store began; INT64_MAX: not known yet */
    uint32_t questions;      /* calls of store_began that have no answer yet */
    bool is_new;             /* the replica has followed the history from its first change */
};

/* A load or a deletion is about to take the records of the mirror away. */
void hold_note_end(struct replica *replica, bool is_load);

/* The mirror was loaded. Call it after planner_begin. */
void hold_note_load(struct replica *replica);

/* The mirror shows the change now. */
void hold_note_change(struct replica *replica, const struct change *change);

#endif
